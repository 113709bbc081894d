/** Values that a write beside the collection has put at the key of a record. */
import { latin1 } from '../../runtime/base/index.ts';
import { unlessRefused } from '../../runtime/io/index.ts';
import { hasFields } from '../common/index.ts';
import { type ByteTransaction, readDefinition } from './definition.ts';
import { asBuffers, type CollectionLayout, type Fields, isPointer, recordIn } from './layout.ts';
import { wholeSpan } from './ranges.ts';

/** Null for a foreign value. */
export function decodedRecord(value: Buffer, key: Uint8Array): Fields | null {
  const record = unlessRefused(() => recordIn(value, key), 'LEVEL_DECODE_ERROR');
  return hasFields(record) ? record : null;
}

/** A foreign value does not show the entries of the record before it, so this scans each index. */
export async function deleteEntriesOf(
  tx: ByteTransaction,
  layout: CollectionLayout,
  keys: readonly Buffer[],
): Promise<void> {
  const owners = new Set(keys.map((key) => latin1(key)));
  for (const index of (await readDefinition(tx, layout)).indexes) {
    const entries = tx.iterator({ ...asBuffers, ...wholeSpan(layout.entries(index)) });
    for await (const [key, pointer] of entries) {
      if (isPointer(pointer) && owners.has(latin1(layout.keyAt(pointer))))
        await tx.del(key, asBuffers);
    }
  }
}
