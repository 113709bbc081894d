/**
 * The states of all replicas in this process, applied in one thread beside the main loop: as many
 * replicas as there may be, threads are few, and waking one for each of them would cost more than
 * it does for them.
 */
import type { Timers } from '../../io/index.js';
import { ResidentThread, workerUrls } from '../../pool/index.js';
import type { SharedDeps } from './backend.js';
import type { ReplicaStateArgument } from './replica-states-start.js';
import { StateClient } from './state-client.js';
import type { ReplicaServe } from './state-service.js';
import { StateThreadDriver } from './state-thread-driver.js';

export class ReplicaStates {
  readonly #thread = new ResidentThread({ name: 'state', url: workerUrls.replicaStates });
  readonly #timers: Timers;
  readonly #started: Promise<null>;

  constructor(kernel: string | undefined, timers: Timers) {
    this.#timers = timers;
    this.#started = this.#thread.start<null>(kernel);
    // Who opens a state hears of it.
    this.#started.catch(() => undefined);
  }

  /** Opens a state that was prepared, and applies to it from now on. */
  async open(
    serve: ReplicaServe,
    { ring, stateControl, liveSnapshots }: Omit<SharedDeps, 'metrics'>,
  ): Promise<StateClient> {
    await this.#started;
    const part = this.#thread.part();
    const driver = new StateThreadDriver(part, stateControl, this.#timers);
    const control = stateControl.buffer;
    const argument = { serve, ring, control, liveSnapshots: liveSnapshots.buffer };
    try {
      await part.request('open', argument satisfies ReplicaStateArgument);
    } catch (error) {
      await part.close();
      throw error;
    }
    return new StateClient(stateControl, driver, serve.meta.appliedIndex);
  }

  /** Ends the thread; the states were closed. */
  close(): Promise<void> {
    return this.#thread.close();
  }
}
