/** How much redundancy large values have in a cluster of so many nodes. */
import {
  codeOfRedundancy,
  type DurableCode,
  durableCode,
  type Manifest,
} from '../../blob/index.js';
import type { RedundancyOption } from '../../config/index.js';

/**
 * As many nodes may be lost as the log survives, at least one, and values are written while so many
 * are away. Each fragment lies on another node: 1+1 for three nodes, 2+2 for five.
 */
export function codeOfCluster(nodes: number, option: RedundancyOption | undefined): DurableCode {
  if (option !== undefined) return durableCode(codeOfRedundancy(option));
  if (nodes < 2) return { data: 1, parity: 0, spare: 0 };
  const parity = Math.max(1, Math.floor((nodes - 1) / 2));
  return { data: Math.max(1, nodes - parity - 1), parity, spare: 1 };
}

/** All stripes of a value have the code of the first, whatever nodes came and went since. */
export function codeOfBegun({ data, parity }: Manifest, { spare }: DurableCode): DurableCode {
  return { data, parity, spare: Math.min(spare, parity) };
}
