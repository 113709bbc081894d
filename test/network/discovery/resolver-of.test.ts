/** What users may write to say where nodes are, and what each resolver makes of it. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  type ResolverDeps,
  resolverOf,
  waitForHost,
} from '../../../src/network/discovery/index.ts';
import { codeOf } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { backgroundFilesOver, nodeTimers } from '../../../src/runtime/io/index.ts';
import { MemoryFileSystem } from '../../doubles/index.ts';
import { VirtualTime } from '../resilience/virtual-time.ts';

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
    timers: nodeTimers(),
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

test('a service is searched in the domains, and records without a node are left out', async () => {
  const asked: string[] = [];
  const services = async (name: string) => {
    asked.push(name);
    if (name !== '_t._tcp.b.test') throw Object.assign(new TypeError('no'), { code: 'ENOTFOUND' });
    const hosts = ['', '.', 'a b', 'n1'].map((host) => ({ host, port: 7101 }));
    return [...hosts, { host: 'n2', port: 0 }];
  };
  const files = {
    ...deps().files,
    read: async () => Buffer.from('domain old\nsearch . a.test b.test # c.test\n'),
  };
  const names = { ...deps().names, services };
  const resolver = resolverOf(['srv:_t._tcp'], { ...deps(), files, names });
  assert.equal(await resolver.resolve(signal), [{ address: 'n1:7101', zone: null }]);
  assert.equal(asked, ['_t._tcp', '_t._tcp.a.test', '_t._tcp.b.test']);
});

test('anything else is refused, with what to write', () => {
  const wrong = ['', 'db', 'db:0', 'http://db:7101'];
  const lists = [[], ['a:1', 'b'], ['file:/nodes', 'a:1'], ...wrong.map((place) => [place])];
  for (const places of lists) {
    assert.throws(() => resolverOf(places, deps()), /names no node; write host:port/, `${places}`);
  }
  for (const place of ['dns:db', 'dns:', 'dns:db:0']) {
    assert.throws(() => resolverOf([place], deps()), /write dns:NAME:PORT/, place);
  }
  for (const place of ['etcd:e1/x', 'etcd:e1:2379', 'etcds://e1:2379/x', 'etcds:e1:2379/x/']) {
    assert.throws(
      () => resolverOf([place], deps()),
      /write etcds?:HOST:PORT.* without \/\//,
      place,
    );
  }
});

test('parameters of etcd are honoured or refused, and no password is repeated', async () => {
  const cases: readonly (readonly [string, RegExp])[] = [
    ['etcd:me:secret@e1:2379/shop', /takes no user before its host/],
    ['etcd:e1:2379/shop?user=me&password=secret', /takes these parameters.*passwordFile/],
    ['etcd:e1:2379/shop?user=me&passwordFile=/secret', /a passwordFile, which does not exist/],
    ['etcd:e1:2379/shop?user=me', /needs both user and passwordFile/],
    ['etcds:e1:2379/shop?cert=/nodes', /needs both cert and key/],
    ['etcds:e1:2379/shop?ca=/a&ca=/b', /each once/],
    ['etcd:e1:2379/shop?ca=/nodes', /must begin with etcds:/],
    ['etcds:e1:2379/shop?ca=/none', /names \/none, which does not exist/],
    ['etcds:e1:2379/shop?ca=/empty', /names \/empty, which is not in PEM/],
  ];
  for (const [place, expected] of cases) {
    const lookup = async () => resolverOf([place], deps()).resolve(signal);
    const text = await lookup().then(String, (error) => `${error.code} ${error.message}`);
    assert.match(text, /^THEMIS_CONFIG_INVALID/);
    assert.match(text, expected);
    assert.not.match(text, 'secret');
  }
});

test('a name that does not resolve yet is waited for, within a bound', async () => {
  const fail = () => Promise.reject(Object.assign(new TypeError('no'), { code: 'ENOTFOUND' }));
  for (const place of ['dns:db:7101', 'srv:_themis._tcp.db']) {
    const resolver = resolverOf([place], { ...deps(), names: { addresses: fail, services: fail } });
    assert.is(await resolver.resolve(signal).then(String, codeOf), 'THEMIS_UNAVAILABLE');
  }
  for (const [appearsMs, expected] of [
    [limits.hostWaitMs / 2, 'undefined'],
    [limits.hostWaitMs * 2, 'THEMIS_PORT_UNAVAILABLE'],
  ] as const) {
    const time = new VirtualTime();
    const { clock, timers } = time;
    const addresses = async () => (clock.monotonicMs() < appearsMs ? fail() : ['10.0.0.1']);
    const waiting = waitForHost('db', { names: { addresses, services: fail }, clock, timers });
    assert.is(await time.until(waiting.then(String, codeOf)), expected);
    assert.is(clock.monotonicMs(), Math.min(appearsMs, limits.hostWaitMs));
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
    { header: { revision: 'x' } },
    { header: { revision: '1' }, kvs: {} },
    { header: { revision: '1' }, kvs: [null] },
    { header: { revision: '1' }, kvs: [{ key: 5 }] },
  ];
  for (const answer of answers) {
    const post = async function* () {
      yield answer;
    };
    const resolver = resolverOf(['etcd:e1:2379/shop'], { ...deps(), calls: { post } });
    const code = await resolver.resolve(signal).then(() => 'accepted', codeOf);
    assert.match(String(code), /THEMIS_MESSAGE_INVALID/, JSON.stringify(answer));
  }
});

test.run();
