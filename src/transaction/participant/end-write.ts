/** The write that ends a transaction in a shard. */
import type { CommandOperation } from '../common/command-operations.js';
import { encodeRecord, recordKey } from '../common/record.js';
import { type EndedState, type LoggedState, type Part, stateAfter } from './part-state.js';

export interface EndWrite {
  readonly transaction: string;
  readonly part: Part;
  readonly isCommitted: boolean;
  /** The part's operations when its end was planned. */
  readonly operations: readonly CommandOperation[];
  /** The part's state afterwards; null when it is deleted. */
  readonly ended: EndedState | null;
  readonly command: readonly CommandOperation[];
}

/** Null when the end is written already. */
export function endWriteOf(
  transaction: string,
  part: Part,
  state: LoggedState,
  isCommitted: boolean,
): EndWrite | null {
  const { operations } = part;
  const isEnded = state.kind === 'committed' || state.kind === 'written';
  if (isEnded && operations.length === 0) return null;
  const ended = stateAfter(state, isCommitted);
  const key = recordKey(transaction);
  const record: CommandOperation =
    ended === null ? { type: 'del', key } : { type: 'put', key, value: recordOf(ended) };
  const command = isCommitted ? [...operations, record] : [record];
  return { transaction, part, isCommitted, operations, ended, command };
}

/** The record omits the operations, because the same command applies them. */
function recordOf(ended: EndedState): Uint8Array {
  return encodeRecord(ended.kind === 'written' ? ended : { ...ended, operations: [] });
}
