/** The doctor's disk checks: file system, free space, and the cost of a sync. */
import { GiB, MiB } from '../../../runtime/base/index.ts';
import { type FileSystem, unlessRefused } from '../../../runtime/io/index.ts';
import type { CliContext } from '../common/command.ts';
import { readWholeFile } from '../common/read-file.ts';
import { bytesText, durationText } from '../text/units-text.ts';
import { type Finding, fail, good, warn } from './finding.ts';
import { measureSyncs, type SyncCost } from './sync-cost.ts';

const freeBytesFail = 256 * MiB;
const freeBytesWarn = 2 * GiB;
const slowSyncMs = 20;
/** No medium syncs this fast; a disk that appears to has skipped the sync. */
const impossibleSyncMs = 0.003;

export async function examineDisk(context: CliContext, folder: string): Promise<Finding[]> {
  const { fileSystem } = context.environment;
  const costs = await measureSyncs(context, folder);
  const place = [fileSystemFinding(fileSystem, folder), spaceFinding(fileSystem, folder)];
  return [...place, ...costs.map(syncFinding)];
}

const volatile: ReadonlySet<string> = new Set(['tmpfs', 'ramfs', 'devtmpfs']);
const remote: ReadonlySet<string> = new Set(['nfs', 'nfs4', 'cifs', 'smb3', '9p', 'fuse.sshfs']);

export function fileSystemFinding(fileSystem: FileSystem, folder: string): Finding {
  const topic = 'file system';
  const kind = mountedKind(fileSystem, folder);
  if (kind === null) return good(topic, `of ${folder}: its kind is not known on this platform`);
  const text = `${kind} at ${folder}`;
  if (volatile.has(kind)) {
    return warn(topic, text, 'everything in it is lost with the power; choose a disk');
  }
  if (remote.has(kind)) {
    return warn(
      topic,
      text,
      'locks and syncs over a network are not to be relied on; choose a disk',
    );
  }
  return good(topic, text);
}

/** The kind of the mount that holds a path, by Linux's table; null elsewhere. */
export function mountedKind(fileSystem: FileSystem, path: string): string | null {
  const table = unlessRefused(() => readWholeFile(fileSystem, '/proc/self/mounts'), 'ENOENT');
  if (table === null) return null;
  let best = '';
  let kind: string | null = null;
  for (const line of table.toString('utf8').split('\n')) {
    const [, where = '', what = ''] = line.split(' ');
    // Spaces and the like in a path are written as octal escapes.
    const mount = where.replace(/\\([0-7]{3})/g, (_, code: string) =>
      String.fromCharCode(Number.parseInt(code, 8)),
    );
    const holds = mount === '/' || path === mount || path.startsWith(`${mount}/`);
    // A later mount on the same place hides the earlier one.
    if (mount === '' || !holds || mount.length < best.length) continue;
    best = mount;
    kind = what;
  }
  return kind;
}

export function spaceFinding(fileSystem: FileSystem, folder: string): Finding {
  const { freeBytes, totalBytes } = fileSystem.space(folder);
  const topic = 'free space';
  const text = `${bytesText(freeBytes)} of ${bytesText(totalBytes)}`;
  if (freeBytes < freeBytesFail)
    return fail(topic, text, 'free some: the log alone needs this much');
  if (freeBytes < freeBytesWarn)
    return warn(topic, text, 'log and snapshots want 2 GiB to breathe');
  return good(topic, text);
}

export function syncFinding(cost: SyncCost): Finding {
  const topic = `sync by ${cost.mode}`;
  if ('problem' in cost) {
    if (cost.mode === 'fdatasync') return fail(topic, cost.problem, 'the folder must be writable');
    return good(topic, `not possible here (${cost.problem}); the log uses fdatasync`);
  }
  const { p50Ms, p99Ms } = cost;
  const text = `p50 ${durationText(p50Ms)}, p99 ${durationText(p99Ms)} for 4 KiB`;
  if (p50Ms < impossibleSyncMs) {
    return warn(topic, text, 'too fast to be true: this disk keeps writes in memory');
  }
  if (p50Ms > slowSyncMs) {
    return warn(
      topic,
      text,
      'slow: a single writer waits this long for each write; write in parallel',
    );
  }
  return good(topic, text);
}
