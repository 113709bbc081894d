/** The calls of one transaction to the leader of a shard; served-transaction.ts answers them. */

import type {
  LeaderTransaction,
  ProtocolName,
  TransactionBudget,
} from '../../protocols/transaction/index.js';
import { isThemisError } from '../../runtime/base/index.js';
import type { Caller } from '../frames/index.js';
import { atShard } from './calls/binding.js';
import { methods } from './calls/table.js';
import { RemoteCursor } from './remote-cursor.js';

export function sessionTransaction(
  caller: Caller,
  group: number,
  budget: TransactionBudget,
  protocol: ProtocolName,
): LeaderTransaction {
  const number = caller.newResource();
  const outcome = caller.call(methods.transaction, group, number, budget, protocol);
  const explain = async (error: unknown): Promise<never> => {
    // The leader has ended the transaction, or never began it: `outcome` has the reason.
    if (isThemisError(error, 'THEMIS_MESSAGE_INVALID')) await outcome;
    throw error;
  };
  const at = atShard((work) => work(caller).catch(explain), number);
  return {
    outcome,
    getMany: at(methods.readInTransaction),
    versionOf: at(methods.versionInTransaction),
    iterate: async (attempt, range) => {
      const cursor = caller.newResource();
      await at(methods.cursorInTransaction)(attempt, cursor, range);
      // No read-ahead: the leader would track those entries as read.
      return new RemoteCursor(caller, cursor, Promise.resolve(), false);
    },
    end: at(methods.endAttempt),
    endForVersion: at(methods.endAttemptForVersion),
  };
}
