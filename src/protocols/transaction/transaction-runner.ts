/**
 * Runs transactions, retrying after a conflict until an attempt commits or the budget of attempts
 * is used up.
 *
 *   attempt 1        does not wait
 *   from attempt 2   takes a turn on the keys that it has touched, within this process
 *   from attempt 6   also takes turns on them at their leaders (participant/leader-turns.ts), so
 *                    that plain writes and other processes wait, too
 *   from attempt 11  reserves its whole shards if they are local: each run may touch other keys
 *
 * Workers that take the first key of a range touch another key in each run. They take a turn on
 * the whole range at its leaders, from attempt 2.
 *
 * In a range of short-lived values, one expires during each run. That shows after attempt 2. The
 * next attempt takes its turn at the leaders, where it holds up the expiries in its ranges.
 */
import { assert, Deferred, KeyOrder, ThemisError } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import type { TimerHandle, Timers } from '../../runtime/io/index.js';
import type { AttemptDeps } from './attempt-shell.js';
import type { Attempts, LeaderTurn, RunningAttempt } from './attempts.js';
import { commitProtocols, defaultProtocol } from './commit-protocol.js';
import { joined, type KeySpan } from './common/key-span.js';
import { withOrderKeys } from './common/ordered-keys.js';
import type { Reads } from './common/recent-writes.js';
import type { ResultGroups } from './result-groups.js';
import { RunningCallbacks } from './running-callbacks.js';
import type { TransactionBudget, Transactions, TransactionWork } from './transactions.js';

export interface TransactionRunnerDeps {
  readonly attempts: Attempts;
  readonly timers: Timers;
  /** Keeps the process alive until the returned function is called. */
  readonly hold: () => () => void;
  /** Absent in clusters, where more groups of results would cost more consensus rounds. */
  readonly groups?: ResultGroups;
  /** Called when an attempt under snapshot isolation conflicts. */
  readonly conflicted?: (() => void) | undefined;
}

/** The turns that a retry holds: in this process, and at the shard leaders. */
interface Turn extends Pick<AttemptDeps, 'shardsBefore' | 'tickets' | 'heldRanges'> {
  readonly leave: () => void;
}

/** State of one transaction across its attempts. */
interface RetryState {
  /**
   * The last attempt whose turn at a leader timed out, or null. Its callback may be waiting for a
   * write that the turn blocks, so later attempts take none.
   */
  timedOut: number | null;
  /** The first expiry that the last attempt read. */
  firstExpiryMs: number;
  /** Whether a value that the attempt before it read had expired when the last attempt began. */
  isExpiring: boolean;
}

const allKeys: Reads = { keys: [], spans: [{ low: '', high: null }] };
const noTickets: Turn['tickets'] = new Map();
const noRanges: Turn['heldRanges'] = new Map();
const noTurn: Turn = {
  shardsBefore: [],
  tickets: noTickets,
  heldRanges: noRanges,
  leave: () => undefined,
};

/**
 * Invariants:
 * - At most `transactionsAtOnce` transactions run, and others wait only at that limit.
 * - A transaction has no slot while it waits for a turn in this process.
 * - A turn joins the queues of all its keys at once, so turns cannot deadlock.
 * - A turn ends after `transactionTurnMs` at the latest.
 * - The runner keeps the process alive exactly while a transaction is unfinished.
 */
export class TransactionRunner implements Transactions {
  readonly #deps: TransactionRunnerDeps;
  /**
   * Orders the retries of conflicting transactions within this process. After a conflict, a
   * transaction takes a turn on the keys that it touched. Later turns on any of these keys wait
   * until that turn ends, and first attempts wait before they commit.
   */
  readonly #turns = new KeyOrder();
  /** Transactions that wait for a free slot, in order. */
  readonly #waiting = new Set<() => void>();
  /** The same after a wait for a turn. They go first, because others wait for their keys. */
  readonly #returning = new Set<() => void>();
  readonly #callbacks: RunningCallbacks;
  #running = 0;
  #unfinished = 0;
  #release: () => void = () => undefined;
  #closed: ThemisError | null = null;

  constructor(options: TransactionRunnerDeps) {
    this.#deps = options;
    this.#callbacks = new RunningCallbacks(options.timers);
  }

