/**
 * Sagas that move money: out of one account, through an external service, into another one. A third
 * of them fail at the service or after it. Under any fault of the process, the sum of all accounts
 * is constant, and the service's records match the sagas.
 */

import type { ClusterStore } from '../../../src/cluster/member/embedded/cluster-store.ts';
import type {
  SagaDatabase,
  SagaDefinition,
  SagaRecords,
} from '../../../src/protocols/saga/index.ts';
import type { Attempt } from '../../../src/protocols/transaction/index.ts';
import { assert, bufferOf } from '../../../src/runtime/base/index.ts';

export interface LedgerTx {
  get(key: string): Promise<number>;
  put(key: string, value: number): void;
}

export interface Transfer {
  readonly from: string;
  readonly to: string;
  readonly amount: number;
  readonly fails: 'at the service' | 'behind it' | 'nowhere';
}

export const accounts = ['account-0', 'account-1', 'account-2', 'account-3'] as const;
export const startBalance = 100;
const recordPrefix = '~saga/';
const budget = { timeoutMs: 10_000, attemptsMax: 100 };

/** Records of sagas and accounts as keys of the same shard. */
export function ledgerDatabase(store: ClusterStore): SagaDatabase<LedgerTx> {
  const run = <T>(work: (records: SagaRecords, tx: LedgerTx) => Promise<T>): Promise<T> =>
    store.transactions.run(
      {
        run: (attempt) => work(recordsOf(attempt), ledgerOf(attempt)),
        commit: (attempt) => attempt.commit(attempt.operations),
      },
      budget,
    );
  return {
    update: run,
    transaction: (work) => run((records, tx) => work(records, async (callback) => callback(tx))),
    list: async function* (prefix) {
      const gte = Buffer.from(recordPrefix + prefix);
      const cursor = store.iterate({ gte, lt: Buffer.concat([gte, Buffer.of(0xff)]) });
      try {
        for (const [key, value] of await cursor.nextv(1_000)) {
          assert(value instanceof Uint8Array, 'a record is a small value');
          yield [Buffer.from(key).toString('utf8', gte.length), value];
        }
      } finally {
        await cursor.close();
      }
    },
  };
}

function recordsOf(attempt: Attempt): SagaRecords {
  const keyOf = (name: string) => Buffer.from(recordPrefix + name);
  return {
    get: (name) => attempt.get(keyOf(name)),
    put: (name, value) => attempt.write([{ type: 'put', key: keyOf(name), value }]),
    del: (name) => attempt.write([{ type: 'del', key: keyOf(name) }]),
  };
}

function ledgerOf(attempt: Attempt): LedgerTx {
  return {
    get: async (key) => {
      const value = await attempt.get(Buffer.from(key));
      return value === undefined ? startBalance : Number(bufferOf(value).toString());
    },
    put: (key, value) => {
      attempt.write([{ type: 'put', key: Buffer.from(key), value: Buffer.from(`${value}`) }]);
    },
  };
}

/** Knows calls by their keys, as services of others do; it outlives every process. */
export class LedgerService {
  readonly booked = new Set<string>();
  readonly cancelled = new Set<string>();
}

const add = (account: string, amount: number) => async (tx: LedgerTx) => {
  tx.put(account, (await tx.get(account)) + amount);
};

/** `isAlive`: a dead process calls nobody. */
export function transferSaga(
  service: LedgerService,
  isAlive: () => boolean,
): SagaDefinition<Transfer, Record<string, unknown>, LedgerTx> {
  const call = async (change: () => void): Promise<void> => {
    if (!isAlive()) return new Promise(() => undefined);
    change();
  };
  return {
    steps: [
      {
        name: 'withdraw',
        run: ({ input, transaction }) => transaction(add(input.from, -input.amount)),
        compensate: ({ input, transaction }) => transaction(add(input.from, input.amount)),
      },
      {
        name: 'book',
        run: async ({ input, key }) => {
          await call(() => service.booked.add(key));
          if (input.fails === 'at the service') throw new RangeError('its answer was lost');
        },
        compensate: ({ runKey }) => call(() => service.cancelled.add(runKey)),
      },
      {
        name: 'deposit',
        run: async ({ input, transaction }) => {
          await transaction(add(input.to, input.amount));
          if (input.fails === 'behind it') throw new RangeError('no');
        },
        compensate: ({ input, transaction }) => transaction(add(input.to, -input.amount)),
      },
    ],
  };
}
