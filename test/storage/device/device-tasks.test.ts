/** Tasks by name: what a thread runs, over real files, and how their errors come back. */
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf } from '../../../src/runtime/base/index.ts';
import { type FileSystem, SystemError } from '../../../src/runtime/io/index.ts';
import { loadFileSystem } from '../../../src/runtime/kernel/index.ts';
import { createThreadPool, workerUrls } from '../../../src/runtime/pool/index.ts';
import { listedFragment } from '../../../src/storage/device/fragment-list.ts';
import type { DeviceTasks } from '../../../src/storage/device/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { testIf } from '../../runner/skip.ts';
import {
  clusterId,
  disk,
  inlineThreads,
  kernel,
  nodeId,
  sealed,
  volumeBytes,
} from './device-fixture.ts';

const deviceId = new Uint8Array(16).fill(3);
const identity = { clusterId, nodeId, deviceId, generation: 1, createdMs: 5, number: 0 };
const name = { blob: 2 ** 32 + 1, stripe: 0, number: 0 };

type Run = <T extends keyof DeviceTasks>(
  task: T,
  argument: Omit<DeviceTasks[T]['argument'], 'setting'>,
) => Promise<DeviceTasks[T]['result']>;

/** One life of a device; the results of all its tasks. */
async function life(run: Run): Promise<unknown[]> {
  const { memory, bytes } = sealed(name, 100_000);
  const group = {
    volume: 1,
    position: 4_096,
    memory: memory.bytes,
    pieces: Uint32Array.of(0, bytes),
  };
  const results: unknown[] = [
    await run('initialize', { identity }),
    // Only a real file system names its drive.
    void (await run('create-volume', { volume: 1, volumeBytes })),
    void (await run('create-volume', { volume: 2, volumeBytes })),
    await run('append', { group }),
  ];
  const listed = async () => {
    const { room, ...names } = await run('list-volumes', {});
    return { ...names, hasRoom: room.hasRoom };
  };
  const { rows, end } = await run('load-volume', { volume: 1 });
  const step = { from: 1, to: 2, position: 4_096, rows };
  results.push(
    rows,
    await run('copy', { step }),
    await run('verify', { volume: 2, fragment: listedFragment(rows, 0) }),
    await run('write-index', { index: { volume: 2, end, isSealed: true, rows } }),
    await run('load-volume', { volume: 2 }),
    void (await run('reopen-volume', { volume: 2, volumeBytes })),
    (await run('cut-volume', { volume: 1, end: 4_096 })).hasRoom,
    (await run('free-volume', { volume: 1 })).hasRoom,
    await listed(),
    await run('write-identity', { identity: { ...identity, generation: 2 } }),
  );
  const { found, room } = await run('probe', {});
  results.push(found, room?.hasRoom);
  return results;
}

test('a thread over real files and tasks inline over memory give the same results', async () => {
  const fs = disk();
  const inline = inlineThreads(fs);
  const inMemory = { path: '/dev/a', clusterId, deviceId, kernel: kernel.name };
  const pool = createThreadPool({
    name: 'device',
    url: workerUrls.device,
    threads: 1,
    queueMax: 8,
  });
  const onDisk = { ...inMemory, path: `${temporaryFolder()}/a` };
  try {
    const expected = await life((task, argument) =>
      inline.run(task, { ...argument, setting: inMemory } as never),
    );
    const found = await life((task, argument) => pool.run(task, { ...argument, setting: onDisk }));
    assert.equal(found, expected);
    try {
      await pool.run('load-volume', { setting: onDisk, volume: 9 });
      assert.unreachable();
    } catch (error) {
      assert.is(codeOf(error), 'THEMIS_TASK_FAILED');
      assert.is(codeOf((error as Error).cause), 'ENOENT');
    }
  } finally {
    await pool.close();
  }
});

