/** The store that may write to an archive, and how it passes to another store or copy. */
import { must, ThemisError } from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import { versionFloorKey } from '../../../storage/state/index.js';
import { readLineage } from '../restore-source.js';
import { type ArchiveObjects, archiveAway, noArchive } from './archive-objects.js';
import { beginHistories } from './histories.js';
import type { ArchiveMoment } from './moment.js';
import { commandOf } from './runs.js';
import {
  type ArchiveHeader,
  type ArchiveSegment,
  appendSegment,
  type ReplayRoute,
  readHead,
  restoreWriter,
} from './segments.js';
import { type ArchivedStore, logsOf } from './store-cuts.js';
import { advanced } from './timeline.js';

/** Most former owners that a header lists. An older owner is refused as foreign. */
const fencedMax = 16;
/** Attempts of a handover. It races with a running writer, which appends about once a second. */
const attemptsMax = 50;

/** Throws THEMIS_ARCHIVE_FENCED and THEMIS_ARCHIVE_FOREIGN. */
export function requireOwner(location: string, head: ArchiveSegment | null, id: string): void {
  if (head === null || head.header.owner === id) return;
  const { owner, fenced } = head.header;
  if (fenced.includes(id)) {
    const message =
      `The archive ${location} was restored into the store ${owner}. This store no longer writes ` +
      `to it: stop it, give it another archive, or run "themis archive release ${location} --to ${id}".`;
    throw new ThemisError('THEMIS_ARCHIVE_FENCED', message);
  }
  const advice =
    'Give each store an archive of its own. To get its data back, run "themis restore" into a ' +
    'new folder, or into a new cluster, which serves no client until then.';
  const message = `The archive ${location} belongs to the store ${owner}, not to ${id}. ${advice}`;
  throw new ThemisError('THEMIS_ARCHIVE_FOREIGN', message);
}

/** The error for a store that has the owner's id, but another history. */
export function fencedByCopy(location: string, what: string): ThemisError {
  const message =
    `The archive ${location} ${what}, so this store does not write to it. If this is a stale ` +
    'copy, stop it or give it another archive. If it is the one to go on with, run ' +
    `"themis archive release ${location}" after you have stopped all other copies.`;
  return new ThemisError('THEMIS_ARCHIVE_FENCED', message);
}

/** The error for a store that yields to a running copy with the same writes. */
export function sharedWithCopy(location: string): ThemisError {
  const message =
    `Another running copy of this store writes to the archive ${location}, which has all writes ` +
    'of this one. The first of them that is written to keeps it. Stop the other copy, or give it ' +
    'another archive; this store then goes on by itself.';
  return new ThemisError('THEMIS_ARCHIVE_FENCED', message);
}

/** Whether the writer of the newest segment has not closed, and is not overdue with the next. */
export function seemsRunning({ header }: ArchiveSegment, nowMs: number, graceMs: number): boolean {
  const { dueMs = limits.archiveIdleMs, timeMs, shards } = header;
  return shards.length > 0 && dueMs > 0 && nowMs < timeMs + dueMs + graceMs;
}

/**
 * Whether the store `id` may take the archive from an owner that has shipped no write. An owner
 * that is still opening serves only after its next segment, which the takeover then prevents.
 */
export function isAbandoned(head: ArchiveSegment, id: string, nowMs: number): boolean {
  const { owner, unused } = head.header;
  if (owner === id || unused === undefined) return false;
  return unused === 'opening' || !seemsRunning(head, nowMs, limits.archiveSilenceMs);
}

/**
 * Ends the chain, so that any copy of the owner may begin the next. Returns the owner: `to`, or
 * the former owner if a restored store has not written since its restore.
 */
export async function releaseArchive(archive: ArchiveObjects, to?: string): Promise<string> {
  const { location } = archive;
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const head = await readHead(archive);
    if (head === null) throw noArchive(location, 'has no store yet');
    const { header, number } = head;
    const stores = [...header.fenced, header.owner];
    const owner = to ?? stores.at(header.writer === restoreWriter ? -2 : -1) ?? header.owner;
    if (!stores.includes(owner)) throw noArchive(location, `has not had the store ${owner}`);
    if (owner === header.owner && header.shards.length === 0) return owner;
    const next: ArchiveHeader = {
      ...header,
      owner,
      fenced: stores.filter((id) => id !== owner),
      writer: 'release',
      term: 0,
      chain: number + 1,
      chainBytes: 0,
      moments: [],
      shards: [],
      check: null,
      dueMs: 0,
      origin: undefined,
      span: undefined,
      gaps: undefined,
      unused: undefined,
      restored: owner === header.owner ? header.restored : undefined,
    };
    if ((await appendSegment(archive, head, next, [])) !== null) return owner;
    if (owner === header.owner) break;
  }
  throw archiveAway(location, 'a copy of its store writes to it; stop that one first');
}

