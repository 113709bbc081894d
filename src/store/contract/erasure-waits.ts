/** The waits of an erasure, for readers that close and for replicas that catch up. */
import { limits } from '../../runtime/config/index.ts';
import { keepAlivePause, type Runtime } from '../../runtime/io/index.ts';

/** The longest wait for each subject, in milliseconds. */
const waitsMs = {
  reader: limits.erasureShortWaitMs,
  transaction: limits.erasureShortWaitMs,
  node: limits.erasureShortWaitMs,
  replica: limits.erasureLongWaitMs,
  expiry: limits.erasureLongWaitMs,
  log: limits.erasureLongWaitMs,
} as const;

type WaitSubject = keyof typeof waitsMs;

const pauseMsMin = 5;
const pauseMsMax = 500;

/**
 * After one wait has failed, the erasure is incomplete whatever follows. Later waits for the same
 * subject test their condition once, so that one open reader does not cost its time in every shard.
 */
export class ErasureWaits {
  readonly #runtime: Pick<Runtime, 'timers' | 'keepAlive'>;
  readonly #failed = new Set<WaitSubject>();

  constructor(runtime: Pick<Runtime, 'timers' | 'keepAlive'>) {
    this.#runtime = runtime;
  }

  /** Polls a condition, and resolves with its last result. Only the pauses count as waiting. */
  async until(subject: WaitSubject, holds: () => Promise<boolean> | boolean): Promise<boolean> {
    for (let pausedMs = 0; !(await holds());) {
      if (pausedMs >= waitsMs[subject]) this.#failed.add(subject);
      if (this.#failed.has(subject)) return false;
      const pauseMs = Math.min(Math.max(pauseMsMin, pausedMs), pauseMsMax);
      await keepAlivePause(this.#runtime, pauseMs);
      pausedMs += pauseMs;
    }
    return true;
  }

  /** Waits until `list` returns none of the items that it returned first. Resolves with the rest. */
  async untilGone<T>(
    subject: WaitSubject,
    list: () => Promise<readonly T[]>,
  ): Promise<readonly T[]> {
    let left: readonly T[] | null = null;
    await this.until(subject, async () => {
      const present = new Set(await list());
      left = (left ?? [...present]).filter((item) => present.has(item));
      return left.length === 0;
    });
    return left ?? [];
  }
}
