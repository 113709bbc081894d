/**
 * Calls that a client abandoned. No replica has answered them, so the client counts them and
 * reports them to a node. The counts are kept while no node answers, and are sent at most once.
 */
import { harmless, ThemisError } from '../base/index.ts';
import { limits } from '../config/index.ts';
import type { TimerHandle, Timers } from '../io/index.ts';
import { type CallTimer, isExcused, isGivenUp, untimed } from './call-meter.ts';
import { callKinds, type KindNumber } from './tally.ts';

type SendCounts = (counts: readonly number[]) => Promise<void>;

export class GivenUpCalls implements CallTimer {
  readonly #timers: Timers;
  readonly #reach: () => Promise<SendCounts>;
  readonly #counts = callKinds.map(() => 0);
  readonly #failed = callKinds.map((_, kind) => (error: unknown) => this.#add(kind, error));
  #timer: TimerHandle | null = null;
  #isClosed = false;

  /**
   * `reach` resolves with a sender to some node. After a rejection, its next call tries another
   * node.
   */
  constructor(timers: Timers, reach: () => Promise<SendCounts>) {
    this.#timers = timers;
    this.#reach = reach;
  }

  begin(): number {
    return untimed;
  }

  end<T>(kind: KindNumber, _beganMs: number, call: Promise<T>): Promise<T> {
    return this.count(kind, call);
  }

  ended(): void {}

  count<T>(kind: KindNumber, call: Promise<T>): Promise<T> {
    call.then(undefined, this.#failed[kind]);
    return call;
  }

  /** Never rejects, and may wait as long as a node is silent. */
  async flush(): Promise<void> {
    if (this.#counts.every((calls) => calls === 0)) return;
    const send = await this.#reach().catch(harmless('the counts stay for the next flush'));
    if (send === undefined) return;
    const counts = this.#counts.map((calls) => Math.min(calls, limits.sloGivenUpCallsMax));
    this.#counts.fill(0);
    await send(counts).catch(harmless('only the counts are lost'));
  }

  close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    return this.flush();
  }

  #add(kind: number, error: unknown): void {
    if (!isGivenUp(kind, error) || isExcused(error)) return;
    (this.#counts[kind] as number)++;
    this.#sendLater();
  }

  #sendLater(): void {
    if (this.#timer !== null || this.#isClosed) return;
    this.#timer = this.#timers.after(limits.sloGivenUpMs, () => {
      void this.flush().then(() => {
        this.#timer = null;
        if (this.#counts.some((calls) => calls > 0)) this.#sendLater();
      });
    });
  }
}

/** Validates counts that came over a connection. Throws THEMIS_MESSAGE_INVALID. */
export function checkedGivenUp(given: unknown): readonly number[] {
  const isCount = (one: number) => {
    return Number.isInteger(one) && one >= 0 && one <= limits.sloGivenUpCallsMax;
  };
  const isList = Array.isArray(given) && given.length === callKinds.length;
  if (isList && given.every(isCount)) return given;
  throw new ThemisError('THEMIS_MESSAGE_INVALID', 'The counts of failed calls are malformed.');
}
