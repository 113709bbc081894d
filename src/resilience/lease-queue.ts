/** Calls that wait for capacity on a connection, in order, each until its deadline. */
import { ThemisError } from '../base/index.js';
import { limits } from '../config/index.js';
import type { Timers } from '../io/index.js';
import type { Deadline } from './deadline.js';

interface LeaseWaiter<P> {
  readonly peer: string;
  readonly admit: (place: P) => void;
  readonly refuse: (error: ThemisError) => void;
}

export class LeaseQueue<P> {
  readonly #timers: Timers;
  readonly #waiting = new Set<LeaseWaiter<P>>();

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  wait(peer: string, deadline: Deadline): Promise<P> {
    return new Promise((resolve, reject) => {
      if (this.#waiting.size >= limits.leasesWaitingMax) {
        const message = `${this.#waiting.size} calls wait for a connection already; retry later.`;
        reject(new ThemisError('THEMIS_OVERLOADED', message));
        return;
      }
      const end = <V>(pass: (value: V) => void) => {
        return (value: V): void => {
          timer.cancel();
          this.#waiting.delete(waiting);
          pass(value);
        };
      };
      const waiting: LeaseWaiter<P> = { peer, admit: end(resolve), refuse: end(reject) };
      const timer = this.#timers.after(Math.ceil(deadline.leftMs), () => {
        const message = `All connections to ${peer} stayed in use; send fewer calls at once.`;
        waiting.refuse(new ThemisError('THEMIS_DEADLINE_EXCEEDED', message));
      });
      this.#waiting.add(waiting);
    });
  }

  /** Admits the first call for which there is capacity; null when there is none. */
  admitNext(placeFor: (peer: string) => P | null): P | null {
    const refused = new Set<string>();
    for (const { peer, admit } of this.#waiting) {
      if (refused.has(peer)) continue;
      const place = placeFor(peer);
      if (place !== null) {
        admit(place);
        return place;
      }
      refused.add(peer);
    }
    return null;
  }

  refuseAll(error: ThemisError): void {
    for (const { refuse } of this.#waiting) refuse(error);
  }
}
