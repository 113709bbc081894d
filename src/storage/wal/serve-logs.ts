/**
 * The loop of a thread that serves logs. The logs write one batch each, round-robin. When no record
 * waits, the logs answer requests and do background work; then the thread sleeps until a producer
 * changes the `wake` word, which all logs of the thread share.
 *
 * After a small batch the thread spins for more records before it sleeps: waking a thread costs
 * about 25 us, and a few acknowledged callers soon send more records. Where several such threads
 * share few cores it does not spin at all.
 */
import type { Clock } from '../../runtime/io/index.ts';
import type { LogThread } from './log-thread.ts';
import { logWords } from './ring.ts';

/** Records are expected back within this time; about two thread wake-ups. */
const spinMs = 0.2;

export interface ServeLogsDeps {
  /** The control block, indexed by logWords, that wakes the thread. */
  readonly words: Int32Array;
  readonly clock: Clock;
  /** Called when a stopped or failed log has left `logs`. An error thrown here ends the loop. */
  readonly left: (log: LogThread, failure: { readonly error: unknown } | null) => void;
}

/**
 * Serves the logs until none is left. A log may add another one during its step. After a method of
 * a log has thrown, only its `fail` is called.
 */
export function serveLogs(logs: Set<LogThread>, deps: ServeLogsDeps): void {
  const { words } = deps;
  const spin = new AdaptiveSpin();
  while (logs.size > 0) {
    if (each(logs, deps, (log) => log.step() || (logs.size > 1 && log.tend()))) {
      spinForMore(logs, spin, deps);
      continue;
    }
    const wake = Atomics.load(words, logWords.wake);
    Atomics.store(words, logWords.sleeping, 1);
    if (!each(logs, deps, (log) => log.isWaiting || log.rest())) sleep(logs, wake, deps);
    Atomics.store(words, logWords.sleeping, 0);
  }
}

/** Whether any of the logs had work to do. */
function each(
  logs: Set<LogThread>,
  { left }: ServeLogsDeps,
  work: (log: LogThread) => boolean,
): boolean {
  let isBusy = false;
  for (const log of logs) {
    try {
      if (work(log)) isBusy = true;
    } catch (error) {
      log.fail();
      logs.delete(log);
      isBusy = true;
      left(log, { error });
    }
    if (log.isStopped && logs.delete(log)) left(log, null);
  }
  return isBusy;
}

function sleep(logs: Set<LogThread>, wake: number, deps: ServeLogsDeps): void {
  let sleepMs = Number.POSITIVE_INFINITY;
  for (const log of logs) sleepMs = Math.min(sleepMs, log.sleepMs);
  if (Atomics.wait(deps.words, logWords.wake, wake, sleepMs) !== 'timed-out') return;
  each(logs, deps, (log) => {
    if (!log.isWaiting) log.fallIdle();
    return false;
  });
}

function spinForMore(
  logs: Set<LogThread>,
  spin: AdaptiveSpin,
  { words, clock }: ServeLogsDeps,
): void {
  // An array, because iterating the set would allocate millions of iterators.
  const all = [...logs];
  if (isAnyWaiting(all) || !all.some((log) => log.wroteSmallBatch)) return;
  if (Atomics.load(words, logWords.crowded) === 1 || !spin.isDue()) return;
  const until = clock.monotonicMs() + spinMs;
  while (!isAnyWaiting(all) && clock.monotonicMs() < until);
  spin.ended(isAnyWaiting(all));
}

function isAnyWaiting(logs: readonly LogThread[]): boolean {
  for (let i = 0; i < logs.length; i++) if (logs[i]?.isWaiting === true) return true;
  return false;
}

const missesMax = 3;

/**
 * Decides whether to spin for work that another thread will soon finish. Spinning takes a core;
 * sleeping costs a wake-up. A failed spin skips the next spin, then three, then seven; a successful
 * one resets the count.
 */
class AdaptiveSpin {
  #misses = 0;
  #skip = 0;

  /** Whether to spin this time. If true, the caller must call `ended` afterwards. */
  isDue(): boolean {
    if (this.#skip === 0) return true;
    this.#skip--;
    return false;
  }

  ended(found: boolean): void {
    this.#misses = found ? 0 : Math.min(this.#misses + 1, missesMax);
    this.#skip = 2 ** this.#misses - 1;
  }
}
