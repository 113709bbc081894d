/** The redundancy of large values for a given number of nodes. */
import {
  codeOfRedundancy,
  type DurableCode,
  durableCode,
  type Manifest,
} from '../../blob/index.js';
import type { RedundancyOption } from '../../config/index.js';

/**
 * Tolerates as many lost nodes as the log does, at least one, and accepts writes while that many
 * are unreachable. Each fragment is on another node: 1+1 for three nodes, 2+2 for five.
 */
export function codeOfCluster(nodes: number, option: RedundancyOption | undefined): DurableCode {
  if (option !== undefined) return durableCode(codeOfRedundancy(option));
  // A lone node writes one fragment; repair makes the second when another node has joined.
  if (nodes < 2) return { data: 1, parity: 1, spare: 0 };
  const parity = Math.max(1, Math.floor((nodes - 1) / 2));
  return { data: Math.max(1, nodes - parity - 1), parity, spare: 1 };
}

/** All stripes of a value use the code of the first, even if the number of nodes has changed. */
export function codeOfBegun({ data, parity }: Manifest, { spare }: DurableCode): DurableCode {
  return { data, parity, spare: Math.min(spare, parity) };
}
