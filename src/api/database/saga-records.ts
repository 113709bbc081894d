/** Sagas in a database: their records under reserved keys, and the checks of their options. */

import {
  openSagas,
  type SagaDatabase,
  type SagaRecords,
  type SagaStatus,
} from '../../protocols/saga/index.js';
import {
  type Attempt,
  defaultBudget,
  type TransactionOperation,
} from '../../protocols/transaction/index.js';
import { isBytes } from '../../runtime/base/index.js';
import type { Clock } from '../../runtime/io/index.js';
import { pagesOf, sagaKeysStart } from '../../storage/state/index.js';
import type { PublicStore } from '../../store/contract/index.js';
import { levelOf, meantBy, type Sublevel, warnOfOption } from '../level/index.js';
import type { CallbackScope } from './callback-scopes.js';
import { timedTransaction } from './run-transaction.js';
import type { Transaction } from './transaction.js';

const pageRecords = 256;

const keyOf = (name: string): Buffer => Buffer.concat([sagaKeysStart, Buffer.from(name)]);

type ListedStore = Pick<PublicStore, 'iterate' | 'whole'>;

export function sagaDatabase<K, V>(
  db: Sublevel<K, V>,
  clock: Clock,
  store: () => Promise<PublicStore>,
): SagaDatabase<Transaction<K, V>> {
  return {
    update: async (work) => {
      let records: RecordsOfAttempt;
      const run = (attempt: Attempt) => {
        records = new RecordsOfAttempt(attempt);
        return work(records);
      };
      const commit = (attempt: Attempt) => attempt.commit(records.operations);
      const { transactions } = await store();
      return transactions.run({ run, commit }, defaultBudget);
    },
    transaction: async (work, options = {}) => {
      const opened = await store();
      let records: RecordsOfAttempt;
      let scope: CallbackScope;
      return timedTransaction(opened, {
        db: levelOf(db),
        clock,
        store: () => opened,
        callback: (tx: Transaction<K, V>) => {
          const own = scope;
          return work(records, (callback) => own.run(callback, tx));
        },
        options,
        records: {
          begin: (begun) => {
            scope = begun;
            records = new RecordsOfAttempt(begun.attempt);
          },
          operations: () => records.operations,
        },
      });
    },
    list: (prefix) => listed(store, keyOf(prefix)),
  };
}

/** The unfinished sagas of a store, up to `limit`. */
export function listSagas(store: ListedStore, limit: number): Promise<SagaStatus[]> {
  return openSagas({ list: (prefix) => listed(async () => store, keyOf(prefix)) }, limit);
}

class RecordsOfAttempt implements SagaRecords {
  readonly #attempt: Attempt;
  readonly operations: TransactionOperation[] = [];

  constructor(attempt: Attempt) {
    this.#attempt = attempt;
  }

  get(name: string): Promise<Buffer | undefined> {
    return this.#attempt.get(keyOf(name));
  }

  put(name: string, value: Uint8Array, expiresMs?: number): void {
    this.operations.push({ type: 'put', key: keyOf(name), value, expiresMs });
  }

  del(name: string): void {
    this.operations.push({ type: 'del', key: keyOf(name) });
  }
}

async function* listed(
  opened: () => Promise<ListedStore>,
  start: Buffer,
): AsyncGenerator<Uint8Array> {
  const store = await opened();
  const end = Buffer.from(start);
  end[end.length - 1] = (end.at(-1) ?? 0) + 1;
  for await (const entries of pagesOf(store.iterate({ gte: start, lt: end }), pageRecords)) {
    for (const [, value] of entries) {
      yield isBytes(value) ? value : await store.whole(value);
    }
  }
}

/** Only misspellings of these go unnoticed: a step without `name` or `run` is refused. */
const optionalFields = ['compensate', 'attemptsMax', 'timeoutMs', 'isPivot'];

/** Warns of misspelled or misplaced fields, which would be ignored silently. */
export function warnOfSagaFields(definition: { readonly steps: readonly object[] }): void {
  for (const [member, field] of nearMisses(definition, optionalFields)) {
    warnOfOption(`Themis ignores the option ${member} of a saga; give ${field} to its steps.`);
  }
  for (const step of definition.steps) {
    // A class may have `undo` beside `compensate`.
    const lacking = optionalFields.filter((field) => !(field in step));
    for (const [member, field] of nearMisses(step, lacking)) {
      warnOfOption(`Themis ignores the option ${member} of a step; did you mean ${field}?`);
    }
  }
}

/** Yields each property or inherited method whose name resembles a field, with that field. */
function* nearMisses(object: object, fields: readonly string[]): Generator<[string, string]> {
  for (let owner = object; owner !== null; owner = Object.getPrototypeOf(owner)) {
    for (const member of Object.getOwnPropertyNames(owner)) {
      const field = meantBy(member, fields);
      if (field !== null) yield [member, field];
    }
  }
}