  /** Whether a retry has a turn, which the commits of other transactions must respect. */
  get isContended(): boolean {
    return !this.#turns.isEmpty;
  }

  async run<T>(work: TransactionWork<T>, budget: TransactionBudget): Promise<T> {
    this.#admit();
    const entered = this.#enter(this.#waiting);
    if (entered !== null) await entered;
    const { attempts, groups } = this.#deps;
    const { timeoutMs } = budget;
    const retry = { timedOut: null, firstExpiryMs: Number.POSITIVE_INFINITY, isExpiring: false };
    const protocol = commitProtocols[work.protocol ?? defaultProtocol];
    let before: RunningAttempt | null = null;
    try {
      for (let number = 1; ; number++) {
        const turn = before === null ? noTurn : await this.#takeTurn(before, number, retry);
        const { shardsBefore, tickets, heldRanges, leave: proposed } = turn;
        const hasTurn = turn !== noTurn;
        const options = {
          protocol,
          timeoutMs,
          shardsBefore,
          tickets,
          heldRanges,
          hasTurn,
          proposed,
        };
        const attempt: RunningAttempt = attempts.begin(options);
        try {
          if (this.#closed !== null) throw this.#closed;
          const result = await this.#callbacks.run(attempt, work.run, timeoutMs);
          const mayWait = !hasTurn && work.isReadOnly !== true && !this.#turns.isEmpty;
          const earlier = mayWait ? this.#turns.before(keysOf(turnKeysOf(attempt))) : null;
          if (earlier !== null) await this.#withoutSlot(earlier);
          await work.commit(attempt);
          return groups === undefined || work.isReadOnly === true ? result : groups.pass(result);
        } catch (error) {
          if (attempt.conflict === null) throw error;
          if (protocol.isolation === 'snapshot') this.#deps.conflicted?.();
          noteExpiries(retry, attempt);
          if (number >= budget.attemptsMax)
            throw attemptsExhausted(number, retry, attempt.conflict);
        } finally {
          attempt.end();
          turn.leave();
        }
        before = attempt;
      }
    } finally {
      this.#leave();
      if (--this.#unfinished === 0) this.#release();
    }
  }

  /** Aborts the running attempts, except those whose commit is already proposed. */
  close(): void {
    const message = 'The database was closed during the transaction; nothing was written.';
    this.#closed = new ThemisError('THEMIS_CLOSED', message);
    this.#callbacks.interrupt(this.#closed);
  }

  #admit(): void {
    if (this.#unfinished >= limits.transactionsAtOnce + limits.transactionsWaitingMax) {
      const message = `${this.#unfinished} transactions are unfinished; await some of them first.`;
      throw new ThemisError('THEMIS_OVERLOADED', message);
    }
    if (this.#unfinished++ === 0) this.#release = this.#deps.hold();
  }

  /** Takes a slot; null if one was free. */
  #enter(queue: Set<() => void>): Promise<void> | null {
    if (this.#running === limits.transactionsAtOnce) return new Promise((go) => queue.add(go));
    this.#running++;
    return null;
  }

  /** Hands the slot to the first waiting transaction. */
  #leave(): void {
    assert(this.#running > 0, 'a transaction that leaves has a slot');
    const queue = this.#returning.size > 0 ? this.#returning : this.#waiting;
    const [next] = queue;
    if (next === undefined) this.#running--;
    else queue.delete(next);
    next?.();
  }

  /** Frees the slot during a wait, so that the waiters for one key cannot fill all slots. */
  #withoutSlot<T>(wait: Promise<T>): Promise<T> {
    this.#leave();
    return wait.finally(() => this.#enter(this.#returning));
  }

  /** Resolves when the transaction has its turn in this process, with the function that ends it. */
  async #takeOwnTurn(names: readonly string[]): Promise<() => void> {
    const before = this.#turns.before(names);
    const { promise: ended, resolve: end } = new Deferred();
    this.#turns.enter(names, ended);
    await before;
    const timer = this.#deps.timers.after(limits.transactionTurnMs, end);
    return () => {
      timer.cancel();
      end();
    };
  }

  /** Waits for the turn of a transaction that met a conflict. */
  async #takeTurn(before: RunningAttempt, number: number, retry: RetryState): Promise<Turn> {
    await before.unlocked;
    const touched = turnKeysOf(before);
    // Ascending order prevents deadlock.
    const ascending = [...touched].sort(([a], [b]) => a - b);
    const shardsBefore = ascending.map(([shard]) => shard);
    const end = await this.#withoutSlot(this.#takeOwnTurn(keysOf(touched)));
    // As values expire, a scan with a limit advances in its range.
    const contested = retry.isExpiring ? before.unfinished() : before.contested();
    const heldRanges = retry.isExpiring ? rangesOf(touched, contested) : noRanges;
    const isHolding = [...heldRanges.values()].some((spans) => spans.length > 0);
    if (!takesLeaderTurn(number, retry, contested.length > 0 || isHolding))
      return { shardsBefore, tickets: noTickets, heldRanges, leave: end };
    const { attempts } = this.#deps;
    // A turn on a whole shard would end with any expiry that is read there.
    const isWholeShard =
      attempts.mayHoldShards && !isHolding && number > 2 * limits.optimisticAttemptsMax;
    const tickets = new Map<number, number>();
    const taken: LeaderTurn[] = [];
    let timer: TimerHandle | null = null;
    const leave = (): void => {
      timer?.cancel();
      for (const turn of taken.splice(0)) turn.leave();
      end();
    };
    try {
      for (const [shard, { keys, spans }] of ascending) {
        // Turns wait only for turns that have one of their keys, or a key in their ranges. Two
        // that held up the same expiries at once would make each other conflict.
        // So would two workers that met their conflict in the scan, before they had a key.
        const ranges = heldRanges.get(shard) ?? ([...keys].length === 0 ? contested : []);
        const firstKeys = ranges.map(({ low }) => low);
        const own = { keys: [...keys, ...firstKeys], spans: [...spans, ...contested] };
        const wanted = isWholeShard ? allKeys : own;
        const turn = await attempts.takeTurn(shard, wanted);
        if (turn === null) continue;
        tickets.set(shard, turn.ticket);
        taken.push(turn);
      }
    } catch (error) {
      leave();
      throw error;
    }
    timer = this.#deps.timers.after(limits.transactionTurnMs, () => {
      retry.timedOut = number;
      leave();
    });
    return { shardsBefore, tickets, heldRanges, leave };
  }
}

