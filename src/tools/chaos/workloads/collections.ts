/**
 * Clients write shared records of one collection, and build a further index meanwhile. Each read
 * must fit the history of the writes, each index must agree with the records, no two records may
 * share a unique field, and no two conditional writes may replace the same record.
 */
import { quotedKey } from '../../../api/level/index.ts';
import { typed, UntypedCollection } from '../../../modules/collection/index.ts';
import { KiB, must } from '../../../runtime/base/index.ts';
import { machineMs } from '../../../runtime/io/index.ts';
import { findWrongKeys, type KeyEvent, writtenKeys } from '../../checker/index.ts';
import { drawBetween, drawExpiresMs, drawOne, drawValue } from './draws.ts';
import { KeyRecorder, keyChange, shortened, sightings, timedRead } from './key-recorder.ts';
import { timed, type Workload, type WorkloadContext, type WorkloadWorker } from './workload.ts';

interface ChaosItem {
  /** Unique for each write. */
  readonly stamp: string;
  readonly period: number;
  readonly id: number;
  readonly handle: string;
  readonly rank: number;
  readonly tags: readonly number[];
  /** A copy of the record's expiry; 0 for never. */
  readonly expiresMs: number;
  readonly body: string;
}

type CollectionEntry =
  | { readonly kind: 'event'; readonly event: KeyEvent }
  | { readonly kind: 'met'; readonly what: keyof typeof needs }
  /** A conditional write has replaced the record with this stamp. */
  | { readonly kind: 'replaced'; readonly stamp: string }
  | { readonly kind: 'violation'; readonly text: string };

type ChaosItems = Awaited<ReturnType<typeof openItems>>;

const needs = {
  'writes of several records': 3,
  'updates of a record that expires': 1,
  'deletions of a record': 1,
  'refusals by a unique index': 1,
  'queries of all indexes': 3,
};
const indexes = {
  byHandle: { fields: ['period', 'handle'], unique: true },
  byTag: ['period', 'tags'],
} as const;
const laterIndexes = { ...indexes, byRank: ['period', 'rank'] } as const;
/** Records are replaced periodically, which bounds the history of each. */
const generationsOfPeriod = 15;
const idsOfPeriod = 48;
const putRecordsMax = 16;
const bodyBytesMax = 64 * KiB;
const tagNames = [0, 1, 2, 3];
/** The first client builds the further index at this step. */
const buildStep = 2;

export const collections: Workload<CollectionEntry> = {
  workers: 1,
  pauseMsMax: 200,
  needs: Object.entries(needs).map(([what, needed]) => {
    return { what, needed, counts: (one) => one.kind === 'met' && one.what === what };
  }),
  open(worker) {
    let client: ItemClient | null = null;
    let count = 0;
    return async () => {
      await timed(worker, async () => {
        client ??= new ItemClient(worker, await openItems(worker));
        const isBuilding = worker.seat === 0 && count++ === buildStep;
        await (isBuilding ? openItems(worker, laterIndexes) : client.step());
      });
    };
  },
  findEarly: findInEntries,
  async judge(entries, ending) {
    const items = await openItems(ending, laterIndexes);
    const events = entries.flatMap((one) => (one.kind === 'event' ? one.event : []));
    const last = await lastReads(items, writtenKeys(events));
    const invalid: string[] = [];
    const stored = must(await UntypedCollection.find(ending.db, ending.name, {}), 'it is open');
    const checks = await stored.check({
      repairs: false,
      onInvalid: (key, why) => invalid.push(`the record ${quotedKey(key)} ${why}`),
    });
    const wrongIndexes = checks
      .filter(({ missing, stale }) => missing + stale > 0)
      .map((one) => `${one.index} lacks ${one.missing} entries, and has ${one.stale} of no record`);
    const wrongRecords = findWrongKeys([...events, ...last], ending.nodesClock);
    return [
      ...findInEntries(entries),
      ...wrongRecords,
      ...invalid,
      ...wrongIndexes,
      ...(await findInExpiries(ending)),
    ];
  },
};

/** The prefixes of all keys of the run's collections. */
export function collectionPrefixes(name: string): string[] {
  return [`!$${name}`, `!$!${name}`];
}

function openItems({ db, name }: WorkloadContext, wanted: typeof indexes = indexes) {
  return db.collection(name, {
    schema: typed<ChaosItem>(),
    key: ['period', 'id'],
    indexes: wanted,
  });
}

class ItemClient {
  readonly #worker: WorkloadWorker<CollectionEntry>;
  readonly #items: ChaosItems;
  readonly #history: KeyRecorder;
  /** The records that this client has last written or read. */
  #known: readonly ChaosItem[] = [];
  #steps = 0;
  #stamps = 0;

  constructor(worker: WorkloadWorker<CollectionEntry>, items: ChaosItems) {
    this.#worker = worker;
    this.#items = items;
    const record = (event: KeyEvent) => worker.record({ kind: 'event', event });
    this.#history = new KeyRecorder(`${worker.number}`, record);
  }

