/**
 * Sheds load at a node whose clients each send too little to notice the overload. It refuses calls
 * like a LoadLimit, but never if there are only a few clients, and never the calls of a burst. Such
 * clients detect overload with their own LoadLimit.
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
  /** Weight of the client's open calls: 1 for each call, plus 1 for each KiB. */
  #weight = 0;
  #counted = 0;
  /** The client is sending a burst. Stays true until all of its calls are answered. */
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
