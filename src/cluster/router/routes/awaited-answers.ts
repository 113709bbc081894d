/** Repeatable calls that wait for remote leaders. They are rejected when another node leads. */
import { assert, harmless, ShortLivedSet } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { TimerHandle, Timers } from '../../../runtime/io/index.ts';
import { notLeader, type ShardService } from '../../../store/contract/index.ts';

export interface AwaitedAnswer<T> {
  readonly service: ShardService;
  readonly answer: Promise<T>;
  /** Releases the resources of an answer that arrives after the call was rejected. */
  readonly discard?: ((late: T) => void) | undefined;
  /** A long poll: a healthy leader may delay its answer for any time. */
  readonly isPoll: boolean;
}

interface Waiting extends Pick<AwaitedAnswer<unknown>, 'service' | 'isPoll'> {
  readonly reject: (error: unknown) => void;
}

/** Invariants: each call is settled once; `open` counts the waiting calls that are no polls. */
export class AwaitedAnswers {
  /** Counts of the waiting and the answered calls, without polls, for the SilenceWatch. */
  open = 0;
  answers = 0;
  readonly usualMs = 0;
  readonly #timers: Timers;
  readonly #busy: () => void;
  readonly #waiting = new ShortLivedSet<Waiting>();
  #pings: TimerHandle | null = null;

  /** `busy` is called when `open` rises. */
  constructor(timers: Timers, busy: () => void) {
    this.#timers = timers;
    this.#busy = busy;
  }

  add<T>({ service, answer, discard, isPoll }: AwaitedAnswer<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const waiting = { service, isPoll, reject };
      this.#waiting.add(waiting);
      if (isPoll) this.#pings ??= this.#timers.every(limits.leaderPingMs, () => this.#ping());
      else if (++this.open === 1) this.#busy();
      answer.then(
        (value) => (this.#end(waiting) ? resolve(value) : discard?.(value)),
        (error: unknown) => this.#end(waiting) && reject(error),
      );
    });
  }

  /** Rejects the calls to other nodes with THEMIS_NOT_LEADER. */
  keepOnly(leader: ShardService): void {
    for (const waiting of this.#waiting) {
      if (waiting.service.node === leader.node) continue;
      this.#end(waiting);
      waiting.reject(notLeader(leader.node));
    }
  }

  close(): void {
    this.#pings?.cancel();
    this.#pings = null;
  }

  #end(waiting: Waiting): boolean {
    if (!this.#waiting.delete(waiting)) return false;
    if (waiting.isPoll) return true;
    assert(this.open > 0, 'a call that ends was counted');
    this.open--;
    this.answers++;
    return true;
  }

  /** Silence on a poll means nothing, so this sends a call that a node answers from memory. */
  #ping(): void {
    if (this.open > 0) return;
    const [poll] = this.#waiting;
    if (poll === undefined) this.close();
    else {
      const { service } = poll;
      const answer = service.witness?.([]) ?? Promise.resolve([]);
      const ping = this.add({ service, answer, isPoll: false });
      ping.catch(harmless('a failure is an answer, too, and a lost connection fails the poll'));
    }
  }
}
