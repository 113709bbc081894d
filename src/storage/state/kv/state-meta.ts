/** Reads the meta record through an iterator, which a snapshot of the store also offers. */
import { ThemisError } from '../../../runtime/base/index.js';
import type { Kernel } from '../../../runtime/kernel/index.js';
import { metaKey } from '../records/state-key.js';
import { decodeMeta } from '../records/state-record.js';
import { firstEntry } from './key-pages.js';
import type { KeyValueSnapshot } from './key-value-store.js';

export async function readMeta(state: Pick<KeyValueSnapshot, 'iterate'>, kernel: Kernel) {
  const entry = await firstEntry(state.iterate({ gte: metaKey, lte: metaKey }));
  if (entry !== undefined) return decodeMeta(kernel, entry[1]);
  const message = 'The state has no applied index; close and reopen to rebuild it.';
  throw new ThemisError('THEMIS_STATE_CORRUPT', message);
}
