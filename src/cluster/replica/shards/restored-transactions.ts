/** Restores, at a new leader, the cross-shard transactions that earlier leaders left unfinished. */

import type { Participant } from '../../../protocols/transaction/index.js';
import { pagesOf, type StoreCursor } from '../../../storage/state/index.js';

/**
 * Records per tick. All at once could block a leader until it loses its followers; small pages cost
 * more calls to LevelDB's threads while the shard does not serve.
 */
const recordsAtOnce = 2_048;

/** `cursor` reads their records, and is closed. Ends early when `isLeading` returns false. */
export async function restoreTransactions(
  participant: Participant,
  cursor: StoreCursor,
  isLeading: () => boolean,
): Promise<void> {
  // An earlier attempt restored older records.
  if (isLeading()) participant.stop();
  for await (const entries of pagesOf(cursor, recordsAtOnce)) {
    if (!isLeading()) return;
    for (const [key, value] of entries) {
      if (value instanceof Buffer) participant.restore(key, value);
    }
  }
}
