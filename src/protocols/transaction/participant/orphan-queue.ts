/**
 * Queues abandoned transactions in lanes, by their state and the shards that they need. So a
 * leaderless shard blocks only the lanes that need it.
 *
 * Invariants:
 * - A lane runs one batch at a time: 100,000 transactions at once would block all other work.
 * - A part is queued at most once, which its `isQueued` marks.
 */
import { assert, isThemisError } from '../../../runtime/base/index.js';
import { isStagedAtHome, type Part } from './part-state.js';

/** Transactions in one state that need the same shards for their next step. */
interface OrphanLane {
  /** A representative part. */
  readonly sample: Pick<Part, 'state' | 'operations'>;
  readonly batches: string[][];
  isRunning: boolean;
}

export interface OrphanQueueDeps {
  readonly partOf: (transaction: string) => Part | undefined;
  /** Runs the next recovery step for transactions that are all in the same state as `part`. */
  readonly end: (transactions: readonly string[], part: Part) => Promise<void>;
}

/** Maximum transactions in a batch. */
const batchSizeMax = 1_024;

export class OrphanQueue {
  readonly #deps: OrphanQueueDeps;
  #lanes: OrphanLane[] = [];
  /** Incremented by `clear`, so that a running batch can detect the loss of leadership. */
  #term = 0;

  constructor(deps: OrphanQueueDeps) {
    this.#deps = deps;
  }

  add(transaction: string, part: Part): void {
    if (part.isQueued) return;
    part.isQueued = true;
    const lane = this.#laneOf(part);
    const last = lane.batches.at(-1);
    if (last === undefined || last.length === batchSizeMax) lane.batches.push([transaction]);
    else last.push(transaction);
    if (!lane.isRunning) void this.#run(lane);
  }

  /** Retries the batches whose shards did not answer. */
  retry(): void {
    for (const lane of this.#lanes) if (!lane.isRunning) void this.#run(lane);
  }

  /** Called when this replica loses leadership. */
  clear(): void {
    for (const { batches } of this.#lanes) batches.length = 0;
    this.#lanes = [];
    this.#term++;
  }

  #laneOf(part: Part): OrphanLane {
    for (const lane of this.#lanes) if (isAlike(lane.sample, part)) return lane;
    const sample = { state: part.state, operations: part.operations };
    const lane: OrphanLane = { sample, batches: [], isRunning: false };
    this.#lanes.push(lane);
    return lane;
  }

  async #run(lane: OrphanLane): Promise<void> {
    const { batches, sample } = lane;
    const term = this.#term;
    assert(!lane.isRunning, 'one batch of a kind runs at a time');
    lane.isRunning = true;
    // Lets the first batch collect the additions of this tick.
    await Promise.resolve();
    for (let batch = batches.shift(); batch !== undefined; batch = batches.shift()) {
      const isDone = await this.#end(sample, batch);
      if (term !== this.#term) return;
      if (!isDone) {
        // The lane's other batches need the same shards, so all of them wait for `retry`.
        batches.push(batch);
        break;
      }
      for (const transaction of batch) {
        const part = this.#deps.partOf(transaction);
        if (part === undefined) continue;
        part.isQueued = false;
        // Requeue a part that has more steps. A part that has not advanced waits for a sweep.
        if (!isAlike(sample, part)) this.add(transaction, part);
      }
    }
    lane.isRunning = false;
    if (batches.length === 0) this.#lanes = this.#lanes.filter((one) => one !== lane);
  }

  /** False when a shard did not answer. */
  async #end(sample: OrphanLane['sample'], transactions: readonly string[]): Promise<boolean> {
    let first: Part | undefined;
    const same = transactions.filter((transaction) => {
      const part = this.#deps.partOf(transaction);
      if (part === undefined || !isAlike(sample, part)) return false;
      first ??= part;
      return true;
    });
    if (first === undefined) return true;
    try {
      await this.#deps.end(same, first);
      return true;
    } catch (error) {
      if (!isThemisError(error)) throw error;
      return false;
    }
  }
}

/** Whether the next step of two parts needs the same shards. */
function isAlike(a: OrphanLane['sample'], b: OrphanLane['sample']): boolean {
  if (a.state.kind !== b.state.kind) return false;
  const isHome = a.state.kind === 'committed' || isStagedAtHome(a.state);
  if (!isHome) return !isStagedAtHome(b.state) && homeOf(a.state) === homeOf(b.state);
  // The home shard applies its own writes and releases its locks without other shards.
  const isWriting = a.state.kind === 'committed' && a.operations.length > 0;
  if (a.state.kind === 'committed' && isWriting !== b.operations.length > 0) return false;
  return isWriting || areEqual(othersOf(a.state), othersOf(b.state));
}

function homeOf(state: Part['state']): number | null {
  return 'home' in state ? state.home : null;
}

function othersOf(state: Part['state']): readonly number[] {
  return 'others' in state ? state.others : [];
}

function areEqual(a: readonly number[], b: readonly number[]): boolean {
  return a.length === b.length && a.every((shard, at) => shard === b[at]);
}
