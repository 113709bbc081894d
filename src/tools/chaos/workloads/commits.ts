/**
 * Transactions that append `T` to a new key in several shards. While one commits, a plain put
 * writes `P` to one of its keys, and so meets its lock. In the end each transaction must have
 * taken effect once in all its shards or in none, and no put may be overwritten by a transaction
 * that missed it. Some transactions also read a key that nobody writes, in any shard.
 */
import { Deferred, must } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { machineMs } from '../../../runtime/io/index.ts';
import { rangeOf } from '../../checker/index.ts';
import { drawFillers, drawShards } from './draws.ts';
import { firstShards, keyInShard } from './first-shards.ts';
import { shuffled, type WorkloadWrite } from './reads.ts';
import {
  type AimedCalls,
  type TimedCall,
  timed,
  type Workload,
  type WorkloadWorker,
} from './workload.ts';

type TimedOutcome = TimedCall<unknown>['kind'];

/** Recorded when the first commit begins, and again with the outcomes. */
export interface CommitEntry {
  readonly seat: number;
  /** The put writes the first key. */
  readonly keys: readonly string[];
  readonly startMs: number;
  readonly endMs: number | null;
  readonly commit: TimedOutcome;
  readonly put: TimedOutcome;
  /** The put was called during the commit, and came after it. */
  readonly isPutBehind: boolean;
}

/** Enough that a fault finds a commit in each of its phases. */
const commitsAtOnce = 8;
const openCommits = 12;
const staggerMs = 20;
const putDelayMsMax = 100;
const windowPauseMs = 8;

export const commits: Workload<CommitEntry> = {
  workers: 1,
  pauseMsMax: 200,
  needs: [
    { what: 'commits over several shards', needed: 20, counts: ({ commit }) => commit === 'done' },
    { what: 'puts that met a commit of their key', needed: 5, counts: (one) => one.isPutBehind },
  ],
  open: (worker) => stepOf(worker, `${worker.number}`),
  async judge(entries, { keys }) {
    const found = new Map(await keys.iterator(rangeOf('commit/')).all());
    return newestOf(entries).flatMap((entry) => findInCommit(entry, found));
  },
};

/** Keeps commits under way. Ready when one begins after the first answer. */
export const keepCommitting: AimedCalls<CommitEntry> = async (worker, aim) => {
  let hasAnswer = false;
  const record = (entry: CommitEntry): void => {
    worker.record(entry);
    if (entry.endMs !== null) hasAnswer = true;
    else if (hasAnswer) aim.ready();
  };
  const loop = async (_: unknown, at: number): Promise<void> => {
    const step = stepOf({ ...worker, record }, `${worker.number}.${at}`);
    await worker.sleep(at * staggerMs);
    while (!aim.isOver()) {
      const startMs = machineMs();
      await step();
      // Slow commits would stay in the same phase.
      await worker.sleep(Math.floor((worker.random.float() * (machineMs() - startMs)) / 2));
    }
  };
  await Promise.all(Array.from({ length: commitsAtOnce }, loop));
};

/**
 * For a leader that gets no answers from its followers: fills its window of accepts in the last
 * shard, and then commits in one round, so that the followers get every part but that shard's.
 */
export const commitBehindPuts: AimedCalls<CommitEntry> = async (worker, aim) => {
  const key = keyInShard(worker.name, 'window/', Math.max(...firstShards));
  const calls: Promise<unknown>[] = [];
  // Puts that reach the leader in one tick share an accept.
  while (calls.push(timed(worker, () => worker.keys.put(key, ''))) < 2 * limits.windowBlocksMax) {
    await worker.sleep(windowPauseMs);
  }
  const keys = keysIn(worker, `commit/${worker.number}/`, shuffled(firstShards, worker.random));
  calls.push(
    commitBesidePut({ ...worker, protocol: 'two-phase' }, keys, [], () => worker.sleep(1)),
  );
  aim.ready();
  await Promise.all(calls);
};

/**
 * For a window that keeps commits open: their puts, and a read of their other keys, are called only
 * when the aim is over. Ready when all have begun to commit.
 */
export const commitBeforeRivals: AimedCalls<CommitEntry> = async (worker, aim) => {
  const over = async (): Promise<void> => {
    while (!aim.isOver()) await worker.sleep(staggerMs);
  };
  const commitsOfAim = Array.from({ length: openCommits }, (_, at) => {
    const prefix = `commit/${worker.number}/${at}/`;
    // The puts go to each shard in turn.
    const turn = at % firstShards.length;
    const keys = keysIn(worker, prefix, [
      ...firstShards.slice(turn),
      ...firstShards.slice(0, turn),
    ]);
    const begun = new Deferred<void>();
    const commit = commitBesidePut(worker, keys, drawFillers(worker, prefix), () => {
      begun.resolve();
      return over();
    });
    const read = over().then(() => readAtOnce(worker, keys.slice(1)));
    return { begun: Promise.race([begun.promise, commit]), ended: Promise.all([commit, read]) };
  });
  await Promise.all(commitsOfAim.map(({ begun }) => begun));
  aim.ready();
  await Promise.all(commitsOfAim.map(({ ended }) => ended));
};

