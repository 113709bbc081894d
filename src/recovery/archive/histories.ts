/**
 * Compares the logs of a store with what its archive has. A copy of a store that only runs logs
 * entries of its own: elections, probes and expiries. They end a chain, but are nobody's writes.
 */
import { createHash } from 'node:crypto';
import { isThemisError } from '../../base/index.js';
import { limits } from '../../config/index.js';
import { groupOf } from '../../metadata/index.js';
import type { WatchedLogs } from '../../shard/index.js';
import type { LogMark, ShardProgress } from './segments.js';
import { type LoggedCommand, ShardLogReader } from './store-cuts.js';

/**
 * `continues`: the logs go on where the archive ends. `equal` and `newer`: they do not, but have
 * all its writes, and in the second case further ones. `lacks`: they have not, or cannot show it.
 */
export type Standing = 'continues' | 'equal' | 'newer' | 'lacks';

export function markOf({ version, memory }: LoggedCommand): NonNullable<ShardProgress['last']> {
  return { version, sha256: createHash('sha256').update(memory).digest('hex').slice(0, 32) };
}

export function writtenOf({ written, last, shipped }: ShardProgress): LogMark {
  return written ?? last ?? { version: shipped, sha256: null };
}

/** `needsProof`: a log that no longer has the archive's last command does not continue it. */
export async function standingOf(
  logs: WatchedLogs,
  shards: readonly ShardProgress[],
  needsProof: boolean,
): Promise<Standing> {
  // These calls fail, and update the slot map, if it lacks a split.
  const asked = logs.shardsOf({}).map(async (shard) => {
    return [groupOf(shard), await logs.newestOf(shard)] as const;
  });
  const newest = new Map(await Promise.all(asked));
  let standing: Standing = 'continues';
  for (const shard of shards) {
    const version = newest.get(shard.group) ?? -1;
    if (version >= shard.shipped && ((await endsAlike(logs, shard)) ?? !needsProof)) continue;
    const written = writtenOf(shard);
    if (version < written.version) return 'lacks';
    if (needsProof && written.sha256 === null && written.version > 0) return 'lacks';
    if ((await unlessGone(has(logs, shard.group, written))) !== true) return 'lacks';
    standing = 'equal';
  }
  if (standing === 'continues') return standing;
  for (const shard of shards) {
    const known = writtenOf(shard);
    const { written } = await lastCommandsOf(
      logs,
      shard.group,
      newest.get(shard.group) ?? 0,
      known,
    );
    if (written.sha256 !== null && written.version > known.version) return 'newer';
  }
  return standing;
}

/** Null if the log begins later, as that of a quiet shard may. */
async function endsAlike(logs: WatchedLogs, shard: ShardProgress): Promise<boolean | null> {
  const { group, marked } = shard;
  const last = shard.last ?? writtenOf(shard);
  const hasLast = await unlessGone(has(logs, group, last));
  if (hasLast === false) return false;
  // A command where another copy logged an election would never be shipped.
  const skipped = await unlessGone(new ShardLogReader(logs, group, last.version).next(marked ?? 0));
  return skipped === null ? hasLast : false;
}

async function has(logs: WatchedLogs, group: number, mark: LogMark): Promise<boolean> {
  if (mark.sha256 === null) return true;
  const span = await new ShardLogReader(logs, group, mark.version - 1).next(mark.version);
  return span !== null && markOf(span.last).sha256 === mark.sha256;
}

/** Null if the log no longer has what was read. */
function unlessGone<T>(read: Promise<T>): Promise<T | null> {
  return read.catch((error: unknown) => {
    if (isThemisError(error, 'THEMIS_REVISION_COMPACTED')) return null;
    throw error;
  });
}

/**
 * The newest command and the newest write up to a version; the log is known to have `known`. If
 * that write is out of reach, the newest command or else the version stands for it.
 */
export async function lastCommandsOf(
  logs: WatchedLogs,
  group: number,
  version: number,
  known: LogMark | undefined,
): Promise<{ last: ShardProgress['last']; written: LogMark }> {
  const first = known ?? { version: 0, sha256: null };
  let last: ShardProgress['last'] = null;
  for (let upTo = version, back = 1; upTo > first.version; back *= 4) {
    const after = Math.max(first.version, version - back);
    const isInReach = known !== undefined || back <= limits.archiveLookBackVersions;
    const found = isInReach ? await unlessGone(marksIn(logs, group, after, upTo)) : null;
    if (found === null) return { last, written: last ?? { version, sha256: null } };
    last ??= found.last;
    if (found.written !== null) return { last, written: found.written };
    upTo = after;
  }
  return { last, written: first };
}

async function marksIn(logs: WatchedLogs, group: number, after: number, upTo: number) {
  const marks: Record<'last' | 'written', ShardProgress['last']> = { last: null, written: null };
  const reader = new ShardLogReader(logs, group, after);
  for (let span = await reader.next(upTo); span !== null; span = await reader.next(upTo)) {
    marks.last = markOf(span.last);
    if (span.lastWrite !== null) marks.written = markOf(span.lastWrite);
  }
  return marks;
}
