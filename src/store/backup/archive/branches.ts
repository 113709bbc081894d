/**
 * The branches of an archive. Each has its own log and bases: `main` at the top, the others in
 * `branches/<name>/`. A store that does not continue the end of its branch begins another, so no
 * store overwrites the history of another. The store records its branch:
 *
 *   key    `historyKeysStart`, the archive's id, "/branch"; in its first shard
 *   value  JSON: BranchRecord
 */
import { createHash } from 'node:crypto';
import { groupOf } from '../../../protocols/metadata/index.ts';
import { invalid, isThemisError, must, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { historyKeysStart } from '../../../storage/state/index.ts';
import type { WatchedLogs } from '../../watch/index.ts';
import type { ArchiveObjects } from './archive-objects.ts';
import { removeAll } from './bases.ts';
import { type ArchiveSegment, type Fork, seemsRunning } from './segments.ts';
import { type ArchiveContents, readContents, timeText } from './spans.ts';
import { type GroupPoint, newestPoints } from './store-checksums.ts';
import { pauseMsMax } from './timeline.ts';

export interface BranchRecord extends Pick<Fork, 'inherited' | 'isCopy' | 'rolledBackToMs'> {
  readonly branch: string;
  readonly replaces?: Fork['replaces'] | undefined;
  /** The time of the restore, or the end of the branch that the store has left. */
  readonly timeMs?: number;
  readonly retentionMs?: number | undefined;
  /** Another branch has the store's writes up to these points. */
  readonly points?: readonly GroupPoint[] | undefined;
}

function placeOf(logs: WatchedLogs, archive: ArchiveObjects) {
  const key = Buffer.concat([historyKeysStart, Buffer.from(`${archive.main.id}/branch`)]);
  return [Math.min(...logs.shardsOf({}).map(groupOf)), key] as const;
}

/** Null for a store that has never left `main`. */
export async function readBranchRecord(logs: WatchedLogs, archive: ArchiveObjects) {
  const value = await logs.record(...placeOf(logs, archive));
  return value === undefined ? null : (JSON.parse(Buffer.from(value).toString()) as BranchRecord);
}

export function recordBranch(logs: WatchedLogs, archive: ArchiveObjects, record: BranchRecord) {
  // See `readsBlank`.
  const value = Buffer.from(JSON.stringify({ ...record, hadBase: true }));
  return logs.writeRecord(...placeOf(logs, archive), value);
}

/** Not random, so that two leaders of one cluster begin the same branch. */
export function childName(parent: ArchiveObjects, logs: WatchedLogs, end: ArchiveSegment | null) {
  const storeId = must(logs.storeId, 'a store that is archived has an id');
  const origin = `${parent.name} ${end?.fingerprint} ${storeId}`;
  return createHash('sha256').update(origin).digest('hex').slice(0, 12);
}

export interface Branch {
  readonly archive: ArchiveObjects;
  readonly contents: ArchiveContents;
}

export async function readBranches(archive: ArchiveObjects): Promise<Branch[]> {
  const branches: Branch[] = [];
  for (const one of [archive.main, ...(await archive.laterBranches())]) {
    branches.push({ archive: one, contents: await readContents(one) });
  }
  return branches;
}

/** Gives a restored store a branch that replaces all others. */
export async function recordSuccessor(
  logs: WatchedLogs,
  { archive, contents }: Branch,
  all: readonly Branch[],
  { restoredMs, nowMs }: { readonly restoredMs: number; readonly nowMs: number },
): Promise<void> {
  await recordBranch(logs, archive, {
    branch: childName(archive, logs, contents.head),
    replaces: endsOf(all),
    rolledBackToMs: restoredMs < (contents.head?.header.timeMs ?? 0) ? restoredMs : undefined,
    timeMs: Math.ceil(nowMs),
    retentionMs: contents.head?.header.retentionMs,
    points: await newestPoints(logs),
  });
}

/** The present ends of the branches, for `Fork.replaces`. */
function endsOf(branches: readonly Branch[]): Fork['replaces'] {
  const ends = branches.flatMap(({ archive, contents: { head } }) => {
    return head === null ? [] : [[archive.name, head.fingerprint] as const];
  });
  return Object.fromEntries(ends);
}

/**
 * `replaced`: a restored or moved store has succeeded them, and their stores have not run since.
 * `spent`: of those, the ones whose successor has written, and so is not just a look at the data.
 * `untouched`: they replace none, and have no write of their own.
 * `unfinished`: they have no base, and a history that the other branches contradict.
 */
function retiredAmong(branches: readonly Branch[], nowMs: number) {
  const ends = endsOf(branches);
  const running = branches.flatMap(({ archive, contents: { head } }) => {
    return head !== null && seemsRunning(head, nowMs, limits.archiveSilenceMs) ? archive.name : [];
  });
  const [replaced, spent, untouched] = [new Set<string>(), new Set<string>(), new Set<string>()];
  const unfinished: Branch[] = [];
  for (const branch of branches) {
    const fork = branch.contents.head?.header.fork;
    if (fork === undefined) continue;
    // An idle store adds its next segment only after a while.
    const mayRun = (name: string): boolean => !fork.isUntouched && running.includes(name);
    const namesIfUnchanged = (claims: Fork['replaces'] = {}): string[] => {
      const names = Object.keys(claims);
      const isUnchanged = (name: string) => (ends[name] ?? claims[name]) === claims[name];
      return names.every((name) => isUnchanged(name) && !mayRun(name)) ? names : [];
    };
    const succeeded = namesIfUnchanged(fork.replaces);
    if (succeeded.length === 0 && fork.isUntouched) untouched.add(branch.archive.name);
    else if (branch.contents.spans.length > 0) {
      for (const name of [...succeeded, ...namesIfUnchanged(fork.inherited)]) {
        replaced.add(name);
        if (!fork.isUntouched) spent.add(name);
      }
    } else if (succeeded.length === 0 || fork.rolledBackToMs !== undefined) unfinished.push(branch);
  }
  return { replaced, spent, untouched, unfinished };
}

/** A damaged branch counts: it may be the one with the newest writes. */
export function hasData({ contents }: Branch): boolean {
  return contents.spans.length > 0 || contents.damage !== null;
}

interface BranchChoice {
  /** Null for the present. */
  readonly atMs: number | null;
  readonly name: string | undefined;
  readonly nowMs: number;
}

/** As `nowMs`: every replaced store that has added no segment since counts as stopped. */
export const afterSilence = Number.POSITIVE_INFINITY;

/**
 * The branch with this name, or else the only one that was in use at `atMs`.
 * Throws THEMIS_ARCHIVE_AMBIGUOUS and THEMIS_CONFIG_INVALID.
 */
export function chooseBranch(all: readonly Branch[], { atMs, name, nowMs }: BranchChoice): Branch {
  const main = must(all[0], 'every archive has the branch main');
  const branches = all.filter(hasData);
  const refusal = (what: string, listed: readonly Branch[]): string => {
    const list = listed.map(branchText).join('; ');
    return `The archive ${main.archive.location} has ${what}. Run the command with --branch and one of: ${list}.`;
  };
  if (name !== undefined) {
    const named = all.find(({ archive }) => archive.name === name);
    if (named !== undefined) return named;
    throw invalid(refusal(`no branch ${JSON.stringify(name)}`, branches));
  }
  const timeMs = atMs ?? Number.POSITIVE_INFINITY;
  const { replaced, untouched, unfinished } = retiredAmong(all, nowMs);
  const lacksBase = unfinished.find((one) => !replaced.has(one.archive.name) && !hasData(one));
  if (atMs === null && lacksBase !== undefined && branches.length > 0) {
    throw new ThemisError('THEMIS_ARCHIVE_AMBIGUOUS', refusal(unfinishedText(lacksBase), branches));
  }
  const used = branches.filter(({ archive }) => !untouched.has(archive.name));
  const begun = used.filter(({ contents: { spans } }) => {
    return spans.length === 0 || spans.some(({ fromMs }) => fromMs <= timeMs);
  });
  const rivalsBeside = (ended: ReadonlySet<string>): Branch[] =>
    begun.filter(({ archive, contents: { spans } }) => {
      const hasTime = spans.some(({ fromMs, toMs }) => fromMs <= timeMs && timeMs <= toMs);
      return hasTime || !ended.has(archive.name);
    });
  const rivals = rivalsBeside(replaced);
  if (rivals.length > 1) {
    const what =
      rivalsBeside(retiredAmong(all, afterSilence).replaced).length > 1
        ? 'several stores that have continued one history'
        : 'a replaced store that may still run, or whose clock was ahead';
    throw new ThemisError('THEMIS_ARCHIVE_AMBIGUOUS', refusal(what, rivals));
  }
  // Without a rival, the time lies before all branches, or between one and its successor.
  const endMs = ({ contents }: Branch): number => contents.head?.header.timeMs ?? 0;
  const latest = begun.toSorted((a, b) => endMs(b) - endMs(a));
  return rivals[0] ?? latest[0] ?? used[0] ?? branches[0] ?? main;
}

/** The THEMIS_ARCHIVE_AMBIGUOUS of `chooseBranch`; null if it chooses. */
export function ambiguityOf(all: readonly Branch[], choice: BranchChoice): ThemisError | null {
  try {
    chooseBranch(all, choice);
    return null;
  } catch (error) {
    if (isThemisError(error, 'THEMIS_ARCHIVE_AMBIGUOUS')) return error;
    throw error;
  }
}

function unfinishedText({ archive, contents: { head } }: Branch): string {
  const { fork, folder } = must(head, 'an unfinished branch has segments').header;
  const backMs = fork?.rolledBackToMs;
  const [how, otherwise] =
    backMs === undefined
      ? ['has left its history', `delete branches/${archive.name} if it is unwanted`]
      : [`was rolled back to ${timeText(backMs)}`, 'give that time as --at'];
  return (
    `a store${folder === undefined ? '' : ` in ${folder}`} that ${how}, and has not finished its ` +
    `first full copy. Let that store run, or ${otherwise}. Or take the history that it gave up`
  );
}

/**
 * The branch that a container takes over. A copy that has only been read has the data of its
 * original, which is the store to stop; and an operator may delete the branch of the copy.
 */
export function originalOf(chosen: Branch, all: readonly Branch[]): Branch {
  const fork = chosen.contents.head?.header.fork;
  if (fork?.isCopy !== true || !fork.isUntouched) return chosen;
  const original = all.find(({ archive, contents: { head, spans, damage } }) => {
    const isSound = spans.length > 0 && damage === null;
    return isSound && head !== null && fork.replaces[archive.name] === head.fingerprint;
  });
  return original === undefined ? chosen : originalOf(original, all);
}

export function branchText({ archive, contents: { head, spans } }: Branch): string {
  const [first, last] = [spans[0], spans.at(-1)];
  if (!head || !first || !last) return `${archive.name} (damaged)`;
  const times = `${timeText(first.fromMs)} to ${timeText(last.toMs)}`;
  const { owner, folder } = head.header;
  return `${archive.name} (store ${owner}${folder === undefined ? '' : ` in ${folder}`}, ${times})`;
}

/** Removes the spent and untouched branches whose newest restore point is past the retention. */
export async function expireBranches(own: ArchiveObjects, retentionMs: number, nowMs: number) {
  if ((await own.laterBranches()).length === 0) return;
  const branches = await readBranches(own);
  const { spent, untouched } = retiredAmong(branches, nowMs);
  for (const { archive, contents } of branches) {
    const { name } = archive;
    const header = contents.head?.header;
    if (!header || name === own.name || !(spent.has(name) || untouched.has(name))) continue;
    const keptMs = Math.max(retentionMs, header.retentionMs ?? 0);
    if (nowMs - header.timeMs > keptMs + pauseMsMax(keptMs)) await removeAll(archive);
  }
}
