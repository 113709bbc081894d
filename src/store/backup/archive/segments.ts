/**
 * The log of an archive: segments with consecutive numbers. A writer creates the next number only
 * if it is free, so a segment of another writer fences it.
 *
 *   log/<first 9 digits>/<last 3 digits>   in an envelope:
 *
 *   offset  size  field
 *        0     4  headerBytes  little-endian
 *        4        header       JSON: ArchiveHeader
 *                 commands     as in a store's log (state/records/command.ts), one after another
 *
 * The store's state at a *moment* is a base with all commands up to the moment's end applied.
 * A *chain* is a run of segments without lost changes between them. In an archive of format 1, a
 * segment may lack all optional fields but `restored`.
 */
import { limits } from '../../../runtime/config/index.ts';
import { floorOf } from '../../../storage/state/index.ts';
import type { RunRecords } from '../lineage.ts';
import { type ArchiveObjects, archiveCorrupt, type ObjectWrite } from './archive-objects.ts';
import type { ChecksumPoint } from './log-checksums.ts';
import type { Timeline } from './timeline.ts';

/** How a branch relates to those before it. */
export interface Fork {
  /** By branch, the fingerprint of its newest segment when the store was restored, recovered or moved. */
  readonly replaces: Readonly<Record<string, string>>;
  /** The `replaces` of the branches that it comes from, which hold on if those are deleted. */
  readonly inherited?: Fork['replaces'] | undefined;
  /** The store began as a copy of the branch that it replaces, or has moved. */
  readonly isCopy?: boolean | undefined;
  /** The restore point of a restored store, unless that was the end of its branch. */
  readonly rolledBackToMs?: number | undefined;
  /** Whether another branch has all writes of the store. */
  readonly isUntouched: boolean;
}

export interface ArchiveHeader extends Timeline {
  readonly fork?: Fork | undefined;
  /** The id of the store. `fenced` lists the stores that restores have replaced in this branch. */
  readonly owner: string;
  readonly fenced: readonly string[];
  /** The writer's folder, by which an operator tells copies apart. */
  readonly folder?: string | undefined;
  /**
   * The last restore that took over the branch: the restored time, and the segment that it wrote.
   * `loss` is that of the restored store (lineage.ts), if it was recorded.
   */
  readonly restored?:
    | { readonly timeMs: number; readonly segment: number; readonly loss?: string | null }
    | undefined;
  /** In a writer's first segment: the `newestRuns` of the store (lineage.ts). */
  readonly runs?: RunRecords | undefined;
  /** A random id for each ArchiveWriter. `term` is the metadata leader's term in a cluster. */
  readonly writer: string;
  readonly term: number;
  /** Fingerprint of the previous segment; empty in the first. */
  readonly previous: string;
  /** Number of the first segment of the chain. */
  readonly chain: number;
  /** Leads to the chain's first moment, if a restore began the chain. */
  readonly origin?: ReplayRoute | undefined;
  readonly retentionMs?: number | undefined;
  /** The writer adds the next segment within this time; 0 if it has stopped. */
  readonly dueMs?: number | undefined;
  /** The restorable points in time, ascending. `end` is an offset into the segment's commands. */
  readonly moments: readonly { readonly timeMs: number; readonly end: number }[];
  /** Empty in a segment that ends a chain without a moment. Only earlier releases write one. */
  readonly shards: readonly ShardProgress[];
  /** Bytes of commands in the chain, this segment's included. */
  readonly chainBytes: number;
  /**
   * Present while the owner has had no entry. `opening`: it has no base yet, and serves no caller.
   */
  readonly unused?: 'opening' | 'open' | undefined;
  /** The newest hash of the store's own state in this chain. */
  readonly check: StateCheck | null;
  /** The store's record of its version floor, in base64. */
  readonly floor: string | null;
}

export interface BaseName {
  readonly segment: number;
  readonly timeMs: number;
}

/** A base and the log after it, without the commands that restores to earlier times have undone. */
export interface ReplayRoute {
  readonly base: BaseName;
  /** After the offset `end` in `segment`, the route continues with the segment `next`. */
  readonly skips: readonly { segment: number; end: number; next: number }[];
}

export interface ShardProgress {
  readonly group: number;
  /** The version at the newest moment; null for a shard that was split off after it. */
  readonly marked: number | null;
  /** The checksums of the archived commands, which may reach beyond that moment. */
  readonly history: ChecksumPoint;
}

export interface StateCheck {
  readonly timeMs: number;
  /** See MomentHash. */
  readonly hash: string;
}

export interface ArchiveSegment {
  readonly number: number;
  readonly header: ArchiveHeader;
  readonly fingerprint: string;
}

export type WholeSegment = ArchiveSegment & { readonly commands: Buffer };

