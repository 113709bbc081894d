/** `db.sagas` and `db.transactions`: the lists of unfinished work, whose calls take a signal. */

import type { SagaStatus, Sagas } from '../../protocols/saga/index.ts';
import type {
  TransactionListing,
  TransactionListOptions,
  TransactionOutcome,
  TransactionStatus,
  UnfinishedTransactions,
} from '../../protocols/transaction/index.ts';
import { invalid, isThemisError, ThemisError } from '../../runtime/base/index.ts';
import type { PublicStore } from '../../store/contract/index.ts';
import { abortable, callOptions, ownOptions, type SignalOptions } from '../level/index.ts';
import { listSagas, sagaOfSublevel } from './saga-records.ts';

export interface SagaList {
  /**
   * With `sublevels`, also the sagas of programs that use the option `sublevel`. Their ids begin
   * with its prefix, as in `!shop!order-17`; the other methods take such ids.
   */
  list(options?: SignalOptions & { readonly sublevels?: boolean }): Promise<SagaStatus[]>;
  get(id: string, options?: SignalOptions): Promise<SagaStatus | undefined>;
  resume(id: string, options?: SignalOptions): Promise<SagaStatus>;
  /** Deletes an ended saga, so that an erasure covers it. Its id then begins a new saga. */
  delete(id: string, options?: SignalOptions): Promise<void>;
}

export interface TransactionList {
  list(options?: TransactionListOptions & SignalOptions): Promise<TransactionListing>;
  get(id: string, options?: SignalOptions): Promise<TransactionStatus | undefined>;
  resolve(id: string, options?: SignalOptions): Promise<TransactionOutcome>;
}

/** Runs a call whose options are those of `SignalOptions`. */
export async function signalled<T>(
  options: SignalOptions | undefined,
  work: () => Promise<T>,
): Promise<T> {
  return abortable(callOptions.other.check(options).signal, work);
}

type SagaReader = Pick<Sagas<never>, keyof SagaList>;

/** `sagasIn` reads the sagas of a sublevel, and runs none. */
export function sagaList(
  own: SagaReader,
  opened: () => Promise<PublicStore>,
  sagasIn: (sublevel: string) => SagaReader,
): SagaList {
  /** A saga of this database may have an id that looks like one of a sublevel, and comes first. */
  const ask = async <T extends SagaStatus | undefined>(
    id: string,
    call: (sagas: SagaReader, id: string) => Promise<T>,
  ): Promise<T> => {
    const inner = sagaOfSublevel(id);
    if (inner === null || (await own.get(id)) !== undefined) return call(own, id);
    const status = await call(sagasIn(inner.sublevel), inner.id);
    return status && { ...status, id };
  };
  return {
    list: async (given) => {
      const { signal, sublevels = false } = callOptions.sagaList.check(given);
      if (typeof sublevels !== 'boolean') throw invalid('sublevels is true or false.');
      const listAll = async () => listSagas(await opened(), Number.POSITIVE_INFINITY);
      return abortable(signal, sublevels ? listAll : () => own.list());
    },
    get: (id, options) =>
      signalled(options, () => ask(id, (sagas, one) => sagas.get(one)).catch(throwLate)),
    resume: (id, options) =>
      signalled(options, () => ask(id, (sagas, one) => sagas.resume(one)).catch(throwLate)),
    delete: (id, options) =>
      signalled(options, () => ask(id, (sagas, one) => sagas.delete(one)).catch(throwLate)),
  };
}

/** Rewords the timeout of the internal transaction, whose message speaks of a user's callback. */
function throwLate(error: unknown): never {
  if (!isThemisError(error, 'THEMIS_DEADLINE_EXCEEDED')) throw error;
  const message =
    "The shard with the saga's record did not answer in time. Nothing was done; see health(), " +
    'and retry.';
  throw new ThemisError('THEMIS_UNAVAILABLE', message, error);
}

export function transactionList(opened: () => Promise<UnfinishedTransactions>): TransactionList {
  const list = async (own?: TransactionListOptions) => (await opened()).list(own);
  return {
    list: async (given) => {
      const options = callOptions.transactionList.check(given);
      return abortable(options.signal, () => list(ownOptions(options)));
    },
    get: (id, options) => signalled(options, async () => (await opened()).get(id)),
    resolve: (id, options) => signalled(options, async () => (await opened()).resolve(id)),
  };
}