  /** The calls take turns, so that a short run has each of them. */
  async step(): Promise<void> {
    const { random, seat } = this.#worker;
    const step = this.#steps++;
    if (step % 4 === 0 || this.#known.length === 0) return this.#putMany(step % 8 === 0);
    if (step % 4 === 3) return this.#query();
    const lasting = this.#known.filter((one) => this.#isAlive(one));
    const item = drawOne(random, lasting.length > 0 ? lasting : this.#known);
    if (step % 4 === 1) return this.#update(item);
    const turn = (seat + Math.floor(step / 4)) % 3;
    if (turn === 0) return this.#replace(item);
    return turn === 1 ? this.#claimHandle(item) : this.#delete(item);
  }

  async #putMany(expires: boolean): Promise<void> {
    const { random, db } = this.#worker;
    const length = drawBetween(random, 2, putRecordsMax);
    const period = this.#period;
    const expiresMs = expires ? drawExpiresMs(this.#worker) : 0;
    const records = Array.from({ length }, () => {
      return this.#drawn({ period, id: random.below(idsOfPeriod), expiresMs }, length);
    });
    const options = { expiresMs: expiresMs || undefined };
    const put = drawOne(random, [
      () => this.#items.putMany(records, options),
      () => db.transaction((tx) => tx.in(this.#items).putMany(records, options)),
    ]);
    await this.#history.write(records.map(changeTo), put);
    this.#known = records;
    this.#met('writes of several records');
  }

  async #update({ period, id }: ChaosItem): Promise<void> {
    let stamp = '';
    // A last run that finds no record does not call the function, so it begins a run itself.
    const updated = await this.#history.inRuns(async (beginRun) => {
      const result = await this.#items.update([period, id], (old) => {
        const next = this.#drawn(old);
        stamp = old.stamp;
        beginRun()([changeTo(next)]);
        return next;
      });
      if (result === undefined) beginRun();
      return result;
    });
    if (updated === undefined) return;
    this.#worker.record({ kind: 'replaced', stamp });
    if (updated.expiresMs !== 0) this.#met('updates of a record that expires');
    await this.#history.read('getEntry', () => entrySighting(this.#items, updated));
  }

  /** Two puts at once name the same version. */
  async #replace({ period, id }: ChaosItem): Promise<void> {
    const { record, version } = await this.#items.getEntry([period, id]);
    if (record === undefined) return;
    const put = async (): Promise<void> => {
      const next = this.#drawn({ period, id, expiresMs: 0 });
      const write = () => this.#items.put(next, { ifVersion: version });
      await this.#history.write([changeTo(next)], write);
      this.#worker.record({ kind: 'replaced', stamp: record.stamp });
    };
    await Promise.all([timed(this.#worker, put), timed(this.#worker, put)]);
  }

  /** Two new records at once want the same handle. No later write replaces them. */
  async #claimHandle({ period }: ChaosItem): Promise<void> {
    const { random, record } = this.#worker;
    const handle = this.#nextStamp();
    const claim = () => {
      const id = idsOfPeriod + random.u32();
      const next = { ...this.#drawn({ period, id, expiresMs: 0 }), handle };
      const put = () => this.#history.write([changeTo(next)], () => this.#items.put(next));
      return timed(this.#worker, put);
    };
    const calls = await Promise.all([claim(), claim()]);
    if (calls.every(({ kind }) => kind === 'done')) {
      record({ kind: 'violation', text: `two records have the unique handle ${handle}` });
    } else if (calls.some((one) => 'code' in one && one.code === 'THEMIS_UNIQUE_CONFLICT')) {
      this.#met('refusals by a unique index');
    }
  }

  async #delete(item: ChaosItem): Promise<void> {
    const del = () => this.#items.del([item.period, item.id]);
    const wasThere = await this.#history.write([keyChange(nameOfItem(item))], del);
    if (wasThere) this.#met('deletions of a record');
  }

  /** Reads the records by their keys and by each index, at one snapshot. */
  async #query(): Promise<void> {
    const { db, random, record } = this.#worker;
    const period = this.#period;
    const tag = drawOne(random, tagNames);
    await this.#history.read('a query', async () => {
      await using snapshot = db.snapshot();
      const options = { snapshot, reverse: random.chance(0.5) };
      const limit = drawBetween(random, idsOfPeriod / 8, idsOfPeriod);
      const paged = async (cursor?: string): Promise<ChaosItem[]> => {
        const index = this.#items.by('byHandle');
        const page = await index.page({ ...options, prefix: [period], limit, cursor });
        return [...page.records, ...(page.cursor === undefined ? [] : await paged(page.cursor))];
      };
      const [all, byHandle, byTag] = await Promise.all([
        Array.fromAsync(this.#items.values({ ...options, prefix: [period] })),
        paged(),
        Array.fromAsync(this.#items.by('byTag').values({ ...options, prefix: [period, tag] })),
      ]);
      // A snapshot does not stop the clock.
      const expired = new Set([...all, ...byHandle, ...byTag].filter((one) => !this.#isAlive(one)));
      const gone = new Set(Array.from(expired, ({ stamp }) => stamp));
      const compare = (index: string, ...lists: readonly ChaosItem[][]): void => {
        const [found, expected] = lists.map((list) => {
          return `${list.flatMap(({ stamp }) => (gone.has(stamp) ? [] : stamp)).sort()}`;
        });
        const text = `${index} gives the records [${found}], and a scan [${expected}]`;
        if (found !== expected) record({ kind: 'violation', text });
      };
      const tagged = all.filter(({ tags }) => tags.includes(tag));
      compare('byHandle', byHandle, all);
      compare('byTag', byTag, tagged);
      if (all.length > 0) this.#met('queries of all indexes');
      const names = Array.from({ length: idsOfPeriod }, (_, id) => nameOfItem({ period, id }));
      return sightings(names, textsByName(all));
    });
  }

  get #period(): number {
    return Math.floor(this.#worker.generation() / generationsOfPeriod);
  }

  #isAlive({ expiresMs }: ChaosItem): boolean {
    const { offsetMs, errorMs } = this.#worker.nodesClock;
    return expiresMs === 0 || expiresMs > machineMs() + offsetMs + errorMs;
  }

  /** One of `count` records of a write. */
  #drawn(kept: Pick<ChaosItem, 'period' | 'id' | 'expiresMs'>, count = 1): ChaosItem {
    const { random } = this.#worker;
    const stamp = this.#nextStamp();
    return {
      stamp,
      period: kept.period,
      id: kept.id,
      handle: stamp,
      rank: random.below(idsOfPeriod),
      tags: tagNames.filter(() => random.chance(0.5)),
      expiresMs: kept.expiresMs,
      body: drawValue(random, bodyBytesMax / count),
    };
  }

  #nextStamp(): string {
    return `${this.#worker.number}.${this.#stamps++}`;
  }

  #met(what: keyof typeof needs): void {
    this.#worker.record({ kind: 'met', what });
  }
}

