/**
 * Writes of every shape on shared keys: the call, its operations, their shards, the sizes of their
 * values and their TTLs are random. A read follows each write. The check `keys` judges both.
 */
import { Readable } from 'node:stream';
import { KiB } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { within } from '../../../runtime/io/index.ts';
import { rangeOf } from '../../checker/index.ts';
import {
  drawBetween,
  drawExpiresMs,
  drawLifetime,
  drawnBytesMax,
  drawOne,
  drawShards,
  drawValue,
  noiseText,
} from './draws.ts';
import { firstShardOf } from './first-shards.ts';
import { sightings } from './key-recorder.ts';
import { storeReads, type WantedKeys, type WorkloadWrite } from './reads.ts';
import { type AimedCalls, timed, type Workload, type WorkloadWorker } from './workload.ts';

/** An acknowledged write. */
export interface WriteShape {
  readonly operations: number;
  readonly shards: number;
  readonly longestBytes: number;
  readonly expiries: number;
}

const sharedKeys = 128;
/** Keys are replaced periodically, so that later writes do not hide a loss. */
const generationsOfKeys = 2;
const operationsMax = 300;
/** Every so many writes of a worker has one long value. It may be too long for the log. */
const longEvery = 6;
const longBytesMin = 64 * KiB;
const longBytesMax = 2 * limits.clusterInlineBytesMax;

export const shapes: Workload<WriteShape> = {
  workers: 1,
  pauseMsMax: 300,
  needs: [
    { what: 'writes over several shards', needed: 4, counts: ({ shards }) => shards > 1 },
    { what: 'writes of over 16 operations', needed: 3, counts: (one) => one.operations > 16 },
    { what: 'writes with a TTL', needed: 5, counts: ({ expiries }) => expiries > 0 },
    { what: 'long values', needed: 2, counts: (one) => one.longestBytes >= longBytesMin },
  ],
  open(worker) {
    let count = worker.seat;
    return async () => {
      const prefix = `shape/${Math.floor(worker.generation() / generationsOfKeys)}/`;
      const keys = Array.from({ length: sharedKeys }, (_, at) => prefix + at);
      const isLong = count++ % longEvery === 2;
      await write(worker, isLong ? [longPut(worker, keys)] : drawWrites(worker, keys));
      await read(worker, { keys, range: rangeOf(prefix) });
    };
  },
  judge: async () => [],
};

const volleyKeys = 256;
const volleyValueBytesMax = 2 * KiB;
const volleyOperationsMax = 128;
/** A window may block the calls, which have met it by then. */
const volleyMsMax = 2_000;

/**
 * Concurrent writes that meet a window. They create keys, and delete, replace or renew those of the
 * volley before. No later write hides the loss of such a change. Ready when all are answered.
 */
export const fireVolley: AimedCalls<WriteShape> = async (worker, aim) => {
  const { random, number } = worker;
  const keysOf = (volley: number) =>
    Array.from({ length: volleyKeys }, (_, at) => `volley/${volley}/${at}`);
  const created = keysOf(number).map((key): WorkloadWrite => ({ type: 'put', key, value: key }));
  const changed = keysOf(number - 1).flatMap((key) => {
    const value = drawValue(random, volleyValueBytesMax);
    return drawOne<WorkloadWrite[]>(random, [
      [],
      [{ type: 'del', key }],
      [{ type: 'put', key, value, ...drawLifetime(worker) }],
      [{ type: 'put', key, value: key, expiresMs: drawExpiresMs(worker) }],
    ]);
  });
  const left = [...changed, ...created];
  const calls: Promise<void>[] = [];
  while (left.length > 0) {
    calls.push(write(worker, left.splice(0, drawBetween(random, 1, volleyOperationsMax))));
  }
  calls.push(read(worker, { keys: keysOf(number - 1), range: rangeOf(`volley/${number - 1}/`) }));
  await within(worker.timers, volleyMsMax, Promise.all(calls));
  aim.ready();
  await Promise.all(calls);
};

/** A key may occur twice. */
function drawWrites(worker: WorkloadWorker<WriteShape>, keys: readonly string[]): WorkloadWrite[] {
  const { random } = worker;
  const shards = drawShards(random);
  const own = keys.filter((key) => shards.includes(shardOf(worker, key)));
  const length = drawBetween(random, 1, operationsMax);
  return Array.from({ length }, () => {
    const key = drawOne(random, own);
    if (random.chance(0.25)) return { type: 'del', key };
    const value = drawValue(random, drawnBytesMax / length);
    return { type: 'put', key, value, ...drawLifetime(worker) };
  });
}

function longPut(worker: WorkloadWorker<WriteShape>, keys: readonly string[]): WorkloadWrite {
  const { random } = worker;
  const value = noiseText(random, drawBetween(random, longBytesMin, longBytesMax));
  return { type: 'put', key: drawOne(random, keys), value, ...drawLifetime(worker) };
}

async function write(worker: WorkloadWorker<WriteShape>, writes: WorkloadWrite[]): Promise<void> {
  const { kind } = await timed(worker, drawOne(worker.random, callsFor(worker, writes)));
  if (kind !== 'done') return;
  const puts = writes.filter((one) => one.type === 'put');
  worker.record({
    operations: writes.length,
    shards: new Set(writes.map(({ key }) => shardOf(worker, key))).size,
    longestBytes: Math.max(0, ...puts.map(({ value }) => value.length)),
    expiries: puts.filter(({ ttlMs, expiresMs }) => ttlMs ?? expiresMs).length,
  });
}

function callsFor(
  { keys, protocol }: WorkloadWorker<WriteShape>,
  writes: WorkloadWrite[],
): (() => Promise<unknown>)[] {
  const [first, second] = writes;
  const batch = () => keys.batch(writes);
  if (first === undefined || second !== undefined) {
    return [batch, () => keys.transaction((tx) => tx.batch(writes), { protocol })];
  }
  if (first.type === 'del') return [batch, () => keys.del(first.key)];
  const { type: _, key, value, ...lifetime } = first;
  return [
    batch,
    () => keys.put(key, value, lifetime),
    () => keys.putStream(key, Readable.from([value]), lifetime),
  ];
}

async function read(worker: WorkloadWorker<WriteShape>, wanted: WantedKeys): Promise<void> {
  const { keys, random, history } = worker;
  const call = drawOne(random, ['getMany', 'scan'] as const);
  const entries = () => storeReads[call](keys, wanted, { random, pause: async () => undefined });
  await timed(worker, () =>
    history.read(call, async () => sightings(wanted.keys, await entries())),
  );
}

function shardOf({ name }: WorkloadWorker<WriteShape>, key: string): number {
  return firstShardOf(`!${name}!${key}`);
}
