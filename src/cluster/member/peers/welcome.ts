/** A node's answer to a client that connects, which spares the client every further call. */

import type { Welcome } from '../../../protocols/metadata/index.ts';
import { isThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { within } from '../../../runtime/io/index.ts';
import { unfinishedRestore } from '../../../store/contract/index.ts';
import type { NodeContext } from '../directory/node-context.ts';

/** Null unless all is well. The client then asks the shards, and gets the precise error. */
export async function welcomeAt(node: NodeContext): Promise<Welcome | null> {
  const { readyEngine: engine, record, environment } = node;
  if (engine === null) return null;
  const reported = new Map<number, number>();
  for (const { membership, led } of node.introductions()) {
    if (membership === null) continue;
    for (const { group } of led) reported.set(group, membership.self.node);
  }
  const { self, shards, slots } = record.membership;
  const leaders = shards.flatMap(({ shard, members }) => {
    // Consensus has newer leaders than gossip, but only for the replicas of this node.
    const isOwn = members.includes(self.node);
    const leader = (isOwn ? engine.node.hosts[shard]?.leader : reported.get(shard)) ?? null;
    return leader === null ? [] : [{ shard, node: leader }];
  });
  if (slots === null || leaders.length < shards.length) return null;
  const isWhole = unfinishedRestore(node.store()).then(
    (restore) => restore === null || restore.isRange,
    (error: unknown) => {
      if (!isThemisError(error)) throw error;
      return false;
    },
  );
  if (!(await within(environment.timers, limits.welcomeMs, isWhole, () => false))) return null;
  return { slots, leaders, wallMs: Math.floor(environment.clock.wallMs()) };
}
