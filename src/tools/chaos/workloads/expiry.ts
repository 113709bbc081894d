/**
 * Puts values that expire, acts on each before its time, and reads it in every way afterwards. A
 * value must be there until its time and gone from then on, unless a plain put has replaced it.
 */
import { must } from '../../../runtime/base/index.ts';
import { machineMs } from '../../../runtime/io/index.ts';
import { rangeOf } from '../../checker/index.ts';
import { drawBetween, drawnBytesMax, drawValue } from './draws.ts';
import { shortened } from './key-recorder.ts';
import { timed, type Workload, type WorkloadWorker } from './workload.ts';

interface ExpiryEntry {
  readonly story: keyof typeof stories;
  readonly key: string;
  /** `there`: the story met the value. `early`: it was gone before its time. */
  readonly before: 'there' | 'gone' | 'early';
  /** The value after its time, by the call that read it. */
  readonly after: Readonly<Record<string, string | null>>;
}

interface ExpiryStory {
  readonly what: string;
  /** The value after its time. */
  readonly stays: string | null;
  /** Resolves with whether the value was there. `expired` waits until its time is over. */
  act(worker: WorkloadWorker<never>, key: string, expired: () => Promise<void>): Promise<boolean>;
}

const stories = {
  read: {
    what: 'values read before and after their expiry',
    stays: null,
    act: async ({ keys }, key) => (await keys.get(key)) !== undefined,
  },
  replace: {
    what: 'expiries removed by a put',
    stays: 'replaced',
    act: ({ keys }, key) => keys.put(key, 'replaced').then(() => true),
  },
  update: {
    what: 'updates of a value that expires',
    stays: null,
    act: async ({ keys }, key) => (await keys.update(key, (old) => old && 'updated')) !== undefined,
  },
  commit: {
    what: 'expiries between a read and its commit',
    stays: null,
    async act({ keys, protocol }, key, expired) {
      let wasThere = false;
      await keys.transaction(
        async (tx) => {
          if ((await tx.get(key)) === undefined) return;
          wasThere = true;
          await expired();
          await tx.put(key, 'committed too late');
        },
        { protocol },
      );
      return wasThere;
    },
  },
} satisfies Record<string, ExpiryStory>;
const storyNames = Object.keys(stories) as ExpiryEntry['story'][];

/** A value lives for a few calls, so its TTL follows their duration. */
const callsOfTtl = 5;
const ttlMsMin = 100;
const drawnTtlMsMax = 2_000;
const ttlMsMax = 5_000;

export const expiry: Workload<ExpiryEntry> = {
  workers: 1,
  pauseMsMax: 50,
  needs: storyNames.map((name) => ({
    what: stories[name].what,
    needed: 2,
    counts: ({ story, before }) => story === name && before === 'there',
  })),
  open(worker) {
    let [count, putMs] = [0, 0];
    return async () => {
      const story = must(storyNames[(worker.seat + count) % storyNames.length], 'it is in range');
      const [key, startMs] = [`expiry/${worker.number}/${count++}/`, machineMs()];
      const ttlMs = Math.min(
        ttlMsMax,
        drawBetween(worker.random, ttlMsMin, drawnTtlMsMax) + callsOfTtl * putMs,
      );
      const value = `put ${drawValue(worker.random, drawnBytesMax)}`;
      const expiresMs = Math.ceil(startMs + worker.nodesClock.offsetMs + ttlMs);
      const put = await timed(worker, () => worker.keys.put(key, value, { expiresMs }));
      putMs = machineMs() - startMs;
      if (put.kind === 'done') await tell(worker, story, key, expiresMs);
    };
  },
  findEarly: (entries) => entries.flatMap(findInExpiry),
  async judge(entries, { keys }) {
    const found = new Map(await keys.iterator(rangeOf('expiry/')).all());
    return entries.flatMap((entry) => {
      const after = { ...entry.after, 'the last scan': shortened(found.get(entry.key)) };
      return findInExpiry({ ...entry, after });
    });
  },
};

async function tell(
  worker: WorkloadWorker<ExpiryEntry>,
  story: ExpiryEntry['story'],
  key: string,
  expiresMs: number,
): Promise<void> {
  const { keys, nodesClock } = worker;
  const leftMs = (): number => expiresMs - nodesClock.offsetMs - machineMs();
  const expired = async (): Promise<void> => {
    const waitMs = (): number => Math.ceil(leftMs() + nodesClock.errorMs);
    while (waitMs() > 0) await worker.sleep(waitMs());
  };
  const met = await timed(worker, () => stories[story].act(worker, key, expired));
  if (met.kind !== 'done') return;
  const missed = leftMs() > nodesClock.errorMs ? 'early' : 'gone';
  await expired();
  const reads = await timed(worker, () =>
    Promise.all([
      keys.get(key),
      keys.iterator(rangeOf(key)).all(),
      keys.transaction((tx) => tx.get(key)),
    ]),
  );
  if (reads.kind !== 'done') return;
  const [got, scanned, inTransaction] = reads.value;
  const after = {
    get: shortened(got),
    'a scan': shortened(scanned[0]?.[1]),
    'a transaction': shortened(inTransaction),
  };
  worker.record({ story, key, before: met.value ? 'there' : missed, after });
}

function findInExpiry({ story, key, before, after }: ExpiryEntry): string[] {
  if (before === 'early') return [`${key} was gone before its time`];
  const wrong = Object.entries(after).filter(([, value]) => value !== stories[story].stays);
  const texts = wrong.map(([call, value]) => `${call} found ${JSON.stringify(value)}`);
  return wrong.length === 0 ? [] : [`after the time of ${key}, ${texts.join(', ')}`];
}
