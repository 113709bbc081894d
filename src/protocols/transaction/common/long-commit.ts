/**
 * Commits over several shards that take long, by their bytes or their keys.
 *
 * All at once, their parts would stall the event loop of a node that leads them, and fill its log
 * and its links for seconds. So the coordinator runs each step in waves, and other calls pass
 * between two waves. The shards wait longer before they take such a commit for abandoned.
 */
import { assert } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { type Timers, within } from '../../../runtime/io/index.ts';
import { type CommandOperation, commandBytesOf } from './command-operations.ts';
import { type CommittingShard, isRefused } from './cross-shard-commit.ts';

/** The work of a part, in bytes. `readKeys`: the number of keys that it has read. */
export function weightOf(operations: readonly CommandOperation[], readKeys: number): number {
  return commandBytesOf(operations) + (operations.length + readKeys) * limits.keyWeightBytes;
}

/** The extra time of the long commits of one home shard. It adapts to a slow host. */
export class CommitGrace {
  #factor = 1;

  /** For a commit whose parts have these weights; undefined unless it is long. */
  msOf(weights: readonly number[]): number | undefined {
    const weight = weights.reduce((sum, one) => sum + one, 0);
    if (weight <= limits.commitWaveBytes) return undefined;
    return Math.ceil((this.#factor * 1_000 * weight) / limits.commitBytesPerSecondMin);
  }

  /** Awaits a long commit. An overrun ends like a conflict, so every refusal raises the grace. */
  async observe(commit: Promise<void>): Promise<void> {
    try {
      await commit;
      this.#factor = Math.max(1, this.#factor / 2);
    } catch (error) {
      const factorMax = limits.commitGraceMsMax / 1_000;
      if (isRefused(error)) this.#factor = Math.min(4 * this.#factor, factorMax);
      throw error;
    }
  }
}

/** Invariant: a wave weighs at most `weightMax`, unless it is a single step. */
export class CommitWaves {
  readonly #timers: Timers;
  readonly #weightMax: number;
  readonly #waitMsMax: number;
  /** Resolves when the newest wave may begin. */
  #begun: Promise<unknown> = Promise.resolve();
  #steps: Promise<unknown>[] = [];
  #weight = Number.POSITIVE_INFINITY;

  /** `waitMsMax` bounds the wait of a wave for the one before it. */
  constructor(timers: Timers, weightMax: number, waitMsMax: number) {
    this.#timers = timers;
    this.#weightMax = weightMax;
    this.#waitMsMax = waitMsMax;
  }

  /** The same part, whose steps with its keys or writes wait for their wave. */
  paced(part: CommittingShard, weight: number): CommittingShard {
    const gate = <T>(step: () => T | Promise<T>) => this.#inWave(weight, step);
    return {
      ...part,
      lock: (name) => gate(async () => void (await part.lock(name))),
      prepare: (name, home) => gate(() => part.prepare(name, home)),
      stage: (name, home, others) => gate(() => part.stage(name, home, others)),
      finish: (name, isCommitted) => {
        return isCommitted ? gate(() => part.finish(name, true)) : part.finish(name, false);
      },
      ask: (name, message) => {
        const isLong = message.kind === 'prepare' || message.kind === 'finish';
        return isLong ? gate(() => part.ask(name, message)) : part.ask(name, message);
      },
    };
  }

  #inWave<T>(weight: number, step: () => T | Promise<T>): Promise<T> {
    if (this.#weight + weight > this.#weightMax) {
      const timers = this.#timers;
      const ended = Promise.allSettled(this.#steps);
      this.#begun = this.#begun
        // A shard without a leader must not keep the others locked.
        .then(() => within(timers, this.#waitMsMax, ended))
        .then(() => new Promise<void>((resolve) => timers.defer(resolve)));
      [this.#steps, this.#weight] = [[], 0];
    }
    const result = this.#begun.then(step);
    this.#steps.push(result);
    this.#weight += weight;
    assert(this.#weight <= this.#weightMax || this.#steps.length === 1, 'a wave is bounded');
    return result;
  }
}
