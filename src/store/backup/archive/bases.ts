/**
 * Bases: the whole state at the moment that ends a segment. The descriptor is written last.
 *
 *   bases/<segment>-<time in ms>   in an envelope: JSON, BaseDescriptor
 *   parts/<segment>-<index>        in an envelope: one command, with ascending keys
 *
 * While the state is unchanged, a new descriptor names the parts of the previous base.
 */

import { type CommandOperation, nameOf } from '../../../protocols/transaction/index.ts';
import { inParallel, isThemisError, must, ThemisError } from '../../../runtime/base/index.ts';
import { partialFolder } from '../../../runtime/io/index.ts';
import type { Lineage } from '../lineage.ts';
import { type ArchiveObjects, nullIfCorrupt } from './archive-objects.ts';
import type { LackingValues } from './lacking-values.ts';
import {
  identityOfManifest,
  largeAtOnce,
  listNotes,
  listValueParts,
  manifestIn,
  noteNameOf,
  readValue,
  referenceOf,
  valueNameOf,
} from './large-values.ts';
import {
  type ArchiveSegment,
  type BaseName,
  digitsOf,
  segmentName,
  segmentNumbers,
} from './segments.ts';
import {
  MomentHash,
  readRun,
  type SortedRun,
  type StoredSortedRun,
  writeRun,
} from './sorted-runs.ts';
import type { HeldCut } from './store-cuts.ts';
import type { ReusedValue } from './value-scrub.ts';

export interface BaseDescriptor extends BaseName {
  /** The fingerprint of its segment. */
  readonly fingerprint: string;
  readonly chainBytes: number;
  /** See Timeline. */
  readonly ageMs?: number | undefined;
  readonly run: StoredSortedRun;
  /** See MomentHash. */
  readonly hash: string;
  /** Absent if it was not recorded; see `lineageAt`. */
  readonly lineage?: Lineage | undefined;
}

export function lossOf({ lineage }: BaseDescriptor): string | null {
  return lineage?.loss ?? null;
}

const removalsAtOnce = 8;

export function baseObjectName({ segment, timeMs }: BaseName): string {
  return `bases/${digitsOf(segment)}-${timeMs}`;
}

/** Oldest first. */
export async function listBases({ store }: ArchiveObjects): Promise<BaseName[]> {
  return (await store.list('bases')).flatMap((name) => {
    const [, segment, timeMs] = /^(\d{12})-(\d{1,15})$/.exec(name) ?? [];
    return segment === undefined ? [] : [{ segment: Number(segment), timeMs: Number(timeMs) }];
  });
}

/** Throws THEMIS_ARCHIVE_CORRUPT. */
export async function readBase(archive: ArchiveObjects, name: BaseName): Promise<BaseDescriptor> {
  return JSON.parse((await archive.read(baseObjectName(name))).contents.toString());
}

/** The first part of a base that is not among the names in the folder `parts`. */
export function missingPart({ run }: BaseDescriptor, listed: ReadonlySet<string>): string | null {
  const names = run.firstKeys.map((_, at) => `${run.name}-${at}`);
  return names.find((name) => !listed.has(name.slice('parts/'.length))) ?? null;
}

/**
 * Whether retention has removed this base since it was listed, and with it the log that follows it.
 */
export async function hasExpired(archive: ArchiveObjects, base: BaseName): Promise<boolean> {
  const [oldest] = await listBases(archive);
  return oldest !== undefined && oldest.segment > base.segment;
}

/**
 * Explains a failed read that began at `base`: an expired object or an unmounted drive is no
 * damage.
 */
export async function causeOfFailure(
  archive: ArchiveObjects,
  base: BaseName,
  error: unknown,
): Promise<unknown> {
  if (!isThemisError(error, 'THEMIS_ARCHIVE_CORRUPT')) return error;
  await archive.requirePresent();
  if (!(await hasExpired(archive, base))) return error;
  const message =
    `The retention of the archive ${archive.location} removed the restore point during the read. ` +
    'Choose a later one; for a long read, raise the retention or stop the store first.';
  return new ThemisError('THEMIS_ARCHIVE_SPAN', message);
}

