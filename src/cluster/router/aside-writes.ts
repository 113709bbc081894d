/**
 * Writes that are set aside, so that the rest of their session can proceed. A write whose key a
 * transaction has locked waits at the leader, as a commit of its own. Later writes of the same keys
 * wait here, and return to the session after it.
 */

import { nameOf } from '../../protocols/transaction/index.js';
import { assert, isThemisError, Waiters } from '../../runtime/base/index.js';
import type { WriteOperation } from '../../store/contract/index.js';

export interface AsideWrite {
  /** Rises with the calls. */
  readonly number: number;
  readonly operations: readonly WriteOperation[];
  /** Counts towards the session's memory limit. */
  readonly bytes: number;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

export interface AsideWritesDeps {
  /** Commits outside of the session. */
  readonly writeAlone: (operations: readonly WriteOperation[]) => Promise<void>;
  /** Puts a write back into the session. */
  readonly rejoin: (write: AsideWrite) => void;
}

interface AsideEntry {
  readonly write: AsideWrite;
  readonly names: readonly string[];
  state: 'alone' | 'following';
}

/**
 * Invariants: the entries are in call order; an entry is sent only when no earlier entry shares a
 * key with it.
 */
export class AsideWrites {
  readonly #deps: AsideWritesDeps;
  /** In the order of their calls. */
  #entries: AsideEntry[] = [];
  /** The number of the first write of each key. */
  readonly #first = new Map<string, number>();
  readonly #onChanged = new Waiters();
  bytes = 0;
  /** Writes that have returned to the session so far. */
  rejoined = 0;

  constructor(deps: AsideWritesDeps) {
    this.#deps = deps;
  }

  get isEmpty(): boolean {
    return this.#entries.length === 0;
  }

  /** Whether a write with a lower number is set aside. With `keys`, only writes of those count. */
  hasBefore(number: number, keys?: readonly Uint8Array[]): boolean {
    if (keys === undefined) return (this.#entries[0]?.write.number ?? number) < number;
    return keys.some((key) => (this.#first.get(nameOf(key)) ?? number) < number);
  }

  /** Resolves when a write has ended, or has returned to the session. */
  changed(): Promise<void> {
    return this.#onChanged.wait();
  }

  add(write: AsideWrite, isLocked: boolean): void {
    const names = write.operations.map(({ key }) => nameOf(key));
    const at = this.#entries.findLastIndex((one) => one.write.number < write.number) + 1;
    assert(this.#entries[at]?.write.number !== write.number, 'a write is set aside once');
    const entry: AsideEntry = { write, names, state: 'following' };
    const isFirst = names.every((name) => (this.#first.get(name) ?? write.number) >= write.number);
    this.#entries.splice(at, 0, entry);
    this.bytes += write.bytes;
    this.#note(entry);
    if (isLocked && isFirst) this.#writeAlone(entry);
  }

  /** Rejects the writes that were not sent. */
  close(error: unknown): void {
    for (const { write, state } of this.#entries) if (state !== 'alone') write.reject(error);
    this.#keep(this.#entries.filter(({ state }) => state === 'alone'));
  }

  #note({ names, write: { number } }: AsideEntry): void {
    for (const name of names)
      this.#first.set(name, Math.min(number, this.#first.get(name) ?? number));
  }

  #keep(entries: AsideEntry[]): void {
    this.#entries = entries;
    this.#first.clear();
    this.bytes = 0;
    for (const entry of entries) {
      this.#note(entry);
      this.bytes += entry.write.bytes;
    }
    this.#onChanged.wake();
  }

  #writeAlone(entry: AsideEntry): void {
    const { write } = entry;
    entry.state = 'alone';
    this.#deps.writeAlone(write.operations).then(
      () => {
        write.resolve();
        this.#advance(entry);
      },
      (error: unknown) => {
        // The session finds the shard that has the keys now.
        const hasMoved = isThemisError(error, 'THEMIS_SLOT_MOVED');
        if (hasMoved) entry.state = 'following';
        else write.reject(error);
        this.#advance(hasMoved ? null : entry);
      },
    );
  }

  /** Returns each write to the session that no longer has an earlier write of its keys here. */
  #advance(ended: AsideEntry | null): void {
    const blocked = new Set<string>();
    const kept: AsideEntry[] = [];
    const returning: AsideWrite[] = [];
    for (const entry of this.#entries) {
      if (entry === ended) continue;
      if (entry.state !== 'alone' && !entry.names.some((name) => blocked.has(name))) {
        returning.push(entry.write);
        continue;
      }
      kept.push(entry);
      for (const name of entry.names) blocked.add(name);
    }
    this.#keep(kept);
    this.rejoined += returning.length;
    for (const write of returning) this.#deps.rejoin(write);
  }
}
