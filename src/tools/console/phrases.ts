/** Words and sentences that the server and the page share. */

/** `1 node`, `2,048 slots`. */
export function counted(count: number, one: string, many = `${one}s`): string {
  return `${count.toLocaleString('en-US')} ${count === 1 ? one : many}`;
}

/** `shard 2`, `shards 1, 2 and 4`. */
export function numbered(noun: string, numbers: readonly number[]): string {
  if (numbers.length === 1) return `${noun} ${numbers[0]}`;
  return `${noun}s ${numbers.slice(0, -1).join(', ')} and ${numbers.at(-1)}`;
}

/** For a list that lacks these shards. */
export function incompleteText(missingShards: readonly number[]): string {
  return `The list is incomplete: no answer from ${numbered('shard', missingShards)}.`;
}

/** The form's names for the flags of `themis collection scan`. */
export const searchLabels = {
  prefix: 'Equal to',
  startsWith: 'Starts with',
  gte: 'From',
  lt: 'Before',
};
