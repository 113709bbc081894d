/** Lets a module spare the transaction of a write whose reads are all in memory. */
import { isThemisError } from '../../runtime/base/index.js';
import type { Clock } from '../../runtime/io/index.js';
import type { NearGet, PublicStore } from '../../store/contract/index.js';
import { type AnyLevel, callingRun, checkedWrite, isObserved } from '../level/index.js';
import { outerScope } from './callback-scopes.js';

/** Key of a callback's CallbackPlan. Its transaction has no options. */
export const callbackPlan = Symbol('callbackPlan');

/** Computes the writes and the result that the callback would have. Null if a value is far. */
export type CallbackPlan<T> = (
  get: NearGet,
) => { readonly writes: Parameters<typeof checkedWrite>[0]; readonly result: T } | null;

/** `transact` runs the callback where the plan cannot serve. Throws THEMIS_TRANSACTION_NESTED. */
export function runPlanned<T>(
  { db, clock }: { readonly db: object; readonly clock: Clock },
  store: PublicStore,
  plan: CallbackPlan<T>,
  transact: () => Promise<T>,
): Promise<T> {
  const isNested =
    outerScope(store.transactions) !== null || callingRun(store.transactions) !== null;
  if (isNested || store.writePlanned === undefined || isObserved(db as AnyLevel)) return transact();
  let result: T;
  const written = store.writePlanned((get) => {
    try {
      const planned = plan(get);
      if (planned === null) return null;
      result = planned.result;
      return checkedWrite(planned.writes, clock).operations;
    } catch (error) {
      // The transaction reports a refusal, and keeps it out of the objectives.
      if (isThemisError(error)) return null;
      throw error;
    }
  });
  return written === false
    ? transact()
    : written.then((isWritten) => (isWritten ? result : transact()));
}
