/** Folders of certificates: what is refused at the start, and how files are replaced later. */
import { X509Certificate } from 'node:crypto';
import tls from 'node:tls';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type {
  CertificateFolder,
  CertificateIdentity,
} from '../../../src/network/security/index.ts';
import { isThemisError } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { backgroundFilesOver } from '../../../src/runtime/io/index.ts';
import type { Issued } from '../../../src/tools/cli/cert/issue-certificate.ts';
import {
  authority,
  certificateWith,
  client,
  dayMs,
  issueAuthority,
  issueFor,
  node,
  nowMs,
  TestFolder,
} from './certificates.ts';

const other = issueFor(node(1));
const stranger = issueFor(node(1), {}, issueAuthority());
const expired = issueFor(node(1), { endMs: nowMs - 1000 });
const early = issueFor(node(1), { startMs: nowMs + dayMs });
const web = issueFor(client('web'));
const old = issueAuthority({ endMs: nowMs - 1000 });

function both({ certificate, key }: typeof other): Record<string, string> {
  return { 'node.crt': certificate, 'node.key': key };
}

const refused: readonly [why: string, files: Record<string, string>, message: RegExp][] = [
  ['an empty CA', { 'ca.crt': '' }, /ca\.crt holds no certificate/],
  [
    'a CA that is cut off',
    { 'ca.crt': authority.certificate + old.certificate.slice(0, 99) },
    /ca\.crt .* cut off/,
  ],
  [
    'a CA with the trust settings of OpenSSL',
    { 'ca.crt': authority.certificate.replaceAll(' CERTIFICATE', ' TRUSTED CERTIFICATE') },
    /ca\.crt holds a TRUSTED CERTIFICATE; convert it/,
  ],
  ['a CA that is none', { 'ca.crt': other.certificate }, /ca\.crt holds "CN=test", which is no CA/],
  ['another CA', both(stranger), /node\.crt was not issued by a CA in \/certs\/ca\.crt/],
  ['a damaged certificate', { 'node.crt': other.certificate.replace('MII', 'AAA') }, /node\.crt/],
  ['a key in its place', { 'node.crt': other.key }, /node\.crt holds no certificate/],
  ['the key of another', { 'node.key': other.key }, /node\.key does not belong to .*node\.crt/],
  ['a certificate in its place', { 'node.key': other.certificate }, /node\.key holds no private/],
  ['an encrypted key', { 'node.key': 'BEGIN ENCRYPTED PRIVATE KEY' }, /node\.key is encrypted/],
  ['an expired one', both(expired), /node\.crt expired on .* GMT; issue it again/],
  ['an early one', both(early), /node\.crt is not valid before .*clock/],
  [
    'an expired CA',
    { 'ca.crt': old.certificate, ...both(issueFor(node(1), {}, old)) },
    /ca\.crt expired/,
  ],
  ['one for a client', both(web), /node\.crt names no node; .*urn:themis:node:CLUSTER:NUMBER/],
  ['no serial number', { revoked: 'AB12\nthe other one' }, /revoked:2 is no serial number/],
  ['a name without identity', { identities: 'web.shop' }, /identities:1 needs urn:themis:node:/],
  [
    'an identity without name',
    { identities: '\nurn:themis:node:shop:1' },
    /identities:2 must begin/,
  ],
  [
    'a misspelt role',
    { identities: 'a urn:themis:client:shop:a urn:themis:role:reed' },
    /identities:1 has "urn:themis:role:reed", which is no URI/,
  ],
  [
    'a name with two identities',
    { identities: 'a urn:themis:node:shop:1\nA urn:themis:node:shop:2' },
    /identities:2 repeats A/,
  ],
  ['a CRL', { revoked: '-----BEGIN X509 CRL-----' }, /revoked is a CRL; .*openssl storeutl/],
  [
    'a revoked one',
    { ...both(other), revoked: serialOf(other.certificate) },
    /node\.crt is revoked/,
  ],
  [
    'a file without end',
    { 'node.crt': 'x'.repeat(limits.certificateFileBytesMax + 1) },
    /than 1 MiB/,
  ],
  ['too many', { 'ca.crt': authority.certificate.repeat(17) }, /ca\.crt holds more than 16/],
];

for (const [why, files, message] of refused) {
  test(`refused at the start: ${why}`, async () => {
    const folder = new TestFolder();
    folder.write(files);
    const error = await rejection(folder.open());
    assert.ok(isThemisError(error, 'THEMIS_CERTIFICATE_INVALID'), String(error));
    assert.match(error.message, message);
    assert.not.match(error.message, /PRIVATE KEY-----/);
  });
}

