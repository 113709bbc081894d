/** Themis as a contestant, through its public API. */
import { join } from 'node:path';
import type { Themis, Transaction, TransactionOptions } from '../../src/index.ts';
import { must } from '../../src/runtime/base/index.ts';
import { packageVersion } from '../../src/runtime/io/index.ts';
import type { LoadedPeer, Peer } from './peer.ts';

export const themisName = 'themis';
/** The same with an archive in a folder of the same disk. */
export const archivingName = 'themis-archive';
/** The same with `inlineCommit`. */
export const inlineName = 'themis-inline';

type Database = Themis<Uint8Array, Uint8Array>;

/** A busy machine makes a measurement slow, and does not end it. */
export const patient = { timeoutMs: 60_000, attemptsMax: 10_000 };

const encodings = {
  buffer: { keyEncoding: 'buffer', valueEncoding: 'buffer' },
  string: {},
  json: { valueEncoding: 'json' },
} as const;

/** Loads the engine only where it is measured. */
export async function loadThemis(name: string): Promise<LoadedPeer> {
  const { open } = await import('../../src/index.ts');
  return {
    kind: 'loaded',
    module: {
      name,
      version: packageVersion(),
      durability: { sync: 'sync per group', buffered: 'synced every 100 ms' },
      writesOnly: name !== themisName,
      open: async (folder, { durability, encoding = 'buffer', cacheBytes }) => {
        const archive = name === archivingName ? { archive: join(folder, 'archive') } : {};
        const inline = name === inlineName ? { inlineCommit: true } : {};
        const options = { durability, cacheBytes, ...encodings[encoding], ...archive, ...inline };
        return themisPeerOf(await open<Uint8Array, Uint8Array>(join(folder, 'store'), options));
      },
    },
  };
}

/** A database of ours, embedded or behind connections, as a contestant. */
export function themisPeerOf(db: Database, options: TransactionOptions = {}): Peer {
  const lag = new PendingGauge(db);
  const transactionOptions = { ...patient, ...options };
  return {
    put: (key, value) => db.put(key, value),
    del: (key) => db.del(key),
    get: (key) => db.get(key),
    getSync: (key) => db.getSync(key),
    getMany: (keys) => db.getMany(keys),
    transact: (keys, change) => {
      return db.transaction(async (tx: Transaction<Uint8Array, Uint8Array>) => {
        const values = change(await tx.getMany(keys));
        for (const [at, key] of keys.entries()) await tx.put(key, must(values[at], 'a value'));
      }, transactionOptions);
    },
    load: (entries) => db.batch(entries.map(([key, value]) => ({ type: 'put', key, value }))),
    scan: async (start, count) => bytesOf(await db.iterator({ gte: start, limit: count }).all()),
    visit: async (start, limit, visitor) => {
      for (const [key, value] of await db.iterator({ gte: start, limit }).all())
        visitor(key, value);
    },
    iterate: async (start, limit, visitor) => {
      for await (const [key, value] of db.iterator({ gte: start, limit })) visitor(key, value);
    },
    readAll: async (visit) => {
      const iterator = db.iterator();
      try {
        for (;;) {
          const entries = await iterator.nextv(1000);
          if (entries.length === 0 || !visit(entries.length, bytesOf(entries))) return;
        }
      } finally {
        await iterator.close();
      }
    },
    settle: () => lag.drained(),
    pending: () => lag.latest(),
    close: () => db.close(),
  };
}

function bytesOf(entries: readonly (readonly [Uint8Array, Uint8Array])[]): number {
  let bytes = 0;
  for (const [key, value] of entries) bytes += key.length + value.length;
  return bytes;
}

/**
 * Operations that are not applied yet. The store reports asynchronously, so a sampler sees the
 * previous value.
 */
class PendingGauge {
  readonly #db: Database;
  #latest: number | null = null;
  #failure: { readonly error: unknown } | null = null;
  #asking = false;

  constructor(db: Database) {
    this.#db = db;
  }

  latest(): number | null {
    if (this.#failure !== null) throw this.#failure.error;
    if (this.#asking) return this.#latest;
    this.#asking = true;
    this.#ask().then(
      () => {
        this.#asking = false;
      },
      (error: unknown) => {
        this.#failure = { error };
      },
    );
    return this.#latest;
  }

  /** Resolves when nothing is pending any more. */
  async drained(): Promise<void> {
    while ((await this.#ask()) > 0) await new Promise((resolve) => setTimeout(resolve, 5));
  }

  async #ask(): Promise<number> {
    const { pendingOperations } = await this.#db.info();
    this.#latest = pendingOperations;
    return pendingOperations;
  }
}
