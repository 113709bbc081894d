/**
 * Drives the state in the calling thread, for read-only stores, tests and the simulator, with the
 * same loop and batches. The injected scheduler runs each turn of the loop.
 */
import { ThemisError } from '../../../runtime/base/index.ts';
import { asThemisError } from '../../../storage/blob/index.ts';
import type { KeyValueStore, StateControl, StateLoop } from '../../../storage/state/index.ts';
import type { StateDriver } from './state-client.ts';

export interface StateInlineDriverOptions {
  readonly loop: StateLoop;
  readonly store: KeyValueStore;
  readonly control: StateControl;
  readonly defer: (task: () => void) => void;
}

/** Invariant: one turn of the loop runs at a time, and none after a failure. */
export class StateInlineDriver implements StateDriver {
  readonly #options: StateInlineDriverOptions;
  #scheduled = false;
  #turning: Promise<void> | null = null;
  #stopped = false;
  #failure: ThemisError | null = null;
  #changed: (() => void) | null = null;

  constructor(options: StateInlineDriverOptions) {
    this.#options = options;
  }

  wake(): void {
    if (this.#scheduled || this.#stopped) return;
    this.#scheduled = true;
    this.#options.defer(() => {
      this.#turning = this.#turn(this.#turning);
    });
  }

  wakeSoon(): void {
    this.wake();
  }

  watch(seen: number, changed: () => void): void {
    if (this.#options.control.signal !== seen) this.#options.defer(changed);
    else this.#changed = changed;
  }

  async failure(): Promise<ThemisError> {
    return this.#failure ?? new ThemisError('THEMIS_CLOSED', 'The state has ended; open it again.');
  }

  /** After a stop request: runs the last turn and closes the store. */
  async close(): Promise<void> {
    // A turn that is scheduled already must queue behind this one.
    this.#turning = this.#turn(this.#turning);
    await this.#turning;
    this.#stopped = true;
    this.#changed = null;
    await this.#options.store.close();
  }

  /** Runs one turn after the current one; never rejects. */
  async #turn(before: Promise<void> | null): Promise<void> {
    await before;
    this.#scheduled = false;
    if (this.#stopped) return;
    const { loop, control } = this.#options;
    try {
      this.#stopped = !(await loop.turn());
    } catch (error) {
      this.#stopped = true;
      this.#failure = asThemisError(error, 'The state');
      control.publishFailure();
    }
    if (loop.hasMoreSteps) this.wake();
    const changed = this.#changed;
    this.#changed = null;
    changed?.();
  }
}
