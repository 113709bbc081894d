/**
 * Spreads the leaders of shards over the nodes: whoever leads does most of the work. Pure, from
 * what nodes said last of what they lead.
 *
 * One node hands over at a time, the one that leads most, and only to those that lead at least two
 * fewer: so the last hand-over leaves nobody a reason for another one.
 */
import type { GroupMembers } from '../metadata/index.js';

/** A node that answers, and the groups that it leads. */
export interface LeadingNode {
  readonly node: number;
  readonly led: readonly GroupMembers[];
}

export interface HandOver {
  readonly group: number;
  /** Voters that lead fewer shards, the best one first. */
  readonly to: readonly number[];
}

/** What this node should hand over now, or null. */
export function handOverOf(self: number, nodes: readonly LeadingNode[]): HandOver | null {
  const led = new Map<number, readonly GroupMembers[]>();
  // The metadata shard has little to do.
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
