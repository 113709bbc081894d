/**
 * Pairs of transactions that invite a write skew. Each writes a new key, after it has read the key
 * of the other, which lies in another shard. Neither commits before both have read. So one must run
 * again, and find the key of the other.
 */
import type { ProtocolName } from '../../../protocols/transaction/index.ts';
import { Deferred, must } from '../../../runtime/base/index.ts';
import { rangeOf } from '../../checker/index.ts';
import { firstShards, keyInShard } from './first-shards.ts';
import { readSomehow, shuffled, type WantedKeys } from './reads.ts';
import { timed, type Workload, type WorkloadWorker } from './workload.ts';

export interface SkewEntry {
  readonly pair: string;
  readonly protocol: ProtocolName;
  /** The values that the acknowledged transactions wrote. */
  readonly values: readonly string[];
  /** The first runs of both transactions found no key. */
  readonly isRace: boolean;
}

/** One transaction of a pair. */
interface SkewSide {
  /** Its key, which the other side reads. */
  readonly written: WantedKeys;
  /** Resolves with whether its first run found no key; with false if that run failed. */
  readonly firstRead: Deferred<boolean>;
}

/** `percolator` allows write skew. Each run uses both of the others. */
const protocols: readonly ProtocolName[] = ['two-phase', 'three-phase'];
/** A transaction writes `second` if it has found the key of the other. */
const [first, second] = ['first', 'second'];
const prefix = 'skew/';

export const skew: Workload<SkewEntry> = {
  workers: 1,
  pauseMsMax: 1_200,
  needs: protocols.map((protocol) => ({
    what: `races of two ${protocol} transactions`,
    needed: 3,
    counts: (one) => one.protocol === protocol && one.isRace && one.values.length === 2,
  })),
  open(worker) {
    let count = worker.seat;
    return () => {
      const protocol = must(protocols[count % protocols.length], 'it is an index');
      return race({ ...worker, protocol }, `${prefix}${worker.number}.${count++}`);
    };
  },
  findEarly: findInAnswers,
  /** The stored keys also show the transactions of unknown outcome. */
  async judge(entries, { keys }) {
    const stored = await keys.iterator(rangeOf(prefix)).all();
    const pairs = Map.groupBy(stored, ([key]) => key.split('/', 2).join('/'));
    const inStore = [...pairs].flatMap(([pair, own]) => {
      const values = own.map(([, value]) => value);
      return findInPair(pair, values);
    });
    return [...new Set([...findInAnswers(entries), ...inStore])];
  },
};

async function race(worker: WorkloadWorker<SkewEntry>, pair: string): Promise<void> {
  const { keys, name, protocol, random } = worker;
  const shards = shuffled(firstShards, random);
  const keyIn = (start: string, at: number) =>
    keyInShard(name, start, must(shards[at], 'there are four shards'));
  const sideOf = (at: number): SkewSide => ({
    written: { keys: [keyIn(`${pair}/${at}/`, at)], range: rangeOf(`${pair}/${at}/`) },
    firstRead: new Deferred(),
  });
  // With fewer than three shards, three-phase commit falls back to two phases.
  const hasThirdShard = protocol === 'three-phase' || random.chance(0.5);
  const commit = async (own: SkewSide, other: SkewSide, mayCommit: Promise<unknown>) => {
    const further = hasThirdShard ? own.written.keys.map((key) => keyIn(`beside/${key}/`, 2)) : [];
    let runs = 0;
    const call = await timed(worker, () =>
      keys.transaction(
        async (tx) => {
          // A later run may hold locks, so it must neither wait nor be waited for.
          const isFirstRun = runs++ === 0;
          if (!isFirstRun) own.firstRead.resolve(false);
          const found = await readSomehow(tx, other.written, { random, pause: async () => {} });
          own.firstRead.resolve(found.size === 0);
          if (isFirstRun) await mayCommit;
          const value = found.size === 0 ? first : second;
          for (const key of [...own.written.keys, ...further]) await tx.put(key, value);
          return value;
        },
        { protocol },
      ),
    );
    own.firstRead.resolve(false);
    return call.kind === 'done' ? [call.value] : [];
  };
  const [a, b] = [sideOf(0), sideOf(1)];
  const reads = Promise.all([a.firstRead.promise, b.firstRead.promise]);
  const ofA = commit(a, b, reads);
  // Simultaneous commits meet each other's locks; a later commit meets a changed key.
  const ofB = commit(b, a, random.chance(0.5) ? reads : ofA);
  const values = (await Promise.all([ofA, ofB])).flat();
  worker.record({ pair, protocol, values, isRace: !(await reads).includes(false) });
}

function findInAnswers(entries: readonly SkewEntry[]): string[] {
  return entries.flatMap(({ pair, values }) => (values.length < 2 ? [] : findInPair(pair, values)));
}

/** `values` are those of all committed transactions of the pair. */
function findInPair(pair: string, values: readonly string[]): string[] {
  const firsts = values.filter((value) => value === first).length;
  if (firsts === 0) return [`a transaction of ${pair} read a key that no earlier one wrote`];
  return firsts === 1 ? [] : [`write skew: each transaction of ${pair} missed the other's key`];
}
