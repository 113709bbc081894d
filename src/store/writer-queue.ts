/**
 * Writers that wait for room in the ring or for key locks, in order and bounded by their memory.
 * Writes that never wait for locks are kept ahead of the others.
 */
import { ThemisError, Waiters } from '../base/index.js';
import { limits } from '../config/index.js';
import type { WriteNumber } from '../consensus/index.js';
import type { WriteOperation, WriteSize } from '../shard/index.js';
import type { WritePlace } from '../transaction/index.js';
import type { Reject, Resolve } from './open-proposals.js';

/**
 * Builds the operations of a command for the index that it gets. It may be called more than once
 * and returns the same number of bytes each time. An error that it throws rejects the write.
 */
export type OperationsAt = (index: number) => readonly WriteOperation[];

export interface NewWrite extends WriteSize {
  readonly operationsAt: OperationsAt;
  /** The operations whose keys must be unlocked; null for a write that ignores locks. */
  readonly operations: readonly WriteOperation[] | null;
  /** Called after `operationsAt`. */
  readonly numberOf: () => WriteNumber | undefined;
}

export interface WaitingWrite extends NewWrite {
  readonly kind: 'write';
  readonly resolve: Resolve;
  readonly reject: Reject;
}

/** Blocks later writers until it is filled with a write, or left. */
interface WaitingPlace extends WritePlace {
  readonly kind: 'place';
  readonly reach: Resolve;
  readonly reject: Reject;
}

export type Waiting = WaitingWrite | WaitingPlace;

export class WriterQueue {
  readonly #bytesMax: number;
  readonly #placeChanged: () => void;
  readonly #writers: Waiting[] = [];
  readonly #onDrained = new Waiters();
  /** Index of the first writer that was not shifted. */
  #head = 0;
  #bytes = 0;
  /** False from an add until `clear`. A field, because every write reads it. */
  isEmpty = true;

  /** `placeChanged` is called after a place was added, filled or left. */
  constructor(bytesMax: number, placeChanged: () => void) {
    this.#bytesMax = bytesMax;
    this.#placeChanged = placeChanged;
  }

  get size(): number {
    return this.#writers.length - this.#head;
  }

  get first(): Waiting | undefined {
    return this.#writers[this.#head];
  }

  /** Whether the queue begins with a write that ignores locks. */
  get hasAhead(): boolean {
    return this.#aheadEnd !== this.#head;
  }

  /** Throws THEMIS_OVERLOADED beyond the bound. */
  add(write: NewWrite): Promise<void> {
    if (this.#bytes + memoryOf(write) > this.#bytesMax) {
      const message =
        `${this.size} writes of ${this.#bytes} bytes wait for the disk already; ` +
        'await some of them before you write more.';
      throw new ThemisError('THEMIS_OVERLOADED', message);
    }
    return this.#enter(write, (writer) => this.#writers.push(writer));
  }

  /** Never refused: committing transactions have their own bound, and others wait for their locks. */
  addAhead(write: NewWrite): Promise<void> {
    return this.#enter(write, (writer) => this.#writers.splice(this.#aheadEnd, 0, writer));
  }

  addPlace(): WritePlace {
    let [reach, reject]: [Resolve, Reject] = [() => undefined, () => undefined];
    const reached = new Promise<void>((onReached, onRefused) => {
      [reach, reject] = [onReached, onRefused];
    });
    const leave = (): void => {
      const at = this.#writers.indexOf(place, this.#head);
      if (at < 0) return;
      this.#writers.splice(at, 1);
      this.#placeChanged();
    };
    const place: WaitingPlace = { kind: 'place', reached, leave, reach, reject };
    this.#writers.push(place);
    this.isEmpty = false;
    this.#placeChanged();
    return place;
  }

  /** Whether only writes that ignore locks precede the place. */
  isReached(place: WritePlace): boolean {
    return place === this.#writers[this.#aheadEnd];
  }

  /** Replaces the place that `isReached` by a write. */
  fillPlace(write: NewWrite): Promise<void> {
    return this.#enter(write, (writer) => {
      this.#writers[this.#aheadEnd] = writer;
      this.#placeChanged();
    });
  }

  /** Removes the first writer, in amortized constant time. */
  shift(first: WaitingWrite): void {
    this.#head++;
    this.#bytes -= memoryOf(first);
    if (this.#head * 2 < this.#writers.length) return;
    this.#writers.splice(0, this.#head);
    this.#head = 0;
  }

  /** Empties the queue; returns the writers that were still waiting. */
  clear(): Waiting[] {
    const waiting = this.#writers.slice(this.#head);
    this.#writers.length = 0;
    this.#head = 0;
    this.#bytes = 0;
    this.isEmpty = true;
    this.#onDrained.wake();
    return waiting;
  }

  async drained(): Promise<void> {
    if (!this.isEmpty) await this.#onDrained.wait();
  }

  #enter(write: NewWrite, insert: (writer: WaitingWrite) => void): Promise<void> {
    this.#bytes += memoryOf(write);
    this.isEmpty = false;
    return new Promise((resolve, reject) => insert({ ...write, kind: 'write', resolve, reject }));
  }

  /** Index of the first place, or of the first write that may wait for locks. */
  get #aheadEnd(): number {
    let at = this.#head;
    for (let next = this.#writers[at]; next?.kind === 'write'; next = this.#writers[at]) {
      if (next.operations !== null) break;
      at++;
    }
    return at;
  }
}

function memoryOf({ bytes }: WriteSize): number {
  return bytes + limits.writerWaitingBytes;
}