/** A worker of a queue would starve without turns, so it takes them again after a pause. */
function takesLeaderTurn(number: number, { timedOut }: RetryState, isContested: boolean): boolean {
  if (timedOut === null) return isContested || number > limits.optimisticAttemptsMax;
  return isContested && number > timedOut + limits.optimisticAttemptsMax;
}

/** Compares times of the store only, because a client's clock may differ. */
function noteExpiries(retry: RetryState, { firstExpiryMs, readAtMs }: RunningAttempt): void {
  retry.isExpiring = retry.firstExpiryMs <= readAtMs;
  retry.firstExpiryMs = firstExpiryMs;
}

/** A commit over several shards also locks order keys: see common/ordered-keys.ts. */
function turnKeysOf(attempt: RunningAttempt): Map<number, Reads> {
  const touched = attempt.touched();
  if (touched.size === 1) return touched;
  for (const [shard, { keys, spans }] of touched) {
    touched.set(shard, { keys: withOrderKeys([...keys]), spans });
  }
  return touched;
}

function rangesOf(touched: ReadonlyMap<number, Reads>, contested: readonly KeySpan[]) {
  return new Map(
    Array.from(touched, ([shard, { spans }]) => [shard, joined([...spans, ...contested])]),
  );
}

function keysOf(touched: ReadonlyMap<number, Reads>): string[] {
  return [...touched.values()].flatMap(({ keys }) => [...keys]);
}

function attemptsExhausted(attempts: number, retry: RetryState, cause: ThemisError): ThemisError {
  const message = retry.isExpiring
    ? `Values that the transaction reads kept expiring during its ${attempts} attempts; it wrote ` +
      'nothing. Round their expiresMs so that they expire together, or let it end sooner.'
    : `Other writes conflicted in each of ${attempts} attempts; the transaction wrote nothing. ` +
      'Retry, or let it read less and end sooner. Inside of it, write through it only.';
  return new ThemisError('THEMIS_TRANSACTION_CONFLICT', message, cause);
}
