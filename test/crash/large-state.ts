/** A store whose state is large: it has several tables, and its snapshots are links to them. */
import { execFileSync } from 'node:child_process';
import { createCipheriv } from 'node:crypto';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { open, type Themis, type ThemisOptions } from '../../src/index.ts';
import { StoreRest } from '../../src/store/core/upkeep/store-rest.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';

const valueBytes = 2_000;
const batchRecords = 500;
const noise = createCipheriv('aes-128-ctr', Buffer.alloc(16), Buffer.alloc(16))
  .update(Buffer.alloc(1 << 20))
  .toString('base64');

export const keyAt = (number: number): string => `key-${String(number).padStart(7, '0')}`;

/** No block of LevelDB has the same text twice, so it does not compress. */
export function valueAt(number: number, bytes = valueBytes): string {
  const at = (number * 7_919) % (noise.length - bytes);
  return `${number} ${noise.slice(at, at + bytes)}`;
}

export async function load(db: Themis, from: number, to: number): Promise<void> {
  for (let first = from; first < to; first += batchRecords) {
    const numbers = Array.from({ length: Math.min(batchRecords, to - first) }, (_, i) => first + i);
    await db.batch(numbers.map((one) => ({ type: 'put', key: keyAt(one), value: valueAt(one) })));
  }
}

/** Records of `largeStore`: 20 MB before its snapshot, and 2 MB after. */
export const records = 11_000;

/** A closed store. Its log begins after its first records, so it cannot stand in for a table. */
export async function largeStore(options: ThemisOptions = {}): Promise<string> {
  const folder = join(temporaryFolder(), 'store');
  const db = await open(folder, { segmentBytes: 4 << 20, snapshotLogBytes: 4 << 20, ...options });
  await load(db, 0, records - 1_000);
  await db.compactRange('', '~');
  await db.takeSnapshot();
  await load(db, records - 1_000, records);
  await closeWithLog(db);
  return folder;
}

/** Closes a store as if the close had missed its deadline: log and snapshot stay as they are. */
export async function closeWithLog(db: { close(): Promise<void> }): Promise<void> {
  const { beforeClose } = StoreRest.prototype;
  StoreRest.prototype.beforeClose = async () => undefined;
  try {
    await db.close();
  } finally {
    StoreRest.prototype.beforeClose = beforeClose;
  }
}

/** Keeps hard links. */
export function copyOf(folder: string): string {
  const copy = join(temporaryFolder(), 'copy');
  execFileSync('cp', ['-a', '--sparse=always', folder, copy]);
  return copy;
}

/** The ways to read everything; each throws at a missing or wrong value. */
export const readers: Record<string, (db: Themis, count: number) => Promise<void>> = {
  iterator: async (db, count) => {
    let number = 0;
    for await (const [key, value] of db.iterator()) {
      if (key !== keyAt(number) || value !== valueAt(number))
        throw new RangeError(`${key} is wrong`);
      number++;
    }
    if (number !== count) throw new RangeError(`${number} of ${count} records`);
  },
  reverse: async (db, count) => {
    const found = await db.iterator({ reverse: true }).all();
    const isRight = ([key, value]: [string, string], at: number): boolean =>
      key === keyAt(count - 1 - at) && value === valueAt(count - 1 - at);
    if (found.length !== count || !found.every(isRight)) throw new RangeError('a record is wrong');
  },
  get: async (db, count) => {
    const check = async (number: number): Promise<void> => {
      if ((await db.get(keyAt(number))) !== valueAt(number))
        throw new RangeError(`${number} is wrong`);
    };
    for (let first = 0; first < count; first += 100) {
      await Promise.all(Array.from({ length: 100 }, (_, i) => check(first + i)));
    }
  },
};

/** Resolves with the health at the end of the audit's pass. */
export async function audited(db: Themis): ReturnType<Themis['health']> {
  for (;;) {
    const health = await db.health();
    if (health.audit?.isRunning !== true) return health;
    await setTimeout(20);
  }
}
