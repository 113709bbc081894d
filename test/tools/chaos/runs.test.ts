/** `themis chaos run` as it is shipped, with its processes. */
// real-time: the shipped command kills real processes
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { ChaosReport } from '../../../src/tools/chaos/index.ts';
import { connect, startNode } from '../../fixtures/shipped.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { finished, runCli, startCli } from '../cli/spawn-cli.ts';

function processesIn(folder: string): string[] {
  const { stdout } = spawnSync('ps', ['-A', '-ww', '-o', 'args'], { encoding: 'utf8' });
  return stdout.split('\n').filter((line) => line.includes(folder));
}

test('a client and a leader are killed in a commit, and every checker passes', async () => {
  const cwd = temporaryFolder();
  // Sagas of a killed client wait for 20 s.
  const flags = '--seconds 2 --seed 1 --workloads registers,bank,watch,leases --json --dir .';
  const words = ['chaos', 'run', 'double-kill-in-commit', ...flags.split(' ')];
  // Neither the command nor its processes may follow these.
  const env = { THEMIS_ENDPOINTS: '127.0.0.1:1', THEMIS_INSECURE: '1' };
  const { exit, out, err } = await runCli(words, { cwd, env });
  assert.is(exit, 0, out + err);
  const { faults, workloads, checks, availability }: ChaosReport = JSON.parse(out);
  assert.is(
    faults[0]?.plan,
    '68 ms into a commit, kill the leader of shard 4 and client-3 for 1.1 s',
  );
  assert.equal(
    workloads.filter(({ answered }) => answered > 0).map(({ name }) => name),
    ['writes', 'registers', 'lists', 'bank', 'leases', 'commits'],
  );
  // Two seconds plan one kill, so the run has gone on for the second one.
  const ofFaults = checks.find(({ name }) => name === 'scenario')?.evidence ?? [];
  assert.equal(
    ofFaults.map(({ what, found, needed }) => [what, found >= needed]),
    [
      ['kills during a commit', true],
      ['hits of "transaction part restored"', true],
    ],
  );
  for (const wanted of ['watch', 'keys', 'replicas']) {
    assert.ok(
      checks.some(({ name }) => name === wanted),
      wanted,
    );
  }
  assert.ok(availability > 0 && availability <= 1);
  assert.match(readFileSync(join(cwd, 'themis-chaos.html'), 'utf8'), /<svg class="timeline"/);
  assert.equal(readdirSync(cwd), ['themis-chaos.html']);
  assert.equal(processesIn(cwd), []);
});

test('Ctrl-C leaves no process and no folder', async () => {
  const cwd = temporaryFolder();
  const child = startCli(['chaos', 'run', 'leader-kill', '--dir', '.'], { cwd });
  const result = finished(child);
  while (child.exitCode === null && !processesIn(cwd).some((line) => line.includes('--listen'))) {
    await once(AbortSignal.timeout(50), 'abort');
  }
  child.kill('SIGINT');
  assert.is((await result).exit, 130);
  assert.equal(readdirSync(cwd), []);
  assert.equal(processesIn(cwd), []);
});

test('in a cluster of the user it touches only its own keys, and deletes them', async () => {
  const cwd = temporaryFolder();
  const engine = { segmentBytes: 32 * 2 ** 20, computeThreads: 1 };
  const options = { listen: '127.0.0.1:0', certificates: null, shards: 2, engine };
  const node = await startNode({ ...options, directory: temporaryFolder() });
  await node.whenReady();
  const db = await connect(node.address, { insecure: true });
  try {
    await db.put('bank/0', 'of the user');
    const words = ['chaos', 'run', '--endpoints', node.address, '--insecure', '--seconds', '1'];
    const { exit, out, err } = await runCli([...words, '--dir', '.'], { cwd });
    assert.is(exit, 0, out + err);
    assert.match(out, /^your cluster: passed\n {2}availability .*\n {2}longest gap /);
    assert.match(out, /^sagas +passed +[1-9]/m);
    assert.match(out, /^replicas +passed/m);
    const short = await runCli([...words, '--extra-seconds', '0', '--workloads', 'expiry'], {
      cwd,
    });
    assert.is(short.exit, 1, short.out + short.err);
    assert.match(short.out, /^your cluster: inconclusive\n/);
    assert.match(short.out, /^expiry: inconclusive\n.*: [01] of the 2 that a pass needs/m);
    assert.equal(await db.iterator().all(), [['bank/0', 'of the user']]);
    assert.equal(readdirSync(cwd), ['themis-chaos.html']);
  } finally {
    await db.close();
    await node.stop();
  }
});

test.run();
