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

/** Invariant: the proofs are in the order of their requests. */
export class VersionProofs {
  readonly #leader: ShardLeader;
  readonly #clock: Clock;
  /**
   * The last two proofs. The older is preferred while it is fresh: more replicas have applied it.
   */
  #proofs: readonly Proof[] = [];
  #isAsking = false;

  constructor(leader: ShardLeader, clock: Clock) {
    this.#leader = leader;
    this.#clock = clock;
  }

  /**
   * A read at this point sees every write that was acknowledged `maxStalenessMs` before the call.
   * Null without a fresh proof: a read at the leader is faster than a wait for the next proof.
   */
  within(maxStalenessMs: number): ReadPoint | null {
    const nowMs = this.#clock.monotonicMs();
    const ageMs = nowMs - (this.#proofs.at(-1)?.askedMs ?? Number.NEGATIVE_INFINITY);
    if (ageMs >= maxStalenessMs * renewalShare && !this.#isAsking) void this.#renew(nowMs);
    const fresh = this.#proofs.find(({ askedMs }) => nowMs - askedMs <= maxStalenessMs);
    return fresh === undefined ? null : { kind: 'applied', from: fresh.version };
  }

  async #renew(askedMs: number): Promise<void> {
    this.#isAsking = true;
    const confirmed = this.#leader.read((service) => service.confirm());
    const version = await confirmed.catch(harmless('reads at the leader report the cause'));
    if (version !== undefined) this.#proofs = [...this.#proofs.slice(-1), { askedMs, version }];
    this.#isAsking = false;
  }
}
