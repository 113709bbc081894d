/**
 * Clients move records within an index, and page through that index without a snapshot. Each page
 * must show one point in time between its call and its answer, and begin at its cursor.
 */
import { typed } from '../../../modules/collection/index.ts';
import { must } from '../../../runtime/base/index.ts';
import { machineMs } from '../../../runtime/io/index.ts';
import { drawBetween } from './draws.ts';
import { KeyRecorder } from './key-recorder.ts';
import {
  allRanks,
  findMalformedPages,
  findWrongPages,
  groupCount,
  type PageEntry,
  type RankedItem,
  rankChanges,
  ranksOfGroup,
} from './page-history.ts';
import { shuffled } from './reads.ts';
import { timed, type Workload, type WorkloadContext, type WorkloadWorker } from './workload.ts';

type RankedItems = Awaited<ReturnType<typeof openRanked>>;

/** Records are replaced periodically, which bounds the history of each rank. */
const generationsOfPeriod = 15;
const recordsOfGroup = 4;
const [limitMin, limitMax] = [2, 8];

/** Each set of options takes another path: a join, a scan and a read, a snapshot of its own. */
const pageOptions = {
  'a page': () => ({}),
  'a page with a signal': () => ({ signal: new AbortController().signal }),
  'a page with a filter': () => ({ filter: () => true }),
};
/** A join gives up beside a write, and leaves the page to a scan. So it gets two turns. */
const turns = ['a page', 'a page with a signal', 'a page', 'a page with a filter'] as const;

export const pages: Workload<PageEntry> = {
  workers: 1,
  pauseMsMax: 300,
  needs: [
    { what: 'moves of records', needed: 8, counts: ({ kind }) => kind === 'done' },
    ...Object.keys(pageOptions).map((call) => ({
      what: `cursors given to ${call}`,
      needed: 2,
      counts: (one: PageEntry) => one.kind === 'page' && one.call === call && one.after !== null,
    })),
  ],
  open(worker) {
    const history = new KeyRecorder(`${worker.number}`, worker.record);
    let items: RankedItems | null = null;
    let count = 0;
    return async () => {
      if (items === null) {
        const opened = await timed(worker, () => openRanked(worker));
        if (opened.kind !== 'done') return;
        items = opened.value;
      }
      const period = Math.floor(worker.generation() / generationsOfPeriod);
      const step = { worker, items, history, period, count: count++ };
      const move = timed(worker, () => moveGroup(step));
      // The pages either race with the write, or follow its acknowledgement.
      if (worker.random.chance(0.5)) await move;
      await Promise.all([move, timed(worker, () => readPages(step))]);
    };
  },
  findEarly: findMalformedPages,
  judge: async (entries) => findWrongPages(entries),
};

interface PagingStep {
  readonly worker: WorkloadWorker<PageEntry>;
  readonly items: RankedItems;
  readonly history: KeyRecorder;
  readonly period: number;
  /** The worker's earlier steps. */
  readonly count: number;
}

/** The name begins with that of the run's other collection, so `collectionPrefixes` covers it. */
function openRanked({ db, name }: WorkloadContext) {
  return db.collection(`${name}-pages`, {
    schema: typed<RankedItem>(),
    key: ['period', 'id'],
    indexes: { byRank: ['period', 'rank'] },
  });
}

/** Gives all records of the client's group new ranks, in one write. */
function moveGroup({ worker, items, history, period, count }: PagingStep): Promise<unknown> {
  const group = worker.seat % groupCount;
  const stamp = `${worker.number}.${count}`;
  const records = shuffled(ranksOfGroup(group), worker.random)
    .slice(0, recordsOfGroup)
    .map((rank, at) => ({ period, id: group * recordsOfGroup + at, rank, stamp }));
  return history.write(rankChanges(period, group, records), () => items.putMany(records));
}

async function readPages({ worker, items, period, count }: PagingStep): Promise<void> {
  const { random, seat } = worker;
  const call = must(turns[(seat + count) % turns.length], 'it is an index');
  const reverse = random.chance(0.5);
  const limit = drawBetween(random, limitMin, limitMax);
  let after: RankedItem | null = null;
  let cursor: string | undefined;
  // The bound ends the loop if a wrong cursor leads in a circle.
  for (let left = allRanks.length; left > 0; left--) {
    const query = { prefix: [period] as const, reverse, limit, cursor, ...pageOptions[call]() };
    const startMs = machineMs();
    const page = await items.by('byRank').page(query);
    const answer = { endMs: machineMs(), records: page.records, hasCursor: Boolean(page.cursor) };
    worker.record({ kind: 'page', call, startMs, period, reverse, limit, after, ...answer });
    after = page.records.at(-1) ?? null;
    cursor = page.cursor;
    if (cursor === undefined || after === null) return;
  }
}
