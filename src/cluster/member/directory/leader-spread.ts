/**
 * Places the leaders of shards. A pure function of the groups that each node last reported leading.
 *
 * Shards with the same voters form a *bundle*, which one node leads: their entries then share
 * packets and syncs. A shard is a bundle of its own while one of its voters wants leaders apart.
 *
 *   gather    a node hands its part of a bundle to the voter that leads the largest part
 *   balance   a node that leads at least as many shards as each voter of its groups hands a bundle
 *             to a voter that then leads fewer shards than the node did before
 *
 * A node that leads last takes part only among such nodes, with the groups that no other can lead.
 *
 * Transfers end: gathering never splits a bundle, and balancing lowers the sum of the squares of
 * the nodes' shard counts. Nodes without a common group can act in parallel.
 */
import type { GroupMembers, Introduction } from '../../../protocols/metadata/index.ts';
import { must } from '../../../runtime/base/index.ts';

/** A reachable node, and the groups that it leads. */
export interface LeadingNode {
  readonly node: number;
  readonly led: readonly GroupMembers[];
}

export interface HandOver {
  readonly groups: readonly number[];
  readonly to: number;
}

/** The groups of one bundle that a node leads. */
interface Bundle {
  readonly groups: readonly number[];
  readonly voters: readonly number[];
}

/** Whether the node would be a bad leader: it is starting or stopping, or has a bad disk. */
export function isImpaired({ vitals }: Introduction): boolean {
  return vitals !== undefined && (!vitals.isServing || vitals.isSlow || vitals.isStalled);
}

export function leadsLast({ load }: Introduction): boolean {
  return load?.leadsLast === true;
}

/** The busy nodes. */
export function wantingApart(introductions: readonly Introduction[]): Set<number> {
  const wanting = introductions.filter(({ load }) => load?.isBusy);
  return new Set(wanting.flatMap(({ membership }) => membership?.self.node ?? []));
}

/**
 * Plans a transfer of each bundle that `self` leads, to the healthy voter that leads fewest. A node
 * that leads last gets a bundle only if it is the sole choice.
 */
export function reliefOf(
  self: number,
  introductions: readonly Introduction[],
): { readonly group: number; readonly to: number }[] {
  const loads = new Map<number, number>();
  for (const one of introductions) {
    if (isImpaired(one) || one.membership === null) continue;
    loads.set(one.membership.self.node, one.led.length);
  }
  const last = new Set(introductions.filter(leadsLast).map((one) => one.membership?.self.node));
  const rankOf = (node: number): number => Number(last.has(node));
  const loadOf = (node: number): number => loads.get(node) ?? 0;
  const own = introductions.find(({ membership }) => membership?.self.node === self);
  const bundles = bundlesOf(own?.led ?? [], wantingApart(introductions));
  return [...bundles.values()].flatMap(({ groups, voters }) => {
    const able = voters.filter((node) => node !== self && loads.has(node));
    const [to] = able.sort((a, b) => rankOf(a) - rankOf(b) || loadOf(a) - loadOf(b));
    if (to === undefined) return [];
    loads.set(to, loadOf(to) + groups.length);
    return groups.map((group) => ({ group, to }));
  });
}

/** The transfers that this node could start, the best one first. `apart`: see `wantingApart`. */
export function handOversOf(
  self: number,
  nodes: readonly LeadingNode[],
  apart: ReadonlySet<number>,
): HandOver[] {
  const led = ledShards(self, nodes);
  const own = bundlesOf(led.get(self) ?? [], apart);
  const split = [...own].flatMap(([name, { groups, voters }]) => {
    const partOf = (node: number): number => {
      return bundlesOf(led.get(node) ?? [], apart).get(name)?.groups.length ?? 0;
    };
    const leaders = voters.filter((node) => partOf(node) > 0);
    const [to = self] = leaders.toSorted((a, b) => partOf(b) - partOf(a) || a - b);
    return leaders.length > 1 ? [{ groups, to }] : [];
  });
  // A node that awaits a part does not balance: the parts would pass each other for ever.
  if (split.length > 0) return split.filter(({ to }) => to !== self);
  return balancing(self, [...own.values()], led);
}

function balancing(
  self: number,
  bundles: readonly Bundle[],
  led: ReadonlyMap<number, readonly GroupMembers[]>,
): HandOver[] {
  const countOf = (node: number): number => led.get(node)?.length ?? 0;
  const own = countOf(self);
  const rivals = bundles.flatMap(({ voters }) => voters);
  const isFirst = rivals.every((node) => {
    return countOf(node) < own || (countOf(node) === own && node >= self);
  });
  if (!isFirst) return [];
  return bundles.flatMap(({ groups, voters }) => {
    return voters
      .filter((node) => led.has(node) && countOf(node) + groups.length < own)
      .sort((a, b) => countOf(a) - countOf(b) || a - b)
      .map((to) => ({ groups, to }));
  });
}

/**
 * The shards of each node, without the metadata shard, which has little load. Another node's claim
 * to a shard of `self` is outdated.
 */
function ledShards(self: number, nodes: readonly LeadingNode[]): Map<number, GroupMembers[]> {
  const own = new Set(nodes.find(({ node }) => node === self)?.led.map(({ group }) => group));
  return new Map(
    nodes.map(({ node, led }) => {
      return [node, led.filter(({ group }) => group > 0 && (node === self || !own.has(group)))];
    }),
  );
}

/** The bundles among these groups, by a name that is the same at every node. */
function bundlesOf(led: readonly GroupMembers[], apart: ReadonlySet<number>): Map<string, Bundle> {
  const votersOf = ({ voters }: GroupMembers): number[] => voters.map(({ node }) => node);
  const named = Map.groupBy(led, (one) => {
    const voters = votersOf(one);
    return voters.some((node) => apart.has(node)) ? `group ${one.group}` : voters.sort().join();
  });
  return new Map(
    Array.from(named, ([name, members]) => {
      const voters = votersOf(must(members[0], 'a bundle has a group'));
      return [name, { groups: members.map(({ group }) => group), voters }];
    }),
  );
}
