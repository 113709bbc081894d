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
const endedAtOnce = 1_024;

export class OrphanQueue {
  readonly #deps: OrphanQueueDeps;
  #lines: OrphanLane[] = [];
  /** Incremented by `clear`, so that a running batch can detect the loss of leadership. */
  #term = 0;

  constructor(deps: OrphanQueueDeps) {
    this.#deps = deps;
  }

  add(transaction: string, part: Part): void {
    if (part.isQueued) return;
    part.isQueued = true;
    const line = this.#lineOf(part);
    const last = line.batches.at(-1);
    if (last === undefined || last.length === endedAtOnce) line.batches.push([transaction]);
    else last.push(transaction);
    if (!line.isRunning) void this.#run(line);
  }

  /** Retries the batches whose shards did not answer. */
  retry(): void {
    for (const line of this.#lines) if (!line.isRunning) void this.#run(line);
  }

  /** Called when this replica loses leadership. */
  clear(): void {
    for (const { batches } of this.#lines) batches.length = 0;
    this.#lines = [];
    this.#term++;
  }

  #lineOf(part: Part): OrphanLane {
    for (const line of this.#lines) if (isAlike(line.sample, part)) return line;
    const sample = { state: part.state, operations: part.operations };
    const line: OrphanLane = { sample, batches: [], isRunning: false };
    this.#lines.push(line);
    return line;
  }

  async #run(line: OrphanLane): Promise<void> {
    const { batches, sample } = line;
    const term = this.#term;
    assert(!line.isRunning, 'one batch of a kind runs at a time');
    line.isRunning = true;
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
    line.isRunning = false;
    if (batches.length === 0) this.#lines = this.#lines.filter((one) => one !== line);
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
