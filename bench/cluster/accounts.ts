/** Keys with balances behind a client, ours or that of etcd. */
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { connect } from '../../src/api/client/index.js';
import { codeOf, inParallel, must } from '../../src/runtime/base/index.js';
import { packageFolder } from '../../src/runtime/io/index.js';
import { patient } from '../kv/index.js';

export interface Accounts {
  load(keys: readonly string[], value: string): Promise<unknown>;
  put(key: string, value: string): Promise<unknown>;
  /** Linearizable, and of one moment. */
  scan(gte: string, lt: string): Promise<[key: string, value: string][]>;
  /** Replaces the values of keys that exist, as one serializable transaction. */
  transact(keys: string[], change: (values: readonly string[]) => string[]): Promise<unknown>;
  close(): Promise<unknown>;
}

interface EtcdClient {
  readonly version: string;
  connect(leader: string): Promise<Accounts>;
}

const loadedAtOnce = 256;

export async function connectAccounts(nodes: readonly string[]): Promise<Accounts> {
  const db = await connect(nodes, { insecure: true });
  return {
    load: (keys, value) => {
      return inParallel(keys.length, loadedAtOnce, (at) => db.put(must(keys[at], 'a key'), value));
    },
    put: (key, value) => db.put(key, value),
    scan: (gte, lt) => db.iterator({ gte, lt }).all(),
    transact: (keys, change) => {
      return db.transaction(async (tx) => {
        const found = await tx.getMany(keys);
        const values = change(found.map((value) => must(value, 'the account exists')));
        for (const [at, key] of keys.entries()) await tx.put(key, must(values[at], 'a value'));
      }, patient);
    },
    close: () => db.close(),
  };
}

/** Null if the package etcd3 is not installed. */
export async function loadEtcdClient(): Promise<EtcdClient | null> {
  try {
    const file = path.join(packageFolder, 'bench', 'peers', 'etcd3.mjs');
    return (await import(pathToFileURL(file).href)) as EtcdClient;
  } catch (error) {
    if (codeOf(error) === 'ERR_MODULE_NOT_FOUND') return null;
    throw error;
  }
}
