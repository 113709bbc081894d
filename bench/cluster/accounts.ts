/** Keys with balances behind a client: ours, or that of a peer in bench/peers. */
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { connect } from '../../src/api/client/index.ts';
import { codeOf, inParallel, must } from '../../src/runtime/base/index.ts';
import { packageFolder } from '../../src/runtime/io/index.ts';
import { patient } from '../kv/index.ts';

export interface Accounts {
  load(keys: readonly string[], value: string): Promise<unknown>;
  put(key: string, value: string): Promise<unknown>;
  /** Linearizable, and of one moment. */
  scan(gte: string, lt: string): Promise<[key: string, value: string][]>;
  /** Replaces the values of keys that exist, as one serializable transaction. */
  transact(keys: string[], change: (values: readonly string[]) => string[]): Promise<unknown>;
  close(): Promise<unknown>;
}

/** The calls of the workload `lone`. A call is absent where a product has none. */
export interface LoneCalls extends Pick<Accounts, 'load' | 'put' | 'close'> {
  get(key: string): Promise<string | null | undefined>;
  /** Rejects if the key exists. */
  putIfAbsent(key: string, value: string): Promise<unknown>;
  increment?(key: string): Promise<unknown>;
  /** Moves 1 from one balance to another, atomically. */
  transfer(from: string, to: string): Promise<unknown>;
  scan?: Accounts['scan'];
}

interface PeerClients {
  readonly etcd3: Accounts & LoneCalls;
  readonly pg: LoneCalls;
  readonly ioredis: LoneCalls;
}
export type ClientName = keyof PeerClients;

interface PeerClient<Name extends ClientName> {
  readonly version: string;
  connect(leader: string): Promise<PeerClients[Name]>;
}

const loadedAtOnce = 256;

export async function connectAccounts(nodes: readonly string[]): Promise<Accounts & LoneCalls> {
  const db = await connect(nodes, { insecure: true });
  const transact: Accounts['transact'] = (keys, change) => {
    return db.transaction(async (tx) => {
      const found = await tx.getMany(keys);
      const values = change(found.map((value) => must(value, 'the account exists')));
      for (const [at, key] of keys.entries()) await tx.put(key, must(values[at], 'a value'));
    }, patient);
  };
  return {
    load: (keys, value) => {
      return inParallel(keys.length, loadedAtOnce, (at) => db.put(must(keys[at], 'a key'), value));
    },
    put: (key, value) => db.put(key, value),
    scan: (gte, lt) => db.iterator({ gte, lt }).all(),
    transact,
    get: (key) => db.get(key),
    putIfAbsent: (key, value) => db.put(key, value, { ifAbsent: true }),
    increment: (key) => db.increment(key),
    transfer: (from, to) =>
      transact([from, to], ([a, b]) => [`${Number(a) - 1}`, `${Number(b) + 1}`]),
    close: () => db.close(),
  };
}

/** Null if the package is not installed. */
export async function loadClient<Name extends ClientName>(
  name: Name,
): Promise<PeerClient<Name> | null> {
  try {
    const file = path.join(packageFolder, 'bench', 'peers', `${name}.mjs`);
    return (await import(pathToFileURL(file).href)) as PeerClient<Name>;
  } catch (error) {
    if (codeOf(error) === 'ERR_MODULE_NOT_FOUND') return null;
    throw error;
  }
}