test('refused at the start: a file that is missing', async () => {
  for (const name of ['ca.crt', 'node.crt', 'node.key']) {
    const folder = new TestFolder();
    folder.files.unlink(`/certs/${name}`);
    assert.match(String(await rejection(folder.open())), `/certs/${name} is missing`);
  }
});

test('refused at the start: a file in DER, or a process without TLS 1.3', async () => {
  const folder = new TestFolder();
  const before = tls.DEFAULT_MAX_VERSION;
  tls.DEFAULT_MAX_VERSION = 'TLSv1.2';
  const refusal = await rejection(folder.open()).finally(() => {
    tls.DEFAULT_MAX_VERSION = before;
  });
  assert.match(String(refusal), /without --tls-max-v1\.2/);
  const { raw } = new X509Certificate(authority.certificate);
  await backgroundFilesOver(folder.files).replace('/certs/ca.crt', raw);
  assert.match(String(await rejection(folder.open())), /ca\.crt is in DER; convert it/);
});

test('one of several CAs is enough', async () => {
  const folder = new TestFolder();
  const root = issueAuthority();
  folder.write({ 'ca.crt': root.certificate + authority.certificate });
  assert.equal((await folder.open()).material.identity, node(1));
});

test('replaced files are taken up at the next turn, and listeners are called once', async () => {
  const { folder, opened, changes } = await start();
  const next = issueFor(node(1));
  folder.issue(next);
  folder.clock.advance(limits.certificatePollMs);
  await opened.refresh();
  assert.is(opened.material.certificate, next.certificate);
  await opened.refresh();
  assert.is(changes(), 1);
  assert.equal(opened.findings(), []);
});

test('a moment between two files is no failure, a lasting mismatch is', async () => {
  const { folder, opened, changes } = await start();
  const before = opened.material;
  const next = issueFor(node(1));
  folder.write({ 'node.crt': next.certificate });
  await opened.refresh();
  assert.equal(opened.findings(), []);
  await opened.refresh();
  assert.match(opened.findings().join(), /node\.key does not belong .* stay in use/);
  assert.is(opened.material, before);
  assert.is(changes(), 0);
  folder.write({ 'node.key': next.key });
  await opened.refresh();
  assert.equal(opened.findings(), []);
  assert.is(opened.material.certificate, next.certificate);
});

test('a renewal is taken up beside any other broken file, and each fault is reported', async () => {
  const faults = [{ 'ca.crt': '' }, { identities: '?' }, { 'ca.crt': '?', identities: '?' }];
  for (const fault of faults) {
    const { folder, opened, changes } = await start();
    const next = issueFor(node(1));
    folder.write({ ...fault, ...both(next) });
    for (let poll = 0; poll < 3; poll += 1) await opened.refresh();
    assert.equal([opened.material.certificate, changes()], [next.certificate, 1]);
    assert.is(opened.findings().length, Object.keys(fault).length);
    for (const files of [both(stranger), both(expired), { ...both(next), 'node.key': other.key }]) {
      folder.write(files);
      await opened.refresh();
      assert.equal([opened.material.key, changes()], [next.key, 1]);
      assert.match(opened.findings().join(), /certs\/node\.(crt|key) /);
    }
  }
});

test('a certificate of another cluster is not taken up', async () => {
  const { folder, opened } = await start();
  folder.issue(issueFor({ kind: 'node', cluster: 'bank', numbers: new Set([1]) }));
  await opened.refresh();
  await opened.refresh();
  assert.match(opened.findings().join(), /of the cluster bank, not shop/);
  assert.is(opened.material.identity.cluster, 'shop');
});

test('the certificate must name this node, now and after it was replaced', async () => {
  const { folder, opened } = await start();
  assert.throws(() => opened.requireNode(2), /does not name this node; .*urn:themis:node:shop:2/);
  opened.requireNode(1);
  folder.issue(issueFor(node(2)));
  await opened.refresh();
  await opened.refresh();
  assert.match(opened.findings().join(), /does not name this node/);
  assert.equal(opened.material.identity, node(1));
});

test('peers are who their certificate says, unless it is revoked or of elsewhere', async () => {
  const { opened } = await start();
  const peer = new X509Certificate(web.certificate);
  assert.is(opened.identify([peer]).identity.kind, 'client');
  const away = issueFor({ kind: 'node', cluster: 'bank', numbers: new Set([1]) });
  const unauthenticated = (certificate: string): unknown => {
    try {
      return opened.identify([new X509Certificate(certificate)]);
    } catch (error) {
      return isThemisError(error, 'THEMIS_UNAUTHENTICATED') ? error.message : error;
    }
  };
  assert.match(String(unauthenticated(away.certificate)), /node 1 of bank is not of shop/);
  assert.match(String(unauthenticated(authority.certificate)), /names no node or client/);
});

