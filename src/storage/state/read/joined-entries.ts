/** The answer of a query with a join, as it passes from one process to another. */
import { limits } from '../../../runtime/config/index.ts';
import { recordKeyOf } from '../kv/loop-reader.ts';
import { answer, type QueryAnswer } from '../kv/query-memory.ts';
import type { EntryVisitor, StampedJoin, StateQuery } from './newest-ranges.ts';

export interface JoinQuery extends StateQuery {
  readonly join: StampedJoin;
}

export interface JoinedEntry {
  readonly key: Uint8Array;
  readonly pointer: Uint8Array;
  /** Null if the sender had no record with the pointer's stamp. */
  record: Uint8Array | null;
}

/** Whether another process may be asked for the answer. */
export function isJoinQuery(query: StateQuery): query is JoinQuery {
  return query.join !== undefined && query.limit <= limits.tickEntriesMax;
}

/** Returns the record if it has the pointer's stamp. */
export function stampedRecord(
  { pointerAt, stampAt }: StampedJoin,
  pointer: Uint8Array,
  record: Uint8Array | undefined,
): Uint8Array | null {
  if (record === undefined || record.length < stampAt + pointerAt) return null;
  for (let at = 0; at < pointerAt; at++) if (pointer[at] !== record[stampAt + at]) return null;
  return record;
}

/** Copies the answer of a local query. Gives up at one that is too long for a part of a message. */
export class JoinedCopies implements EntryVisitor {
  readonly entries: JoinedEntry[] = [];
  #bytes = 0;

  visit(visited: QueryAnswer, entry: number): boolean {
    this.#bytes += visited.end(entry + 1) - visited.keyAt(entry);
    this.entries.push({
      key: visited.key(entry),
      pointer: visited.value(entry),
      record: visited.value(entry + 1),
    });
    return this.#bytes <= limits.messagePartBytes;
  }
}

/**
 * Visits the entries as a local query does, but without their expiries. False if the visitor gives
 * up, or if a record is missing or longer than an answer.
 */
export function visitJoined(
  entries: readonly JoinedEntry[],
  join: StampedJoin,
  visitor: EntryVisitor,
): boolean {
  for (let from = 0; from < entries.length;) {
    answer.clear();
    let added = 0;
    while (addJoined(entries[from + added], join)) added++;
    if (added === 0) return false;
    for (let at = 0; at < added; at++) if (!visitor.visit(answer, 2 * at)) return false;
    from += added;
  }
  return true;
}

function addJoined(entry: JoinedEntry | undefined, join: StampedJoin): boolean {
  if (entry === undefined || entry.record === null) return false;
  const { key, pointer, record } = entry;
  return answer.add(key, pointer) && answer.add(recordKeyOf(join, pointer), record);
}
