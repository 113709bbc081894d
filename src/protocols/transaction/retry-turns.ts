/**
 * Keeps a transaction from starving after conflicts. A *turn* is a lock with a timeout, on the keys
 * that the previous attempt read or wrote. The reads of the next attempt are still validated, so a
 * turn that times out or covers the wrong keys costs only another attempt.
 *
 * The more often a transaction has conflicted, the more callers its turn blocks:
 *
 *   attempt   turn                               blocks
 *   1         none
 *   from 2    local: in one process's queues     the other transactions of this store or client
 *   from 6    also at the leaders of its keys    plain writes and other processes, too
 *   from 11   on whole shards, except at nodes   all writes: each attempt may touch other keys
 *
 * All processes on one folder take their local turns in the queues of its owner.
 *
 * Three kinds of transaction would conflict in every attempt, and go to the leaders sooner:
 *
 * - Workers that consume the first key of a range touch another key each time. From attempt 2 they
 *   take a turn on the whole range.
 * - Work with `busyKeys` takes its turns at the leaders, already for its first attempt.
 * - In a range of short-lived values, a value expires during each attempt. Two attempts show that.
 *   The third takes a turn that delays the expiries in its ranges (participant/leader-turns.ts).
 */
import { assert } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { TimerHandle, Timers } from '../../runtime/io/index.ts';
import type { AttemptDeps } from './attempt-shell.ts';
import type { Attempts, LeaderTurn, RunningAttempt } from './attempts.ts';
import { joined, type KeySpan } from './common/key-span.ts';
import { withOrderKeys } from './common/ordered-keys.ts';
import type { Reads } from './common/recent-writes.ts';
import type { TransactionPermits } from './transaction-permits.ts';
import { TurnQueues } from './turn-queues.ts';

/** The local turn of one attempt, together with its turns at the leaders. */
export interface Turn extends Pick<AttemptDeps, 'shardsBefore' | 'tickets' | 'heldRanges'> {
  /** Idempotent. */
  readonly leave: () => void;
}

type KeysByShard = ReadonlyMap<number, Reads>;

export const noTurn: Turn = {
  shardsBefore: [],
  tickets: new Map(),
  heldRanges: new Map(),
  leave: () => undefined,
};

const allKeys: Reads = { keys: [], spans: [{ low: '', high: null }] };

/** The history of a transaction that has conflicted, which decides its next turn. */
export class Retry {
  /** The attempt that conflicted last. */
  previous: RunningAttempt;
  /** The number of the next attempt. */
  number = 2;
  /** Whether a value expired between the reads of the last two attempts. */
  isExpiring = false;
  /** The number of the last attempt whose turn at a leader timed out. */
  timedOut: number | null = null;
  readonly #hasBusyKeys: boolean;
  #firstExpiryMs: number;

  constructor(first: RunningAttempt, hasBusyKeys: boolean) {
    this.#hasBusyKeys = hasBusyKeys;
    this.previous = first;
    this.#firstExpiryMs = first.firstExpiryMs;
  }

  conflicted(attempt: RunningAttempt): void {
    // Both times are the store's, because a client's clock may differ.
    this.isExpiring = this.#firstExpiryMs <= attempt.readAtMs;
    this.#firstExpiryMs = attempt.firstExpiryMs;
    this.previous = attempt;
    this.number++;
  }

  /**
   * A timeout suggests that the callback waits for a write that its own turn blocks, so later
   * attempts stay away from the leaders. A transaction that needs a range would then starve, and
   * returns to them after some attempts.
   */
  goesToLeaders(needsRange: boolean): boolean {
    if (this.#hasBusyKeys) return true;
    if (this.timedOut === null) return needsRange || this.number > limits.optimisticAttemptsMax;
    return needsRange && this.number > this.timedOut + limits.optimisticAttemptsMax;
  }
}

/**
 * Invariants:
 * - Turns cannot deadlock: the leaders are asked in ascending order of their shards.
 * - A turn ends after `transactionTurnMs` at the latest.
 * - A transaction has no permit while it waits for a local turn.
 */
export class RetryTurns {
  readonly #attempts: Attempts;
  readonly #timers: Timers;
  readonly #permits: TransactionPermits;
  readonly queues: TurnQueues;

  constructor(attempts: Attempts, timers: Timers, permits: TransactionPermits) {
    this.#attempts = attempts;
    this.#timers = timers;
    this.#permits = permits;
    this.queues = new TurnQueues(timers);
  }

