/** The faults that chaos injects do arrive: in a thread of a process, and on a link. */
// real-time: a delayed link is measured against the clock
import { execFileSync, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { machineMs, nodeTimers, seededRandom } from '../../../src/runtime/io/index.ts';
import { workerUrls } from '../../../src/runtime/pool/index.ts';
import { Proxies } from '../../../src/tools/chaos/rig/proxies.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';

const thread = `
  import * as fs from 'node:fs';
  import { isMainThread, Worker } from 'node:worker_threads';
  if (isMainThread) new Worker(new URL(import.meta.url));
  else {
    const file = fs.openSync('data', 'r+');
    const write = (position) => {
      try { return fs.writeSync(file, Buffer.from('ab'), 0, 2, position); }
      catch (error) { return error.code; }
    };
    const isAhead = Date.now() - performance.timeOrigin > 86400000;
    console.log(JSON.stringify([write(0), write(3), fs.statfsSync('.').bavail === 0, isAhead]));
  }`;

test('a thread has the disk and the clock of its process', () => {
  const cwd = temporaryFolder();
  writeFileSync(join(cwd, 'thread.mjs'), thread);
  const cases = [
    ['full', 2 * 86_400_000, [2, 'ENOSPC', true, true]],
    ['broken', 0, ['EIO', 'EIO', false, false]],
  ] as const;
  for (const [kind, clockMs, expected] of cases) {
    writeFileSync(join(cwd, 'data'), 'four');
    writeFileSync(join(cwd, 'faults'), JSON.stringify({ clockMs, disk: { kind }, detours: {} }));
    const words = ['--import', workerUrls.faults.href, 'thread.mjs'];
    const out = execFileSync(process.execPath, words, { cwd, env: { CHAOS_FAULTS: 'faults' } });
    assert.equal(JSON.parse(`${out}`), expected);
  }
});

const killedAtProbe = `
  import { channel } from 'node:diagnostics_channel';
  channel('themis:probe').publish('copy installed');
  process.kill(process.pid, 'SIGKILL');`;

test('the hit of a code probe survives a broken disk and a kill', () => {
  const cwd = temporaryFolder();
  writeFileSync(join(cwd, 'node.mjs'), killedAtProbe);
  const faults = { clockMs: 0, disk: { kind: 'broken' }, detours: {} };
  writeFileSync(join(cwd, 'faults'), JSON.stringify(faults));
  const words = ['--import', workerUrls.faults.href, 'node.mjs'];
  spawnSync(process.execPath, words, { cwd, env: { CHAOS_FAULTS: 'faults' } });
  assert.is(readFileSync(join(cwd, 'probes'), 'utf8'), 'copy installed\n');
});

const heldStep = `
  import * as fs from 'node:fs';
  import { breakAt } from '${new URL('../../../src/runtime/base/index.ts', import.meta.url)}';
  const held = breakAt('split: closed');
  console.log(breakAt('split: copied'), await Promise.race([held, 'waits']));
  fs.renameSync('released', 'node-1.faults');
  await held;`;

test('a step waits at a held point until its release, and names its host', () => {
  const cwd = temporaryFolder();
  const faults = { clockMs: 0, disk: { kind: 'working' }, detours: {} };
  writeFileSync(join(cwd, 'node.mjs'), heldStep);
  writeFileSync(
    join(cwd, 'node-1.faults'),
    JSON.stringify({ ...faults, holds: ['split: closed'] }),
  );
  writeFileSync(join(cwd, 'released'), JSON.stringify({ ...faults, holds: [] }));
  const words = ['--import', workerUrls.faults.href, 'node.mjs'];
  const out = execFileSync(process.execPath, words, {
    cwd,
    env: { CHAOS_FAULTS: 'node-1.faults' },
  });
  assert.is(`${out}`, 'null waits\n');
  assert.is(readFileSync(join(cwd, 'probes'), 'utf8'), 'split: closed at node-1\n');
});

const killedWriter = `
  import * as fs from 'node:fs';
  const { O_DSYNC, O_RDWR } = fs.constants;
  const [plain, dsync] = [0, O_DSYNC].map((flag) => fs.openSync('0.wal', O_RDWR | flag));
  const write = (file, text, position) => fs.writeSync(file, Buffer.from(text), 0, 1, position);
  write(plain, 'a', 0);
  fs.fdatasyncSync(plain);
  write(dsync, 'b', 1);
  if (process.argv[2] === 'unsynced') write(plain, 'c', 2);
  process.kill(process.pid, 'SIGKILL');`;

test('a kill drops the writes that a cached disk has not synced, and leaves a mark then', () => {
  for (const last of ['synced', 'unsynced']) {
    const cwd = temporaryFolder();
    const disk = { kind: 'cached', ms: 1, mark: join(cwd, 'mark') };
    writeFileSync(join(cwd, 'writer.mjs'), killedWriter);
    writeFileSync(join(cwd, '0.wal'), '...');
    writeFileSync(join(cwd, 'faults'), JSON.stringify({ clockMs: 0, disk, detours: {} }));
    const words = ['--import', workerUrls.faults.href, 'writer.mjs', last];
    spawnSync(process.execPath, words, { cwd, env: { CHAOS_FAULTS: 'faults' } });
    assert.is(readFileSync(join(cwd, '0.wal'), 'utf8'), 'ab.');
    assert.is(existsSync(disk.mark), last === 'unsynced');
  }
});

test('a link that is cut one way delivers its bytes late and in order', async () => {
  const server = createServer((socket) => socket.pipe(socket).write('hello'));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const links = new Proxies(nodeTimers(), seededRandom(1).stream('loss'));
  const port = await links.open('near', () => 'far', (server.address() as AddressInfo).port);
  links.disturb(['near'], ['far'], { delayMs: Number.POSITIVE_INFINITY });
  const socket = connect(port, '127.0.0.1').setEncoding('utf8');
  try {
    const sentMs = machineMs();
    socket.write('a');
    assert.equal(await once(socket, 'data'), ['hello']);
    links.disturb(['near'], ['far'], { delayMs: 100 });
    socket.write('b');
    let echoed = '';
    while (echoed.length < 2) echoed += await once(socket, 'data');
    assert.is(echoed, 'ab');
    assert.ok(machineMs() - sentMs >= 100);
  } finally {
    socket.destroy();
    links.close();
    server.close();
  }
});

test('a hang-up closes one end at once, and the other when the link heals', async () => {
  const server = createServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const links = new Proxies(nodeTimers(), seededRandom(1).stream('loss'));
  const port = await links.open('near', () => 'far', (server.address() as AddressInfo).port);
  const near = connect(port, '127.0.0.1').resume();
  try {
    const [far] = (await once(server, 'connection')) as [Socket];
    const farClosed = once(far.resume(), 'close');
    links.hangUp(['near'], ['far']);
    await once(near, 'close');
    assert.not.ok(far.readableEnded);
    links.heal();
    await farClosed;
  } finally {
    links.close();
    server.close();
  }
});

test.run();
