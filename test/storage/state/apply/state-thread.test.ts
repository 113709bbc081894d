/** The state's loop: inline turn by turn, and in a thread over shared memory. */

import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { nodeFileSystem, seededRandom } from '../../../../src/runtime/io/index.ts';
import { portableKernel as kernel } from '../../../../src/runtime/kernel/index.ts';
import { ReadCache } from '../../../../src/storage/state/cache/read-cache.ts';
import {
  Applier,
  LiveSnapshots,
  levelStores,
  PendingIndex,
  StateControl,
  StateLoop,
  VersionedReader,
} from '../../../../src/storage/state/index.ts';
import { RingReader, RingWriter, recordHeaderBytes } from '../../../../src/storage/wal/index.ts';
import { MemoryStores } from '../../../doubles/index.ts';
import { codeOfFailure } from '../../../fixtures/failures.ts';
import type { StateWorkerData } from '../../../fixtures/state-worker.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { type Change, commandLength, writeCommandRecord } from '../commands.ts';
import { openState } from '../open-state.ts';
import { clusterId } from '../state-under-test.ts';

const root = temporaryFolder();
const place = `${root}/state`;
const stream = 1;
const ringBytes = 1 << 16;

/** The main loop's side: a ring, its pending index, and how far the state is. */
class Producer {
  readonly memory: Uint8Array;
  readonly ring: RingWriter;
  readonly pending: PendingIndex;
  readonly control = new StateControl();
  readonly live = new LiveSnapshots();
  index = 0;

  constructor() {
    this.memory = new Uint8Array(new SharedArrayBuffer(ringBytes));
    this.ring = new RingWriter(this.memory);
    this.pending = new PendingIndex(this.memory, 16);
  }

  /** Writes and commits a command; false when the ring has no room. */
  commit(changes: readonly Change[]): boolean {
    const length = commandLength(changes);
    const offset = this.ring.reserve(length);
    if (offset < 0) return false;
    const record = { index: this.index + 1, ballot: 1, stream };
    const operations = writeCommandRecord(this.memory, offset, record, changes);
    this.index++;
    for (const operation of operations) this.pending.add(operation, this.index);
    this.ring.advance(length);
    this.control.publishCommitted(this.ring.head);
    this.control.wake();
    return true;
  }

  /** Takes up what the state has done. */
  collect(): void {
    const position = this.control.appliedPosition;
    this.pending.release(this.control.appliedIndex);
    this.ring.release(position);
  }

  /** Waits for news of the state. The first wait includes the start of its thread. */
  async news(seen: number): Promise<void> {
    const wait = Atomics.waitAsync(this.control.words, this.control.signalWord, seen, 60_000);
    const outcome = wait.async ? await wait.value : wait.value;
    assert.is.not(outcome, 'timed-out', 'the state thread has news in time');
  }
}

test('inline: a turn applies what is committed, frees the ring, syncs and stops', async () => {
  const producer = new Producer();
  const stores = new MemoryStores();
  const options = { stores, path: '/state', kernel, clusterId };
  const { store, meta } = await openState(options);
  const shared = { store, kernel, liveSnapshots: producer.live };
  const applier = new Applier({ ...shared, meta, stream });
  const { control } = producer;
  const loop = new StateLoop({
    control,
    ring: new RingReader(producer.memory),
    applier,
    liveSnapshots: producer.live,
  });
  const key = Uint8Array.of(1);
  // Records of many sizes, so that the ring wraps with skips and with rests below a header.
  for (let i = 1; i <= 500; i++) {
    const value = new Uint8Array((i * 37) % 3000).fill(i);
    assert.ok(producer.commit([{ key, value }]), 'the ring has room again after a turn');
    assert.ok(await loop.turn());
    producer.collect();
    assert.is(producer.control.appliedIndex, i);
    assert.is(producer.ring.used, 0);
    assert.is(producer.pending.size, 0);
    assert.is(store.getSync(key)?.length, 12 + value.length);
  }
  const request = control.requestSync();
  assert.is(control.syncedIndex, 0);
  await loop.turn();
  assert.is(control.syncDone, request);
  assert.is(control.syncedIndex, 500);
  assert.is(stores.unsynced('/state'), 0, 'a sync is a durable batch');
  producer.live.acquire(500);
  producer.commit([{ key, value: null }]);
  await loop.turn();
  assert.is(producer.live.historyRecords, 1);
  producer.live.release(500);
  await loop.turn();
  assert.is(producer.live.historyRecords, 0, 'history goes when its snapshot does');
  control.requestStop();
  producer.commit([{ key, value: key }]);
  assert.not(await loop.turn(), 'the loop ends');
  assert.is(control.appliedIndex, 502, 'after it applied what was committed');
});