test('revocations count at once, in every way to write them, and beside broken files', async () => {
  const { folder, opened, changes } = await start();
  const serial = serialOf(web.certificate);
  const pairs = serial.match(/../g)?.join(':') ?? '';
  for (const text of [serial, serial.toLowerCase(), `00:${pairs} # lost\r\n`, `0x${serial}`]) {
    folder.write({ revoked: `# none\n\n${text}\n`, 'node.key': 'broken' });
    await opened.refresh();
    assert.ok(isRevoked(opened, web), text);
    folder.write({ revoked: '' });
    await opened.refresh();
    assert.ok(isRevoked(opened, web), 'the file may be read while it is written');
    await opened.refresh();
    assert.not(isRevoked(opened, web));
  }
  assert.is(changes(), 8);
  assert.throws(() => opened.requireNode(2));
});

test('a revoked list that is gone or malformed keeps what it said', async () => {
  const { folder, opened } = await start();
  const serial = serialOf(web.certificate);
  folder.write({ revoked: serial });
  await opened.refresh();
  folder.write({ revoked: `nonsense\n${serialOf(other.certificate)}` });
  await opened.refresh();
  assert.ok(isRevoked(opened, other), 'a typo holds back no other line');
  assert.match(opened.findings().join(), /revoked:1 is no serial number/);
  folder.files.unlink('/certs/revoked');
  for (let turn = 0; turn < 3; turn += 1) await opened.refresh();
  assert.match(opened.findings().join(), /revoked is gone/);
  assert.ok(isRevoked(opened, web));
});

test('a long list of revocations counts whole, and one above the limit names it', async () => {
  const { folder, opened } = await start();
  const lines = Array.from({ length: 30_000 }, (_, at) => `${at}`.padStart(40, 'A'));
  folder.write({ revoked: [...lines, serialOf(web.certificate)].join('\n') });
  await opened.refresh();
  assert.equal([isRevoked(opened, web), isRevoked(opened, other)], [true, false]);
  assert.equal(opened.findings(), []);
  folder.write({ revoked: '#'.repeat(limits.revokedFileBytesMax + 1) });
  await opened.refresh();
  assert.match(opened.findings().join(), /revoked is longer than 32 MiB/);
  assert.ok(isRevoked(opened, web));
});

test('mapped names identify a peer whole, and never add to what its certificate says', async () => {
  const { folder, opened } = await start();
  const lines = [
    'db-0.shop.svc  urn:themis:node:shop:1  # the first pod',
    'db-1.shop.svc  urn:themis:node:shop:2',
    '*.shop.svc     urn:themis:node:shop:3',
    'spiffe://corp/web  urn:themis:client:shop:web urn:themis:role:read',
    'web.shop.svc       urn:themis:client:shop:web urn:themis:role:write',
  ];
  folder.write({ identities: lines.join('\n') });
  await opened.refresh();
  const cases: [uris: string[], hosts: string[], expected: CertificateIdentity | null][] = [
    [[], ['DB-0.shop.svc', 'localhost'], node(1)],
    [[], ['db-0.shop.svc', 'db-1.shop.svc'], node(1, 2)],
    [[], ['*.shop.svc'], node(3)],
    [['spiffe://corp/web', 'urn:themis:role:admin'], [], client('web', 'read')],
    [['spiffe://corp/web'], ['web.shop.svc'], client('web', 'read', 'write')],
    [['urn:themis:client:shop:own'], ['db-0.shop.svc'], client('own')],
    [['urn:themis:client:shop:No Name'], ['db-0.shop.svc'], null],
    [['spiffe://corp/web'], ['db-0.shop.svc'], null],
    [['spiffe://corp/web/other', 'spiffe://corp/Web'], [], null],
    [['db-0.shop.svc'], ['spiffe://corp/web'], null],
    [[], ['db-2.shop.svc', 'db-0.shop.svc.evil', 'x, DNS:db-0.shop.svc'], null],
  ];
  for (const [uris, hosts, expected] of cases) {
    const identify = () => opened.identify([certificateWith(uris, hosts)]).identity;
    if (expected === null) assert.throws(identify, /names no node or client/, `${uris} ${hosts}`);
    else assert.equal(identify(), expected, `${uris} ${hosts}`);
  }
});

