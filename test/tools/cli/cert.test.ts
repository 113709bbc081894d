/** themis cert: folders that nodes and clients accept, and nothing overwritten by accident. */
import { spawnSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { fileURLToPath } from 'node:url';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { readWholeFile } from '../../../src/tools/cli/common/read-file.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { blocksOf, pages } from '../../manual/pages.ts';
import { byOpenssl, caExtensions, hasOpenssl, openssl } from '../../network/security/openssl.ts';
import { testIf } from '../../runner/skip.ts';
import { Machine } from './in-process.ts';
import { runCli } from './spawn-cli.ts';

interface Shown {
  readonly file: string;
  readonly holder: string;
  readonly roles: readonly string[];
  readonly isUsable: boolean;
  readonly findings: readonly string[];
}

async function machineWithCerts(...flags: string[]): Promise<Machine> {
  const machine = new Machine();
  const { exit, err } = await machine.run(['cert', 'init', ...flags]);
  assert.equal([exit, err], [0, '']);
  return machine;
}

function read(machine: Machine, file: string): string {
  return readWholeFile(machine.files, `/work/${file}`).toString();
}

async function show(machine: Machine, folder = './certs'): Promise<readonly Shown[]> {
  const { out } = await machine.run(['cert', 'show', '--certs', folder, '--json']);
  return JSON.parse(out).shown;
}

test('init makes one folder for nodes and for a client with all roles', async () => {
  const machine = await machineWithCerts('--cluster', 'shop');
  const names = ['ca.crt', 'ca.key', 'client.crt', 'client.key', 'node.crt', 'node.key', 'revoked'];
  assert.equal(machine.files.list('/work/certs'), names);
  const [node, client] = await show(machine);
  assert.is(node?.holder, 'node 1-9 of shop');
  assert.is(client?.holder, 'client admin of shop');
  assert.equal(client?.roles, ['read', 'write', 'admin']);
  assert.ok(node?.isUsable && client?.isUsable);
  const certificate = new X509Certificate(read(machine, 'certs/node.crt'));
  for (const host of ['127.0.0.1', '::1']) assert.ok(certificate.checkIP(host), host);
  assert.ok(certificate.checkHost('localhost'));
});

test('--dir is not taken for the folder of certificates in silence', async () => {
  const { exit, err } = await new Machine().run(['cert', 'init', '--dir', 'tls']);
  assert.is(exit, 0);
  assert.match(err, /^note: --dir names a store; .* --certs, which is \/work\/certs\n$/);
});

test('nothing is overwritten without being told, not even a part', async () => {
  const machine = await machineWithCerts();
  const before = read(machine, 'certs/node.crt');
  for (const words of [['init'], ['issue', 'node', '1']]) {
    const { exit, err } = await machine.run(['cert', ...words]);
    assert.is(exit, 2);
    assert.match(err, /exists; --overwrite replaces it/);
  }
  assert.is(read(machine, 'certs/node.crt'), before);
  assert.is((await machine.run(['cert', 'issue', 'node', '1-3', '--overwrite'])).exit, 0);
  assert.is((await show(machine))[0]?.holder, 'node 1-3 of themis');
});

test('a renewal keeps the hosts of a node, unless it is given others', async () => {
  const machine = await machineWithCerts('--hosts', 'db.corp,10.0.0.7,fd00::1');
  const hosts = () => new X509Certificate(read(machine, 'certs/node.crt')).subjectAltName;
  const renewal = ['cert', 'issue', 'node', '1-9', '--overwrite'];
  const before = hosts();
  assert.is((await machine.run(renewal)).exit, 0);
  assert.is(hosts(), before);
  assert.is((await machine.run([...renewal, '--hosts', 'new.corp'])).exit, 0);
  assert.match(hosts() ?? '', /^(?!.*db\.corp).*DNS:new\.corp$/);
});

test('a client gets a folder of its own, with the roles that were asked for', async () => {
  const machine = await machineWithCerts('--cluster', 'shop');
  const words = ['cert', 'issue', 'client', 'web', '--roles', 'read,write', '--out', 'web'];
  assert.is((await machine.run(words)).exit, 0);
  assert.equal(machine.files.list('/work/web'), ['ca.crt', 'client.crt', 'client.key', 'revoked']);
  const [client] = await show(machine, 'web');
  assert.equal([client?.holder, client?.roles], ['client web of shop', ['read', 'write']]);
});

test('a client is confined to sublevels, and no slip gives it all keys', async () => {
  const machine = await machineWithCerts();
  const issue = (...more: string[]) => {
    return machine.run(['cert', 'issue', 'client', 'web', '--out', 'web', '--overwrite', ...more]);
  };
  const flags = ['--roles', 'read,write', '--sublevel', 'shop', '--sublevel', 'blog/posts=read'];
  assert.is((await issue(...flags)).exit, 0);
  for (const slip of ['', 'a!b', 'shop,', 'shop=admin', 'shop=', 'shop,shop=read']) {
    assert.match((await issue('--sublevel', slip)).err, '--sublevel', slip);
  }
  assert.match((await issue('--roles', 'read,write')).err, 'repeat --sublevel');
  const { out } = await machine.run(['cert', 'show', '--certs', 'web']);
  assert.match(out, 'read in blog/posts, read+write in shop');
});

test('revoke refuses a file of several certificates, unless they are a chain', async () => {
  const machine = await machineWithCerts();
  await machine.run(['cert', 'init', '--certs', 'next']);
  const before = read(machine, 'certs/revoked');
  machine.write('/work/two', read(machine, 'certs/ca.crt') + read(machine, 'next/ca.crt'));
  assert.match((await machine.run(['cert', 'revoke', 'two'])).err, /Nothing was revoked: two has/);
  assert.is(read(machine, 'certs/revoked'), before);
  machine.write('/work/chain', read(machine, 'certs/client.crt') + read(machine, 'certs/ca.crt'));
  assert.is((await machine.run(['cert', 'revoke', 'chain'])).exit, 0);
});

test('a revoked certificate cannot be used, whichever way it was named', async () => {
  for (const bySerial of [true, false]) {
    const machine = await machineWithCerts();
    const file = 'certs/client.crt';
    const { serialNumber } = new X509Certificate(read(machine, file));
    const { exit } = await machine.run(['cert', 'revoke', bySerial ? serialNumber : file]);
    assert.is(exit, 0);
    const shown = await machine.run(['cert', 'show']);
    assert.is(shown.exit, 3);
    assert.match(shown.out, /client\.crt is revoked; issue another/);
    assert.equal(
      (await show(machine)).map(({ isUsable }) => isUsable),
      [true, false],
    );
  }
});

testIf(hasOpenssl, 'openssl')('a negative serial number is revoked by fingerprint', async () => {
  const machine = await machineWithCerts();
  const flags = ['-set_serial', '-5'];
  const { certificate } = byOpenssl({ name: 'odd', extensions: caExtensions, flags });
  machine.write('/work/odd', certificate);
  const { out } = await machine.run(['cert', 'revoke', 'odd']);
  assert.match(out, /its fingerprint, since the file takes no negative .* -05,/);
  assert.match(read(machine, 'certs/revoked'), new X509Certificate(certificate).fingerprint256);
});

test('issuing into a folder adds to its CAs and revocations, and drops none', async () => {
  const machine = await machineWithCerts('--cluster', 'shop');
  const steps = [
    'init --certs next --cluster shop',
    'issue node 1 --out n1',
    'revoke AA01 --certs n1',
    'revoke BB02 --certs next',
    'issue node 1 --certs next --out n1 --overwrite',
    'issue client web --certs next --out n1',
  ];
  for (const step of steps) {
    assert.is((await machine.run(['cert', ...step.split(' ')])).exit, 0, step);
  }
  const [old, next] = [read(machine, 'certs/ca.crt'), read(machine, 'next/ca.crt')];
  assert.is(read(machine, 'n1/ca.crt'), old + next);
  assert.match(read(machine, 'n1/revoked'), /^#.*\nAA01\nBB02\n$/);
  assert.ok(
    new X509Certificate(read(machine, 'n1/node.crt')).checkIssued(new X509Certificate(next)),
  );
});

const refused: readonly [words: string[], message: RegExp][] = [
  [['issue', 'client', 'Web'], /"client Web of themis" cannot be a name; use small letters/],
  [['issue', 'client', 'a:urn:themis:role:admin'], /cannot be a name/],
  [['issue', 'client', 'web', '--roles', 'root'], /--roles: "root" is none of read, write, admin/],
  [['issue', 'node', '0'], /"0" names no nodes/],
  [['issue', 'node', '256'], /"256" names no nodes/],
  [['issue', 'node', '9-1'], /"9-1" names no nodes/],
  [['issue', 'node', '1-1000000'], /names no nodes/],
  [['issue', 'node', '1', '--hosts', 'a b'], /--hosts: "a b" is no host name/],
  [['issue', 'robot', '1'], /<kind> is one of node, client/],
  [['issue', 'node', '1', '--certs', 'nowhere'], /nowhere\/ca\.crt is missing; "themis cert init"/],
  [['revoke', 'nobody'], /nobody is no file, and no serial number/],
  [['revoke', 'A'.repeat(41)], /is no file, and no serial number/],
  [['issue', 'node', '1', '--passphrase-file', 'x'], /ca\.key is not encrypted/],
  [['revoke', 'certs/ca.key'], /ca\.key is no certificate/],
  [['show', '--certs', 'nowhere'], /nowhere has no node\.crt, client\.crt or tls\.crt/],
  [['init', '--certs', 'x', '--cluster', 'Big Shop'], /cannot be a name/],
];

test('what no peer would accept is refused before anything is written', async () => {
  const machine = await machineWithCerts();
  const before = machine.files.list('/work/certs').map((name) => read(machine, `certs/${name}`));
  for (const [words, message] of refused) {
    const out = words[0] === 'issue' ? ['--out', 'new'] : [];
    const { exit, err } = await machine.run(['cert', ...words, ...out]);
    assert.is(exit, 2, words.join(' '));
    assert.match(err, message);
  }
  assert.equal(machine.files.list('/work'), ['certs']);
  const after = machine.files.list('/work/certs').map((name) => read(machine, `certs/${name}`));
  assert.equal(after, before);
});

test('keys on a real disk are their owner’s alone', async () => {
  const folder = path.join(temporaryFolder(), 'certs');
  const { exit } = await runCli(['cert', 'init', '--certs', folder], { cwd: '/' });
  assert.is(exit, 0);
  for (const name of ['ca.key', 'node.key', 'client.key']) {
    assert.is(fs.statSync(path.join(folder, name)).mode & 0o777, 0o600, name);
  }
});

testIf(hasOpenssl, 'openssl')('the manual’s commands for openssl make a valid folder', async () => {
  const manual = fileURLToPath(new URL('../../../docs/SECURITY.md', import.meta.url));
  const [, script = ''] =
    /```sh\n(openssl req[\s\S]*?)```/.exec(fs.readFileSync(manual, 'utf8')) ?? [];
  assert.ok(script.includes('urn:themis:node:shop:1'));
  const folder = temporaryFolder();
  const { status, stderr } = spawnSync('sh', ['-ec', script], { cwd: folder, encoding: 'utf8' });
  assert.is(status, 0, stderr);
  const { exit, out } = await runCli(['cert', 'show', '--certs', '.'], { cwd: folder });
  assert.is(exit, 0, out);
  assert.match(out, 'node 1 of shop');
});

testIf(hasOpenssl, 'openssl')('the manual’s recipe for CRLs lifts no revocation', () => {
  const blocks = blocksOf(pages.get('docs/SECURITY.md') ?? '', 'sh');
  const script = blocks.find((block) => block.includes('ca.crl')) ?? '';
  const { certificate, key } = byOpenssl({ name: 'ca', extensions: caExtensions });
  const crlOf = (index: string): string => {
    const config = '[ca]\ndefault_ca=own\n[own]\ndatabase=index\ndefault_md=sha256\n';
    const words = 'ca -config config -gencrl -crldays 1 -keyfile ca -cert ca'.split(' ');
    return openssl(words, { config, index, ca: certificate + key });
  };
  const crl = crlOf('R\t400101000000Z\t250101000000Z\t0A1B\tunknown\t/CN=web\n');
  const before = 'CC # by hand\n';
  const cases: [crl: string | null, revoked: string | null, isDone: boolean, after: string][] = [
    [crl, null, true, '0A1B\n'],
    [crl, before.trim(), true, `${before}0A1B\n`],
    [crl, '0A1B\n', true, '0A1B\n'],
    [crlOf(''), before, true, before],
    [null, before, false, before],
    ['', before, false, before],
    ['<html>Not found</html>', before, false, before],
    [crl + crl.slice(0, 100), before, false, before],
  ];
  for (const [given, revoked, isDone, after] of cases) {
    const cwd = temporaryFolder();
    if (given !== null) fs.writeFileSync(path.join(cwd, 'ca.crl'), given);
    if (revoked !== null) fs.writeFileSync(path.join(cwd, 'revoked'), revoked);
    const { status } = spawnSync('sh', ['-c', script], { cwd });
    const found = fs.readFileSync(path.join(cwd, 'revoked'), 'utf8');
    assert.equal([status === 0, found], [isDone, after]);
  }
});

test.run();
