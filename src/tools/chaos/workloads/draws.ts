/** Random sizes, counts, shards and TTLs. Each order of magnitude is equally likely. */
import { KiB, must } from '../../../runtime/base/index.ts';
import { machineMs, type RandomStream } from '../../../runtime/io/index.ts';
import type { Lifetime } from '../../../store/writes/index.ts';
import { firstShards, keyInShard } from './first-shards.ts';
import { shuffled, type WorkloadWrite } from './reads.ts';
import type { WorkloadWorker } from './workload.ts';

type DrawingWorker = Pick<WorkloadWorker<never>, 'random' | 'nodesClock' | 'name'>;

/** Above the sizes at which a commit changes its path: `oneRoundBytesMax`, `decisionWritesBytesMax`. */
export const drawnBytesMax = 256 * KiB;
/** Ends within a run. */
const shortTtlMsMax = 8_000;
/** Ten years: more than 32 bits hold. */
const longTtlMsMax = 10 * 365 * 86_400_000;
const fillersMax = 32;

/** A whole number from `min`, which is at least 1, to `max`. */
export function drawBetween(random: RandomStream, min: number, max: number): number {
  return Math.floor(min * ((max + 1) / min) ** random.float());
}

export function drawOne<T>(random: RandomStream, items: readonly T[]): T {
  return must(items[random.below(items.length)], 'there is a choice');
}

/** A string that does not compress. */
export function noiseText(random: RandomStream, length: number): string {
  const bytes = Buffer.allocUnsafe(Math.ceil((3 * length) / 4));
  random.fill(bytes);
  return bytes.toString('base64url').slice(0, length);
}

/** It may be empty. Half of the values compress well. */
export function drawValue(random: RandomStream, bytesMax: number): string {
  const length = drawBetween(random, 1, Math.floor(bytesMax) + 1) - 1;
  return noiseText(random, random.chance(0.5) ? length : Math.min(length, 16)).padEnd(length, '.');
}

export function drawShards(random: RandomStream, min = 1): number[] {
  return shuffled(firstShards, random).slice(0, min + random.below(firstShards.length - min + 1));
}

export function drawExpiresMs({ random, nodesClock }: DrawingWorker): number {
  return Math.ceil(machineMs() + nodesClock.offsetMs) + drawTtlMs(random);
}

/** Half of the values never expire. */
export function drawLifetime(worker: DrawingWorker): Lifetime {
  const { random } = worker;
  if (random.chance(0.5)) return {};
  return random.chance(0.5) ? { ttlMs: drawTtlMs(random) } : { expiresMs: drawExpiresMs(worker) };
}

/** Puts of new keys, which give another workload's write a random size. The check `keys` judges them. */
export function drawFillers(
  { random, name }: DrawingWorker,
  prefix: string,
  shards: readonly number[] = drawShards(random),
): WorkloadWrite[] {
  const length = random.chance(0.5) ? 0 : drawBetween(random, 1, fillersMax);
  return Array.from({ length }, (_, at) => ({
    type: 'put',
    key: keyInShard(name, `${prefix}filler/${at}/`, drawOne(random, shards)),
    value: drawValue(random, drawnBytesMax / length),
  }));
}

function drawTtlMs(random: RandomStream): number {
  if (random.chance(0.3)) return drawBetween(random, 1, shortTtlMsMax);
  return drawBetween(random, shortTtlMsMax, longTtlMsMax);
}
