/** Parts of the sentences about a cluster. */
import { printableText } from '../../runtime/base/index.ts';
import type { ReplicaDifference } from '../contract/index.ts';

const causeTexts = {
  data: 'other data than a quorum on',
  get: 'a get disagrees with a scan on',
  'no-quorum': 'no quorum for one value among',
} as const;

export function groupName(group: number): string {
  return group === 0 ? 'the metadata shard' : `shard ${group}`;
}

/** `node 2`, `nodes 2 and 3`, `shards 1, 2 and 4`. */
export function named(what: string, numbers: readonly number[]): string {
  if (numbers.length === 1) return `${what} ${numbers[0]}`;
  return `${what}s ${numbers.slice(0, -1).join(', ')} and ${numbers.at(-1)}`;
}

/** Names the metadata shard only if it is the only one. */
export function groupsName(groups: readonly number[]): string {
  const shards = groups.filter((group) => group !== 0);
  return shards.length === 0 ? groupName(0) : named('shard', shards);
}

export function capitalized(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

/** `3 keys from "a" to "c": other data than a quorum on node 2`. */
export function differenceText({ first, last, keys, nodes, cause }: ReplicaDifference): string {
  const shown = (key: string): string => `"${printableText(Buffer.from(key, 'hex'))}"`;
  const range =
    keys === 1 ? `key ${shown(first)}` : `${keys} keys from ${shown(first)} to ${shown(last)}`;
  return `${range}: ${causeTexts[cause]} ${named('node', nodes)}`;
}