export function floorIn({ floor }: ArchiveHeader): number {
  return floorOf(floor === null ? undefined : Buffer.from(floor, 'base64'));
}

/** Whether the writer of the newest segment has not closed, and is not overdue with the next. */
export function seemsRunning({ header }: ArchiveSegment, nowMs: number, graceMs: number): boolean {
  const { dueMs = limits.archiveIdleMs, timeMs, shards } = header;
  return shards.length > 0 && dueMs > 0 && nowMs < timeMs + dueMs + graceMs;
}

/** The segments after the base, up to `last`. */
export function segmentsOn({ base, skips }: ReplayRoute, last: number): number[] {
  const jumps = new Map(skips.map(({ segment, next }) => [segment, next]));
  const after = (number: number): number => jumps.get(number) ?? number + 1;
  const numbers: number[] = [];
  for (let at = after(base.segment); at <= last; at = after(at)) numbers.push(at);
  return numbers;
}

export function digitsOf(number: number): string {
  return String(number).padStart(12, '0');
}

export function segmentName(number: number): string {
  const digits = digitsOf(number);
  return `log/${digits.slice(0, 9)}/${digits.slice(9)}`;
}

/** Throws THEMIS_ARCHIVE_CORRUPT. */
export async function readSegment(archive: ArchiveObjects, number: number): Promise<WholeSegment> {
  const { contents, fingerprint } = await archive.read(segmentName(number));
  const end = 4 + contents.readUInt32LE(0);
  const header: ArchiveHeader = JSON.parse(contents.toString('utf8', 4, end));
  return { number, header, fingerprint, commands: contents.subarray(end) };
}

/** Returns null if another writer has written the segment after `head`. */
export async function appendSegment(
  archive: ArchiveObjects,
  head: ArchiveSegment | null,
  fields: Omit<ArchiveHeader, 'previous'>,
  commands: readonly Uint8Array[],
  write: ObjectWrite = {},
): Promise<ArchiveSegment | null> {
  const number = (head?.number ?? 0) + 1;
  const header = { ...fields, previous: head?.fingerprint ?? '' };
  const text = Buffer.from(`\0\0\0\0${JSON.stringify(header)}`);
  text.writeUInt32LE(text.length - 4);
  const fingerprint = await archive.write(segmentName(number), [text, ...commands], write);
  return fingerprint === null ? null : { number, header, fingerprint };
}

/** The numbers of the segments, a folder at a time. */
export async function* segmentNumbers(
  { store }: ArchiveObjects,
  order: 'oldest first' | 'newest first',
): AsyncGenerator<number[]> {
  const folders = (await store.list('log')).filter((name) => /^\d{9}$/.test(name));
  for (const folder of order === 'oldest first' ? folders : folders.reverse()) {
    const numbers = await numbersIn(store, folder);
    if (numbers.length > 0) yield numbers;
  }
}

/** The first of these ascending numbers that has no segment. */
export async function firstMissing({ store }: ArchiveObjects, numbers: readonly number[]) {
  let [folder, listed] = ['', new Set<number>()];
  for (const number of numbers) {
    const own = digitsOf(number).slice(0, 9);
    if (own !== folder) [folder, listed] = [own, new Set(await numbersIn(store, own))];
    if (!listed.has(number)) return number;
  }
  return null;
}

async function numbersIn(store: ArchiveObjects['store'], folder: string): Promise<number[]> {
  const names = (await store.list(`log/${folder}`)).filter((name) => /^\d{3}$/.test(name));
  return names.map((name) => Number(folder + name));
}

export async function allSegments(archive: ArchiveObjects): Promise<Set<number>> {
  const folders = await Array.fromAsync(segmentNumbers(archive, 'oldest first'));
  return new Set(folders.flat());
}

/** 0 in a new archive. */
export async function newestNumber(archive: ArchiveObjects): Promise<number> {
  for await (const numbers of segmentNumbers(archive, 'newest first')) return Math.max(...numbers);
  return 0;
}

/** The newest segment; null in a new archive. Throws THEMIS_ARCHIVE_CORRUPT. */
export async function readHead(archive: ArchiveObjects, known: ArchiveSegment | null = null) {
  const number = await newestNumber(archive);
  if (number === 0) return null;
  if (number === known?.number) return known;
  const { commands: _, ...head } = await readSegment(archive, number);
  return head;
}

/** Throws THEMIS_ARCHIVE_CORRUPT. */
export function requireLink(
  { location }: ArchiveObjects,
  previous: string,
  { header, number }: ArchiveSegment,
): void {
  if (header.previous === previous) return;
  throw archiveCorrupt(location, `${segmentName(number)} does not follow the segment before it`);
}
