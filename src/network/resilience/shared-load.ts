/**
 * A node's queue of calls from many clients, each of which sends too little to notice an overload
 * by itself. It refuses like a LoadLimit, with two exceptions that keep a fixed number of calls
 * from being refused: a few clients judge their own queues, and so does one that sends a burst.
 */
import { KiB } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import type { LoadLimit } from './load-limit.js';

export class SharedLoad {
  readonly limit: LoadLimit;
  /** Clients with calls that the limit counts. */
  clients = 0;

  constructor(limit: LoadLimit) {
    this.limit = limit;
  }
}

/** The calls of one client in a shared queue. */
export class LoadShare {
  readonly #load: SharedLoad;
  /** Of its open calls: one each, and one for each KiB. */
  #weight = 0;
  #counted = 0;
  /** Until all of its calls are answered. */
  #isBurst = false;

  constructor(load: SharedLoad) {
    this.#load = load;
  }

  /** Begins a call with arguments of this size. Rejects with THEMIS_OVERLOADED. */
  admit<T>(bytes: number, begin: () => Promise<T>): Promise<T> {
    const load = this.#load;
    const refusal = this.#isBurst
      ? null
      : load.limit.refusal(load.clients >= limits.overloadClientsMin);
    if (refusal !== null) return refusal;
    const answer = begin();
    const weight = 1 + Math.floor(bytes / KiB);
    this.#weight += weight;
    this.#isBurst ||= this.#weight > limits.burstCalls;
    if (this.#isBurst) while (this.#counted > 0) this.#uncount();
    else {
      if (this.#counted++ === 0) load.clients++;
      load.limit.began();
    }
    const ended = (): void => {
      this.#weight -= weight;
      if (!this.#isBurst) this.#uncount();
      else if (this.#weight === 0) this.#isBurst = false;
    };
    answer.then(ended, ended);
    return answer;
  }

  #uncount(): void {
    if (--this.#counted === 0) this.#load.clients--;
    this.#load.limit.ended();
  }
}
