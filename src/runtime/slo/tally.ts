/**
 * A tally: all that was measured in a span of time, as one row of numbers. Every column adds up, so
 * the tally of a window is a sum. A gauge is a sum beside its number of samples.
 *
 * The columns are a format on disk and on the wire: add new ones in the gap before `histogramsAt`.
 */
import { limits } from '../config/index.ts';

export const callKinds = ['read', 'write', 'scan', 'transaction'] as const;
export type CallKind = (typeof callKinds)[number];

/** The calls of a kind are counted in the column of its number. */
export const kinds = { read: 0, write: 1, scan: 2, transaction: 3, election: 4 } as const;
export type KindNumber = (typeof kinds)[keyof typeof kinds];

export const columns = {
  failedCalls: 5,
  /** Time that the process ran. */
  elapsedMs: 6,
  busyMs: 7,
  diskSamples: 8,
  dataBytes: 9,
  /** The failed calls that no replica answered, as their routers report them. */
  givenUpCalls: 10,
  /** At nodes: see Durability. */
  copiesSamples: 11,
  copies: 12,
  /** Batches of the log, and the time to make them durable. */
  syncs: 13,
  syncMs: 14,
  /** See LoopWatch. */
  delayArea: 15,
} as const;

/** Columns of each shard, from `shardAt`. */
export const shardColumns = {
  observedMs: 0,
  downMs: 1,
  calls: 2,
  lagSamples: 3,
  lagMs: 4,
} as const;
const shardWidth = 5;

/** Inclusive upper bounds, from 1 microsecond to 70 seconds; one more bucket lies above. */
export const boundsMs: readonly number[] = Array.from({ length: 48 }, (_, at) => {
  return Number(`${[1, 1.5, 2, 3, 5, 7][at % 6]}e${Math.floor(at / 6) - 3}`);
});
const buckets = boundsMs.length + 1;
const histogramsAt = 16;
export const shardsAt = histogramsAt + Object.keys(kinds).length * buckets;
const widthMax = shardAt(limits.shardsOfClusterMax + 1);

/** Non-zero columns as plain data: column, value, column, value, ... */
export type Cells = readonly number[];

export function shardAt(shard: number): number {
  return shardsAt + shard * shardWidth;
}

function histogramAt(kind: KindNumber): number {
  return histogramsAt + kind * buckets;
}

export class Tally {
  #values = new Float64Array(shardsAt);

  static of(cells: Cells): Tally {
    const tally = new Tally();
    // From the highest column down, so that the row is widened once.
    for (let at = cells.length - 2; at >= 0; at -= 2) {
      const column = cells[at] as number;
      const value = cells[at + 1] as number;
      const isKnown = Number.isInteger(column) && column >= 0 && column < widthMax;
      if (isKnown && Number.isFinite(value)) tally.add(column, value);
    }
    return tally;
  }

  get(column: number): number {
    return this.#values[column] ?? 0;
  }

  add(column: number, amount: number): void {
    if (column >= this.#values.length) this.#widen(column + shardWidth);
    (this.#values[column] as number) += amount;
  }

  /** Adds another tally, times a factor. */
  include(other: Tally, factor = 1): this {
    const from = other.#values;
    if (from.length > this.#values.length) this.#widen(from.length);
    const to = this.#values;
    for (let at = 0; at < from.length; at++) (to[at] as number) += (from[at] as number) * factor;
    return this;
  }

  /** Columns before `end`, to six decimal places. */
  cells(end = widthMax): number[] {
    const cells: number[] = [];
    const values = this.#values;
    for (let at = 0; at < Math.min(end, values.length); at++) {
      const value = values[at] as number;
      if (value !== 0) cells.push(at, Math.round(value * 1e6) / 1e6);
    }
    return cells;
  }

  /** Calls of all kinds. */
  get calls(): number {
    return callKinds.reduce((sum, kind) => sum + this.get(kinds[kind]), 0);
  }

  /** The shards that have a value in this column, ascending. */
  shardsWith(column: number): number[] {
    const shards: number[] = [];
    for (let shard = 0; shardAt(shard) < this.#values.length; shard++) {
      if (this.get(shardAt(shard) + column) > 0) shards.push(shard);
    }
    return shards;
  }

  /** The sum of one column over all shards. */
  ofShards(column: number): number {
    return this.shardsWith(column).reduce((sum, one) => sum + this.get(shardAt(one) + column), 0);
  }

  observe(kind: KindNumber, ms: number, weight: number): void {
    let bucket = 0;
    while (bucket < boundsMs.length && ms > (boundsMs[bucket] as number)) bucket++;
    this.add(histogramAt(kind) + bucket, weight);
  }

  /** Observations by bucket, summed over kinds. */
  histogram(...of: readonly KindNumber[]): number[] {
    const counts = new Array<number>(buckets).fill(0);
    for (const kind of of) {
      const first = histogramAt(kind);
      for (let at = 0; at < buckets; at++) (counts[at] as number) += this.get(first + at);
    }
    return counts;
  }

  #widen(length: number): void {
    const wider = new Float64Array(length);
    wider.set(this.#values);
    this.#values = wider;
  }
}

/**
 * The tally of a cluster. Calls add up, but times do not, since all nodes watch the same shards.
 * The longest time counts: a mean would dilute an outage with the nodes that were down.
 */
export function tallyOfNodes(nodes: readonly Tally[]): Tally {
  const all = nodes.reduce((sum, tally) => sum.include(tally), new Tally());
  for (const shard of all.shardsWith(shardColumns.observedMs)) {
    for (const column of [shardColumns.observedMs, shardColumns.downMs]) {
      const at = shardAt(shard) + column;
      all.add(at, -all.get(at));
      all.add(at, Math.max(...nodes.map((tally) => tally.get(at))));
    }
  }
  return all;
}

export function sumOf(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0);
}

/** Interpolates within a bucket; null without observations. */
export function quantileMs(counts: readonly number[], quantile: number): number | null {
  let rank = sumOf(counts) * quantile;
  let highest: number | null = null;
  for (const [at, count] of counts.entries()) {
    if (count <= 0) continue;
    const low = boundsMs[at - 1] ?? 0;
    highest = boundsMs[at] ?? low;
    if (rank <= count) return low + ((highest - low) * rank) / count;
    rank -= count;
  }
  return highest;
}

/** The share of observations above `ms`, by the same interpolation; 0 without observations. */
export function shareAbove(counts: readonly number[], ms: number): number {
  const above = counts.map((count, at) => {
    const [low, high] = [boundsMs[at - 1] ?? 0, boundsMs[at]];
    if (high === undefined || ms <= low) return count;
    return ms >= high ? 0 : (count * (high - ms)) / (high - low);
  });
  const all = sumOf(counts);
  return all > 0 ? sumOf(above) / all : 0;
}