  /** Resolves when a first attempt may commit without disturbing a turn; null if it may at once. */
  whenFree(attempt: RunningAttempt): Promise<unknown> | null {
    const { queues } = this;
    const earlier = queues.isEmpty ? null : queues.whenEnded(namesIn(turnKeysOf(attempt)));
    return earlier === null ? null : this.#permits.releaseDuring(earlier);
  }

  /** Waits for the turn of a first attempt. */
  takeFirst(shard: number, keys: Reads): Promise<Turn> {
    return this.#takeAtLeaders(new Map([[shard, keys]]), noTurn, null);
  }

  /** Waits for the turn of the next attempt. */
  async take(retry: Retry): Promise<Turn> {
    const { previous, isExpiring } = retry;
    await previous.unlocked;
    const touched = turnKeysOf(previous);
    const ascending = [...touched].sort(([a], [b]) => a - b);
    const shardsBefore = ascending.map(([shard]) => shard);
    const queues = this.#attempts.ownerQueues ?? this.queues;
    const leave = await this.#permits.releaseDuring(queues.take(namesIn(touched)));

    // As values expire, any scan with a limit advances in its range, like a consumer's.
    const ranges = isExpiring ? previous.partlyReadRanges() : previous.consumedRanges();
    const heldRanges = isExpiring ? rangesByShard(touched, ranges) : noTurn.heldRanges;
    const delaysExpiries = [...heldRanges.values()].some((spans) => spans.length > 0);
    const local = { ...noTurn, shardsBefore, heldRanges, leave };
    if (!retry.goesToLeaders(ranges.length > 0 || delaysExpiries)) return local;

    // A turn on a whole shard cannot delay expiries: any expiry that is read there would void it.
    const locksShards =
      this.#attempts.mayLockShards &&
      !delaysExpiries &&
      retry.number > 2 * limits.optimisticAttemptsMax;
    const wanted = new Map<number, Reads>();
    for (const [shard, own] of ascending) {
      wanted.set(shard, locksShards ? allKeys : withRanges(own, ranges, heldRanges.get(shard)));
    }
    return this.#takeAtLeaders(wanted, local, retry);
  }

  /** Extends a local turn to the leaders. A failure ends the local turn, too. */
  async #takeAtLeaders(wanted: KeysByShard, local: Turn, retry: Retry | null): Promise<Turn> {
    const tickets = new Map<number, number>();
    const taken: LeaderTurn[] = [];
    let timer: TimerHandle | null = null;
    const leave = (): void => {
      timer?.cancel();
      for (const turn of taken.splice(0)) turn.leave();
      local.leave();
    };
    try {
      let previous = Number.NEGATIVE_INFINITY;
      for (const [shard, keys] of wanted) {
        assert(shard > previous, 'leaders are asked in ascending order of their shards');
        previous = shard;
        const turn = await this.#attempts.takeTurn(shard, keys);
        if (turn === null) continue;
        tickets.set(shard, turn.ticket);
        taken.push(turn);
      }
    } catch (error) {
      leave();
      throw error;
    }
    timer = this.#timers.after(limits.transactionTurnMs, () => {
      if (retry !== null) retry.timedOut = retry.number;
      leave();
    });
    return { ...local, tickets, leave };
  }
}

/** A commit over several shards also locks order keys: see common/ordered-keys.ts. */
function turnKeysOf(attempt: RunningAttempt): KeysByShard {
  const touched = attempt.touched();
  if (touched.size === 1) return touched;
  for (const [shard, { keys, spans }] of touched) {
    touched.set(shard, { keys: withOrderKeys([...keys]), spans });
  }
  return touched;
}

/**
 * Adds ranges to the keys of a turn at one leader. A leader lets turns share a range, so a turn
 * that needs it exclusively also takes the range's first key. That is so if the turn delays
 * expiries, or if a consumer conflicted in its scan, before it had a key.
 */
function withRanges(own: Reads, ranges: readonly KeySpan[], held?: readonly KeySpan[]): Reads {
  const keys = [...own.keys];
  const exclusive = held ?? (keys.length === 0 ? ranges : []);
  for (const { low } of exclusive) keys.push(low);
  return { keys, spans: [...own.spans, ...ranges] };
}

function rangesByShard(touched: KeysByShard, ranges: readonly KeySpan[]): Turn['heldRanges'] {
  const byShard = new Map<number, KeySpan[]>();
  for (const [shard, { spans }] of touched) byShard.set(shard, joined([...spans, ...ranges]));
  return byShard;
}

function namesIn(touched: KeysByShard): string[] {
  return [...touched.values()].flatMap(({ keys }) => [...keys]);
}
