/**
 * The first stage of a transaction's first attempt in a plain store. It reads values that are in
 * memory, and keeps its reads and writes in arrays. It has no timer, and the store records no write
 * for it: the pending index has the hash and version of each write of the current tick.
 *
 * One rule decides: a lean attempt never waits and never fails. Where it would, it is *upgraded* in
 * place: a general attempt takes over its version, reads and writes, and gets all further calls.
 * The callback does not notice that. The runner also upgrades an attempt that outlasts its tick.
 */
import { assert, type KeyRange } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import {
  type EntryVisitor,
  far,
  type HasExpired,
  hashBytes,
  type StateQuery,
  type StoreCursor,
} from '../../storage/state/index.ts';
import { endedError } from './attempt-shell.ts';
import type { LeanRead, RunningAttempt } from './attempts.ts';
import type { Reads } from './common/recent-writes.ts';
import type { OnVersion } from './common/write-check.ts';
import type { Attempt } from './transactions.ts';
import { bytesOf, copied, type TransactionOperation } from './write-set.ts';

/** The store of a plain database, as lean attempts read it. `hash` is `hashBytes` of the key. */
export interface LeanShard {
  readonly proposedVersion: number;
  readonly wallMs: number;
  /** True when it is certain that no write after `version` has the key. */
  isUnwritten(key: Uint8Array, hash: number, version: number): boolean;
  /** The newest value; `far` if it is not in memory, or may be locked. */
  getLean(key: Uint8Array, hash: number, hasExpired: HasExpired): Buffer | undefined | typeof far;
}

/** The transaction of a lean attempt. An upgrade calls both methods, in this order. */
export interface LeanOwner {
  beginGeneral(): RunningAttempt;
  /** The general attempt has taken over the reads and writes. */
  upgraded(general: RunningAttempt): void;
}

const noWrites: TransactionOperation[] = [];

/** The expiry of the value that `getLean` has just found; 0 for none. */
let foundExpiryMs = 0;

const noteExpiry: HasExpired = (expiresMs) => {
  foundExpiryMs = expiresMs;
  return false;
};

/**
 * Invariants: every read has the value of `#version`; `#writes` has one operation for each key, and
 * `#writeHashes` the hash of that key; no array changes after the upgrade.
 */
export class LeanAttempt implements Attempt {
  /** The earliest expiry among the values that were read; infinite for none. */
  firstExpiryMs = Number.POSITIVE_INFINITY;
  readonly #shard: LeanShard;
  readonly #owner: LeanOwner;
  /** The newest version at the first read. */
  #version = 0;
  #reads: LeanRead[] | null = null;
  #writes = noWrites;
  #writeHashes: number[] | null = null;
  #bytes = 0;
  #stage: 'lean' | 'proposed' | RunningAttempt = 'lean';

  constructor(shard: LeanShard, owner: LeanOwner) {
    this.#shard = shard;
    this.#owner = owner;
  }

  get isLean(): boolean {
    return this.#stage === 'lean';
  }

  get isOpen(): boolean {
    const stage = this.#stage;
    return typeof stage === 'string' ? stage === 'lean' : stage.isOpen;
  }

  get operations(): TransactionOperation[] {
    return typeof this.#stage === 'string' ? this.#writes : this.#stage.operations;
  }

  getNear(key: Uint8Array, bytes?: 'stable'): Buffer | undefined | typeof far {
    const value = this.isLean ? this.#read(key, bytes) : far;
    if (value !== far) return value;
    const general = this.upgrade();
    return general.getNear === undefined ? far : general.getNear(key);
  }

  write(operations: readonly TransactionOperation[], bytes?: 'stable'): void {
    for (const operation of operations) this.#bytes += bytesOf(operation);
    const isFew = this.#writes.length + operations.length <= limits.leanKeysMax;
    if (this.isLean && isFew && this.#bytes <= limits.leanBytesMax) {
      for (const one of operations) this.#add(bytes === 'stable' ? one : copied(one));
    } else this.upgrade().write(operations, bytes);
  }

