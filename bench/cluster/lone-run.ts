/** The client of the workload `lone`: one call in flight, by the same code for every product. */
import { assert, must } from '../../src/runtime/base/index.ts';
import { closedLoop, createRandomSource, randomText, type Sample } from '../harness/index.ts';
import { Meter, stringKey } from '../kv/index.ts';
import { type ClientName, connectAccounts, type LoneCalls, loadClient } from './accounts.ts';

export const loneCallNames = ['get', 'put', 'absent', 'increment', 'transfer', 'scan'] as const;
type LoneCallName = (typeof loneCallNames)[number];

export interface LoneRun {
  readonly lone: LoneCallName;
  readonly calls: number;
  /** Null is `connect()`. */
  readonly client: ClientName | null;
  readonly addresses: readonly string[];
  /** Empty where the processor time of the servers is not known. */
  readonly servers: readonly number[];
  readonly keys: number;
  readonly valueBytes: number;
  readonly seed: number;
}

const scannedKeys = 20;
const openingBalance = 1_000;
const auditedAccounts = 50;

let connected: Awaited<ReturnType<typeof connectAndLoad>> | undefined;

/** Null if the product has no such call. The first run of a process loads the store. */
export async function runLone(run: LoneRun): Promise<Sample | null> {
  connected ??= await connectAndLoad(run);
  const operation = connected.calls[run.lone];
  if (operation === undefined) return null;
  const meter = new Meter(run.servers);
  const loop = { writers: 1, warmupMs: 0, durationMs: Infinity, sequenceMax: run.calls };
  const sample = meter.sample(await closedLoop({ ...loop, ...meter, operation }));
  if (run.lone === 'increment' || run.lone === 'transfer') await connected.audit();
  return run.servers.length > 0 ? sample : { ...sample, cpuUsPerOperation: NaN, otherCores: null };
}

async function connectTo({ client, addresses }: LoneRun): Promise<LoneCalls> {
  if (client === null) return connectAccounts(addresses);
  return must(await loadClient(client), 'a client').connect(must(addresses[0], 'a leader'));
}

async function connectAndLoad(run: LoneRun) {
  const { keys, valueBytes } = run;
  const db = await connectTo(run);
  const { increment, scan } = db;
  const random = createRandomSource(run.seed, 'lone');
  const key = (number: number): string => `key/${stringKey(number)}`;
  const account = (number: number): string => `account/${stringKey(number)}`;
  let writes = 0;
  const value = (): string => randomText(writes++, 0, valueBytes >> 1).padEnd(valueBytes, 'v');
  const balances = Array.from({ length: keys }, () => openingBalance);
  const booked = (number: number, amount: number): string => {
    (balances[number] as number) += amount;
    return account(number);
  };
  await db.load([...balances.keys()].map(key), value());
  await db.load([...balances.keys()].map(account), `${openingBalance}`);
  const calls: Record<LoneCallName, (() => Promise<unknown>) | undefined> = {
    get: async () => {
      assert((await db.get(key(random.below(keys))))?.length === valueBytes, 'a get finds its key');
    },
    put: () => db.put(key(random.below(keys)), value()),
    absent: () => db.putIfAbsent(`new/${writes}`, value()),
    increment: increment && (() => increment(booked(random.below(keys), 1))),
    transfer: () => {
      const from = random.below(keys);
      return db.transfer(booked(from, -1), booked((from + 1 + random.below(keys - 1)) % keys, 1));
    },
    scan:
      scan &&
      (async () => {
        const first = random.below(keys - scannedKeys + 1);
        const { length } = await scan(account(first), account(first + scannedKeys));
        assert(length === scannedKeys, 'a scan returns all of its entries');
      }),
  };
  const audit = async (): Promise<void> => {
    for (const [number, balance] of balances.slice(0, auditedAccounts).entries()) {
      assert((await db.get(account(number))) === `${balance}`, 'the balances follow the calls');
    }
  };
  return { calls, audit };
}
