/** Reads the changes of a replicated shard from the entries that its leader keeps for followers. */
import { entryKinds, type GroupReplica } from '../../consensus/index.js';
import {
  type ChangePage,
  ChangePageBuilder,
  type ChangePlace,
  changesGone,
} from '../../shard/index.js';
import type { KeyRange } from '../../state/index.js';

/** Throws THEMIS_REVISION_COMPACTED. */
export function readGroupChanges(
  replica: Pick<GroupReplica, 'firstIndex' | 'blocksBetween'>,
  { after }: ChangePlace,
  range: KeyRange,
  upTo: number,
): ChangePage {
  if (after + 1 < replica.firstIndex) throw changesGone(after, replica.firstIndex - 1);
  const page = new ChangePageBuilder(range, after);
  for (const block of replica.blocksBetween(after + 1, upTo)) {
    for (const { kind, index, payload } of block.entries()) {
      if (kind === entryKinds.command) page.add(index, payload);
      else page.skipTo(index);
    }
    if (page.isFull) break;
  }
  return page.build(null);
}