  expiryOf(key: Uint8Array): number | undefined {
    if (typeof this.#stage !== 'string') return this.#stage.expiryOf(key);
    const hash = hashBytes(key, 0, key.length);
    const own = this.#ownWrite(key, hash);
    if (own !== undefined) return own.type === 'put' ? own.expiresMs : undefined;
    const read = this.#reads?.find((one) => one.hash === hash && isSame(one.key, key));
    return read?.expiresMs || undefined;
  }

  async get(key: Uint8Array): Promise<Buffer | undefined> {
    return this.upgrade().get(key);
  }

  async getMany(keys: readonly Uint8Array[], keysOnly?: boolean): Promise<(Buffer | undefined)[]> {
    return this.upgrade().getMany(keys, keysOnly);
  }

  async versionOf(key: Uint8Array): Promise<number> {
    return this.upgrade().versionOf(key);
  }

  iterate(range: KeyRange): StoreCursor {
    return this.upgrade().iterate(range);
  }

  query(query: StateQuery, visitor: EntryVisitor): boolean | Promise<boolean> {
    return this.isOpen && (this.upgrade().query?.(query, visitor) ?? false);
  }

  withoutWrites<T>(read: () => T): T {
    return this.upgrade().withoutWrites(read);
  }

  runAgain(): void {
    this.upgrade().runAgain();
  }

  touched(): Map<number, Reads> {
    return this.upgrade().touched();
  }

  commit(operations: readonly TransactionOperation[], onVersion?: OnVersion): Promise<void> {
    return this.upgrade().commit(operations, onVersion);
  }

  /** Idempotent. Throws THEMIS_TRANSACTION_ENDED once the lean attempt has proposed its writes. */
  upgrade(): RunningAttempt {
    if (this.#stage === 'proposed') throw endedError();
    if (this.#stage !== 'lean') return this.#stage;
    const general = this.#owner.beginGeneral();
    assert(general.adopt !== undefined, 'the attempts of a plain store are local');
    assert(this.#writes.length === (this.#writeHashes?.length ?? 0), 'each write has its hash');
    this.#stage = general;
    general.write(this.#writes, 'stable');
    if (this.#reads !== null) general.adopt(this.#version, this.#reads);
    this.#owner.upgraded(general);
    return general;
  }

  /** Whether no write has changed the reads. Ignores locks and expiries. */
  get isCurrent(): boolean {
    if (this.#reads === null) return true;
    for (const { key, hash } of this.#reads) {
      if (!this.#shard.isUnwritten(key, hash, this.#version)) return false;
    }
    return true;
  }

  /** Ends the attempt: the store has its writes. */
  proposed(): void {
    assert(this.#stage === 'lean', 'an upgraded attempt does not commit as a lean attempt');
    this.#stage = 'proposed';
  }

  #read(key: Uint8Array, bytes: 'stable' | undefined): Buffer | undefined | typeof far {
    const shard = this.#shard;
    const hash = hashBytes(key, 0, key.length);
    const own = this.#ownWrite(key, hash);
    if (own !== undefined) return own.type === 'put' ? Buffer.from(own.value) : undefined;
    if (this.#reads === null) this.#version = shard.proposedVersion;
    else if (this.#reads.length === limits.leanKeysMax) return far;
    if (!shard.isUnwritten(key, hash, this.#version)) return far;
    foundExpiryMs = 0;
    const value = shard.getLean(key, hash, noteExpiry);
    if (value === far) return far;
    const expiresMs = foundExpiryMs;
    const firstMs = expiresMs === 0 ? this.firstExpiryMs : Math.min(this.firstExpiryMs, expiresMs);
    // An expiry counts as a write, which only the general attempt can order.
    if (firstMs !== Number.POSITIVE_INFINITY && firstMs <= shard.wallMs) return far;
    this.firstExpiryMs = firstMs;
    const read = { key: bytes === 'stable' ? key : Buffer.from(key), hash, expiresMs };
    if (this.#reads === null) this.#reads = [read];
    else this.#reads.push(read);
    return value;
  }

  #add(operation: TransactionOperation): void {
    const hash = hashBytes(operation.key, 0, operation.key.length);
    if (this.#writeHashes === null) {
      this.#writeHashes = [hash];
      this.#writes = [operation];
      return;
    }
    const found = this.#writeIndex(operation.key, hash);
    const at = found < 0 ? this.#writes.length : found;
    this.#writeHashes[at] = hash;
    this.#writes[at] = operation;
  }

  #ownWrite(key: Uint8Array, hash: number): TransactionOperation | undefined {
    const at = this.#writeIndex(key, hash);
    return at < 0 ? undefined : this.#writes[at];
  }

  #writeIndex(key: Uint8Array, hash: number): number {
    const hashes = this.#writeHashes;
    if (hashes === null) return -1;
    for (let at = 0; at < hashes.length; at++) {
      if (hashes[at] !== hash) continue;
      if (isSame((this.#writes[at] as TransactionOperation).key, key)) return at;
    }
    return -1;
  }
}

function isSame(one: Uint8Array, other: Uint8Array): boolean {
  return Buffer.compare(one, other) === 0;
}
