/** Freeing space on a full disk stays within the space that is kept back, with a real LevelDB. */
import { randomBytes } from 'node:crypto';
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { KiB, MiB, must } from '../../../../src/runtime/base/index.ts';
import { type FileSystem, nodeFileSystem } from '../../../../src/runtime/io/index.ts';
import { loadKernel } from '../../../../src/runtime/kernel/index.ts';
import { openLevelStore } from '../../../../src/storage/state/index.ts';
import { nextCompactionStep, removeUnusedTables } from '../../../../src/storage/tables/index.ts';
import { ShardSpace } from '../../../../src/store/core/shard/shard-space.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../promises/trial.ts';

const { kernel } = loadKernel();
/** Of a disk of three times this size. */
const reserveBytes = 16 * MiB;
const keys = 1_000;
const keyOf = (n: number) => Buffer.from(String(n).padStart(4, '0'));
const [lowest, highest] = [Buffer.alloc(0), Buffer.of(0xff, 0xff)];

function tablesOf(path: string): Map<string, number> {
  const names = readdirSync(path).filter((name) => name.endsWith('.ldb'));
  const sizeOf = (name: string) => statSync(join(path, name), { throwIfNoEntry: false })?.size ?? 0;
  return new Map(names.map((name) => [name, sizeOf(name)]));
}

const sum = (sizes: Iterable<number>) => [...sizes].reduce((all, size) => all + size, 0);

/** A state of twice the reserve, on a disk that has only the reserve left. */
async function fullState() {
  const statePath = join(temporaryFolder(), 'state');
  const real = nodeFileSystem();
  const used = () => sum(tablesOf(statePath).values());
  let freeBytes = () => reserveBytes;
  const fileSystem: FileSystem = {
    ...real,
    space: (path) => ({
      ...real.space(path),
      totalBytes: 3 * reserveBytes,
      freeBytes: freeBytes(),
    }),
  };
  const store = await openLevelStore(statePath, fileSystem);
  const write = async (numbers: readonly number[], value: Buffer | null): Promise<void> => {
    const batch = store.batch();
    for (const key of numbers.map(keyOf))
      value === null ? batch.delete(key) : batch.put(key, value);
    await store.write(batch, { sync: false });
  };
  const all = Array.from({ length: keys }, (_, n) => n);
  for (const n of all) await write([n], randomBytes(32 * KiB));
  await store.compact(lowest, highest);
  const filled = used();
  freeBytes = () => reserveBytes + filled - used();
  /** Samples of the space taken. One call may run several compactions, and each frees its inputs. */
  const taken: number[] = [];
  const compact = async (from: Uint8Array, to: Uint8Array): Promise<void> => {
    const sampling = setInterval(() => taken.push(used() - filled), 1);
    await store.compact(from, to).finally(() => clearInterval(sampling));
  };
  const done = async () => undefined;
  const compute = async (_task: string, query: Parameters<typeof nextCompactionStep>[0]) =>
    nextCompactionStep(query, { fileSystem, kernel });
  const shardSpace = new ShardSpace({
    backend: { compute },
    log: { committedIndex: 0 },
    state: { path: statePath, store: { compact }, client: { whenApplied: done, sync: done } },
    checkpoint: { alone: (work: () => unknown) => work(), take: done, dropLinks: done },
  } as never);
  const free = () => shardSpace.free();
  const remove = (every: number) =>
    write(
      all.filter((n) => n % every === 0),
      null,
    );
  /** LevelDB deletes tables in the background. */
  const freeAll = (gainedBytes: number) =>
    until(
      'the space is free',
      async () => (await free()) && freeBytes() > reserveBytes + gainedBytes,
    );
  return { store, statePath, taken, free, freeAll, remove, freeBytes: () => freeBytes() };
}

test('deletes all over a state are compacted in steps that fit the reserve', async () => {
  const { store, taken, freeAll, remove } = await fullState();
  await remove(10);
  await freeAll(3 * MiB);
  const peakBytes = Math.max(...taken);
  assert.ok(peakBytes > 0 && peakBytes < reserveBytes, `the steps took ${peakBytes} bytes`);
  assert.is((await store.countKeys({}, keys)).keys, 0.9 * keys);
  await store.close();
});

test('it waits while a reader holds the replaced tables, and so do other states', async () => {
  const [state, other] = [await fullState(), await fullState()];
  const reader = state.store.iterate({});
  await reader.nextv(1);
  await state.remove(10);
  assert.is(await state.free(), false);
  assert.is(await state.free(), false);
  assert.ok(state.freeBytes() > 0, `${state.freeBytes()} bytes are free`);
  await other.remove(10);
  const real = nodeFileSystem();
  const space = { ...real.space(other.statePath), totalBytes: 3 * reserveBytes, freeBytes: MiB };
  const deps = { fileSystem: { ...real, space: () => space }, kernel };
  await other.store.compact(lowest, lowest);
  const query = { statePath: other.statePath, after: lowest };
  assert.is(nextCompactionStep({ ...query, statePaths: [state.statePath] }, deps).kind, 'later');
  assert.is(nextCompactionStep({ ...query, statePaths: [] }, deps).kind, 'key');
  await reader.close();
  await state.freeAll(MiB);
  await Promise.all([state.store.close(), other.store.close()]);
});

test('tables count as unused only by a MANIFEST that is sound', async () => {
  const { store, statePath } = await fullState();
  await store.close();
  const left = join(statePath, '999999.ldb');
  writeFileSync(left, 'left');
  const name = readdirSync(statePath).find((one) => one.startsWith('MANIFEST'));
  const manifest = join(statePath, must(name, 'a MANIFEST'));
  const [sound, before] = [readFileSync(manifest), tablesOf(statePath)];
  writeFileSync(
    manifest,
    Buffer.from(sound).fill(0x55, sound.length >> 1, (sound.length >> 1) + 8),
  );
  removeUnusedTables(nodeFileSystem(), statePath, kernel);
  assert.equal(tablesOf(statePath), before);
  writeFileSync(manifest, sound);
  removeUnusedTables(nodeFileSystem(), statePath, kernel);
  assert.not.ok(tablesOf(statePath).has('999999.ldb'));
});

test.run();
