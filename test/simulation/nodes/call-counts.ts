/** The work that one call through `connect()` causes in a simulated cluster, whatever the machine. */
import { MembershipRecord } from '../../../src/cluster/member/directory/membership-record.ts';
import type { Themis } from '../../../src/index.ts';
import { CallCheck } from '../../../src/network/session/access/session-guard.ts';
import { must } from '../../../src/runtime/base/index.ts';
import { loadKernel } from '../../../src/runtime/kernel/index.ts';
import { LogWriter } from '../../../src/storage/wal/log-writer.ts';
import { withoutMachine } from '../determinism-guard.ts';
import { atTask } from '../simulation.ts';
import { ScaleSimulation, type SimSite } from './scale-simulation.ts';

/** Of all nodes together. */
export interface Counts {
  /** Calls that nodes answer, for the client or for each other. */
  readonly calls: number;
  /** Packets of consensus, without heartbeats. */
  readonly packets: number;
  /** Batches of the logs; each has one sync. */
  readonly syncs: number;
}

export type CountedCall =
  'put' | 'conditional' | 'increment' | 'get' | 'transfer' | 'scan' | 'connect';

/** Calls of a kind that are made one after the other. */
const repeats = 100;
const warmUps = 5;
/** Long enough for the last entries and commit notices of earlier calls. */
const quietMs = 300;

/** Runs `work` on a healthy cluster in virtual time. */
export function onNodes<T>(nodes: number, shards: number, work: (site: SimSite) => T): Promise<T> {
  const kernel = loadKernel();
  return atTask(() => {
    return withoutMachine(() => new ScaleSimulation(nodes, shards, kernel, false).use(work));
  });
}

/** One key in each of the first two shards. */
export function keysOfTwoShards({ store }: SimSite, prefix: string): [string, string] {
  const keys = Array.from({ length: 1_000 }, (_, at) => `${prefix}${at}`);
  const keyIn = (shard: number) => keys.find((key) => store.shardOf(Buffer.from(key)) === shard);
  return [must(keyIn(1), 'a shard has keys'), must(keyIn(2), 'a shard has keys')];
}

export function transfer(db: Themis, from: string, to: string): Promise<void> {
  return db.transaction(async (tx) => {
    const [taken = '0', given = '0'] = await tx.getMany([from, to]);
    await tx.put(from, `${Number(taken) - 1}`);
    await tx.put(to, `${Number(given) + 1}`);
  });
}

/** Calls `called` before each call of a method, until the result is called. */
export function spyOn<T extends object>(owner: T, name: keyof T, called: () => void): () => void {
  const method = owner[name] as (...all: unknown[]) => unknown;
  Reflect.set(owner, name, function (this: T, ...all: unknown[]) {
    called();
    return method.apply(this, all);
  });
  return () => void Reflect.set(owner, name, method);
}

/** The mean counts of each kind of call, with one call in flight. */
export function countCalls(site: SimSite): Record<CountedCall, Counts> {
  const { db, client, machines, answer, pass } = site;
  let [calls, syncs, keys] = [0, 0, 0];
  const spies = [
    spyOn(CallCheck.prototype, 'check', () => calls++),
    spyOn(MembershipRecord.prototype, 'watch', () => calls++),
    spyOn(LogWriter.prototype, 'commit', () => syncs++),
  ];
  const totals = (): Counts => {
    return { calls, syncs, packets: machines.reduce((sum, { packets }) => sum + packets, 0) };
  };
  const counted = (run: () => void, times = repeats): Counts => {
    pass(quietMs);
    for (let at = 0; at < warmUps; at++) run();
    const before = totals();
    for (let at = 0; at < times; at++) run();
    const after = totals();
    const mean = (name: keyof Counts) =>
      Math.round((10 * (after[name] - before[name])) / times) / 10;
    return { calls: mean('calls'), packets: mean('packets'), syncs: mean('syncs') };
  };
  const reconnect = (): void => {
    client.vanish();
    client.start();
    while (client.store === null) pass(1);
  };
  const [from, to] = keysOfTwoShards(site, 'account/');
  const scanned = Array.from({ length: 20 }, (_, at) => `scanned/${at}`);
  try {
    answer(() => Promise.all(scanned.map((key) => db.put(key, 'value'))));
    const range = { gte: 'scanned/', lt: 'scanned0' };
    return {
      put: counted(() => answer(() => db.put(from, '0'))),
      conditional: counted(() =>
        answer(() => db.put(`{${from}}${keys++}`, '', { ifAbsent: true })),
      ),
      increment: counted(() => answer(() => db.increment(from))),
      get: counted(() => answer(() => db.get(from))),
      transfer: counted(() => answer(() => transfer(db, from, to))),
      scan: counted(() => answer(() => db.iterator(range).all()), 10),
      connect: counted(reconnect, 3),
    };
  } finally {
    for (const end of spies) end();
  }
}
