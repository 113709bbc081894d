/** The redundancy of large values for a given number of nodes. */

import type { RedundancyOption, ValidatedOptions } from '../../../runtime/config/index.ts';
import {
  type Code,
  codeOfRedundancy,
  type DurableCode,
  durableCode,
  type Manifest,
} from '../../../storage/blob/index.ts';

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

/** The facts of a cluster that decide the redundancy of its large values. */
export interface NodeCounts {
  /** The nodes that take fragments. */
  readonly nodes: number;
  /** The nodes of each zone. */
  readonly zoneSizes: readonly number[];
  readonly replicas: number;
  /** Nodes that were given up as lost, and that no operator has removed. */
  readonly lost: number;
}

/**
 * The erasure code of a new value. It survives as many lost nodes as a small value, and any
 * minority of the nodes. Each fragment is on another node, and a node is left for repairs where the
 * parity allows it: 1+2 for three or four nodes, 2+2 for five.
 *
 * With five `replicas`, an acknowledged value must survive the loss of two nodes even if two others
 * were away during its write. That takes two spare fragments.
 *
 * With three zones or more the log survives the loss of any zone. A value survives it too, because
 * no zone gets more than `parity` fragments.
 */
export function codeOfCluster(shape: NodeCounts, option?: RedundancyOption): DurableCode {
  if (option !== undefined) return durableCode(codeOfRedundancy(option));
  const { nodes, replicas } = shape;
  // A lone node writes one fragment; repair makes the second when another node has joined.
  if (nodes < 2) return { data: 1, parity: 1, spare: 0 };
  const parity = Math.max(parityOfSmallValues(shape), minorityOf(nodes));
  const spare = Math.max(1, minorityOf(Math.min(nodes, replicas)));
  const width = Math.min(nodes - 1, widthMax(shape, parity));
  return { data: Math.max(1, Math.min(width - parity, nodes - 2 * spare)), parity, spare };
}

/**
 * The code in which repair keeps a stored value: its own if that suits the cluster, or else whole
 * copies (whole-copies.ts). A code suits if it survives as many lost nodes as a small value, and
 * the nodes and zones have room for it. Further copies would not help, since a manifest is a small
 * value.
 */
export function keptCode(stored: Code, shape: NodeCounts, option?: RedundancyOption): Code {
  const { data, parity } = stored;
  const { nodes, replicas, lost } = shape;
  if (option?.mode === 'NONE') return stored;
  if (option !== undefined) return withCopies(stored, nodes, minorityOf(replicas));
  const least = parityOfSmallValues(shape);
  const isSafe = Math.min(parity, nodes - data) >= least;
  // A safe value waits for the replacement of a lost node, since copies take more space.
  if (isSafe && data + parity <= widthMax(shape, parity) + lost) return stored;
  return { data: 1, parity: Math.max(least, Math.min(parity, codeOfCluster(shape).parity)) };
}

/** Raises a value with one data fragment to `parity`, as far as there are nodes. */
export function withCopies(stored: Code, nodes: number, parity: number): Code {
  const wanted = Math.max(1, Math.min(nodes - 1, parity));
  return stored.data === 1 && stored.parity < wanted ? { data: 1, parity: wanted } : stored;
}

/** A recovery needs only one replica of a small value. */
function parityOfSmallValues({ nodes, replicas }: NodeCounts): number {
  return Math.max(1, Math.min(nodes, replicas) - 1);
}

/** The most fragments that get a node each, and survive the loss of one of three or more zones. */
function widthMax({ nodes, zoneSizes }: NodeCounts, parity: number): number {
  const room = zoneSizes.reduce((sum, size) => sum + Math.min(size, parity), 0);
  return zoneSizes.length < 3 ? nodes : room;
}

function minorityOf(count: number): number {
  return Math.floor((count - 1) / 2);
}

/** All stripes of a value use the code of the first, even if the number of nodes has changed. */
export function codeOfBegun({ data, parity }: Manifest, { spare }: DurableCode): DurableCode {
  return { data, parity, spare: Math.min(spare, parity) };
}
