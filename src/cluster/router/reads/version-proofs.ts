/**
 * Bounds the staleness of reads at any replica of a shard. The reader periodically asks the leader
 * for a version that has all acknowledged writes. A replica that has applied this version may
 * answer until that request is too old: only the reader's clock is needed, and a replica that is
 * cut off either refuses or has data that is new enough.
 */

import { harmless } from '../../../runtime/base/index.ts';
import type { Clock } from '../../../runtime/io/index.ts';
import type { ReadPoint } from '../../../store/contract/index.ts';
import type { ShardLeader } from '../routes/shard-leader.ts';

/** The leader's committed version, and when it was requested. */
interface Proof {
  readonly askedMs: number;
  readonly version: number;
}

/**
 * A proof is renewed after this share of the staleness bound, so replicas have time to apply it.
 */
const renewalShare = 0.5;
/** A read joins a request up to this age; an older request would time out too early for it. */
const sharedMs = 50;

/** Invariant: the proofs are in the order of their requests. */
export class VersionProofs {
  readonly #leader: ShardLeader;
  readonly #clock: Clock;
  /**
   * The last two proofs. The older is preferred while it is fresh: more replicas have applied it.
   */
  #proofs: readonly Proof[] = [];
  /** The newest request that has not ended. */
  #asking: { readonly askedMs: number; readonly version: Promise<number> } | null = null;

  constructor(leader: ShardLeader, clock: Clock) {
    this.#leader = leader;
    this.#clock = clock;
  }

  /** A read at this point sees every write that was acknowledged `maxStalenessMs` before the call. */
  async within(maxStalenessMs: number): Promise<ReadPoint> {
    const nowMs = this.#clock.monotonicMs();
    const fresh = this.#proofs.find(({ askedMs }) => nowMs - askedMs <= maxStalenessMs);
    if (fresh === undefined) {
      const asking = this.#asking;
      const isShared =
        asking !== null && nowMs - asking.askedMs <= Math.min(maxStalenessMs, sharedMs);
      return { kind: 'applied', from: await (isShared ? asking.version : this.#ask(nowMs)) };
    }
    const newestMs = (this.#proofs.at(-1) ?? fresh).askedMs;
    if (nowMs - newestMs >= maxStalenessMs * renewalShare && this.#asking === null) {
      this.#ask(nowMs).catch(harmless('reads that wait for it get the error'));
    }
    return { kind: 'applied', from: fresh.version };
  }

  #ask(askedMs: number): Promise<number> {
    const version = this.#confirm(askedMs).finally(() => {
      if (this.#asking?.version === version) this.#asking = null;
    });
    this.#asking = { askedMs, version };
    return version;
  }

  async #confirm(askedMs: number): Promise<number> {
    const version = await this.#leader.read((service) => service.confirm());
    const newest = this.#proofs.slice(-1);
    if (newest.every((proof) => proof.askedMs <= askedMs))
      this.#proofs = [...newest, { askedMs, version }];
    return version;
  }
}
