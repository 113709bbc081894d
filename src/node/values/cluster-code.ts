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
 *
 * With three zones or more the log survives the loss of any zone. So does a value: it has no more
 * fragments than fit when each zone takes `parity` at most. `zoneSizes`: the nodes of each zone.
 */
export function codeOfCluster(
  nodes: number,
  zoneSizes: readonly number[],
  option: RedundancyOption | undefined,
): DurableCode {
  if (option !== undefined) return durableCode(codeOfRedundancy(option));
  // A lone node writes one fragment; repair makes the second when another node has joined.
  if (nodes < 2) return { data: 1, parity: 1, spare: 0 };
  const parity = Math.max(1, Math.floor((nodes - 1) / 2));
  const room = zoneSizes.reduce((sum, size) => sum + Math.min(size, parity), 0);
  const width = zoneSizes.length < 3 ? nodes - 1 : Math.min(nodes - 1, room);
  return { data: Math.max(1, width - parity), parity, spare: 1 };
}

/** All stripes of a value use the code of the first, even if the number of nodes has changed. */
export function codeOfBegun({ data, parity }: Manifest, { spare }: DurableCode): DurableCode {
  return { data, parity, spare: Math.min(spare, parity) };
}