test('inline: a sync is served while writers never leave the ring empty', async () => {
  const producer = new Producer();
  const options = { stores: new MemoryStores(), path: '/state', kernel, clusterId };
  const { store, meta } = await openState(options);
  const { control, live: liveSnapshots } = producer;
  const applier = new Applier({ store, kernel, liveSnapshots, meta, stream, batchBytesMax: 100 });
  const ring = new RingReader(producer.memory);
  const loop = new StateLoop({ control, ring, applier, liveSnapshots });
  const commit = () => producer.commit([{ key: Uint8Array.of(1), value: new Uint8Array(60) }]);
  const flush = applier.flush.bind(applier);
  applier.flush = (how) => {
    producer.collect();
    if (producer.index < 200) assert.ok(commit());
    return flush(how);
  };
  for (let count = 0; count < 10; count++) commit();
  const request = control.requestSync();
  await loop.turn();
  assert.is(control.syncDone, request);
  assert.ok(control.syncedIndex >= 10, 'it covers what was committed before');
  assert.ok(producer.index < 200, 'it does not wait for the writers to end');
});

test('inline: a failure is published, and is why the loop ends', async () => {
  const producer = new Producer();
  const stores = new MemoryStores();
  const options = { stores, path: '/state', kernel, clusterId };
  const { store, meta } = await openState(options);
  const liveSnapshots = producer.live;
  const loop = new StateLoop({
    control: producer.control,
    ring: new RingReader(producer.memory),
    applier: new Applier({ store, kernel, liveSnapshots, meta, stream }),
    liveSnapshots,
  });
  producer.commit([{ key: Uint8Array.of(1), value: null }]);
  producer.memory[recordHeaderBytes + 8] = 9;
  assert.is(await codeOfFailure(loop.run()), 'THEMIS_LOG_CORRUPT');
  assert.ok(producer.control.failed);
  assert.is(producer.control.appliedIndex, 0);
});

test('in a thread: every read is right while the state catches up', async () => {
  const stores = levelStores(nodeFileSystem());
  const options = { stores, path: place, kernel, clusterId };
  const { store } = await openState(options);
  const producer = new Producer();
  const { control, live, memory, pending } = producer;
  const workerData: StateWorkerData = {
    path: place,
    control: control.buffer,
    live: live.buffer,
    ring: memory.buffer as SharedArrayBuffer,
    clusterId,
    stream,
  };
  const worker = new Worker(new URL('../../../fixtures/state-worker.ts', import.meta.url), {
    workerData,
  });
  const ended = once(worker, 'message');
  const exited = once(worker, 'exit');
  const reader = new VersionedReader({
    cache: new ReadCache(0),
    store,
    kernel,
    pending,
    memory,
    liveSnapshots: live,
  });
  const model = new Map<number, Uint8Array | null>();
  const random = seededRandom(7).stream('state-thread');
  let frozen: { version: number; model: Map<number, Uint8Array | null> } | null = null;
  for (let i = 0; i < 5_000; i++) {
    const one = random.below(200);
    const value = random.chance(0.2) ? null : new Uint8Array(random.below(400)).fill(i);
    for (;;) {
      const seen = control.signal;
      producer.collect();
      if (producer.commit([{ key: keyOf(one), value }])) break;
      await producer.news(seen);
    }
    model.set(one, value);
    if (i % 500 === 250) {
      if (frozen !== null) live.release(frozen.version);
      frozen = { version: producer.index, model: new Map(model) };
      live.acquire(frozen.version);
    }
    const probe = random.below(200);
    assert.equal(reader.getSync(keyOf(probe), producer.index), expected(model, probe));
    if (frozen === null || i % 3 !== 0) continue;
    assert.equal(reader.getSync(keyOf(probe), frozen.version), expected(frozen.model, probe));
  }
  for (;;) {
    const seen = control.signal;
    if (control.appliedIndex === producer.index) break;
    await producer.news(seen);
  }
  const found = await all(reader, producer.index);
  assert.is(found, [...model.values()].filter((value) => value !== null).length);
  assert.is(await all(reader, frozen?.version ?? 0), present(frozen?.model ?? model));
  control.requestStop();
  assert.equal(await ended, ['stopped']);
  await exited;
  await store.close();
});

function keyOf(n: number): Uint8Array {
  return Uint8Array.from(Buffer.from(`key ${n}`));
}

function expected(model: Map<number, Uint8Array | null>, key: number): Buffer | undefined {
  const value = model.get(key) ?? null;
  return value === null ? undefined : Buffer.from(value);
}

function present(model: Map<number, Uint8Array | null>): number {
  return [...model.values()].filter((value) => value !== null).length;
}

async function all(reader: VersionedReader, version: number): Promise<number> {
  const cursor = reader.iterate({}, version);
  let count = 0;
  for (;;) {
    const entries = await cursor.nextv(100);
    if (entries.length === 0) break;
    count += entries.length;
  }
  await cursor.close();
  return count;
}

test.run();
