/** The reads of a command at the log of its keys: the proposed values, all within one tick. */
import { nameOf, type Reader } from '../../../protocols/transaction/index.ts';
import { far, type HasExpired } from '../../../storage/state/index.ts';
import { absentKey, type StepReader, type StoredKey } from '../../writes/index.ts';
import type { StoreShard } from './store-shard.ts';

type ReadKind = 'value' | 'version';

interface MissingRead {
  readonly kind: ReadKind;
  readonly key: Uint8Array;
}

interface FetchedKey extends StoredKey {
  readonly version: number;
  /** The proposed version when the fetch began. */
  readonly since: number;
}

/** A key that is not in memory reads as absent, and makes the reads incomplete. */
export class CommandReads implements StepReader {
  /** The earliest expiry among the values that were read. */
  firstExpiryMs = Number.POSITIVE_INFINITY;
  readonly missing: MissingRead[] = [];
  readonly #shard: StoreShard;
  readonly #fetched: FetchedKeys | undefined;
  readonly #shown: ((version: number) => number) | undefined;
  /** The time that judges all expiries; null until a value has one. */
  #wallMs: number | null = null;
  /** The expiry of the value that was read last. */
  #expiresMs: number | undefined;

  /** `shown` turns a version of the shard into the one that callers see. */
  constructor(shard: StoreShard, fetched?: FetchedKeys, shown?: (version: number) => number) {
    this.#shard = shard;
    this.#fetched = fetched;
    this.#shown = shown;
  }

  get areComplete(): boolean {
    return this.missing.length === 0;
  }

  stored(key: Uint8Array): StoredKey {
    this.#expiresMs = undefined;
    const value = this.#isLocked(key) ? far : this.#shard.getForWrite(key, this.#hasExpired);
    if (value === far) return this.#far('value', key) ?? absentKey;
    return value === undefined ? absentKey : { value, expiresMs: this.#expiresMs };
  }

  version(key: Uint8Array): number {
    const near = this.#isLocked(key) ? far : this.#shard.versionNear(key, this.#hasExpired);
    const version = near === far ? (this.#far('version', key)?.version ?? 0) : near;
    return this.#shown?.(version) ?? version;
  }

  #isLocked(key: Uint8Array): boolean {
    const { locks } = this.#shard;
    return locks.areHeld && locks.isWritten(nameOf(key));
  }

  #far(kind: ReadKind, key: Uint8Array): FetchedKey | undefined {
    const fetched = this.#isLocked(key) ? undefined : this.#fetched?.get(kind, key);
    if (fetched === undefined) this.missing.push({ kind, key });
    else if (!this.#hasExpired(fetched.expiresMs ?? 0, key)) return fetched;
    return undefined;
  }

  readonly #hasExpired: HasExpired = (expiresMs, key) => {
    if (expiresMs === 0) return false;
    this.#wallMs ??= this.#shard.wallMs;
    if (expiresMs <= this.#wallMs) {
      this.#shard.turns.foundExpired(key, expiresMs);
      return true;
    }
    this.#expiresMs = expiresMs;
    this.firstExpiryMs = Math.min(this.firstExpiryMs, expiresMs);
    return false;
  };
}

/**
 * Keys that memory lacked. Each stays valid until it is written. A busy key is in memory, so the
 * wait for these makes no command start again. The shard records its writes until `close`.
 */
export class FetchedKeys {
  readonly #shard: StoreShard;
  readonly #ballot: number;
  readonly #reader: Reader;
  readonly #found = {
    value: new Map<string, FetchedKey>(),
    version: new Map<string, FetchedKey>(),
  };

  constructor(shard: StoreShard) {
    this.#shard = shard;
    this.#ballot = shard.ballot;
    this.#reader = shard.beginTransaction();
  }

  get(kind: ReadKind, key: Uint8Array): FetchedKey | undefined {
    const name = nameOf(key);
    const fetched = this.#found[kind].get(name);
    const { ballot, recentWrites } = this.#shard;
    if (fetched === undefined || ballot !== this.#ballot) return undefined;
    const isRecorded = recentWrites.floor <= fetched.since;
    return isRecorded && recentWrites.isKeyUnwritten(fetched.since, name) ? fetched : undefined;
  }

  async fetch(missing: readonly MissingRead[]): Promise<void> {
    const shard = this.#shard;
    const since = shard.proposedVersion;
    const isOver = shard.expiredBy(shard.wallMs);
    const read = async ({ kind, key }: MissingRead): Promise<void> => {
      let expiresMs: number | undefined;
      const hasExpired: HasExpired = (foundMs) => {
        if (isOver(foundMs, key)) return true;
        expiresMs = foundMs || undefined;
        return false;
      };
      const [value] = kind === 'value' ? await shard.getMany([key], hasExpired) : [];
      const version = kind === 'version' ? await shard.versionOf(key, hasExpired) : 0;
      this.#found[kind].set(nameOf(key), { value, version, expiresMs, since });
    };
    await Promise.all(missing.map(read));
  }

  close(): void {
    this.#shard.recentWrites.end(this.#reader);
  }
}
