/**
 * Bounds the staleness of reads at any replica of a shard. The reader periodically asks the leader
 * for a version that has all acknowledged writes. A replica that has applied this version may
 * answer until that request is too old: only the reader's clock is needed, and a replica that is
 * cut off either refuses or has data that is new enough.
 */
import { must } from '../base/index.js';
import type { Clock } from '../io/index.js';
import type { ReadPoint } from '../shard/index.js';
import type { ShardLeader } from './shard-leader.js';

/** The leader's committed version, and when it was requested. */
interface Proof {
  readonly askedMs: number;
  readonly version: number;
}

/** A new proof is asked for after this share of the time: replicas apply it in the rest. */
const renewalShare = 0.5;

export class VersionProofs {
  readonly #leader: ShardLeader;
  readonly #clock: Clock;
  /** The last two. The older one is used as long as it may be: more replicas have applied it. */
  #proofs: readonly Proof[] = [];
  #asking: Promise<Proof> | null = null;

  constructor(leader: ShardLeader, clock: Clock) {
    this.#leader = leader;
    this.#clock = clock;
  }

  /** A read at this point sees every write that was acknowledged `maxStalenessMs` before the call. */
  async within(maxStalenessMs: number): Promise<ReadPoint> {
    const nowMs = this.#clock.monotonicMs();
    const isFresh = ({ askedMs }: Proof): boolean => nowMs - askedMs <= maxStalenessMs;
    const newestMs = this.#proofs.at(-1)?.askedMs ?? Number.NEGATIVE_INFINITY;
    if (nowMs - newestMs >= maxStalenessMs * renewalShare && this.#asking === null) {
      this.#asking = this.#ask(nowMs).finally(() => {
        this.#asking = null;
      });
      this.#asking.catch(() => undefined); // Reads that need it get it.
    }
    const proof =
      this.#proofs.find(isFresh) ?? (await must(this.#asking, 'without a proof one is asked for'));
    // A shared request may have begun long before this read.
    return isFresh(proof) ? { kind: 'applied', from: proof.version } : this.within(maxStalenessMs);
  }

  async #ask(askedMs: number): Promise<Proof> {
    const version = await this.#leader.read((service) => service.confirm());
    const proof = { askedMs, version };
    this.#proofs = [...this.#proofs.slice(-1), proof];
    return proof;
  }
}
