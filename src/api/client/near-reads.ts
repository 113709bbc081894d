/** Reads at any replica of a shard, with bounded staleness. */

import { peerName, type ShardLeader, VersionProofs } from '../../cluster/router/index.js';
import { Balancer } from '../../network/discovery/index.js';
import { Deadline, type PeerCalls } from '../../network/resilience/index.js';
import type { RemoteShard } from '../../network/session/index.js';
import { isThemisError, must } from '../../runtime/base/index.js';
import { type BalancerName, limits } from '../../runtime/config/index.js';
import type { Runtime } from '../../runtime/io/index.js';
import type { ClusterDescription } from './cluster-tracker.js';

export interface NearReadsDeps extends Pick<Runtime, 'clock' | 'random'> {
  readonly maxStalenessMs: number;
  readonly balancer: BalancerName;
  /** Replicas in this zone are preferred; null for a client without a zone. */
  readonly zone: string | null;
  readonly calls: PeerCalls;
}

export interface NearReplica {
  readonly zone: string;
  readonly service: RemoteShard;
}

export interface ReplicaSource {
  /** Returns a new object after each change of the cluster, so identity detects changes. */
  readonly newest: () => ClusterDescription;
  readonly replicasOf: (group: number) => readonly NearReplica[];
}

/** An answer includes every write that was acknowledged `maxStalenessMs` before the call. */
export function nearReads(deps: NearReadsDeps, replicas: ReplicaSource) {
  const shards = new Map<number, NearShard>();
  return (leader: ShardLeader, keys: readonly Uint8Array[], keysOnly?: boolean) => {
    let shard = shards.get(leader.group);
    if (shard === undefined) {
      shard = new NearShard(deps, replicas, leader);
      shards.set(leader.group, shard);
    }
    return shard.getMany(keys, keysOnly);
  };
}

/** Invariant: `#services` has every replica that the balancer can choose. */
class NearShard {
  readonly #deps: NearReadsDeps;
  readonly #replicas: ReplicaSource;
  readonly #leader: ShardLeader;
  readonly #balancer: Balancer;
  readonly #services = new Map<string, RemoteShard>();
  #seen: ClusterDescription | null = null;
  readonly #proofs: VersionProofs;

  constructor(deps: NearReadsDeps, replicas: ReplicaSource, leader: ShardLeader) {
    const { balancer: name, zone, clock, random } = deps;
    this.#deps = deps;
    this.#replicas = replicas;
    this.#leader = leader;
    this.#proofs = new VersionProofs(leader, clock);
    const stream = random.stream(`replicas of ${leader.group}`);
    this.#balancer = new Balancer({ name, zone, clock, random: stream });
  }

  async getMany(keys: readonly Uint8Array[], keysOnly?: boolean): Promise<(Buffer | undefined)[]> {
    const at = await this.#proofs.within(this.#deps.maxStalenessMs);
    this.#followReplicas();
    const { calls, clock } = this.#deps;
    try {
      return await calls.run({
        deadline: Deadline.after(clock, limits.nearReadMs),
        peers: this.#balancer,
        send: async ({ peer }) => {
          const service = must(this.#services.get(peer), 'it was chosen among them');
          return service.getMany(keys, at, keysOnly);
        },
      });
    } catch (error) {
      if (!isThemisError(error) || !error.retryable) throw error;
      return this.#leader.read((service) => service.getMany(keys, { kind: 'newest' }, keysOnly));
    }
  }

  #followReplicas(): void {
    const newest = this.#replicas.newest();
    if (newest === this.#seen) return;
    this.#seen = newest;
    const replicas = this.#replicas.replicasOf(this.#leader.group).map((replica) => {
      return { ...replica, address: peerName(replica.service) };
    });
    this.#balancer.update(replicas);
    for (const { address, service } of replicas) this.#services.set(address, service);
  }
}
