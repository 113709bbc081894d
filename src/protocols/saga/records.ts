/** Reads and writes the record of a saga within a transaction. */
import { invalid } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Clock } from '../../runtime/io/index.ts';
import { isCalled } from './protocol.ts';
import type { SagaRecords } from './saga-database.ts';
import {
  decodeRecord,
  encodeRecord,
  endedKey,
  isSagaRecord,
  openKey,
  type SagaRecord,
  unreadableText,
} from './saga-record.ts';

function decoded(id: string, bytes: Uint8Array | undefined): SagaRecord | null {
  if (bytes === undefined) return null;
  if (isSagaRecord(bytes)) return decodeRecord(bytes);
  throw invalid(`Saga ${id} cannot be read: ${unreadableText}.`);
}

/** Null if the saga does not exist or has ended. */
export async function readOpen(records: SagaRecords, id: string): Promise<SagaRecord | null> {
  const bytes = await records.get(openKey(id));
  return decoded(id, bytes);
}

/** The record of an open or recently ended saga. */
export async function readAny(records: SagaRecords, id: string): Promise<SagaRecord | null> {
  const [open, ended] = await Promise.all([records.get(openKey(id)), records.get(endedKey(id))]);
  return decoded(id, open ?? ended);
}

/** Stores the record. When the saga has ended, the record moves to another key and gets a TTL. */
export function writeRecord(
  records: SagaRecords,
  record: SagaRecord,
  change: 'data' | 'notes',
  clock: Clock,
): void {
  const { id, state } = record;
  if (isCalled(state) || state.kind === 'parked') {
    records.put(openKey(id), encodeRecord(record, change));
    return;
  }
  records.del(openKey(id));
  const expiresMs = Math.floor(clock.wallMs()) + limits.sagaOutcomeMs;
  records.put(endedKey(id), encodeRecord(record, change), expiresMs);
}
