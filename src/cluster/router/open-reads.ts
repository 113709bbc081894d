/** Reads without an answer. A linked list: a Set would hash an object for every get. */

import type { LoadLimit } from '../../network/resilience/index.js';
import { assert } from '../../runtime/base/index.js';
import type { ShardService } from '../../store/contract/index.js';

export interface OpenRead {
  readonly work: (service: ShardService) => Promise<unknown>;
  readonly resolve: (value: unknown) => void;
  readonly reject: (error: unknown) => void;
  isOpen: boolean;
  older: OpenRead | null;
  newer: OpenRead | null;
}

/** Invariant: a read is in the list, and counted by the load limit, exactly while it is open. */
export class OpenReads {
  readonly limit: LoadLimit;
  #newest: OpenRead | null = null;

  constructor(limit: LoadLimit) {
    this.limit = limit;
  }

  add(work: OpenRead['work'], resolve: OpenRead['resolve'], reject: OpenRead['reject']): OpenRead {
    const older = this.#newest;
    const read: OpenRead = { work, resolve, reject, isOpen: true, older, newer: null };
    if (older !== null) older.newer = read;
    this.#newest = read;
    this.limit.began();
    return read;
  }

  /** False for a read that has ended before. */
  end(read: OpenRead): boolean {
    if (!read.isOpen) return false;
    const { older, newer } = read;
    assert(newer !== null || this.#newest === read, 'an open read is in the list');
    if (older !== null) older.newer = newer;
    if (newer !== null) newer.older = older;
    else this.#newest = older;
    read.isOpen = false;
    read.older = null;
    read.newer = null;
    this.limit.ended();
    return true;
  }

  /** Oldest first. */
  all(): OpenRead[] {
    const reads: OpenRead[] = [];
    for (let read = this.#newest; read !== null; read = read.older) reads.push(read);
    return reads.reverse();
  }
}
