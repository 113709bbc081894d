/**
 * Reads at any replica of a shard, with bounded staleness. The client periodically asks the leader
 * for a version that has all acknowledged writes. A replica that has applied this version may
 * answer until that request is too old: only the client's clock is needed, and a replica that is
 * cut off either refuses or has data that is new enough.
 */
import { isThemisError, must } from '../base/index.js';
import { type BalancerName, limits } from '../config/index.js';
import { Balancer } from '../discovery/index.js';
import type { Clock, Random } from '../io/index.js';
import { Deadline, type PeerCalls } from '../resilience/index.js';
import { peerName, type ShardLeader } from '../router/index.js';
import type { RemoteShard } from '../session/index.js';
import type { ClusterDescription } from './cluster-tracker.js';

export interface NearReadsDeps {
  readonly maxStalenessMs: number;
  readonly balancer: BalancerName;
  /** Replicas there come first; null for a client without a zone. */
  readonly zone: string | null;
  readonly clock: Clock;
  readonly random: Random;
  readonly calls: PeerCalls;
}

export interface NearReplica {
  readonly zone: string;
  readonly service: RemoteShard;
}

export interface ReplicaSource {
  /** Another object after each change of the cluster. */
  readonly newest: () => ClusterDescription;
  readonly replicasOf: (group: number) => readonly NearReplica[];
}

/** The leader's committed version, and when it was requested. */
interface Proof {
  readonly askedMs: number;
  readonly version: number;
}

/** A new proof is asked for after this share of the time: replicas apply it in the rest. */
const renewalShare = 0.5;

export class NearReads {
  readonly #deps: NearReadsDeps;
  readonly #replicas: ReplicaSource;
  readonly #shards = new Map<number, NearShard>();

  constructor(deps: NearReadsDeps, replicas: ReplicaSource) {
    this.#deps = deps;
    this.#replicas = replicas;
  }

  /** The answer includes every write that was acknowledged `maxStalenessMs` before the call. */
  async getMany(leader: ShardLeader, keys: readonly Uint8Array[]): Promise<(Buffer | undefined)[]> {
    let shard = this.#shards.get(leader.group);
    if (shard === undefined) {
      shard = new NearShard(this.#deps, this.#replicas, leader);
      this.#shards.set(leader.group, shard);
    }
    try {
      return await shard.getMany(keys);
    } catch (error) {
      if (!isThemisError(error) || !error.retryable) throw error;
      return leader.read((service) => service.getMany(keys, { kind: 'newest' }));
    }
  }
}

class NearShard {
  readonly #deps: NearReadsDeps;
  readonly #replicas: ReplicaSource;
  readonly #leader: ShardLeader;
  readonly #balancer: Balancer;
  readonly #services = new Map<string, RemoteShard>();
  #seen: ClusterDescription | null = null;
  /** The older one is used as long as it may be: more replicas have applied it. */
  #proofs: readonly Proof[] = [];
  #asking: Promise<Proof> | null = null;

  constructor(deps: NearReadsDeps, replicas: ReplicaSource, leader: ShardLeader) {
    const { balancer: name, zone, clock, random } = deps;
    this.#deps = deps;
    this.#replicas = replicas;
    this.#leader = leader;
    const stream = random.stream(`replicas of ${leader.group}`);
    this.#balancer = new Balancer({ name, zone, clock, random: stream });
  }

  async getMany(keys: readonly Uint8Array[]): Promise<(Buffer | undefined)[]> {
    const at = { kind: 'applied', from: await this.#version() } as const;
    this.#look();
    const { calls, clock } = this.#deps;
    return calls.run({
      deadline: Deadline.after(clock, limits.nearReadMs),
      peers: this.#balancer,
      send: async ({ peer }) => {
        return must(this.#services.get(peer), 'it was chosen among them').getMany(keys, at);
      },
    });
  }

  #look(): void {
    const newest = this.#replicas.newest();
    if (newest === this.#seen) return;
    this.#seen = newest;
    const replicas = this.#replicas.replicasOf(this.#leader.group).map((replica) => {
      return { ...replica, address: peerName(replica.service) };
    });
    this.#balancer.update(replicas);
    for (const { address, service } of replicas) this.#services.set(address, service);
  }

  async #version(): Promise<number> {
    const { clock, maxStalenessMs } = this.#deps;
    const nowMs = clock.monotonicMs();
    this.#proofs = this.#proofs.filter(({ askedMs }) => nowMs - askedMs <= maxStalenessMs);
    const newestMs = this.#proofs.at(-1)?.askedMs ?? Number.NEGATIVE_INFINITY;
    const isDue = nowMs - newestMs >= maxStalenessMs * renewalShare;
    if (isDue && this.#asking === null) {
      this.#asking = this.#ask(nowMs).finally(() => {
        this.#asking = null;
      });
      this.#asking.catch(() => undefined); // Reads that need it get it.
    }
    const [oldest] = this.#proofs;
    if (oldest !== undefined) return oldest.version;
    const { askedMs, version } = await must(this.#asking, 'without a proof one is asked for');
    // A shared request may have begun long before this read.
    return nowMs - askedMs <= maxStalenessMs ? version : this.#version();
  }

  async #ask(askedMs: number): Promise<Proof> {
    const version = await this.#leader.read((service) => service.confirm());
    const proof = { askedMs, version };
    this.#proofs = [...this.#proofs, proof];
    return proof;
  }
}
