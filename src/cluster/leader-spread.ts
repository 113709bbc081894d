/**
 * Balances shard leaders over the nodes, since a leader does most of the work. A pure function of
 * the groups that each node last reported leading.
 *
 * Only the node that leads most transfers, and only to a node that leads at least two fewer, so the
 * transfers converge.
 */
import type { GroupMembers } from '../metadata/index.js';

/** A reachable node, and the groups that it leads. */
export interface LeadingNode {
  readonly node: number;
  readonly led: readonly GroupMembers[];
}

export interface HandOver {
  readonly group: number;
  /** Voters that lead fewer shards, the best one first. */
  readonly to: readonly number[];
}

/** The leadership transfer that this node should start, or null. */
export function handOverOf(self: number, nodes: readonly LeadingNode[]): HandOver | null {
  const led = new Map<number, readonly GroupMembers[]>();
  // The metadata shard has little load.
  for (const one of nodes)
    led.set(
      one.node,
      one.led.filter(({ group }) => group > 0),
    );
  const countOf = (node: number): number => led.get(node)?.length ?? 0;
  const own = countOf(self);
  const isFirst = [...led.keys()].every((node) => {
    return countOf(node) < own || (countOf(node) === own && node >= self);
  });
  if (!isFirst) return null;
  for (const { group, voters } of led.get(self) ?? []) {
    const to = voters
      .map(({ node }) => node)
      .filter((node) => led.has(node) && own - countOf(node) >= 2)
      .sort((a, b) => countOf(a) - countOf(b) || a - b);
    if (to.length > 0) return { group, to };
  }
  return null;
}
