/** The id and the topology with which the first node founds a cluster. */

import {
  type FoundingPlan,
  foundingTopology,
  type Introduction,
  placedFounding,
  type Topology,
} from '../../../protocols/metadata/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { Runtime } from '../../../runtime/io/index.ts';

/** The newest answer of each other node, by its address. */
type FounderAnswers = ReadonlyMap<string, Introduction>;

const shardsDefault = 4;

/** 32 hexadecimal digits. A seeded source gives one id for each `stream`. */
export function randomId(random: Runtime['random'], stream = 'cluster id'): string {
  const id = Buffer.alloc(16);
  random.stream(stream).fill(id);
  return id.toString('hex');
}

/** Any founder may give the number; the handshake refuses founders that differ. */
export function foundedReplicas(
  { peers, replicas }: FoundingPlan,
  answers: FounderAnswers,
): number {
  const given = peers.flatMap((peer) => answers.get(peer)?.plan?.replicas ?? []);
  return replicas ?? given[0] ?? limits.replicasDefault;
}

/** `zone` is that of the first node. */
export function foundedTopology(
  plan: FoundingPlan,
  zone: string,
  answers: FounderAnswers,
): Topology {
  const plain = foundingTopology(plan.peers, plan.shards ?? shardsDefault);
  const nodes = plain.nodes.map((one) => {
    return { ...one, zone: answers.get(one.address)?.zone ?? zone };
  });
  const replicasWanted = foundedReplicas(plan, answers);
  if (replicasWanted > limits.replicasDefault) {
    return placedFounding({ ...plain, nodes, replicasWanted });
  }
  const hasZones = nodes.some((one) => one.zone !== zone);
  return hasZones ? placedFounding({ ...plain, nodes }) : plain;
}
