/** Chains, key types and constraints of certificates that openssl makes. */
import { createPrivateKey, generateKeyPairSync, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { connect, createServer } from 'node:tls';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { certifiedPeer, serverTls } from '../../../src/network/rpc/credentials.ts';
import type { CertificateFolder } from '../../../src/network/security/index.ts';
import { messageOf } from '../../../src/runtime/base/index.ts';
import { nodeTimers } from '../../../src/runtime/io/index.ts';
import type { Issued } from '../../../src/tools/cli/cert/issue-certificate.ts';
import { readWholeFile } from '../../../src/tools/cli/common/read-file.ts';
import { writeText } from '../../../src/tools/cli/object/target-file.ts';
import { testIf } from '../../runner/skip.ts';
import { Machine } from '../../tools/cli/in-process.ts';
import { dayMs, TestFolder } from './certificates.ts';
import { byOpenssl, caExtensions, hasOpenssl, type OpensslRequest, openssl } from './openssl.ts';

const check = testIf(hasOpenssl, 'openssl');
const asNode = 'subjectAltName=URI:urn:themis:node:shop:1';
const asClient = 'subjectAltName=URI:urn:themis:client:shop:web,URI:urn:themis:role:read';

function ca(name: string, rest: Partial<OpensslRequest> = {}): Issued {
  return byOpenssl({ name, extensions: caExtensions, ...rest });
}

function leaf(issuer: Issued, ...extensions: string[]): Issued {
  return byOpenssl({ name: 'leaf', issuer, extensions });
}

function pem(...all: Issued[]): string {
  return all.map(({ certificate }) => certificate).join('');
}

/** The files of cert-manager's secret. */
function secret(trusted: Issued[], own: Issued, ...intermediates: Issued[]) {
  return { 'ca.crt': pem(...trusted), 'tls.crt': pem(own, ...intermediates), 'tls.key': own.key };
}

function machineWith(files: Readonly<Record<string, string>>): Machine {
  const machine = new Machine();
  machine.files.makeDirectory('/work/certs');
  for (const [name, text] of Object.entries(files)) {
    writeText(machine.files, `/work/certs/${name}`, text);
  }
  return machine;
}

let root: Issued;
let region: Issued;
let team: Issued;
test.before(() => {
  if (!hasOpenssl) return;
  root = ca('root');
  region = ca('region', { issuer: root });
  team = ca('team', { issuer: region, flags: ['-set_serial', '0x1000'] });
});

check('cert show accepts the folders that work, and says why others do not', async () => {
  const own = leaf(team, asNode);
  const limited = (...lines: string[]) => ca('limited', { issuer: root, extensions: lines });
  const last = limited('basicConstraints=critical,CA:TRUE,pathlen:0');
  const below = ca('below', { issuer: last });
  const named = limited(...caExtensions, 'nameConstraints=permitted;DNS:corp.example');
  const web = limited(...caExtensions, 'extendedKeyUsage=serverAuth');
  const sha1 = byOpenssl({ name: 'old', issuer: team, extensions: [asNode], flags: ['-sha1'] });
  const spiffe = leaf(team, 'subjectAltName=critical,URI:spiffe://corp/db');
  const identities = 'spiffe://corp/db urn:themis:node:shop:4';
  const thumbprint = new X509Certificate(own.certificate).fingerprint;
  const cases: [files: Record<string, string>, exit: number, text: RegExp][] = [
    [secret([root], own, team, region), 0, /tls\.crt +node 1 of shop/],
    [secret([root], own, root, region, team), 0, /node 1 of shop/],
    [secret([team, root, region], own), 0, /node 1 of shop/],
    [secret([team], own), 0, /node 1 of shop/],
    [secret([team], leaf(team, asClient, 'extendedKeyUsage=clientAuth')), 0, /client web of shop/],
    [{ ...secret([team], spiffe), identities }, 0, /node 4 of shop/],
    [secret([team], spiffe), 3, /names no node or client; .* in \/work\/certs\/identities/],
    [secret([root], own, team), 3, /tls\.crt was not issued by a CA in .*"CN=team"/],
    [{ ...secret([root], own, team, region), revoked: '1000' }, 3, /CA "CN=team", .* is revoked/],
    [{ ...secret([team], own), revoked: thumbprint }, 3, /is revoked/],
    [secret([team], leaf(team, asNode, 'extendedKeyUsage=serverAuth')), 3, /and clientAuth/],
    [secret([team], leaf(team, asNode, 'extendedKeyUsage=clientAuth')), 3, /serverAuth and/],
    [secret([team], leaf(team, asClient, 'keyUsage=keyEncipherment')), 3, /digitalSignature/],
    [secret([root], leaf(web, asClient), web), 3, /its issuers, must allow .*clientAuth/],
    [secret([root], leaf(below, asNode), below, last), 3, /pathlen/],
    [secret([root], leaf(named, `${asNode},DNS:else.example`), named), 3, /name constraints/],
    [secret([team], leaf(team, asNode, '1.2.3.4=critical,DER:0500')), 3, /critical extension/],
    [secret([team], leaf(team, asNode + ',DNS:long.example'.repeat(5000))), 3, /over 63 KiB/],
    [secret([team], sha1), 3, /tls\.crt is refused by TLS: .*weak/],
  ];
  for (const [files, exit, text] of cases) {
    const shown = await machineWith(files).run(['cert', 'show']);
    assert.match(shown.out, text);
    assert.is(shown.exit, exit, shown.out);
  }
});

check('cert issue signs with every kind of CA, and openssl verifies the result', async () => {
  const pss = { modulusLength: 2048, hashAlgorithm: 'sha384', mgf1HashAlgorithm: 'sha256' };
  const keys = [
    generateKeyPairSync('rsa', { modulusLength: 2048 }),
    generateKeyPairSync('rsa-pss', pss),
    generateKeyPairSync('ec', { namedCurve: 'P-384' }),
    generateKeyPairSync('ec', { namedCurve: 'P-521' }),
    generateKeyPairSync('ed25519'),
    generateKeyPairSync('ed448'),
  ];
  for (const { privateKey: key } of keys) {
    const issuing = ca('issuing', { issuer: root, key });
    const machine = machineWith({ 'ca.crt': pem(root, issuing), 'ca.key': issuing.key });
    const { exit, err } = await machine.run(['cert', 'issue', 'node', '1']);
    assert.equal([exit, err], [0, ''], key.asymmetricKeyType);
    const own = readWholeFile(machine.files, '/work/certs/node.crt').toString();
    const words = 'verify -CAfile root -untrusted own own';
    assert.is(openssl(words.split(' '), { root: root.certificate, own }), 'own: OK\n');
  }
});

check('cert issue takes an encrypted key, and writes nothing that its CA rules out', async () => {
  const extensions = [...caExtensions, 'nameConstraints=permitted;DNS:corp.example'];
  const named = ca('named', { extensions });
  const encryption = {
    type: 'pkcs8',
    format: 'pem',
    cipher: 'aes-256-cbc',
    passphrase: 'pw',
  } as const;
  const machine = machineWith({
    'ca.crt': named.certificate,
    'ca.key': createPrivateKey(named.key).export(encryption).toString(),
    right: 'pw\n',
    wrong: 'other\n',
  });
  const cases: [flags: string, error: RegExp][] = [
    ['--hosts a.corp.example', /ca\.key is encrypted; give --passphrase-file/],
    ['--passphrase-file certs/wrong', /cannot be decrypted/],
    ['--passphrase-file certs/right', /Nothing was written.*name constraints/],
    ['--passphrase-file certs/right --hosts a.corp.example', /^$/],
  ];
  for (const [flags, error] of cases) {
    assert.equal(machine.files.list('/work'), ['certs']);
    assert.match((await machine.run(`cert issue node 1 --out n ${flags}`.split(' '))).err, error);
  }
  assert.is((await machine.run(['cert', 'show', '--certs', 'n'])).exit, 0);
});

check('cert revoke spares a CA that has the serial number of the certificate', async () => {
  const flags = ['-set_serial', '0x1000'];
  const lost = byOpenssl({ name: 'lost', issuer: team, extensions: [asClient], flags });
  const own = leaf(team, asNode);
  const machine = machineWith({
    ...secret([team], own),
    'client.crt': lost.certificate,
    'client.key': lost.key,
  });
  assert.match((await machine.run(['cert', 'revoke', 'certs/client.crt'])).out, /fingerprint/);
  const { shown } = JSON.parse((await machine.run(['cert', 'show', '--json'])).out);
  const usable = shown.map((one: { file: string; isUsable: boolean }) => [one.file, one.isUsable]);
  assert.equal(Object.fromEntries(usable), { 'client.crt': false, 'tls.crt': true });
});

check('a CA is revoked with its key, whichever of its certificates a peer sends', async () => {
  const twin = ca('team', { issuer: region, key: createPrivateKey(team.key) });
  const renewed = ca('team', { key: createPrivateKey(team.key), flags: ['-days', '60'] });
  const machine = machineWith({ 'ca.crt': pem(root, team), 'team.crt': team.certificate });
  const written = async (word: string): Promise<string> => {
    writeText(machine.files, '/work/certs/revoked', '');
    assert.match((await machine.run(['cert', 'revoke', word])).out, /the key of that CA/);
    return readWholeFile(machine.files, '/work/certs/revoked').toString();
  };
  const cases: [trusted: Issued[], revoked: string][] = [
    [[root, team], '1000'],
    [[root, team, renewed], '1000'],
    [[root], await written('certs/team.crt')],
    [[root], await written('10:00')],
  ];
  const [web, own] = [leaf(team, asClient), leaf(root, asNode)];
  const sent = (one: Issued) => new X509Certificate(one.certificate);
  const shorter = ca('team', { issuer: root, key: createPrivateKey(team.key) });
  for (const [trusted, revoked] of cases) {
    assert.not.match(revoked, /[0-9a-f]{41}/i, '0.1.0b reads it');
    const folder = new TestFolder('node', own);
    folder.clock.jumpWall(dayMs);
    folder.write({ 'ca.crt': pem(...trusted), revoked });
    const opened = await folder.open();
    for (const issuers of [[twin, region], [shorter]]) {
      const identify = () => opened.identify([sent(web), ...issuers.map(sent)]);
      assert.throws(identify, /the CA "CN=team", which is revoked/);
    }
    opened.identify([sent(leaf(region, asClient)), sent(region)]);
    const files = { ...secret(trusted, leaf(team, asNode), shorter), revoked };
    assert.match((await machineWith(files).run(['cert', 'show'])).out, /"CN=team", .* is revoked/);
  }
});

check('a CA that is renewed with its key keeps its peers', async () => {
  const key = createPrivateKey(root.key);
  const ending = ca('root', { key, flags: ['-days', '1'] });
  const folder = new TestFolder('node', leaf(root, asNode));
  folder.clock.jumpWall(dayMs / 2);
  folder.write({ 'ca.crt': ending.certificate });
  const opened = await folder.open();
  const presented = [leaf(root, asClient), ending].map((one) => new X509Certificate(pem(one)));
  opened.admit(presented as [X509Certificate], ({ message }) => assert.unreachable(message));
  folder.write({ 'ca.crt': pem(ending, root) });
  await opened.refresh();
  folder.clock.jumpWall(dayMs);
  await opened.refresh();
  assert.ok(opened.identify(presented as [X509Certificate]).expiresMs > folder.clock.wallMs());
  assert.equal(opened.findings(), []);
});

check('an old copy of a CA in ca.crt is named only if no renewed one is sent', async () => {
  const key = createPrivateKey(region.key);
  const ending = ca('region', { issuer: root, key, flags: ['-days', '1'] });
  const own = leaf(region, asNode);
  const ofOld = /^The CA "CN=region" in \/certs\/ca\.crt expires in/;
  for (const [sent, finding] of [
    [pem(own), ofOld],
    [pem(own, region), /^$/],
  ] as const) {
    const folder = new TestFolder('node', { ...own, certificate: sent });
    folder.clock.jumpWall(0.8 * dayMs);
    folder.write({ 'ca.crt': pem(root, ending) });
    const opened = await folder.open();
    assert.match(opened.findings().join(), finding);
    folder.clock.jumpWall(dayMs);
    await opened.refresh();
    assert.is(opened.material.ca, root.certificate);
    assert.is(opened.expirySeconds() > 0, finding !== ofOld);
  }
});

check('CAs of one name that TLS cannot tell apart are named', async () => {
  const namesake = ca('root');
  const own = leaf(root, asNode, 'authorityKeyIdentifier=none');
  for (const trusted of [
    [root, namesake],
    [namesake, root],
  ]) {
    const { out } = await machineWith(secret(trusted, own)).run(['cert', 'show']);
    assert.match(out, /ca\.crt holds a CA "CN=root" .* give the new CA another name/);
  }
});

/** The answers of a server to two connections of a client, the second with the first's ticket. */
async function verdicts(certificates: CertificateFolder, cert: string, key: string) {
  const server = createServer(serverTls(certificates), (socket) => {
    const peer = certifiedPeer(socket, certificates, nodeTimers(), () => undefined);
    try {
      peer.authorize('/themis.v1.ShardingService/Get');
      socket.end(String(peer.name));
    } catch (error) {
      socket.on('error', () => undefined).end(messageOf(error));
    }
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const answers: string[] = [];
  let session: Buffer | undefined;
  while (answers.length < 2) {
    const options = { host: '127.0.0.1', port, cert, key, session, rejectUnauthorized: false };
    const socket = connect(options).on('session', (ticket: Buffer) => {
      session = ticket;
    });
    answers.push((await socket.toArray().catch(() => [])).join(''));
  }
  server.close();
  return answers;
}

check('a node checks every CA above a client, also when the client resumes', async () => {
  const web = leaf(team, asClient);
  const serialOf = (one: Issued): string => new X509Certificate(one.certificate).serialNumber;
  const forged = leaf(ca('team'), asClient);
  const server = leaf(team, asClient, 'extendedKeyUsage=serverAuth');
  const cases: [trusted: Issued, revoked: string, sent: Issued[], expected: RegExp][] = [
    [root, '', [web, team, region], /^client web of shop$/],
    [root, '', [web, region, team], /^client web of shop$/],
    [team, '', [web], /^client web of shop$/],
    [root, serialOf(team), [web, team, region], /the CA "CN=team", which is revoked/],
    [root, serialOf(region), [web, region, team], /the CA "CN=region", which is revoked/],
    [root, '', [server, team, region], /is refused by TLS \(INVALID_PURPOSE\)/],
    [team, '', [leaf(region, asClient), region, root], /^$/],
    [root, '', [web], /^$/],
    [root, '', [forged, team, region], /^$/],
  ];
  const own = new Map([root, team].map((issuer) => [issuer, leaf(issuer, asNode)]));
  for (const [trusted, revoked, sent, expected] of cases) {
    const folder = new TestFolder('node', own.get(trusted));
    folder.clock.jumpWall(dayMs);
    folder.write({ 'ca.crt': trusted.certificate, revoked });
    const answers = await verdicts(await folder.open(), pem(...sent), sent[0]?.key ?? '');
    for (const answer of answers) assert.match(answer, expected);
  }
});

test.run();