function findInEntries(entries: readonly CollectionEntry[]): string[] {
  const replaced = entries.filter((one) => one.kind === 'replaced');
  const twice = [...Map.groupBy(replaced, ({ stamp }) => stamp)].filter(
    ([, all]) => all.length > 1,
  );
  return [
    ...entries.flatMap((one) => (one.kind === 'violation' ? one.text : [])),
    ...twice.map(([stamp]) => `two conditional writes replaced the record ${stamp}`),
  ];
}

/** An index with one entry for each record must have the same expiries as the records. */
async function findInExpiries({ db, name, nodesClock }: WorkloadContext): Promise<string[]> {
  const expiriesIn = async (prefix: string): Promise<number[]> => {
    const keyEncoding = 'buffer';
    const expiries: number[] = [];
    for await (const key of db.keys({ prefix, keyEncoding }))
      expiries.push((await db.getEntry(key, { keyEncoding }))?.expiresMs ?? 0);
    return expiries;
  };
  const names = ['byHandle', 'byRank'];
  // In a cluster, the stored name of an index has a suffix.
  const lists = await Promise.all(
    [`!$${name}!`, ...names.map((one) => `!$${name}$${one}`)].map(expiriesIn),
  );
  const nowMs = machineMs() + nodesClock.offsetMs + nodesClock.errorMs;
  const [ofRecords, ...ofIndexes] = lists.map((all) => `${all.filter((ms) => ms > nowMs).sort()}`);
  const wrong = names.filter((_, at) => ofIndexes[at] !== ofRecords);
  return wrong.map((index) => `entries of ${index} do not expire with their records`);
}

async function lastReads(items: ChaosItems, names: readonly string[]): Promise<KeyEvent[]> {
  let all: ChaosItem[] = [];
  const scan = await timedRead('the last scan', async () => {
    all = await Array.fromAsync(items.values());
    return sightings(names, textsByName(all));
  });
  const reads = [scan];
  for (const item of all) reads.push(await timedRead('getEntry', () => entrySighting(items, item)));
  return reads;
}

async function entrySighting(items: ChaosItems, item: ChaosItem) {
  const { record, expiresMs = null } = await items.getEntry([item.period, item.id]);
  return [[nameOfItem(item), shortened(record && JSON.stringify(record)), expiresMs] as const];
}

function nameOfItem({ period, id }: Pick<ChaosItem, 'period' | 'id'>): string {
  return `record ${period}/${id}`;
}

function textsByName(items: readonly ChaosItem[]): Map<string, string> {
  return new Map(items.map((item) => [nameOfItem(item), JSON.stringify(item)]));
}

function changeTo(item: ChaosItem) {
  const lifetime = { expiresMs: item.expiresMs || undefined };
  return keyChange(nameOfItem(item), JSON.stringify(item), lifetime);
}
