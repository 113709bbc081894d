/** Decides where the states of one backend are opened and applied: in the state thread, or here. */
import { nodeTimers } from '../../../runtime/io/index.ts';
import {
  outcomeValue,
  SharedThread,
  type ThreadPart,
  type ThreadUser,
  workerUrls,
} from '../../../runtime/pool/index.ts';
import type { StateArgument } from '../apply/run-state.ts';
import type { StateDriver, StateListener } from '../apply/state-client.ts';
import type { StateServe } from '../apply/state-service.ts';
import { type StateThread, StateThreadDriver } from '../apply/state-thread-driver.ts';
import type { StateMemory } from './backend.ts';
import type { ComputeMessage, TaskReport } from './compute-tasks.ts';

export const stateThread = new SharedThread({ name: 'state', url: workerUrls.state }, nodeTimers());

/**
 * The open of a store, or of all nodes of a cluster. Until its first state starts, the state thread
 * is idle and runs its tasks, which saves starting compute threads.
 */
export interface Opening {
  usesStateThread: boolean;
}

export class StateStarter {
  readonly #kernel: string | undefined;
  readonly #opening: Opening;
  /** Taken late: a light store, a read-only one and an open that finds a lock need no thread. */
  #user: ThreadUser | null = null;

  constructor(kernel: string | undefined, opening: Opening) {
    this.#kernel = kernel;
    this.#opening = opening;
  }

  /** Starts the thread unless it runs. */
  use(): ThreadUser {
    this.#user ??= stateThread.use(this.#opening);
    return this.#user;
  }

  /** Runs a task of the open; null for one that needs a compute thread. */
  run(message: ComputeMessage, isLight: boolean): Promise<TaskReport> | null {
    if (!this.#opening.usesStateThread) return null;
    if (isLight && isLightTask(message)) return runHere(message);
    return this.use().isAlone ? this.use().run('compute', message) : null;
  }

  /** With `isLight`, a state that lacks no record begins on the event loop. */
  async start(
    serve: StateServe,
    { ring, stateControl, liveSnapshots }: StateMemory,
    listener: StateListener,
    isLight: boolean,
  ): Promise<StateDriver> {
    const isFirst = this.#opening.usesStateThread && this.#user === null;
    this.#opening.usesStateThread = false;
    const memory = { ring, control: stateControl.buffer, liveSnapshots: liveSnapshots.buffer };
    const argument: StateArgument = { serve, kernel: this.#kernel, ...memory };
    if (isLight && isFirst && serve.lastIndex <= serve.meta.appliedIndex) {
      const { MovingState } = await import('../apply/moving-state.ts');
      const moving = new MovingState((...move) => this.#move(...move));
      const driver = new StateThreadDriver(moving, stateControl, nodeTimers(), listener);
      await moving.open(argument);
      return driver;
    }
    const part = this.use().part();
    const driver = new StateThreadDriver(part, stateControl, nodeTimers(), listener);
    await this.use().open(part, () => part.request('open', argument));
    return driver;
  }

  close(): void {
    this.#opening.usesStateThread = false;
    this.#user?.leave();
  }

  async #move(argument: StateArgument, reported: StateThread['reported']): Promise<ThreadPart> {
    try {
      const part = Object.assign(this.use().part(), { reported });
      await this.use().open(part, () => part.request('open', argument));
      return part;
    } catch (error) {
      // The next attempt takes another thread.
      this.#user?.leave();
      this.#user = null;
      throw error;
    }
  }
}

/** The tasks of an open that finds nothing to rebuild. */
function isLightTask({ task, argument }: ComputeMessage): boolean {
  if (task === 'prepare-state') return 'folder' in argument && argument.folder !== 'closed';
  return task === 'survey-snapshots' || task === 'audit-state';
}

async function runHere(message: ComputeMessage): Promise<TaskReport> {
  const { runTaskOnDisk } = await import('./compute-tasks.ts');
  return outcomeValue(await runTaskOnDisk(message), message.task);
}
