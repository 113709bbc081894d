/** Real nodes in processes of their own: probes, metrics, signals in each phase, taken ports. */
// real-time: real node processes get signals

import { type ChildProcess, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { closeSync, constants, openSync, renameSync, writeFileSync, writeSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { setTimeout } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { must } from '../../../../src/runtime/base/index.ts';
import { identityName } from '../../../../src/storage/device/device-identity.ts';
import { freeAddresses } from '../../../api/server/free-ports.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { finished, runCli, startCli } from '../spawn-cli.ts';

const cwd = temporaryFolder();
const running = new Set<ChildProcess>();
const env = { THEMIS_SEGMENT_BYTES: '8MiB' };

interface Started {
  readonly child: ChildProcess;
  /** Resolves with an event that was or will be printed. */
  event(name: string): Promise<Record<string, string>>;
}

function startNode(words: readonly string[]): Started {
  const child = startCli(['node', ...words, '--log', 'json'], { cwd, env });
  running.add(child);
  child.once('close', () => running.delete(child));
  const events: Record<string, string>[] = [];
  const waiting = new Set<() => void>();
  createInterface({ input: must(child.stdout, 'a pipe') }).on('line', (line) => {
    events.push(JSON.parse(line));
    for (const look of waiting) look();
  });
  const event = (name: string) =>
    new Promise<Record<string, string>>((resolve, reject) => {
      const look = (): void => {
        const found = events.find((one) => one['event'] === name);
        if (found !== undefined) resolve(found);
      };
      waiting.add(look);
      child.once('close', () => reject(new Error(`no event ${name}: ${JSON.stringify(events)}`)));
      look();
    });
  return { child, event };
}

async function ended(
  { child }: Pick<Started, 'child'>,
  ...signals: NodeJS.Signals[]
): Promise<number | null> {
  const end = finished(child);
  for (const signal of signals) child.kill(signal);
  return (await end).exit;
}

/** On a busy machine a node may lose its leader for a moment. */
async function answers(url: string, status: number): Promise<void> {
  while ((await fetch(url)).status !== status) await setTimeout(50);
}

test.after.each(async () => {
  // A test that failed leaves its nodes, which would keep this process.
  await Promise.all([...running].map((child) => ended({ child }, 'SIGKILL')));
});

test('three nodes found a cluster with mutual TLS, and serve their state', async () => {
  assert.is((await runCli(['cert', 'init'], { cwd })).exit, 0);
  const addresses = await freeAddresses(3);
  const nodes = addresses.map((address, i) =>
    startNode([
      `--dir=t${i}`,
      `--listen=${address}`,
      `--peers=${addresses}`,
      '--certs=certs',
      '--http=0',
    ]),
  );
  await Promise.all(nodes.map((node) => node.event('ready')));
  const [first, second, third] = nodes.map((node) => must(node, 'a node'));
  const { http } = await must(first, 'node 1').event('started');
  for (const page of ['livez', 'readyz', 'readyz?verbose', 'metrics', 'metrics/sharding']) {
    await answers(`${http}/${page}`, 200);
  }
  const sharding = await (await fetch(`${http}/metrics/sharding`)).text();
  const names = new Set(sharding.match(/(?<=^# TYPE )themis_paxos_\w+/gm));
  assert.is(names.size, 13, [...names].join(' '));
  const whole = await (await fetch(`${http}/metrics`)).text();
  for (const input of [sharding, whole]) checkMetrics(input);
  assert.is(await ended(must(third, 'node 3'), 'SIGTERM'), 0);
  await answers(`${http}/readyz`, 200); // A majority serves.
  must(second, 'node 2').child.kill('SIGKILL');
  await answers(`${http}/readyz`, 503);
  assert.is((await fetch(`${http}/livez`)).status, 200, 'alive without a quorum');
  assert.is(await ended(must(first, 'node 1'), 'SIGTERM'), 0);
});

function checkMetrics(input: string): void {
  const { error, status, stdout, stderr } = spawnSync('promtool', ['check', 'metrics'], {
    input,
    encoding: 'utf8',
  });
  if (error === undefined) assert.equal([status, stdout + stderr], [0, '']);
  else console.log('skip: promtool check metrics: needs prometheus');
}

test('a node stops in every phase, and starts again with --dir alone', async () => {
  const [address = ''] = await freeAddresses(1);
  const words = ['--dir', 'one', '--insecure', '--listen', address, '--peers', address];
  const early = startNode(words);
  await early.event('started');
  assert.is(await ended(early, 'SIGINT'), 0);
  const founded = startNode(words);
  await founded.event('ready');
  const taken = await runCli(['node', '--dir', 'two', ...words.slice(2)], { cwd, env });
  assert.equal([taken.exit, /THEMIS_PORT_UNAVAILABLE/.test(taken.err)], [1, true], taken.err);
  const twice = await runCli(['node', '--dir', 'one', '--listen', '127.0.0.1:0'], { cwd, env });
  assert.equal([twice.exit, /LEVEL_LOCKED/.test(twice.err)], [1, true], twice.err);
  founded.child.kill('SIGKILL');
  await finished(founded.child);
  const again = startNode(['--dir', 'one']);
  await again.event('ready');
  assert.is((await again.event('started'))['address'], address);
  const exit = await ended(again, 'SIGTERM', 'SIGINT');
  assert.ok(again.child.signalCode !== null || exit === 0, `exit code ${exit}`);
});

test('one signal ends a node whose device holds a thread', async () => {
  const words = ['--dir', 'hung', '--listen', '127.0.0.1:0', '--insecure', '--drain-seconds', '1'];
  const node = startNode(words);
  await node.event('ready');
  const { address = '' } = await node.event('started');
  writeFileSync(`${cwd}/value`, randomBytes(2 ** 21));
  const putWords = ['object', 'put', 'key', 'value', '--endpoints', address, '--insecure'];
  const put = () => runCli(putWords, { cwd, env });
  const { exit, err } = await put();
  assert.is(exit, 0, err);
  // The next probe of the device opens the pipe, which has no writer.
  spawnSync('mkfifo', [`${cwd}/pipe`]);
  renameSync(`${cwd}/pipe`, `${cwd}/hung/device-0/${identityName}`);
  const hung = node.event('disk hung').then(() => null);
  let last = put();
  while ((await Promise.race([hung, last])) !== null) last = put();
  await ended(node, 'SIGTERM');
  assert.is(node.child.signalCode, 'SIGKILL');
  await last;
});

test('a node serves and stops while its output is not read, or cannot be written', async () => {
  spawnSync('mkfifo', [`${cwd}/unread`]);
  const unread = openSync(`${cwd}/unread`, constants.O_RDWR | constants.O_NONBLOCK);
  assert.throws(() => {
    for (;;) writeSync(unread, 'x');
  }, /EAGAIN/);
  const readOnly = openSync('/dev/null', 'r');
  for (const [stdout, exit] of [
    [unread, 0],
    [readOnly, 1],
  ] as const) {
    const [listen = '', http = ''] = await freeAddresses(2);
    const words = ['node', '--dir', `quiet-${exit}`, '--listen', listen, '--http', http];
    const child = startCli([...words, '--insecure'], { cwd, env, stdout, stderr: stdout });
    running.add(child);
    child.once('close', () => running.delete(child));
    // The port may not be open yet.
    while (!(await fetch(`http://${http}/readyz`).catch(() => null))?.ok) await setTimeout(50);
    assert.is(await ended({ child }, 'SIGTERM'), exit);
    closeSync(stdout);
  }
});

test.run();
