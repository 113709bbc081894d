/** Reads the meta record through an iterator, which a snapshot of the store also offers. */
import { ThemisError } from '../../../runtime/base/index.ts';
import type { Kernel } from '../../../runtime/kernel/index.ts';
import { metaKey } from '../records/state-key.ts';
import { decodeMeta } from '../records/state-record.ts';
import { firstEntry } from './key-pages.ts';
import type { KeyValueSnapshot } from './key-value-store.ts';

export async function readMeta(state: Pick<KeyValueSnapshot, 'iterate'>, kernel: Kernel) {
  const entry = await firstEntry(state.iterate({ gte: metaKey, lte: metaKey }));
  if (entry !== undefined) return decodeMeta(kernel, entry[1]);
  const message = 'The state has no applied index; close and reopen to rebuild it.';
  throw new ThemisError('THEMIS_STATE_CORRUPT', message);
}
