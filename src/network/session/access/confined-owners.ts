/**
 * The owners of write sessions and large values. Their numbers can be guessed and are valid at
 * every node, so a confined client may use only those that are its own.
 *
 * A node records the owner of a write session or a staged value under a reserved key with a TTL,
 * where the next leader finds it. A missing record denies; it never costs an acknowledged write.
 *
 *   key   reserved prefix | "owner/" | SHA-256 of the owner, the kind and the name
 *
 * A stored value belongs to its key. A node finds that key among the entries and changes that it
 * has recently sent, which covers snapshots and watches, or in the catalogs of its replicas.
 */
import { createHash } from 'node:crypto';
import { evictOldest, harmless } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { type Timing, within } from '../../../runtime/io/index.ts';
import { localKeysStart } from '../../../storage/state/index.ts';
import type { PublicStore } from '../../../store/contract/index.ts';
import { ValueNamings } from './confined-namings.ts';

export interface ConfinedOwnersDeps extends Timing {
  /** The whole cluster. Throws while the node is not serving. */
  readonly store: () => Pick<PublicStore, 'get' | 'write' | 'transactions'>;
  /** The key with this manifest in a replica of this node. */
  readonly storedKeyOf: (manifest: Uint8Array) => Promise<Uint8Array | undefined>;
  /** Calls `keyOfValue` at each other node. */
  readonly askPeers: (manifest: Uint8Array) => Promise<Uint8Array | undefined>[];
}

/** Something that a confined client owns, as the digest that `claimOf` returns. */
export type OwnerClaim = string & { readonly isClaim: true };

const recordsStart = Buffer.concat([localKeysStart, Buffer.from('owner/')]);
/** A record is renewed when it is used after half of this time. */
const recordMs = 6 * limits.unnamedValueMs;
/** The record's shard may have no leader, which must not stop the writes of other shards. */
const recordWaitMs = 1_000;
const cachedMax = 16_384;
/** Bounds the memory of the cache of keys; a longer key is cut, which keeps its sublevel. */
const cachedKeyBytesMax = 1_024;

export function claimOf(owner: string, kind: string, name: string | Uint8Array): OwnerClaim {
  return createHash('sha256')
    .update(`${owner} ${kind} `)
    .update(name)
    .digest('base64') as OwnerClaim;
}

export class ConfinedOwners {
  readonly namings: ValueNamings;
  readonly #deps: ConfinedOwnersDeps;
  /** Claims known to be valid, with the monotonic time of their record, oldest first. */
  readonly #claims = new Map<OwnerClaim, number>();
  /** Keys by the digest of their manifest, oldest first. */
  readonly #sentKeys = new Map<string, Uint8Array>();

  constructor(deps: ConfinedOwnersDeps) {
    this.#deps = deps;
    this.namings = new ValueNamings(deps);
  }

  /** Resolves when every node can verify the claim. */
  async recordDurably(claim: OwnerClaim): Promise<void> {
    const { clock, store } = this.#deps;
    this.#claims.delete(claim);
    evictOldest(this.#claims.set(claim, clock.monotonicMs()), cachedMax);
    const expiresMs = Math.floor(clock.wallMs()) + recordMs;
    await store().write([{ type: 'put', key: keyOf(claim), value: new Uint8Array(0), expiresMs }]);
  }

  /**
   * For a renewal, or a session, which its client can replace. Never rejects: without its record, a
   * claim holds at this node only.
   */
  async record(claim: OwnerClaim): Promise<void> {
    const recorded = this.recordDurably(claim).catch(harmless('another node denies the claim'));
    await within(this.#deps.timers, recordWaitMs, recorded);
  }

  /** False may mean that only another node has seen the claim: `verify` finds out. */
  isKnown(claim: OwnerClaim): boolean {
    const recordedMs = this.#claims.get(claim);
    if (recordedMs === undefined) return false;
    if (this.#deps.clock.monotonicMs() - recordedMs > recordMs / 2) void this.record(claim);
    return true;
  }

  /** Rejects if the record cannot be read. */
  async verify(claim: OwnerClaim): Promise<boolean> {
    if (this.isKnown(claim)) return true;
    if ((await this.#deps.store().get(keyOf(claim))) === undefined) return false;
    void this.record(claim);
    return true;
  }

  /** Called for each large value that a cursor or a page of the log sends to a confined client. */
  sent(key: Uint8Array, manifest: Uint8Array): void {
    const digest = digestOf(manifest);
    this.#sentKeys.delete(digest);
    const start = Uint8Array.from(key.subarray(0, cachedKeyBytesMax));
    evictOldest(this.#sentKeys.set(digest, start), cachedMax);
  }

  /** The key of a stored value, or its beginning, as far as this node can tell. */
  async localKeyOf(manifest: Uint8Array): Promise<Uint8Array | undefined> {
    return this.#sentKeys.get(digestOf(manifest)) ?? this.#deps.storedKeyOf(manifest);
  }

  /** The same from any node that answers: a client reads a value at another node than its key. */
  async keyOf(manifest: Uint8Array): Promise<Uint8Array | undefined> {
    const own = await this.localKeyOf(manifest);
    if (own !== undefined) return own;
    const asked = this.#deps.askPeers(manifest).map(async (key) => (await key) ?? Promise.reject());
    return Promise.any(asked).catch(harmless('no node has the value'));
  }
}

function keyOf(claim: OwnerClaim): Uint8Array {
  return Buffer.concat([recordsStart, Buffer.from(claim, 'base64')]);
}

function digestOf(manifest: Uint8Array): string {
  return createHash('sha256').update(manifest).digest('base64');
}
