/**
 * A store with default options fills a small disk: writes are refused, reads and deletes go on,
 * also after a restart, and what is deleted makes room for new values.
 */
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { open, type Themis } from '../../src/index.ts';
import { assert, codeOf, messageOf } from '../../src/runtime/base/index.ts';
import { type SweepResult, Tally } from './engine-sweeps.ts';
import { valueAt } from './large-state.ts';
import { type DiskKind, withSmallDisk } from './small-disk.ts';

const together = 16;
/** Values that are kept while disk space is freed behind the calls. */
const retryMs = 100;
const retriesMax = 600;

/** By size: in the log, or on devices. */
export type ValueKind = 'small' | 'large';

/** The length of a value, and how many values fit on each of the disks. */
const kinds = {
  small: { bytes: 9_000, least: 500 },
  large: { bytes: 750_000, least: 20 },
} as const satisfies Record<ValueKind, object>;

/** Calls `act` for each number, some together; throws the first refusal. */
async function each(
  name: string,
  numbers: readonly number[],
  act: (n: number) => Promise<unknown>,
): Promise<void> {
  const refusals: string[] = [];
  const refused = (n: number) => (error: unknown) =>
    refusals.push(`${name} ${n} of ${numbers.length}: ${codeOf(error)}: ${messageOf(error)}`);
  for (let from = 0; from < numbers.length; from += together) {
    const some = numbers.slice(from, from + together);
    await Promise.all(some.map((n) => act(n).catch(refused(n))));
  }
  assert(refusals.length === 0, `${refusals.length} calls were refused, first ${refusals[0]}`);
}

/** Writes until something is refused; returns the numbers of what was acknowledged. */
async function fill(db: Themis, value: (n: number) => string): Promise<readonly number[]> {
  const written: number[] = [];
  let isFull = false;
  const put = (n: number) =>
    db.put(`key ${n}`, value(n)).then(
      () => written.push(n),
      (error: unknown) => {
        const code = codeOf(error);
        assert(
          code === 'THEMIS_DISK_FULL',
          `a full disk says so, not ${code}: ${messageOf(error)}`,
        );
        isFull = true;
      },
    );
  for (let from = 0; !isFull; from += together) {
    await Promise.all(Array.from({ length: together }, (_, i) => put(from + i)));
  }
  return written;
}

/** Waits while the store frees space: deletes are compacted behind the calls. */
async function putPatiently(db: Themis, key: string, text: string): Promise<void> {
  for (let attempt = 0; ; attempt++) {
    const refusal = await db.put(key, text).then(
      () => null,
      (error: unknown) => error,
    );
    if (refusal === null) return;
    const why = `${key}: ${codeOf(refusal)}: ${messageOf(refusal)}`;
    assert(codeOf(refusal) === 'THEMIS_DISK_FULL', why);
    assert(attempt < retriesMax, `deleting made no room for ${why}`);
    await setTimeout(retryMs);
  }
}

async function assertIs(db: Themis, key: string, expected: string | undefined): Promise<void> {
  const found = await db.get(key);
  assert(found === expected, `${key} has ${found?.slice(0, 20)}, not ${expected?.slice(0, 20)}`);
}

/** Fills the disk at `mount`, deletes everything and writes half as much again. */
export async function fillAndEmpty(mount: string, kind: ValueKind = 'small'): Promise<void> {
  const { bytes, least } = kinds[kind];
  const value = (n: number): string => valueAt(n, bytes);
  const folder = join(mount, 'data');
  let db = await open(folder);
  const written = await fill(db, value);
  assert(written.length > least, `${written.length} values fit`);
  await db.close();
  db = await open(folder);
  await each('get', written, (n) => assertIs(db, `key ${n}`, value(n)));
  await each('del', written, (n) => db.del(`key ${n}`));
  const half = written.slice(0, written.length / 2);
  await each('put', half, (n) => putPatiently(db, `new ${n}`, value(n)));
  await assertIs(db, 'new 0', value(0));
  await assertIs(db, 'key 0', undefined);
  await db.close();
}

/** Sizes down to where btrfs has little space for its metadata. */
const disks: readonly (readonly [DiskKind, number, ValueKind])[] = [
  ['tmpfs', 64, 'small'],
  ['tmpfs', 200, 'small'],
  ['tmpfs', 200, 'large'],
  ['btrfs', 160, 'small'],
  ['btrfs', 200, 'small'],
  ['btrfs', 300, 'small'],
  ['btrfs', 300, 'large'],
  ['quota', 160, 'small'],
  ['quota', 200, 'large'],
  ['quota', 300, 'small'],
  ['quota', 300, 'large'],
];

export async function sweepEmptiedDisks(size: {
  readonly rounds: number;
  readonly progress?: (states: number) => void;
}): Promise<SweepResult> {
  const tally = new Tally(size);
  for (const [kind, mebibytes, values] of disks) {
    const name = `${values} values on ${kind} of ${mebibytes} MiB`;
    for (let round = 0; round < size.rounds; round++) {
      try {
        const isDone = await withSmallDisk(kind, mebibytes, (mount) => fillAndEmpty(mount, values));
        tally.count(isDone ? name : `${name}: not tried, it cannot be mounted`);
      } catch (error) {
        throw new RangeError(`${name}, round ${round}: ${messageOf(error)}`, { cause: error });
      }
    }
  }
  return tally.result();
}
