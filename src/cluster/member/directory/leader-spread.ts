/**
 * Balances shard leaders over the nodes, since a leader does most of the work. A pure function of
 * the groups that each node last reported leading.
 *
 * A node transfers only if no voter of its groups leads more shards, and only to a voter that leads
 * at least two fewer. So transfers converge, and nodes without a common group can act in parallel.
 */
import type { GroupMembers, Introduction } from '../../../protocols/metadata/index.js';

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

/** Whether the node would be a bad leader: it is starting or stopping, or has a bad disk. */
export function isImpaired({ vitals }: Introduction): boolean {
  return vitals !== undefined && (!vitals.isServing || vitals.isSlow || vitals.isStalled);
}

/** Plans a transfer of each group that `self` leads, to the healthy voter that leads fewest. */
export function reliefOf(
  self: number,
  introductions: readonly Introduction[],
): { readonly group: number; readonly to: number }[] {
  const loads = new Map<number, number>();
  for (const one of introductions) {
    if (isImpaired(one) || one.membership === null) continue;
    loads.set(one.membership.self.node, one.led.length);
  }
  const loadOf = (node: number): number => loads.get(node) ?? 0;
  const own = introductions.find(({ membership }) => membership?.self.node === self);
  return (own?.led ?? []).flatMap(({ group, voters }) => {
    const able = voters.map(({ node }) => node).filter((node) => node !== self && loads.has(node));
    const [to] = able.sort((a, b) => loadOf(a) - loadOf(b));
    if (to === undefined) return [];
    loads.set(to, loadOf(to) + 1);
    return [{ group, to }];
  });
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
  const rivals = (led.get(self) ?? []).flatMap(({ voters }) => voters);
  const isFirst = rivals.every(({ node }) => {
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