export interface WrittenBase {
  readonly base: BaseDescriptor;
  /** Its large values that earlier bases or segments have copied. */
  readonly reused: ReusedValue[];
}

/** `held` is the last moment of `segment`. Large values that the chain has are not copied again. */
export async function writeBase(
  archive: ArchiveObjects,
  held: HeldCut,
  last: ArchiveSegment,
  lacking: LackingValues,
): Promise<WrittenBase> {
  const { number, header } = last;
  const { timeMs, chain } = header;
  const copies = new Map<string, { readonly from: ArchiveObjects; readonly segment: number }>();
  // The branch that a recovered store has left may have a value that the store has lost.
  const others = archive === archive.main ? [] : [archive.main, ...(await archive.laterBranches())];
  for (const from of [...others.filter(({ name }) => name !== archive.name), archive]) {
    for (const { identity, segment, index } of await listValueParts(from)) {
      if (index === 0) copies.set(identity, { from, segment });
    }
  }
  const whole = [...copies].flatMap(([identity, { from, segment }]) => {
    return from === archive ? [{ identity, segment }] : [];
  });
  // A lacking value keeps its name, so that one later copy repairs every moment that refers to it.
  const named = [...(await listNotes(archive)), ...whole];
  const inChain = named.filter(({ segment }) => segment >= chain);
  const known = new Map(inChain.map(({ identity, segment }) => [identity, segment]));
  const hash = new MomentHash(timeMs);
  const reused: ReusedValue[] = [];
  const archived = async (operation: CommandOperation): Promise<CommandOperation> => {
    if (operation.type !== 'blob') return operation;
    const identity = identityOfManifest(operation.value);
    const segment = known.get(identity);
    const value = referenceOf(segment ?? number, operation.value);
    if (segment === undefined) {
      const copy = copies.get(identity);
      const earlier =
        copy &&
        (() => readValue(copy.from, valueNameOf(referenceOf(copy.segment, operation.value))));
      await lacking.copy(archive, held, { key: operation.key, value }, earlier);
    } else reused.push({ key: nameOf(operation.key), name: valueNameOf(value) });
    return { ...operation, value };
  };
  async function* entries(): SortedRun {
    for await (const read of held.entries()) {
      const page = [...read];
      if (page.some(({ type }) => type === 'blob')) {
        await inParallel(page.length, largeAtOnce, async (at) => {
          page[at] = await archived(must(page[at], 'an entry for each index'));
        });
      }
      hash.add(page);
      yield page;
    }
  }
  const run = await writeRun(archive, `parts/${digitsOf(number)}`, entries());
  return {
    base: await describe(archive, last, { run, lineage: await held.lineage() }, hash),
    reused,
  };
}

type BaseContents = Pick<BaseDescriptor, 'run' | 'lineage'>;

/** Makes unchanged contents the base of `last`, after reading them. Null if they are damaged. */
export function renewBase(archive: ArchiveObjects, contents: BaseContents, last: ArchiveSegment) {
  const renew = async (): Promise<WrittenBase> => {
    const hash = new MomentHash(last.header.timeMs);
    const reused: ReusedValue[] = [];
    for await (const page of readRun(archive, contents.run)) {
      hash.add(page);
      for (const one of page) {
        if (one.type === 'blob')
          reused.push({ key: nameOf(one.key), name: valueNameOf(one.value) });
      }
    }
    return { base: await describe(archive, last, contents, hash), reused };
  };
  return renew().catch(nullIfCorrupt);
}

