/**
 * A state that begins on the event loop, and moves to the state thread once it has work for one:
 * `limits.lightApplyBytesMax` of records, or a sync, whose trial write on a full disk would block.
 * To its driver it is a thread.
 *
 * Invariant: one loop runs at a time. The next begins where the last has closed its LevelDB handle.
 */
import { MiB } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { keepProcessAlive } from '../../../runtime/io/index.ts';
import { outcomeOf, type ThreadPart } from '../../../runtime/pool/index.ts';
import { StateControl } from '../../../storage/state/index.ts';
import { unitBytes, unitsBetween } from '../../../storage/wal/index.ts';
import { runState, type StateArgument } from './run-state.ts';
import type { StateThread, StateThreadEvent } from './state-thread-driver.ts';

/** After a thread has failed to start, the event loop applies this much before the next attempt. */
const retryBytes = 16 * MiB;

/** Opens the state in the thread, whose events go to `reported`. */
type OpenInThread = (
  argument: StateArgument,
  reported: StateThread['reported'],
) => Promise<ThreadPart>;

export class MovingState implements StateThread {
  reported: StateThread['reported'] = () => undefined;
  onExit: StateThread['onExit'] = () => undefined;
  readonly #openInThread: OpenInThread;
  #part: ThreadPart | null = null;
  #references = 0;
  #release: () => void = () => undefined;

  constructor(openInThread: OpenInThread) {
    this.#openInThread = openInThread;
  }

  /** Starts the loop on the event loop. */
  open(argument: StateArgument): Promise<void> {
    return this.#runHere(argument, new LightOrders(argument.control, limits.lightApplyBytesMax));
  }

  #runHere(argument: StateArgument, orders: LightOrders): Promise<void> {
    const report = (event: StateThreadEvent): void => {
      if (!('ended' in event) || event.ended.kind !== 'ok' || !orders.isOutgrown) {
        this.reported(event);
        return;
      }
      void this.#move({ ...argument, serve: { ...argument.serve, meta: event.ended.value } });
    };
    return runState(argument, report, orders);
  }

  ref(): void {
    if (this.#references++ === 0) this.#release = this.#hold();
  }

  unref(): void {
    if (--this.#references === 0) this.#release();
  }

  async close(): Promise<void> {
    await this.#part?.close();
  }

  async #move(argument: StateArgument): Promise<void> {
    const moved = await outcomeOf(() => this.#openInThread(argument, this.reported));
    if (moved.kind === 'ok') {
      this.#part = moved.value;
      this.#part.onExit = this.onExit;
      if (this.#references === 0) return;
      this.#release();
      this.#release = this.#hold();
      return;
    }
    // The process may lack file descriptors. An error of the state itself comes again here.
    const orders = new LightOrders(argument.control, retryBytes);
    const ended = await outcomeOf(() => this.#runHere(argument, orders));
    if (ended.kind === 'ok') return;
    this.reported({ ended });
    orders.publishFailure();
  }

  #hold(): () => void {
    const part = this.#part;
    if (part === null) return keepProcessAlive();
    part.ref();
    return () => part.unref();
  }
}

/** Hides the work that is too much for the event loop from the state's loop, and stops it instead. */
class LightOrders extends StateControl {
  readonly #bytesMax: number;
  readonly #from = super.committedPosition;
  readonly #syncWanted = super.syncWanted;
  #committed = this.#from;

  constructor(buffer: SharedArrayBuffer, bytesMax: number) {
    super(buffer);
    this.#bytesMax = bytesMax;
  }

  get isOutgrown(): boolean {
    const bytes = unitsBetween(this.#from, super.committedPosition) * unitBytes;
    return bytes > this.#bytesMax || super.syncWanted !== this.#syncWanted;
  }

  override get committedPosition(): number {
    const committed = super.committedPosition;
    if (!this.isOutgrown) this.#committed = committed;
    return this.#committed;
  }

  override get syncWanted(): number {
    return this.#syncWanted;
  }

  override get stopWanted(): boolean {
    return super.stopWanted || this.isOutgrown;
  }
}