function readAtOnce(worker: WorkloadWorker<CommitEntry>, keys: string[]): Promise<unknown> {
  return timed(worker, () =>
    worker.history.read('getMany', async () => {
      const values = await worker.keys.getMany(keys);
      return keys.map((key, at) => [key, values[at] ?? null]);
    }),
  );
}

/** The transactions that had begun to commit at that time, and had no answer. */
export function committingAt(entries: readonly CommitEntry[], atMs: number): CommitEntry[] {
  return newestOf(entries).filter(
    ({ startMs, endMs }) => startMs < atMs && atMs <= (endMs ?? atMs),
  );
}

function newestOf(entries: readonly CommitEntry[]): CommitEntry[] {
  return [...new Map(entries.map((entry) => [entry.keys[0], entry])).values()];
}

function stepOf(worker: WorkloadWorker<CommitEntry>, name: string): () => Promise<void> {
  let [count, lastMs] = [0, 0];
  return async () => {
    const prefix = `commit/${name}/${count++}/`;
    const shards = drawShards(worker.random, 2);
    const keys = keysIn(worker, prefix, shards);
    const fillers = drawFillers(worker, prefix, shards);
    // Keys are locked in the first half of a commit.
    const delayMs = 1 + worker.random.below(Math.min(putDelayMsMax, 1 + Math.floor(lastMs / 2)));
    const readShards = shuffled(firstShards, worker.random).slice(0, worker.random.below(2));
    const onlyRead = keysIn(worker, `${prefix}read/`, readShards);
    lastMs = await commitBesidePut(worker, keys, fillers, () => worker.sleep(delayMs), onlyRead);
  };
}

function keysIn({ name }: WorkloadWorker<CommitEntry>, prefix: string, shards: readonly number[]) {
  return shards.map((shard) => keyInShard(name, prefix, shard));
}

/** Resolves with the duration of the commit, in milliseconds. */
async function commitBesidePut(
  worker: WorkloadWorker<CommitEntry>,
  keys: string[],
  fillers: readonly WorkloadWrite[],
  untilPut: () => Promise<void>,
  onlyRead: readonly string[] = [],
) {
  const { seat, protocol, record } = worker;
  const open = { seat, keys, commit: 'unknown', put: 'unknown', isPutBehind: false } as const;
  const putLater = async () => {
    await untilPut();
    const calledMs = machineMs();
    const { kind } = await timed(worker, () => worker.keys.put(must(keys[0], 'it has keys'), 'P'));
    return { calledMs, kind };
  };
  const runs: { readonly startMs: number; readonly put: ReturnType<typeof putLater> }[] = [];
  const commit = await timed(worker, () =>
    worker.keys.transaction(
      async (tx) => {
        const values = await tx.getMany([...keys, ...onlyRead]);
        await tx.batch(fillers);
        await tx.batch(
          keys.map((key, at) => ({ type: 'put', key, value: `${values[at] ?? ''}T` })),
        );
        const startMs = machineMs();
        if (runs.length === 0) record({ ...open, startMs, endMs: null });
        runs.push({ startMs, put: runs[0]?.put ?? putLater() });
      },
      { protocol },
    ),
  );
  const [first, endMs] = [runs[0], machineMs()];
  if (first === undefined) return 0;
  const [{ startMs }, put] = [first, await first.put];
  const areDone = commit.kind === 'done' && put.kind === 'done';
  const isPutBehind = areDone && runs.length === 1 && put.calledMs < endMs;
  record({ ...open, startMs, endMs, commit: commit.kind, put: put.kind, isPutBehind });
  return endMs - startMs;
}

function findInCommit({ keys, commit, put }: CommitEntry, found: ReadonlyMap<string, string>) {
  const values = keys.map((key) => found.get(key) ?? '-');
  const [ofPut = '-', state = '-', ...others] = values;
  const text = (problem: string) => [`${keys[0]} ${problem}: its keys hold ${values.join(' ')}`];
  if (values.some((value) => value.includes('TT'))) return text('was committed twice');
  if (others.some((value) => value !== state)) return text('was committed in some shards only');
  if (commit === 'done' && state !== 'T') return text('was acknowledged, and is lost');
  if (commit === 'refused' && state !== '-') return text('was refused, and is there');
  const withPut = state === 'T' ? ['P', 'PT'] : ['P'];
  const allowed = { done: withPut, refused: [state], unknown: [...withPut, state] }[put];
  if (allowed.includes(ofPut)) return [];
  return text(ofPut === state ? 'lost an acknowledged put' : 'differs in the key of its put');
}