async function describe(
  archive: ArchiveObjects,
  { number: segment, header, fingerprint }: ArchiveSegment,
  { run, lineage }: BaseContents,
  hash: MomentHash,
): Promise<BaseDescriptor> {
  const { timeMs, ageMs, chainBytes } = header;
  const base = { segment, timeMs, ageMs, fingerprint, chainBytes, run, lineage, hash: hash.end() };
  await archive.write(baseObjectName(base), [Buffer.from(JSON.stringify(base))]);
  return base;
}

/** The hash of the store's own state at a moment. */
export async function hashState(
  held: HeldCut,
  timeMs: number,
  signal: AbortSignal,
): Promise<string | null> {
  const hash = new MomentHash(timeMs);
  for await (const page of held.entries()) {
    if (signal.aborted) return null;
    hash.add(page);
  }
  return hash.end();
}

/**
 * Removes everything that only moments before `oldest` need. Descriptors go first, so an
 * interruption leaves no base that lacks a piece, and the next call removes the rest.
 */
export async function expireBefore(archive: ArchiveObjects, oldest: BaseName): Promise<void> {
  const { store } = archive;
  const remove = (names: readonly string[]) => removeEach(archive, names);
  const isOld = (segment: number): boolean => segment < oldest.segment;
  const bases = await listBases(archive);
  const runs: (string | undefined)[] = [];
  for (const base of bases)
    runs.push((await readBase(archive, base).catch(nullIfCorrupt))?.run.name);
  const kept = new Set(runs.slice(bases.findIndex(({ segment }) => !isOld(segment))));
  const { run } = await readBase(archive, oldest);
  const hasChanged = run.name !== runs[0];
  // Reading the base that stays also proves that it can replace the older ones.
  const named = new Set<string>();
  for await (const page of hasChanged ? readRun(archive, run) : []) {
    for (const one of page) {
      if (one.type === 'blob') named.add(identityOfManifest(manifestIn(one.value)));
    }
  }
  // Oldest first, which `hasExpired` relies on.
  for (const base of bases) if (isOld(base.segment)) await store.remove(baseObjectName(base));
  for await (const numbers of segmentNumbers(archive, 'oldest first')) {
    await remove(numbers.filter(isOld).map(segmentName));
    if (!numbers.every(isOld)) break;
  }
  const parts = (await store.list('parts')).filter((name) => isOld(Number.parseInt(name, 10)));
  const isKept = (name: string): boolean => kept.has(name.replace(/-\d+$/, ''));
  await remove(parts.map((name) => `parts/${name}`).filter((name) => !isKept(name)));
  const isUnnamed = ({ segment, identity }: { segment: number; identity: string }): boolean => {
    return hasChanged && segment <= oldest.segment && !named.has(identity);
  };
  await remove((await listNotes(archive)).filter(isUnnamed).map(({ name }) => noteNameOf(name)));
  const unnamed = (await listValueParts(archive)).filter(isUnnamed);
  await remove(unnamed.filter(({ index }) => index === 0).map(({ objectName }) => objectName));
  await remove(unnamed.filter(({ index }) => index > 0).map(({ objectName }) => objectName));
  await remove((await store.list(partialFolder)).map((name) => `${partialFolder}/${name}`));
}

/** Removes a branch. Its newest segment goes last, so an interruption leaves the branch retired. */
export async function removeAll(archive: ArchiveObjects): Promise<void> {
  const { store } = archive;
  for (const base of await listBases(archive)) await store.remove(baseObjectName(base));
  for (const folder of ['parts', 'values', 'lacking']) {
    const names = (await store.list(folder)).map((name) => `${folder}/${name}`);
    await removeEach(archive, names);
  }
  for await (const numbers of segmentNumbers(archive, 'oldest first')) {
    const names = numbers.map(segmentName);
    await removeEach(archive, names.slice(0, -1));
    await removeEach(archive, names.slice(-1));
  }
}

function removeEach({ store }: ArchiveObjects, names: readonly string[]): Promise<void> {
  return inParallel(names.length, removalsAtOnce, (at) => store.remove(names[at] as string));
}
