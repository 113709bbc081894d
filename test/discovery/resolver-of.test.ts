/** What users may write to say where nodes are, and what each resolver makes of it. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf } from '../../src/base/index.js';
import { type ResolverDeps, resolverOf } from '../../src/discovery/index.js';
import { backgroundFilesOver } from '../../src/io/index.js';
import { MemoryFileSystem } from '../doubles/index.js';

const texts: Readonly<Record<string, string>> = {
  '/nodes': '# all of them\n10.0.0.1:7101  zone-a\n\n[::1]:7101 # no zone\r\n',
  '/empty': '\n',
  '/wrong': '10.0.0.1:7101\nhere\n',
  '/three': '10.0.0.1:7101 a b\n',
};

function deps(): ResolverDeps {
  const files = new MemoryFileSystem();
  for (const [path, text] of Object.entries(texts)) {
    const handle = files.open(path, { access: 'read-write', create: true });
    const bytes = new TextEncoder().encode(text);
    handle.write(bytes, 0, bytes.length, 0);
    handle.close();
  }
  return {
    files: backgroundFilesOver(files),
    names: {
      addresses: async (host) => (host === 'db' ? ['10.0.0.1', 'fd00::2'] : []),
      services: async () => [{ host: 'n1.example.org', port: 7101 }],
    },
    calls: {
      post: async function* (url, body) {
        const kvs = [{ key: btoa('/shop/n1:7101'), value: btoa('a') }, { key: btoa('/shop/n2:1') }];
        assert.is(String(url), 'https://e1:2379/v3/kv/range');
        assert.equal(body, { key: btoa('/shop/'), range_end: btoa('/shop0'), limit: 100 });
        yield { header: { revision: '7' }, kvs };
      },
    },
  };
}

const signal = new AbortController().signal;

test('every form gives its endpoints', async () => {
  const cases: readonly (readonly [readonly string[], string])[] = [
    [['10.0.0.1:7101', '[::1]:7102'], '10.0.0.1:7101 [::1]:7102'],
    [['etcd:2379'], 'etcd:2379'], // A host may have any name.
    [['file:/nodes'], '10.0.0.1:7101=zone-a [::1]:7101'],
    [['file:/empty'], ''],
    [['dns:db:7101'], '10.0.0.1:7101 [fd00::2]:7101'],
    [['srv:_themis._tcp.example.org'], 'n1.example.org:7101'],
    [['etcds:e1:2379,e2:2379/shop'], 'n1:7101=a n2:1'],
  ];
  for (const [places, expected] of cases) {
    const endpoints = await resolverOf(places, deps()).resolve(signal);
    const found = endpoints.map(({ address, zone }) => (zone ? `${address}=${zone}` : address));
    assert.is(found.join(' '), expected, String(places));
  }
});

test('anything else is refused, with what to write', () => {
  const wrong = ['', 'db', 'db:0', 'http://db:7101', 'dns:db', 'dns:', 'etcd:e1/x', 'etcd:e1:2379'];
  const lists = [[], ['a:1', 'b'], ['file:/nodes', 'a:1'], ...wrong.map((place) => [place])];
  for (const places of lists) {
    assert.throws(() => resolverOf(places, deps()), /names no node; write host:port/, `${places}`);
  }
});

test('a file that is not there, or not as it should be, is named', async () => {
  for (const [path, pattern] of [
    ['/none', /\/none does not exist/],
    ['/wrong', /\/wrong:2: write host:port/],
    ['/three', /\/three:1: /],
  ] as const) {
    const error = await resolverOf([`file:${path}`], deps())
      .resolve(signal)
      .then(
        () => null,
        (reason: unknown) => reason,
      );
    assert.is(codeOf(error), 'THEMIS_CONFIG_INVALID');
    assert.match(String(error), pattern);
  }
});

test('answers of etcd in another form are refused', async () => {
  const answers = [
    null,
    [],
    {},
    { header: { revision: 'x' } },
    { header: { revision: '1' }, kvs: {} },
    { header: { revision: '1' }, kvs: [null] },
    { header: { revision: '1' }, kvs: [{ key: 5 }] },
    { header: { revision: '1' }, kvs: [{ key: btoa('/shop/no address') }] },
  ];
  for (const answer of answers) {
    const post = async function* () {
      yield answer;
    };
    const resolver = resolverOf(['etcd:e1:2379/shop'], { ...deps(), calls: { post } });
    const code = await resolver.resolve(signal).then(() => 'accepted', codeOf);
    assert.match(String(code), /THEMIS_(MESSAGE|CONFIG)_INVALID/, JSON.stringify(answer));
  }
});

test.run();
