/** Opening the state: what is usable is used, everything else is judged unusable or refused. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ThemisError } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { portableKernel as kernel } from '../../../src/runtime/kernel/index.ts';
import {
  buildState,
  examineState,
  type KeyValueStore,
  type RebuildSource,
  type StateFolderDeps,
} from '../../../src/storage/state/index.ts';
import { metaKey, versionsKey } from '../../../src/storage/state/records/state-key.ts';
import {
  doubtedStateFormat,
  encodeCurrent,
  encodeMeta,
  stateFormat,
} from '../../../src/storage/state/records/state-record.ts';
import type { OpenedState } from '../../../src/storage/state/state-folder.ts';
import type { SnapshotEntry } from '../../../src/storage/wal/index.ts';
import { MemoryStores } from '../../doubles/index.ts';
import { codeOfFailure } from '../../fixtures/failures.ts';
import { clusterId } from './state-under-test.ts';

const path = '/state';
const value = Buffer.from('value');
const key = (n: number): Uint8Array => Uint8Array.from(Buffer.from(String(n).padStart(6, '0')));

function* entriesUpTo(count: number): Generator<SnapshotEntry> {
  for (let n = 0; n < count; n++) yield { key: key(n), value, version: n + 1, kind: 0 };
}

function optionsOf(stores: MemoryStores, changes: Partial<StateFolderDeps> = {}): StateFolderDeps {
  return { stores, path, kernel, clusterId, logStart: 3, ...changes };
}

const five: RebuildSource = { index: 5, ballot: 2, entries: () => entriesUpTo(5) };

async function builtStores(): Promise<MemoryStores> {
  const stores = new MemoryStores();
  await (await buildState(five, optionsOf(stores))).store.close();
  return stores;
}

async function usable(stores: MemoryStores): Promise<OpenedState> {
  const found = await examineState(optionsOf(stores));
  if (found.kind !== 'usable') throw new RangeError(JSON.stringify(found));
  return found;
}

async function put(store: KeyValueStore, at: Uint8Array, record: Uint8Array): Promise<void> {
  const batch = store.batch();
  batch.put(at, record);
  await store.write(batch, { sync: true });
}

/** Entries in all, read back one by one. */
async function count(opened: OpenedState): Promise<number> {
  const iterator = opened.store.iterate({ lt: Uint8Array.of(0xff) });
  const entries = await iterator.nextv(1 << 20);
  await iterator.close();
  return entries.length;
}

test('a missing folder is built from the source, and is used as it is the next time', async () => {
  const stores = new MemoryStores();
  assert.equal(await examineState(optionsOf(stores)), { kind: 'absent' });
  const built = await buildState(five, optionsOf(stores));
  assert.is(await count(built), 5);
  assert.is(built.meta.appliedIndex, 5);
  assert.is(built.meta.appliedBallot, 2);
  const record = encodeCurrent(kernel, key(4), 5, value, 0);
  assert.equal(built.store.getSync(key(4)), Buffer.from(record));
  await built.store.close();
  stores.crash(path, 0);
  assert.equal((await usable(stores)).meta, built.meta, 'a build is durable when it is done');
});

const meta = { format: stateFormat, clusterId, appliedIndex: 7, appliedBallot: 2 };

test('the verdict on an unusable state has its cause, and says why', async () => {
  type Harm = (stores: MemoryStores) => unknown;
  const refused = (
    code: 'THEMIS_STATE_CORRUPT' | 'THEMIS_IO',
    message: string,
    errno?: string,
  ): Harm => {
    return (stores) => stores.refuse(path, new ThemisError(code, message, undefined, { errno }));
  };
  const changed = (fields: Partial<typeof meta>): Harm => {
    return (stores) => withMeta(stores, encodeMeta(kernel, { ...meta, ...fields }));
  };
  const cases: [string, RegExp, Harm][] = [
    ['damaged', /CURRENT/, refused('THEMIS_STATE_CORRUPT', '/i/o error/CURRENT is broken')],
    ['unreadable', /CURRENT/, refused('THEMIS_IO', 'CURRENT', 'EIO')],
    ['empty', /unfinished/, (stores) => withMeta(stores, null)],
    ['damaged', /meta record/, (stores) => withMeta(stores, new Uint8Array(40))],
    ['damaged', /meta record/, (stores) => withMeta(stores, new Uint8Array(3))],
    ['unfit', /format 0/, changed({ format: 0 })],
    ['unfit', /another cluster/, changed({ clusterId: new Uint8Array(16) })],
    ['unfit', /ends at 2/, changed({ appliedIndex: 2 })],
  ];
  for (const [cause, why, harm] of cases) {
    const stores = await builtStores();
    await harm(stores);
    const found = await examineState(optionsOf(stores));
    assert.is(found.kind === 'unusable' && found.cause, cause, String(why));
    assert.match(JSON.stringify(found), why);
  }
});

async function withMeta(stores: MemoryStores, record: Uint8Array | null): Promise<object> {
  const store = await stores.open(path);
  if (record !== null) await put(store, metaKey, record);
  else await store.clear({ gte: metaKey, lte: metaKey });
  await store.close();
  return {};
}

test('a state that ends where the log begins is usable', async () => {
  const stores = await builtStores();
  await withMeta(stores, encodeMeta(kernel, { ...meta, appliedIndex: 3 }));
  assert.is((await usable(stores)).meta.appliedIndex, 3);
});

test('a newer format and a lock are refused', async () => {
  const stores = await builtStores();
  await withMeta(stores, encodeMeta(kernel, { ...meta, format: doubtedStateFormat + 1 }));
  await rejects(stores, 'THEMIS_FORMAT_NEWER');
  stores.refuse(path, new ThemisError('LEVEL_LOCKED', 'open elsewhere'));
  await rejects(stores, 'LEVEL_LOCKED');
});

test('history of an earlier process is removed', async () => {
  const stores = await builtStores();
  const first = await usable(stores);
  await put(first.store, versionsKey(key(1)), value);
  await first.store.close();
  const again = await usable(stores);
  assert.is(again.store.getSync(versionsKey(key(1))), undefined);
  assert.is(await count(again), 5);
});

test('a build that is interrupted leaves an unfinished state', async () => {
  const entries = limits.applyOperationsMax * 2 + 10;
  const stores = new MemoryStores();
  const interrupted = {
    index: 5,
    ballot: 2,
    *entries(): Generator<SnapshotEntry> {
      yield* entriesUpTo(entries - 1);
      throw new ThemisError('THEMIS_SNAPSHOT_CORRUPT', 'the last chunk is damaged');
    },
  };
  assert.is(
    await codeOfFailure(buildState(interrupted, optionsOf(stores))),
    'THEMIS_SNAPSHOT_CORRUPT',
  );
  let checks = 0;
  const source = { index: 5, ballot: 2, entries: () => entriesUpTo(entries) };
  const checkStop = (): void => void checks++;
  assert.match(JSON.stringify(await examineState(optionsOf(stores))), 'unfinished');
  stores.remove(path);
  const opened = await buildState(source, optionsOf(stores, { checkStop }));
  assert.is(await count(opened), entries);
  assert.is(checks, 4, 'before each of three batches, and at the end');
});

async function rejects(stores: MemoryStores, code: 'THEMIS_FORMAT_NEWER' | 'LEVEL_LOCKED') {
  assert.is(await codeOfFailure(examineState(optionsOf(stores))), code);
}

test.run();
