/** Parts of the sentences about a cluster. */

export function groupName(group: number): string {
  return group === 0 ? 'the metadata shard' : `shard ${group}`;
}
