/** The checks of a folder that is open, or a node's; run.test.ts has the rest. */
import { readdirSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, open, startNode } from '../../../../src/index.ts';
import type { Finding } from '../../../../src/tools/cli/doctor/finding.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { runCli } from '../spawn-cli.ts';

test('a store that is open is asked instead', async () => {
  const cwd = temporaryFolder();
  const db = await open(join(cwd, 'd'));
  const { exit, out } = await runCli(['doctor', '--dir', 'd', '--json'], { cwd });
  await db.close();
  assert.is(exit, 0);
  const findings: Finding[] = JSON.parse(out).findings;
  const { topic, text } = findings.at(-1) ?? {};
  assert.equal(
    [topic, text],
    ['store', 'another process has it open, and says that it is healthy'],
  );
});

test('any kernel finds the same', async () => {
  const cwd = temporaryFolder();
  await runCli(['put', 'k', 'v', '--dir', 'd'], { cwd });
  const words = ['doctor', '--dir', 'd', '--json', '--kernel', 'portable'];
  const portable = await runCli(words, { cwd });
  assert.is(portable.exit, 0);
  const findings: Finding[] = JSON.parse(portable.out).findings;
  const bad = findings.filter(({ verdict }) => verdict === 'FAIL');
  assert.equal(bad, []);
});

test('a state that moved to another folder is found there, and a lost log is missed', async () => {
  const cwd = temporaryFolder();
  await runCli(['put', 'k', 'v', '--dir', 'd'], { cwd });
  renameSync(join(cwd, 'd/state'), join(cwd, 'd/state.1'));
  renameSync(join(cwd, 'd/log/0000000000000001.wal'), join(cwd, 'moved'));
  const { out } = await runCli(['doctor', '--dir', 'd', '--json'], { cwd });
  const findings: Finding[] = JSON.parse(out).findings;
  assert.is(findings.find(({ topic }) => topic === 'state')?.verdict, 'OK');
  assert.is(findings.find(({ topic }) => topic === 'log')?.text, 'its files are missing');
});

test('a shard whose folder is gone from a replica is missed', async () => {
  const cwd = temporaryFolder();
  await (await open(join(cwd, 'd'), { replicas: 3, shards: 2, segmentBytes: 8 << 20 })).close();
  rmSync(join(cwd, 'd/node-2/shards/group-1'), { recursive: true });
  const { out } = await runCli(['doctor', '--dir', 'd', '--json'], { cwd });
  const findings: Finding[] = JSON.parse(out).findings;
  assert.is(findings.find(({ topic }) => topic === 'node 2 group 1 state')?.verdict, 'WARN');
});

test('the shards of a node are checked', async () => {
  const directory = join(temporaryFolder(), 'd');
  const options = {
    listen: '127.0.0.1:0',
    certificates: null,
    shards: 2,
    engine: { segmentBytes: 8 << 20 },
  };
  const node = await startNode({ directory, ...options });
  await node.whenReady();
  const db = await connect(node.address, { insecure: true });
  await db.put('large', 'v'.repeat(2 << 20));
  await db.takeSnapshot();
  await db.close();
  await node.stop();
  const problems = async () => {
    const { out } = await runCli(['doctor', '--dir', directory, '--json'], { cwd: directory });
    const findings: Finding[] = JSON.parse(out).findings;
    const own = findings.slice(findings.findIndex(({ topic }) => topic === 'folder'));
    return own
      .filter(({ verdict }) => verdict !== 'OK')
      .map((one) => `${one.verdict} ${one.topic}`);
  };
  const damage = (pattern: RegExp) => {
    const names = readdirSync(directory, { recursive: true, encoding: 'utf8' });
    for (const path of names
      .filter((name) => pattern.test(name))
      .map((name) => join(directory, name))) {
      writeFileSync(path, Buffer.alloc(statSync(path).size, 7));
    }
  };
  assert.equal(await problems(), []);
  damage(/^(node|superblock)$|group-1.*\.snapshot$|group-2.*CURRENT$/);
  assert.equal(await problems(), [
    'FAIL superblock',
    'WARN log',
    'FAIL membership',
    'FAIL group 1 snapshots',
    'FAIL group 2 state',
  ]);
});

test.run();
