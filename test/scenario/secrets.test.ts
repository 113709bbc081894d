/** A secret that a user puts into a URL, an address or a path is refused, and no message repeats it. */
import { readdirSync } from 'node:fs';
import { inspect } from 'node:util';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, open, openMemory, restore, startNode } from '../../src/index.ts';
import { withoutSecrets } from '../../src/runtime/base/index.ts';
import { EventLog } from '../../src/runtime/events/index.ts';
import { nodeClock } from '../../src/runtime/io/index.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { Machine } from '../tools/cli/in-process.ts';

const secret = 'hunter2';
const host = '127.0.0.1:1';
const pem = `-----BEGIN PRIVATE KEY-----\n${secret.repeat(50)}\n-----END PRIVATE KEY-----`;
const urls = [
  `s3://me:${secret}@${host}/shop`,
  `s3://me:${secret}/+@${secret}@${host}/shop`,
  `postgres://me:${secret.repeat(9)}@${host}/shop`,
  `https://${secret}@${host}`,
];
const withQuery = `s3://backups/shop?region=a&secretAccessKey=${secret}`;
const addresses = [
  ...urls,
  `${host}?password=${secret}`,
  ...['', 'me:', 'dns:', 'etcd:me:'].map((start) => `${start}${secret}@${host}`),
];

test('no call repeats a secret, or makes it the name of a folder', async () => {
  const folder = temporaryFolder();
  await using db = await openMemory();
  const directory = `${folder}/d`;
  const node = (options: object) => startNode({ directory, certificates: null, ...options });
  const wrapped = urls.flatMap((url) => [`"${url}"`, ` ${url}`]);
  const paths = [...urls, ...wrapped, `jdbc:postgresql://${host}/shop?password=${secret}`, pem];
  const rows: [readonly string[], (value: string) => Promise<unknown>][] = [
    [paths, (path) => open(path)],
    [paths, (path) => open(directory, { devices: [path] })],
    [[...urls, withQuery], (archive) => open(directory, { archive })],
    [
      urls.filter((url) => URL.canParse(url)),
      (url) => open(directory, { archive: new URL(url) as never }),
    ],
    [urls, (url) => open(directory, { cacheBytes: url as never })],
    [
      [pem, secret.repeat(9), secret.repeat(99)],
      (archiveKeyFile) => open(directory, { archive: `${folder}/a`, archiveKeyFile }),
    ],
    [[secret], (text) => db.put('k', text).then(() => db.get('k', { valueEncoding: 'json' }))],
    [urls, (url) => db.backup(url)],
    [urls, (url) => db.collection('c', { key: url as never })],
    [urls, (url) => restore(url, directory)],
    [
      [...addresses, `srv:${secret}@localhost`, `me:${secret},${secret} @${host}`],
      (address) => connect(address, { insecure: true }),
    ],
    [paths, (certificates) => connect(host, { certificates })],
    [paths, (certificates) => node({ certificates })],
    [addresses, (listen) => node({ listen })],
    [addresses, (peer) => node({ listen: host, peers: [peer] })],
    [addresses, (announce) => node({ announce })],
  ];
  for (const [values, call] of rows) {
    for (const value of values) {
      const error = await call(value).catch((thrown: unknown) => thrown);
      assert.instance(error, Error, `${call} ${value}`);
      assert.not.match(inspect(error, { depth: 9 }), secret, `${call} ${value}`);
    }
  }
  assert.not.match(readdirSync(folder).join(), secret);
});

test('no command repeats a secret', async () => {
  for (const url of urls) {
    for (const words of [
      [url],
      ['get', 'k', '--dir', url],
      ['get', 'k', `--url=${url}`],
      ['scan', '--dir', 'd', '--limit', url],
      ['scan', '--dir', 'd', url],
      ['backup', url, '--dir', 'd'],
      ['restore', url, '--dir', 'd'],
      ['archive', 'status', url],
      ['config', '--archive', url, '--peers', url],
    ]) {
      for (const flag of ['--debug', '--json']) {
        const { out, err } = await new Machine().run([...words, flag]);
        assert.not.match(out + err, secret, `${words}`);
      }
    }
  }
});

test('no event repeats a secret', () => {
  const events = new EventLog(nodeClock());
  for (const url of [...urls, withQuery, pem]) events.record('warn', 'work failed', url, { url });
  assert.not.match(JSON.stringify(events.all), secret);
});

test('a text without a secret stays as it is', () => {
  for (const text of [
    'user:ada@example.org',
    'C:/Users/ada@corp/data',
    'file:///home/me/node_modules/@scope/a.js',
    'http://host:8080/@ada',
    's3://backups/shop@2030',
    'etcd:e1:2379/shop?user=me&passwordFile=/run/etcd&key=/run/key',
  ]) {
    assert.is(withoutSecrets(text), text);
  }
});

test.run();
