/** Reads at any replica of a shard, with bounded staleness. */

import {
  peerName,
  type ReadNear,
  type ShardLeader,
  VersionProofs,
} from '../../cluster/router/index.ts';
import { Balancer } from '../../network/discovery/index.ts';
import { Deadline, type PeerCalls } from '../../network/resilience/index.ts';
import type { KnownCluster } from '../../network/rpc/index.ts';
import type { RemoteShard } from '../../network/session/index.ts';
import { isThemisError, must } from '../../runtime/base/index.ts';
import { type BalancerName, limits } from '../../runtime/config/index.ts';
import type { Runtime } from '../../runtime/io/index.ts';
import type { ClusterAccess } from './cluster-access.ts';

export interface NearReadsDeps extends Pick<Runtime, 'clock' | 'random'> {
  readonly maxStalenessMs: number;
  readonly balancer: BalancerName;
  /** Replicas in this zone are preferred; null for a client without a zone. */
  readonly zone: string | null;
  readonly calls: PeerCalls;
}

type ReplicaSource = Pick<ClusterAccess, 'cluster' | 'replicas'>;

/** An answer includes every write that was acknowledged `maxStalenessMs` before the call. */
export function nearReads(deps: NearReadsDeps, access: ReplicaSource): ReadNear {
  const shards = new Map<number, ReturnType<typeof nearShard>>();
  return (leader, keys, keysOnly) => {
    const read = shards.getOrInsertComputed(leader.group, () => nearShard(deps, access, leader));
    return read(keys, keysOnly);
  };
}

/** Invariant: `services` has every replica that the balancer can choose. */
function nearShard(deps: NearReadsDeps, access: ReplicaSource, leader: ShardLeader) {
  const { balancer: name, zone, clock, random, calls, maxStalenessMs } = deps;
  const proofs = new VersionProofs(leader, clock);
  const stream = random.stream(`replicas of ${leader.group}`);
  const balancer = new Balancer({ name, zone, clock, random: stream });
  const services = new Map<string, RemoteShard>();
  let seen: KnownCluster | null = null;

  const followReplicas = (): void => {
    if (access.cluster === seen) return;
    seen = access.cluster;
    const replicas = access.replicas(leader.group).map((replica) => {
      return { ...replica, address: peerName(replica.service) };
    });
    balancer.update(replicas);
    for (const { address, service } of replicas) services.set(address, service);
  };

  return async (keys: readonly Uint8Array[], keysOnly: boolean) => {
    const at = proofs.within(maxStalenessMs);
    if (at === null) return null;
    followReplicas();
    try {
      return await calls.run({
        deadline: new Deadline(clock, limits.nearReadMs),
        peers: balancer,
        send: async ({ peer }) => {
          const service = must(services.get(peer), 'it was chosen among them');
          return service.getMany(keys, at, keysOnly);
        },
      });
    } catch (error) {
      if (!isThemisError(error) || !error.retryable) throw error;
      return null;
    }
  };
}
