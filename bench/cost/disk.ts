/** Workload `disk` of the suite `cost`: the size of closed stores and backups that hold little. */
import path from 'node:path';
import { ClassicLevel } from 'classic-level';
import { open } from '../../src/index.ts';
import { MiB } from '../../src/runtime/base/index.ts';
import { diskBytes, figure, inFolder, type Verdict } from '../harness/index.ts';

interface WrittenStore {
  put(key: string, value: string): Promise<void>;
  batch(puts: { type: 'put'; key: string; value: string }[]): Promise<void>;
}

interface DiskCase {
  readonly check: string;
  readonly limitMiB: number;
  readonly write: (store: WrittenStore) => Promise<void>;
  /** What Themis does after the writes. With `backup`, the backup is measured. */
  readonly finish: 'nothing' | 'drop history' | 'backup';
}

async function overwriteOneKey(store: WrittenStore): Promise<void> {
  for (let count = 0; count < 3_000; count++) await store.put('visits', `${count}`);
}

async function writeRecords(store: WrittenStore): Promise<void> {
  for (let first = 0; first < 100_000; first += 1_000) {
    const puts = Array.from({ length: 1_000 }, (_, at) => {
      const id = first + at;
      const value = JSON.stringify({ name: `City ${id}`, country: 'DE', population: 7 * id });
      return { type: 'put', key: `city:${id}`, value } as const;
    });
    await store.batch(puts);
  }
}

/** 800 MB of log over 1 MB of data. A log is kept whole, and plain, up to 512 MiB. */
async function overwriteRecords(store: WrittenStore): Promise<void> {
  const note = 'The order was packed, and left the warehouse on time. '.repeat(18);
  for (let version = 0; version < 800; version++) {
    const puts = Array.from({ length: 1_000 }, (_, id) => {
      return { type: 'put', key: `order:${id}`, value: JSON.stringify({ version, note }) } as const;
    });
    await store.batch(puts);
  }
}

/** 1,000 JSON documents of about 100 kB. */
async function writeDocuments(store: WrittenStore): Promise<void> {
  const line = (id: number) => {
    return { id, status: 'delivered', currency: 'EUR', cents: (37 * id) % 9_000, note: 'no note' };
  };
  for (let report = 0; report < 1_000; report++) {
    const lines = Array.from({ length: 1_200 }, (_, at) => line(1_200 * report + at));
    await store.put(`report:${report}`, JSON.stringify(lines));
  }
}

const cases: readonly DiskCase[] = [
  { check: 'one key after 3,000 puts', limitMiB: 48, write: overwriteOneKey, finish: 'nothing' },
  {
    check: 'the same without history',
    limitMiB: 4,
    write: overwriteOneKey,
    finish: 'drop history',
  },
  {
    check: 'history of 800 MB of overwrites',
    limitMiB: 320,
    write: overwriteRecords,
    finish: 'nothing',
  },
  { check: 'backup of 100,000 records', limitMiB: 8, write: writeRecords, finish: 'backup' },
  { check: '100 MB of JSON documents', limitMiB: 90, write: writeDocuments, finish: 'nothing' },
];

/** The peer's figure is its store after a compaction. */
export async function measureDisk(parent: string): Promise<Verdict[]> {
  const verdicts: Verdict[] = [];
  for (const one of cases) {
    const own = (await inFolder(parent, (folder) => ownBytes(one, folder))) / MiB;
    const peer = (await inFolder(parent, (folder) => peerBytes(one, folder))) / MiB;
    const { check, limitMiB } = one;
    const measured = `${figure(own)} MiB; classic-level ${figure(peer)} MiB`;
    if (own < limitMiB) verdicts.push({ grade: 'PASS', check, measured, advice: '' });
    else verdicts.push({ grade: 'WARN', check, measured, advice: `The limit is ${limitMiB} MiB.` });
  }
  return verdicts;
}

async function ownBytes({ write, finish }: DiskCase, folder: string): Promise<number> {
  const [store, backup] = [path.join(folder, 'store'), path.join(folder, 'backup')];
  const db = await open(store);
  await write(db);
  if (finish === 'drop history') await db.compactRange({ history: 'drop' });
  if (finish === 'backup') await db.backup(backup);
  await db.close();
  return diskBytes(finish === 'backup' ? backup : store);
}

async function peerBytes({ write }: DiskCase, folder: string): Promise<number> {
  const level = new ClassicLevel(folder);
  await write(level);
  await level.compactRange('a', 'z');
  await level.close();
  return diskBytes(folder);
}
