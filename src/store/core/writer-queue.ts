/** Writers that wait for room in the ring, in order. */
import type { WriteNumber } from '../../protocols/consensus/index.js';
import type { WriteOperation, WriteSize } from '../contract/index.js';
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
  /** The session whose writes must stay in order. */
  readonly session?: number | undefined;
  /** Later marks wait for it, even while its keys are locked. */
  readonly isOrdered?: true;
  /** See WriteCheck. */
  readonly ticket?: number | undefined;
}

export interface WaitingWrite extends NewWrite {
  readonly resolve: Resolve;
  readonly reject: Reject;
}

export class WriterQueue {
  #writers: WaitingWrite[] = [];
  /** Index of the first writer that was not shifted. */
  #head = 0;
  /** A field, because every write reads it. */
  isEmpty = true;

  get size(): number {
    return this.#writers.length - this.#head;
  }

  get first(): WaitingWrite | undefined {
    return this.#writers[this.#head];
  }

  add(write: WaitingWrite): void {
    this.#writers.push(write);
    this.isEmpty = false;
  }

  /** Removes the first writer, in amortized constant time. */
  shift(): void {
    this.#head++;
    this.isEmpty = this.size === 0;
    if (this.#head * 2 < this.#writers.length) return;
    this.#writers.splice(0, this.#head);
    this.#head = 0;
  }

  /** Removes the writers of a session, or all of them, and returns them in order. */
  clear(session?: number): WaitingWrite[] {
    const waiting = this.#writers.slice(this.#head);
    const isRemoved = (write: WaitingWrite) => session === undefined || write.session === session;
    this.#writers = waiting.filter((write) => !isRemoved(write));
    this.#head = 0;
    this.isEmpty = this.size === 0;
    return waiting.filter(isRemoved);
  }
}
