/** Sagas in a database: their records under reserved keys, and the checks of their options. */

import {
  openPrefix,
  openSagas,
  type SagaDatabase,
  type SagaRecords,
  type SagaStatus,
} from '../../protocols/saga/index.ts';
import {
  type Attempt,
  defaultBudget,
  type TransactionOperation,
} from '../../protocols/transaction/index.ts';
import { bufferOf, invalid, isBytes, latin1, utf8Bytes } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Clock } from '../../runtime/io/index.ts';
import { asInternal, pagesOf, sagaKeysStart } from '../../storage/state/index.ts';
import type { PublicStore } from '../../store/contract/index.ts';
import {
  type CallbackScope,
  levelOf,
  meantBy,
  observeWrites,
  type Sublevel,
} from '../level/index.ts';
import { runTransaction } from './run-transaction.ts';
import type { Transaction } from './transaction.ts';

const pageRecords = 256;

const keyOf = (name: string): Buffer => Buffer.concat([sagaKeysStart, utf8Bytes(name)]);

/** As sublevel-keys.ts stores the record in the sublevel with this prefix. */
function storedKeyOf(prefix: string, name: string): Buffer {
  return Buffer.concat([Buffer.from(prefix), keyOf(name)]);
}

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
      return runTransaction({
        db: levelOf(db),
        clock,
        store: opened,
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
    observeWrites,
    list: (prefix) => listed(store, keyOf(prefix)),
  };
}

/**
 * The unfinished sagas of a store, up to `limit`: its own, and then those of the databases in its
 * sublevels, whose ids begin with the sublevel's prefix.
 */
export async function listSagas(store: ListedStore, limit: number): Promise<SagaStatus[]> {
  const found: SagaStatus[] = [];
  for (const level of ['', ...(await prefixesWithSagas(store))]) {
    const list = (prefix: string) => listed(async () => store, storedKeyOf(level, prefix));
    const sagas = await openSagas({ list }, limit - found.length);
    for (const saga of sagas) found.push({ ...saga, id: level + saga.id });
    if (found.length >= limit) break;
  }
  return found;
}

/** The sublevel, as the option names it, and the short id of a saga that `listSagas` has listed. */
export function sagaOfSublevel(listedId: string): { sublevel: string; id: string } | null {
  const [prefix] = sublevelPrefix.exec(listedId) ?? [];
  if (prefix === undefined || prefix === listedId) return null;
  return { sublevel: prefix.slice(1, -1).replaceAll('!!', '/'), id: listedId.slice(prefix.length) };
}

/** The sublevels that can hold a database; see the option `sublevel`. */
const sublevelPrefix = /^(?:![#%-.0-~][#-.0-~]*!)+/;

/** Seeks from one sublevel to the next. */
async function prefixesWithSagas(store: ListedStore): Promise<string[]> {
  const range = { gte: Buffer.from('!'), lt: Buffer.from('"'), keysOnly: true };
  const cursor = store.iterate(asInternal(range));
  const firstFrom = async (target: Buffer): Promise<string | undefined> => {
    cursor.seek(target);
    const [entry] = await cursor.nextv(1);
    return entry && latin1(entry[0]);
  };
  const found: string[] = [];
  // Breadth first, so that the many sublevels of one application hide no other application.
  const parents = [''];
  let stepsLeft: number = limits.sagaSearchStepsMax;
  try {
    for (const parent of parents) {
      for (let from = `${parent}!`; stepsLeft > 0; stepsLeft--) {
        const key = await firstFrom(Buffer.from(from, 'latin1'));
        if (key === undefined || !key.startsWith(`${parent}!`)) break;
        const name = /^[#-~]*/.exec(key.slice(parent.length + 1))?.[0] ?? '';
        const prefix = `${parent}!${name}!`;
        const isSublevel = key.startsWith(prefix) && sublevelPrefix.exec(prefix)?.[0] === prefix;
        from = nextSibling(parent, name, key);
        if (!isSublevel) continue;
        parents.push(prefix);
        const start = storedKeyOf(prefix, openPrefix);
        if ((await firstFrom(start))?.startsWith(latin1(start))) found.push(prefix);
      }
    }
  } finally {
    await cursor.close();
  }
  return found;
}

/** Where the search goes on after `key`, which begins with `parent`, `!` and `name`. */
function nextSibling(parent: string, name: string, key: string): string {
  if (name.startsWith('$')) return `${parent}!%`;
  const start = `${parent}!${name}`;
  // The first character that no name has decides: a sublevel sorts at `!`, and longer names at `#`.
  const next = key.charAt(start.length);
  if (next < '!') return `${start}!`;
  if (next < '#') return `${start}#`;
  return name === ''
    ? `${parent}"`
    : start.slice(0, -1) + String.fromCharCode(start.charCodeAt(start.length - 1) + 1);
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
): AsyncGenerator<[string, Uint8Array]> {
  const store = await opened();
  const end = Buffer.from(start);
  end[end.length - 1] = (end.at(-1) ?? 0) + 1;
  for await (const entries of pagesOf(store.iterate({ gte: start, lt: end }), pageRecords)) {
    for (const [key, value] of entries) {
      const rest = bufferOf(key).toString('utf8', start.length);
      yield [rest, isBytes(value) ? value : await store.whole(value)];
    }
  }
}

/** Only misspellings of these go unnoticed: a step without `name` or `run` is refused. */
const optionalFields = ['compensate', 'attemptsMax', 'timeoutMs', 'isPivot'];

/** Throws THEMIS_CONFIG_INVALID for a misspelled or misplaced field. `register` checks the rest. */
export function checkSagaFields(definition: { readonly steps: readonly object[] }): void {
  if (!Array.isArray(definition?.steps)) return;
  for (const [member, field] of nearMisses(definition, optionalFields)) {
    throw invalid(`A saga has no option ${member}; give ${field} to its steps.`);
  }
  for (const step of definition.steps.map(Object)) {
    // A class may have `undo` beside `compensate`.
    const lacking = optionalFields.filter((field) => !(field in step));
    for (const [member, field] of nearMisses(step, lacking)) {
      throw invalid(`A step of a saga has no option ${member}; did you mean ${field}?`);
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
