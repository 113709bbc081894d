/**
 * Queues abandoned transactions in subqueues, by their state and the shards that they need. So a
 * leaderless shard blocks only the subqueues that need it.
 *
 * Invariants:
 * - A subqueue runs one batch at a time: 100,000 transactions at once would block all other work.
 * - A part is queued at most once, which its `isQueued` marks.
 */
import { assert, isThemisError } from '../../../runtime/base/index.ts';
import type { Part, PartState } from './part-state.ts';

/** Transactions in one state that need the same shards for their next step. */
interface OrphanSubqueue {
  readonly batches: Part[][];
  isRunning: boolean;
}

/** Runs the next recovery step for parts that are all in the same state as `first`. */
type AdvanceParts = (parts: readonly Part[], first: Part) => Promise<void>;

/** Maximum transactions in a batch. */
const batchSizeMax = 1_024;

export class OrphanQueue {
  readonly #advance: AdvanceParts;
  /**
   * By `subqueueKeyOf`. `clear` replaces the map, so a running batch detects a loss of leadership.
   */
  #subqueues = new Map<string, OrphanSubqueue>();

  constructor(advance: AdvanceParts) {
    this.#advance = advance;
  }

  /** Whether a full batch waits behind a running batch. */
  get hasBacklog(): boolean {
    for (const { isRunning, batches } of this.#subqueues.values()) {
      if (isRunning && batches[0]?.length === batchSizeMax) return true;
    }
    return false;
  }

  add(part: Part): void {
    if (part.isQueued) return;
    part.isQueued = true;
    const key = subqueueKeyOf(part);
    const subqueue = this.#subqueues.getOrInsert(key, { batches: [], isRunning: false });
    const last = subqueue.batches.at(-1);
    if (last === undefined || last.length === batchSizeMax) subqueue.batches.push([part]);
    else last.push(part);
    if (!subqueue.isRunning) void this.#run(key, subqueue);
  }

  /** Retries the batches whose shards did not answer. */
  retry(): void {
    for (const [key, subqueue] of this.#subqueues)
      if (!subqueue.isRunning) void this.#run(key, subqueue);
  }

  /** Called when this replica loses leadership. */
  clear(): void {
    for (const { batches } of this.#subqueues.values()) batches.length = 0;
    this.#subqueues = new Map();
  }

  checkInvariants(): void {
    if (this.#subqueues.size === 0) return;
    const queued = new Set<Part>();
    for (const { batches, isRunning } of this.#subqueues.values()) {
      assert(isRunning || batches.length > 0, 'only orphans that wait or run are grouped');
      for (const part of batches.flat()) {
        assert(part.isQueued && !queued.has(part), 'an orphan is queued once, and marked');
        queued.add(part);
      }
    }
  }

  async #run(key: string, subqueue: OrphanSubqueue): Promise<void> {
    const { batches } = subqueue;
    const subqueues = this.#subqueues;
    assert(!subqueue.isRunning, 'one batch of a kind runs at a time');
    subqueue.isRunning = true;
    // Lets the first batch collect the additions of this tick.
    await Promise.resolve();
    for (let batch = batches.shift(); batch !== undefined; batch = batches.shift()) {
      const isDone = await this.#end(key, batch);
      if (subqueues !== this.#subqueues) return;
      if (!isDone) {
        // The subqueue's other batches need the same shards, so all of them wait for `retry`.
        batches.push(batch);
        break;
      }
      for (const part of batch) {
        if (part.isDropped) continue;
        part.isQueued = false;
        // Requeue a part that has more steps. A part that has not advanced waits for a sweep.
        if (subqueueKeyOf(part) !== key) this.add(part);
      }
    }
    subqueue.isRunning = false;
    if (batches.length === 0) subqueues.delete(key);
  }

  /** False when a shard did not answer. */
  async #end(key: string, parts: readonly Part[]): Promise<boolean> {
    const same = parts.filter((part) => !part.isDropped && subqueueKeyOf(part) === key);
    const [first] = same;
    if (first === undefined) return true;
    try {
      await this.#advance(same, first);
      return true;
    } catch (error) {
      if (!isThemisError(error)) throw error;
      return false;
    }
  }
}

/** Restored parts share a few states, whose keys are built once. */
const stateKeys = new WeakMap<PartState, string>();

/** Equal for parts in one state whose next step needs the same shards. */
function subqueueKeyOf({ state, operations }: Part): string {
  // The home shard applies its own writes and releases its locks without other shards.
  if (state.kind === 'committed' && operations.length > 0) return 'writing';
  return stateKeys.getOrInsertComputed(state, () => stateKeyOf(state));
}

function stateKeyOf(state: PartState): string {
  if ('others' in state && state.others.length > 0) return `${state.kind} with ${state.others}`;
  return 'home' in state ? `${state.kind} at ${state.home}` : state.kind;
}
