/**
 * The store that writes a branch. Only a restore with `restore: 'if-missing'` takes a branch over:
 * a container must stop its predecessor, and cannot wait for a base of its own.
 */
import { must, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { versionFloorKey } from '../../../storage/state/index.ts';
import { type ArchiveObjects, archiveAway } from './archive-objects.ts';
import { recordBranch } from './branches.ts';
import type { ArchiveMoment } from './moment.ts';
import {
  type ArchiveHeader,
  type ArchiveSegment,
  appendSegment,
  type ReplayRoute,
  readHead,
  seemsRunning,
} from './segments.ts';
import { beginChecksums } from './store-checksums.ts';
import { type ArchivedStore, logsOf } from './store-cuts.ts';
import { advanced } from './timeline.ts';

/** Most former owners that a header lists. An older owner begins a branch. */
const fencedMax = 16;
/** Attempts of a handover. It races with a running writer, which appends about once a second. */
const attemptsMax = 50;

/**
 * For a store that has had no base in the archive. `head` is that of `main`, or null if the store
 * may begin that branch. Throws THEMIS_ARCHIVE_FOREIGN.
 */
export async function requireOwner(main: ArchiveObjects, head: ArchiveSegment | null, id: string) {
  const isFree = head === null && (await main.laterBranches()).length === 0;
  if (isFree || head?.header.owner === id) return;
  const owner = head === null ? 'another store' : `the store ${head.header.owner}`;
  const message =
    `The archive ${main.location} belongs to ${owner}, not to ${id}. Give each store an archive ` +
    'of its own. To get its data back, run "themis restore" into a new folder, or into a new ' +
    'cluster, which serves no client until then.';
  throw new ThemisError('THEMIS_ARCHIVE_FOREIGN', message);
}

export function fenced({ location }: ArchiveObjects, what: string): ThemisError {
  return new ThemisError('THEMIS_ARCHIVE_FENCED', `The archive ${location} ${what}.`);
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

export interface Handover {
  /** The newest segment when the restore began. */
  readonly head: ArchiveSegment;
  readonly moment: ArchiveMoment;
  readonly route: ReplayRoute;
  readonly heir: ArchivedStore;
  readonly nowMs: number;
}

/**
 * Makes the restored store the owner, which fences the former one. The segment is a moment of the
 * heir, so its writer continues as after a restart. Throws as `requireUnchanged`.
 */
export async function handOver(archive: ArchiveObjects, handover: Handover): Promise<void> {
  const { heir, moment } = handover;
  const logs = logsOf(heir);
  const owner = must(logs.storeId, 'a restored store has an id');
  const shards = await beginChecksums(logs, archive.id, handover.head.number);
  const floor = (await heir.get(versionFloorKey))?.toString('base64') ?? null;
  await recordBranch(logs, archive, { branch: archive.name });
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const head = await readHead(archive, handover.head);
    if (head === null) break;
    const { header, number } = head;
    if (header.owner !== owner) requireUnchanged(archive, header, handover.head.header);
    const course = courseAfter(head, handover);
    const next: ArchiveHeader = {
      ...header,
      ...course,
      owner,
      folder: undefined,
      runs: undefined,
      writer: 'restore',
      term: 0,
      dueMs: 0,
      shards,
      floor,
      check: null,
      unused: undefined,
      fenced: [...header.fenced, header.owner].filter((id) => id !== owner).slice(-fencedMax),
      restored: { timeMs: moment.timeMs, segment: number + 1 },
      moments: [{ timeMs: course.timeMs, end: 0 }],
      chainBytes: moment.position.chainBytes,
    };
    if ((await appendSegment(archive, head, next, [])) !== null) return;
  }
  throw archiveAway(archive.location, 'it could not be handed over; stop its store first');
}

/** Throws THEMIS_ARCHIVE_FENCED if the branch has another owner, or more writes, than at first. */
function requireUnchanged(archive: ArchiveObjects, now: ArchiveHeader, began: ArchiveHeader): void {
  const hasGrown = now.chain !== began.chain || now.chainBytes !== began.chainBytes;
  if (now.owner === began.owner && !hasGrown) return;
  const what = `was written to by the store ${now.owner} during this restore`;
  throw fenced(archive, `${what}. Stop that store, then try again`);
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
