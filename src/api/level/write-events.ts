/**
 * Keeps the events `write` of one key in the order of the log.
 *
 * A level emits the event when the promise of a write settles. Writes that commit together reach
 * that point after different numbers of microtasks. So the writes with events that end in one tick
 * resolve in call order, each after the events of the one before.
 */
import { atEndOfTick } from '../../runtime/io/index.ts';

interface EndedWrite {
  readonly call: number;
  readonly resolve: () => void;
}

export class WriteEventOrder {
  #calls = 0;
  #ended: EndedWrite[] = [];
  /** The writes that are being resolved, the next one last. */
  #due: EndedWrite[] = [];

  ordered(written: Promise<void>): Promise<void> {
    const call = this.#calls++;
    return new Promise((resolve, reject) => {
      written.then(() => {
        if (this.#ended.push({ call, resolve }) + this.#due.length === 1) atEndOfTick(this.#next);
      }, reject);
    });
  }

  readonly #next = (): void => {
    if (this.#due.length === 0) this.#due = this.#ended.splice(0).sort((a, b) => b.call - a.call);
    this.#due.pop()?.resolve();
    if (this.#ended.length + this.#due.length > 0) atEndOfTick(this.#next);
  };
}