export interface Handover {
  /** The newest segment when the restore began. */
  readonly head: ArchiveSegment;
  readonly moment: ArchiveMoment;
  readonly route: ReplayRoute;
  readonly heir: ArchivedStore;
  /** The keys that the restore has left out. */
  readonly lost: readonly Uint8Array[];
  readonly nowMs: number;
  readonly isUnattended: boolean | undefined;
}

/**
 * Makes the restored store the owner, which fences the former one. The segment is a moment of the
 * heir, so its writer continues as after a restart. Throws as `requireUnchanged`.
 */
export async function handOver(archive: ArchiveObjects, handover: Handover): Promise<void> {
  const { heir, lost, moment } = handover;
  const logs = logsOf(heir);
  const owner = must(logs.storeId, 'a restored store has an id');
  const shards = await beginHistories(logs, archive.id, handover.head.number);
  const floor = (await heir.get(versionFloorKey))?.toString('base64') ?? null;
  const { loss } = await readLineage(heir, null);
  const commands = lost.length === 0 ? [] : [commandOf(lost.map((key) => ({ type: 'del', key })))];
  const end = commands[0]?.length ?? 0;
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const head = await readHead(archive, handover.head);
    if (head === null) break;
    const { header, number } = head;
    if (header.owner !== owner) requireUnchanged(archive.location, header, handover);
    // The last former owner is the last one that has written.
    const former = [...header.fenced];
    former.splice(header.writer === restoreWriter ? -1 : former.length, 0, header.owner);
    const course = courseAfter(head, handover);
    const next: ArchiveHeader = {
      ...header,
      ...course,
      owner,
      writer: restoreWriter,
      term: 0,
      dueMs: 0,
      shards,
      floor,
      check: null,
      unused: undefined,
      fenced: former.filter((id) => id !== owner).slice(-fencedMax),
      restored: { timeMs: moment.timeMs, segment: number + 1, loss },
      moments: [{ timeMs: course.timeMs, end }],
      chainBytes: moment.position.chainBytes + end,
    };
    if ((await appendSegment(archive, head, next, commands)) !== null) return;
  }
  throw archiveAway(archive.location, 'it could not be handed over; stop its store first');
}

/**
 * Throws THEMIS_ARCHIVE_FENCED if another restore has taken the archive since this one began, or if
 * an unattended restore would skip writes that were shipped since.
 */
function requireUnchanged(location: string, now: ArchiveHeader, handover: Handover): void {
  const began = handover.head.header;
  if (now.owner !== began.owner) {
    const message =
      `Another restore has given the archive ${location} to the store ${now.owner} ` +
      'meanwhile. Repeat this one with --copy, or without it to take the archive over.';
    throw new ThemisError('THEMIS_ARCHIVE_FENCED', message);
  }
  if (handover.isUnattended && (now.chain !== began.chain || now.chainBytes !== began.chainBytes)) {
    const message =
      `The store ${now.owner} has written to the archive ${location} during this restore, ` +
      'which lacks those writes. Stop that store, then try again.';
    throw new ThemisError('THEMIS_ARCHIVE_FENCED', message);
  }
}

/** The heir continues the chain if its moment is at the end. Otherwise it skips the rest. */
function courseAfter({ header, number }: ArchiveSegment, { moment, route, nowMs }: Handover) {
  const { chainBytes, ...position } = moment.position;
  const segment = number + 1;
  const line = advanced(header, {
    timeMs: Math.ceil(nowMs),
    segment,
    elapsedMs: Infinity,
    // The former store may have taken writes that it never shipped.
    hasWrites: true,
    retentionMs: header.retentionMs ?? limits.archiveRetentionSeconds * 1_000,
  });
  if (position.segment === number && header.chainBytes === chainBytes) return line;
  const base = { segment: route.base.segment, timeMs: route.base.timeMs };
  const origin = { base, skips: [...route.skips, { ...position, next: segment }] };
  const span = { segment, timeMs: line.timeMs, beforeMs: header.timeMs };
  return { ...line, span, gaps: [], chain: segment, origin };
}
