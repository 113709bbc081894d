/** The redundancy of large values for a given number of nodes. */

import {
  limits,
  type RedundancyOption,
  type ValidatedOptions,
} from '../../../runtime/config/index.js';
import {
  codeOfRedundancy,
  type DurableCode,
  durableCode,
  type Manifest,
} from '../../../storage/blob/index.js';

export type Redundancies = Pick<ValidatedOptions, 'redundancy' | 'redundancyByPrefix'>;

/**
 * The redundancy of the key's longest matching prefix, or else the store's. Undefined if neither is
 * set: the number of nodes then decides.
 */
export function redundancyOfKey(
  { redundancy, redundancyByPrefix = {} }: Redundancies,
  key: Uint8Array = new Uint8Array(),
): RedundancyOption | undefined {
  const [longest] = Object.entries(redundancyByPrefix)
    .filter(([prefix]) => Buffer.from(prefix).equals(key.subarray(0, Buffer.byteLength(prefix))))
    .sort(([a], [b]) => b.length - a.length);
  return longest?.[1] ?? redundancy;
}

/** A warning for each configured redundancy that needs more than `nodes` nodes. */
export function tooWideFor(nodes: number, options: Redundancies): string[] {
  const { redundancy, redundancyByPrefix = {} } = options;
  return [redundancy, ...Object.values(redundancyByPrefix)].flatMap((option) => {
    if (option === undefined) return [];
    const { data, parity, spare } = durableCode(codeOfRedundancy(option));
    const needed = data + parity - spare;
    if (needed <= nodes) return [];
    return (
      `The redundancy ${data}+${parity} needs ${needed} replicas: its values stay in ` +
      'the log, and those above 16 MiB are refused. Open the store with a narrower one, or without.'
    );
  });
}

/**
 * The parity to which repair raises a value with one data fragment, by copies. By default it gets
 * three copies, like a small value. With an `option` it survives as many lost nodes as a shard.
 */
export function parityOfCopies(
  nodes: number,
  replicas: number,
  option: RedundancyOption | undefined,
): number {
  if (option?.mode === 'NONE') return 0;
  const parity = option === undefined ? limits.replicasDefault - 1 : minorityOf(replicas);
  return Math.max(1, Math.min(nodes - 1, parity));
}

function minorityOf(count: number): number {
  return Math.floor((count - 1) / 2);
}

/**
 * The erasure code for a cluster. It tolerates as many lost nodes as the log does, at least one,
 * and accepts writes while that many are unreachable. Each fragment is on another node: 2+1 for
 * four nodes, 2+2 for five. Three nodes have 1+2, since each of them has all small values, too.
 *
 * With five `replicas`, an acknowledged value must survive the loss of two nodes even if two others
 * were away during its write. That takes two spare fragments, and so 1+2 for five nodes.
 *
 * With three zones or more the log survives the loss of any zone. A value survives it too, because
 * no zone gets more than `parity` fragments. `zoneSizes`: the nodes of each zone.
 */
export function codeOfCluster(
  nodes: number,
  zoneSizes: readonly number[],
  option: RedundancyOption | undefined,
  replicas: number = limits.replicasDefault,
): DurableCode {
  if (option !== undefined) return durableCode(codeOfRedundancy(option));
  // A lone node writes one fragment; repair makes the second when another node has joined.
  if (nodes < 2) return { data: 1, parity: 1, spare: 0 };
  // While every node has every shard, a value survives the loss of any two.
  const parity = nodes <= replicas ? Math.min(nodes - 1, 2) : minorityOf(nodes);
  const spare = Math.max(1, minorityOf(Math.min(nodes, replicas)));
  const room = zoneSizes.reduce((sum, size) => sum + Math.min(size, parity), 0);
  const width = zoneSizes.length < 3 ? nodes - 1 : Math.min(nodes - 1, room);
  return { data: Math.max(1, Math.min(width - parity, nodes - 2 * spare)), parity, spare };
}

/** All stripes of a value use the code of the first, even if the number of nodes has changed. */
export function codeOfBegun({ data, parity }: Manifest, { spare }: DurableCode): DurableCode {
  return { data, parity, spare: Math.min(spare, parity) };
}