const second = issueAuthority({ name: 'second', endMs: nowMs + 9 * dayMs });
const mapped = issueFor(client('web'), { uris: ['spiffe://corp/web'] }, second);
const webLine = 'spiffe://corp/web urn:themis:client:shop:web';
const brief = issueFor(client('web'), { endMs: nowMs + dayMs });
const onlyFirst = { 'ca.crt': authority.certificate };

/** The peer, the change of files or the days that pass, and why the peer is lost. */
const losses: readonly [Issued, Record<string, string> | number, RegExp][] = [
  [brief, 0.9, /^$/],
  [brief, 1, /^Certificate \w+ expired on /],
  [mapped, 9, /the CA "CN=second", which expired on /],
  [mapped, { revoked: serialOf(mapped.certificate) }, /^Certificate \w+ is revoked/],
  [mapped, { revoked: new X509Certificate(mapped.certificate).fingerprint256 }, /is revoked/],
  [
    mapped,
    { revoked: `sha256 Fingerprint=${new X509Certificate(mapped.certificate).fingerprint256}` },
    /is revoked/,
  ],
  [mapped, { revoked: `serial=${serialOf(mapped.certificate)}` }, /is revoked/],
  [mapped, { revoked: serialOf(second.certificate) }, /the CA "CN=second", which is revoked/],
  [mapped, onlyFirst, /"CN=second", which does not lead to a CA in ca\.crt/],
  [mapped, { ...onlyFirst, 'node.key': 'broken', identities: '?' }, /does not lead to a CA/],
  [brief, { 'ca.crt': second.certificate }, /does not lead to a CA/],
  [mapped, { identities: '' }, /names no node or client/],
  [mapped, { identities: '', 'ca.crt': 'broken' }, /names no node or client/],
  [
    mapped,
    { identities: `${webLine} urn:themis:role:read` },
    /roles of client web of shop changed/,
  ],
  [mapped, { 'ca.crt': 'broken', identities: '?', revoked: '?' }, /^$/],
  [mapped, { ...both(other), revoked: serialOf(brief.certificate) }, /^$/],
];

test('an admitted peer is lost, with the reason, when it would not be admitted again', async () => {
  for (const [peer, change, expected] of losses) {
    const folder = new TestFolder();
    folder.write({ 'ca.crt': authority.certificate + second.certificate, identities: webLine });
    const opened = await folder.open();
    const reasons: string[] = [];
    const presented = [new X509Certificate(peer.certificate)] as const;
    opened.admit(presented, ({ message }) => reasons.push(message));
    opened.admit(presented, () => reasons.push('released')).release();
    if (typeof change === 'number') folder.clock.jumpWall(change * dayMs);
    else folder.write(change);
    for (let poll = 0; poll < 2; poll += 1) {
      folder.clock.advance(limits.certificatePollMs);
      await opened.refresh();
    }
    assert.ok(reasons.length <= 1, String(reasons));
    assert.match(reasons.join(), expected);
  }
});

test('expiry is counted, and reported from seven days on', async () => {
  const { folder, opened } = await start();
  assert.is(opened.expirySeconds(), 30 * 86_400);
  const cases: [days: number, finding: RegExp][] = [
    [22.9, /^$/],
    [0.2, /node\.crt expires in 6 days/],
    [5.9, /node\.crt expires in 24 hours/],
    [0.99, /node\.crt expires in less than an hour/],
    [0.02, /node\.crt has expired/],
  ];
  for (const [days, finding] of cases) {
    folder.clock.jumpWall(days * dayMs);
    assert.match(opened.findings().join(), finding);
  }
  await opened.refresh();
  assert.match(
    opened.findings().join(),
    /^\/certs\/node\.crt has expired; .*ca\.crt has expired; /,
  );
});

async function start(): Promise<{
  readonly folder: TestFolder;
  readonly opened: CertificateFolder;
  readonly changes: () => number;
}> {
  const folder = new TestFolder();
  const opened = await folder.open();
  let count = 0;
  opened.onChange(() => {
    count += 1;
  });
  return { folder, opened, changes: () => count };
}

function isRevoked(opened: CertificateFolder, { certificate }: Issued): boolean {
  try {
    opened.identify([new X509Certificate(certificate)]);
    return false;
  } catch (error) {
    return /is revoked/.test(String(error));
  }
}

function serialOf(certificate: string): string {
  return new X509Certificate(certificate).serialNumber;
}

async function rejection(promise: Promise<unknown>): Promise<unknown> {
  return promise.then(
    () => assert.unreachable('it was accepted'),
    (error: unknown) => error,
  );
}

test.run();
