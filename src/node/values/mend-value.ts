/** Which fragments of a stripe are to be made anew, and where; and which copies are too many. */
import type { FragmentNode } from '../../shard/index.js';
import type { Holder } from './stripe-gathering.js';

interface PlacedNumber {
  readonly number: number;
  readonly node: FragmentNode;
}

export interface StripeMending {
  /** Fragments that no node keeps, each with a node that has nothing of the stripe. */
  readonly missing: readonly PlacedNumber[];
  /** Copies that are not needed any more when the missing ones are there. */
  readonly surplus: readonly PlacedNumber[];
}

/** `first`: where the fragments of the stripe begin in what was found. */
export function planMending(
  holders: readonly Holder[],
  first: number,
  width: number,
): StripeMending {
  const staying = holders.filter(({ node }) => !node.isLeaving).map(({ node }) => node);
  const having = Array.from({ length: width }, (_, number) => {
    return holders.filter(({ found }) => found[first + number] === 1).map(({ node }) => node);
  });
  const keepers = new Map<number, FragmentNode>();
  const used = new Set<FragmentNode>();
  const keep = (number: number, node: FragmentNode): void => {
    keepers.set(number, node);
    used.add(node);
  };
  for (const [number, nodes] of having.entries()) {
    const able = nodes.filter((node) => staying.includes(node));
    // One that has nothing else of the stripe, if there is a choice.
    const keeper = able.find((node) => !used.has(node)) ?? able[0];
    if (keeper !== undefined) keep(number, keeper);
  }
  const missing: PlacedNumber[] = [];
  for (const number of having.keys()) {
    const node = keepers.has(number) ? undefined : staying.find((one) => !used.has(one));
    if (node === undefined) continue;
    keep(number, node);
    missing.push({ number, node });
  }
  const surplus = having.flatMap((nodes, number) => {
    const keeper = keepers.get(number);
    if (keeper === undefined) return [];
    return nodes.filter((node) => node !== keeper).map((node) => ({ number, node }));
  });
  return { missing, surplus };
}
