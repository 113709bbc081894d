/**
 * Every fault, and every pair of faults, in the real files of a store with a linked snapshot.
 *
 *   no wrong value     a read gives the newest value, or fails with THEMIS_RANGE_DAMAGED
 *   nothing destroyed  while keys are lost, every file that the store had is still there
 *   a passing error    costs nothing: once the disk reads again, all keys are back
 *   health matches     `failed`, with the ranges, exactly if a read has failed
 *   accept-loss        loses no key that was readable, and leaves a writable store
 *
 * The cases run in a child process, in which a preloaded library fails the reads of marked files.
 */
import { execFileSync } from 'node:child_process';
import { chmodSync, readdirSync, rmSync, statSync } from 'node:fs';
import { basename, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import * as assert from 'uvu/assert';
import { open, type Themis } from '../../src/index.ts';
import { codeOf, KiB, latin1, MiB, messageOf, must } from '../../src/runtime/base/index.ts';
import { nodeFileSystem } from '../../src/runtime/io/index.ts';
import { portableKernel } from '../../src/runtime/kernel/index.ts';
import { tableName, tablesIn } from '../../src/storage/tables/index.ts';
import { changeFile } from '../fixtures/table-damage.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { useTinyTables } from '../fixtures/tiny-tables.ts';
import type { SweepResult } from './engine-sweeps.ts';
import { copyOf, keyAt, valueAt } from './large-state.ts';

const targets = ['lower', 'upper', 'own', 'manifest', 'description', 'parity', 'log'] as const;
const harms = ['damaged', 'missing', 'unreadable'] as const;
type Target = (typeof targets)[number];
export type Fault = `${Target} ${(typeof harms)[number]}`;

/** Every fault alone, and with every fault of another file. */
export function allCases(): Fault[][] {
  const faultsOf = (target: Target) => harms.map((harm): Fault => `${target} ${harm}`);
  return targets.flatMap((target, at) => {
    const others = targets.slice(at + 1).flatMap(faultsOf);
    return faultsOf(target).flatMap((one) => [[one], ...others.map((other) => [one, other])]);
  });
}

/** Reads of a file with the sticky bit fail. */
const failingReads = `#define _GNU_SOURCE
#include <errno.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>
ssize_t pread64(int file, void* target, size_t length, off64_t at) {
  struct stat found;
  if (fstat(file, &found) == 0 && (found.st_mode & S_ISVTX)) return errno = EIO, -1;
  return syscall(SYS_pread64, file, target, length, at);
}
ssize_t pread(int file, void* target, size_t length, off_t at) {
  return pread64(file, target, length, at);
}`;

/** Needs Linux, `cc` and the addon. Returns one line for each case; throws if one has failed. */
export function runCases(cases: readonly Fault[][]): string[] {
  const library = join(temporaryFolder(), 'failing-reads.so');
  execFileSync('cc', ['-shared', '-fPIC', '-x', 'c', '-o', library, '-'], { input: failingReads });
  const command = [fileURLToPath(import.meta.url), JSON.stringify(cases)];
  const env = { ...process.env, LD_PRELOAD: library };
  const lines = execFileSync(process.execPath, command, { env, encoding: 'utf8' })
    .trim()
    .split('\n');
  assert.equal(
    lines.filter((line) => line.includes('FAILED')),
    [],
  );
  assert.is(lines.length, cases.length);
  return lines;
}

export function sweepFaultPairs(): SweepResult {
  const outcomes: Record<string, number> = {};
  const lines = runCases(allCases());
  for (const line of lines) {
    const outcome = /whole|refused/.exec(line)?.[0] ?? 'keys in doubt';
    outcomes[outcome] = (outcomes[outcome] ?? 0) + 1;
  }
  return { states: lines.length, outcomes };
}

export const keys = Array.from({ length: 700 }, (_, number) => keyAt(number));
export const options = { segmentBytes: 256 * KiB, snapshotLogBytes: 64 * MiB } as const;
const valueBytes = 4_000;

export interface SoundStore {
  readonly folder: string;
  readonly files: Readonly<Record<Target, string>>;
  /** The value of each key after each round of writes. */
  readonly rounds: readonly (readonly (string | undefined)[])[];
}

/**
 * `lower` has old values, `upper` replaces and deletes some of them, and the snapshot has both.
 * `own` is a later table. The log begins after the first records, and `log` is after the snapshot.
 */
export async function soundStore(): Promise<SoundStore> {
  for (let tries = 0; tries < 20; tries++) {
    const { folder, rounds } = await writeRounds();
    const files = filesOf(folder);
    if (files !== null) return { folder, rounds, files };
  }
  throw new Error('LevelDB has always compacted the table of the second round.');
}

async function writeRounds(): Promise<Omit<SoundStore, 'files'>> {
  const folder = join(temporaryFolder(), 'store');
  const db = await open(folder, options);
  const rounds: (string | undefined)[][] = [];
  const write = async (isWritten: (number: number) => boolean): Promise<void> => {
    const values = [...(rounds.at(-1) ?? [])];
    const numbers = [...keys.keys()].filter(isWritten);
    for (const number of numbers) {
      const isDeleted = rounds.length > 0 && number % 7 === 0;
      values[number] = isDeleted ? undefined : valueAt(number + 1_000 * rounds.length, valueBytes);
    }
    for (let first = 0; first < numbers.length; first += 20) {
      const operations = numbers.slice(first, first + 20).map((number) => {
        const [key, value] = [keyAt(number), values[number]];
        return value === undefined
          ? ({ type: 'del', key } as const)
          : ({ type: 'put', key, value } as const);
      });
      await db.batch(operations);
    }
    rounds.push(values);
  };
  await write(() => true);
  await db.compactRange('', '~');
  await write((number) => number >= 500 && number % 3 === 0);
  await db.takeSnapshot();
  await write((number) => number >= 300 && number % 2 === 0);
  await db.close();
  return { folder, rounds };
}

/** Null if LevelDB's thread has rewritten the table of the second round. */
function filesOf(folder: string): SoundStore['files'] | null {
  const named = (path: string, part: string) =>
    readdirSync(join(folder, path))
      .filter((name) => name.includes(part))
      .sort()
      .map((name) => join(path, name));
  const snapshot = must(named('snapshots', '.linked')[0], 'a linked snapshot');
  const live = tablesIn(nodeFileSystem(), join(folder, 'state'), portableKernel)?.live ?? [];
  const tables = live
    .toSorted((a, b) => a.number - b.number)
    .map((one) => `state/${tableName(one)}`);
  const shared = tables.filter((path) => statSync(join(folder, path)).nlink > 1);
  const second = live.find(({ first }) => latin1(first) === keyAt(501));
  const upper = shared.find((path) => second !== undefined && path.endsWith(tableName(second)));
  if (upper === undefined) return null;
  return {
    lower: must(shared[1], 'a table of the first round'),
    upper,
    own: must(
      tables.find((path) => !shared.includes(path)),
      'a table of the third round',
    ),
    manifest: must(named('state', 'MANIFEST')[0], 'a MANIFEST'),
    description: `${snapshot}/description`,
    parity: must(named(snapshot, '.parity')[0], 'parity'),
    log: must(named('log', '.wal').at(-2), 'a sealed segment'),
  };
}

/** The inodes of the files that hold data, by path. */
function inodesIn(folder: string): Map<string, number> {
  const paths = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  const held = paths.filter((path) => /\.(ldb|parity|suspect|wal)$|description$/.test(path));
  return new Map(held.map((path) => [path, statSync(join(folder, path)).ino]));
}

export function inject(folder: string, path: string, harm: string): void {
  if (harm === 'unreadable') chmodSync(join(folder, path), 0o1644);
  else if (harm === 'damaged') {
    changeFile(join(folder, path), (bytes) =>
      bytes.fill(0x55, bytes.length >> 2, bytes.length >> 1),
    );
  } else {
    // A table has a second name in the snapshot.
    const names = [...inodesIn(folder).keys()].filter((one) => basename(one) === basename(path));
    for (const name of new Set([path, ...(path.endsWith('.ldb') ? names : [])]))
      rmSync(join(folder, name));
  }
}

const lost = Symbol('lost');

async function readAll(db: Themis): Promise<(string | undefined | typeof lost)[]> {
  const asLost = (error: unknown): typeof lost => {
    if (codeOf(error) !== 'THEMIS_RANGE_DAMAGED') throw error;
    assert.match(messageOf(error), /from "key-\d+/);
    return lost;
  };
  return Promise.all(keys.map((key) => db.get(key).catch(asLost)));
}

/** Opens the store, and checks its reads, a write and health. Null if the open is refused. */
async function visit(folder: string, { rounds }: SoundStore, marks: string[]) {
  const expected = must(rounds.at(-1), 'a round');
  const db = await open(folder, options).catch((error: unknown) => {
    if (!/^THEMIS_(IO|SNAPSHOT_CORRUPT|LOG_CORRUPT|LOG_UNKNOWN)$/.test(codeOf(error) ?? ''))
      throw error;
    return null;
  });
  if (db === null) return null;
  try {
    const values = await readAll(db);
    const wrong = keys.filter((_, at) => values[at] !== lost && values[at] !== expected[at]);
    assert.is(wrong.join(), '', `wrong values: ${wrong.slice(0, 3)}`);
    const scanned = await db.iterator({ lt: 'mark' }).all().catch(codeOf);
    const entries = keys.flatMap((key, at) => (expected[at] ? [[key, expected[at]]] : []));
    const isWhole = JSON.stringify(scanned) === JSON.stringify(entries);
    assert.ok(
      isWhole || scanned === 'THEMIS_RANGE_DAMAGED',
      `a wrong scan: ${String(scanned).slice(0, 40)}`,
    );
    const { verdict, findings } = await db.health();
    assert.is(verdict === 'failed', !isWhole || values.includes(lost), `${verdict}: ${findings}`);
    if (verdict === 'failed') assert.match(findings.join(), /keys from "key-\d+.*accept-loss/);
    for (const mark of marks) assert.is(await db.get(mark).catch(() => mark), mark, 'a lost write');
    const mark = `mark-${marks.length}`;
    const refusal = await db.put(mark, mark).then(() => void marks.push(mark), codeOf);
    assert.ok(refusal === undefined || verdict === 'failed', `a write got ${refusal}`);
    return { values, isWhole: verdict !== 'failed' };
  } finally {
    await db.close();
  }
}

async function acceptLoss(
  folder: string,
  sound: SoundStore,
  before: readonly unknown[] | undefined,
) {
  const db = await open(folder, { ...options, recovery: 'accept-loss' });
  const values = await readAll(db).catch(async (error: unknown) => {
    await db.close();
    throw error;
  });
  const { damages } = (await db.info()).recovery;
  await db.put('later', 'value');
  await db.close();
  const newest = must(sound.rounds.at(-1), 'a round');
  // A log that is cut takes the store back in time.
  const isCut = damages.some((note) => /were discarded|continued after/.test(note));
  for (const [at, value] of values.entries()) {
    const mayBeAbsent = before === undefined || before[at] === lost;
    const isOlder = isCut && sound.rounds.some((round) => round[at] === value);
    const isRight = value === newest[at] || (mayBeAbsent && value === undefined) || isOlder;
    assert.ok(isRight, `${keys[at]} after accept-loss: ${damages}`);
    assert.ok(value === newest[at] || damages.length > 0, 'the loss is reported');
  }
  const again = await open(folder, options);
  try {
    assert.is(await again.get('later'), 'value');
    assert.ok(
      (await readAll(again)).every((value, at) => value === values[at]),
      'it stays so',
    );
  } finally {
    await again.close();
  }
}

/** Returns the outcome of the first open. */
async function runCase(
  sound: SoundStore,
  faults: readonly Fault[],
  folder: string,
): Promise<string> {
  const planned = faults.map((fault) => fault.split(' ') as [Target, string]);
  for (const [target, harm] of planned) inject(folder, sound.files[target], harm);
  const [inodes, marks] = [inodesIn(folder), [] as string[]];
  const first = await visit(folder, sound, marks);
  const isPassing = planned.some(([, harm]) => harm === 'unreadable');
  if (first?.isWhole !== true) {
    assert.ok(faults.length > 1 || first === null, 'a single fault costs no key');
    assert.ok(faults.length > 1 || isPassing, 'a single fault refuses no open');
    const kept = new Set(inodesIn(folder).values());
    assert.equal(
      [...inodes].filter(([path, inode]) => !kept.has(inode) && !path.startsWith('state/')),
      [],
    );
  }
  execFileSync('chmod', ['-R', '-t', folder]);
  const second = await visit(folder, sound, marks);
  if (isPassing || first?.isWhole === true) assert.ok(second?.isWhole, 'the second open is whole');
  else if (second?.isWhole !== true) await acceptLoss(folder, sound, second?.values);
  if (first === null) return 'refused';
  const count = first.values.filter((value) => value === lost).length;
  return first.isWhole ? 'whole' : `${count} of ${keys.length} keys in doubt`;
}

if (relative(process.argv[1] ?? '', fileURLToPath(import.meta.url)) === '') {
  useTinyTables({ writeBufferBytes: 512 * KiB, fileBytes: 256 * KiB });
  const sound = await soundStore();
  for (const faults of JSON.parse(process.argv[2] ?? '') as Fault[][]) {
    const folder = copyOf(sound.folder);
    const failed = (error: unknown) => `FAILED ${messageOf(error).replaceAll('\n', ' ')}`;
    console.log(`${faults.join(', ')}: ${await runCase(sound, faults, folder).catch(failed)}`);
    rmSync(folder, { recursive: true });
  }
}