test('appends of one task are durable at a power cut, and fail one by one', async () => {
  const { memory, bytes } = sealed(name, 100_000);
  const group = {
    volume: 1,
    position: 4_096,
    memory: memory.bytes,
    pieces: Uint32Array.of(0, bytes),
  };
  const paths = ['/dev/a', '/dev/b', '/dev/c'];
  const settings = paths.map((path) => ({ path, clusterId, deviceId, kernel: kernel.name }));
  const [setting] = settings as [(typeof settings)[0]];
  // How `writeTogether` treats the second file, and the device that is gone before the task.
  for (const [second, gone, expected] of [
    ['whole', null, ['ok', 'ok', 'ok']],
    ['short', null, ['ok', 'ok', 'ok']],
    ['EIO', null, ['ok', 'EIO', 'ok']],
    ['whole', '/dev/a', ['ENOENT', 'ok', 'ok']],
    ['whole', '/dev/c', ['ok', 'ok', 'ENOENT']],
  ] as const) {
    const fs = disk();
    const writeTogether: FileSystem['writeTogether'] = (writes) =>
      writes.map(({ handle, sources, position }, at) => {
        if (at !== 1 || second === 'whole') return handle.writeVector(sources, position);
        if (second === 'EIO') return new SystemError('EIO', 'write', '');
        return handle.writeVector(
          sources.map((source) => source.subarray(0, 8_192)),
          position,
        );
      });
    const threads = inlineThreads(Object.assign(fs, { writeTogether }));
    for (const setting of settings) {
      await threads.run('initialize', { setting, identity });
      await threads.run('create-volume', { setting, volume: 1, volumeBytes });
    }
    if (gone !== null) fs.removeTree(gone);
    const groups = paths.map((path) => ({ ...group, path }));
    const outcomes = await threads.run('append-together', { setting, groups });
    assert.equal(
      outcomes.map((one) => (one.kind === 'ok' ? 'ok' : one.code)),
      expected,
    );
    const after = inlineThreads(fs.crash('drop-unsynced'));
    for (const setting of settings.filter((_, at) => expected[at] === 'ok')) {
      const fragment = listedFragment(
        (await after.run('load-volume', { setting, volume: 1 })).rows,
        0,
      );
      assert.ok(await after.run('verify', { setting, volume: 1, fragment }));
    }
  }
});

testIf(loadFileSystem(undefined).writeTogether !== undefined, 'the addon on Linux')(
  'the addon writes several files in one call, and returns the error of each',
  () => {
    const files = loadFileSystem(undefined);
    const folder = temporaryFolder();
    const paths = Array.from({ length: 12 }, (_, at) => `${folder}/${at}`);
    for (const path of paths) writeFileSync(path, '..');
    const writes = paths.map((path, at) => ({
      handle: files.open(path, { access: at % 5 === 0 ? 'read' : 'read-write' }),
      sources: [Buffer.from('file '), Buffer.from(`${at % 10}`)],
      position: 1,
    }));
    for (let round = 0; round < 50; round++) {
      assert.equal(
        files.writeTogether?.(writes).map((result) => codeOf(result) ?? result),
        paths.map((_, at) => (at % 5 === 0 ? 'EBADF' : 6)),
      );
    }
    for (const { handle } of writes) handle.close();
    assert.equal(
      paths.map((path) => readFileSync(path, 'utf8')),
      paths.map((_, at) => (at % 5 === 0 ? '..' : `.file ${at % 10}`)),
    );
  },
);

test('a kernel that cannot be had fails the task, with its code', async () => {
  const { run } = (await import(workerUrls.device.href)) as {
    run: (message: object) => Promise<{ kind: string; code: string }>;
  };
  const setting = { path: '/nowhere', clusterId, deviceId, kernel: 'no-such-kernel' };
  const outcome = await run({ task: 'probe', argument: { setting } });
  assert.is(outcome.code, 'THEMIS_KERNEL_UNAVAILABLE');
});

test.run();
