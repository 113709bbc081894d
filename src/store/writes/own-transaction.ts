/** Transactions behind calls that have no callback: `getEntry` and commands. */
import {
  type Attempt,
  defaultBudget,
  type Transactions,
  type TransactionWork,
} from '../../protocols/transaction/index.ts';
import { isThemisError, ThemisError } from '../../runtime/base/index.ts';

/** No callback can delay the reads, so a timeout while reading becomes THEMIS_UNAVAILABLE. */
export async function runOwnTransaction<T>(
  transactions: Transactions,
  work: TransactionWork<T>,
): Promise<T> {
  let isReading = true;
  const run = (attempt: Attempt): Promise<T> => {
    isReading = true;
    return work.run(attempt);
  };
  const commit = (attempt: Attempt): Promise<void> => {
    isReading = false;
    return work.commit(attempt);
  };
  try {
    return await transactions.run({ ...work, run, commit }, defaultBudget);
  } catch (error) {
    if (!isReading || !isThemisError(error, 'THEMIS_DEADLINE_EXCEEDED')) throw error;
    const message =
      `A read had no answer within ${defaultBudget.timeoutMs} ms; nothing was written. Retry; ` +
      'health() tells of nodes or disks that do not answer.';
    throw new ThemisError('THEMIS_UNAVAILABLE', message);
  }
}
