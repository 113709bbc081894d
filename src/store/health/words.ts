/** Parts of the sentences about a cluster. */
export { countText, plural } from '../../runtime/base/index.js';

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
