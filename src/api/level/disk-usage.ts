/** The disk space of a data folder, with the history for watches apart. */
import { relative } from 'node:path';
import { folderBytes } from '../../runtime/io/index.ts';
import type { StoreContents } from '../../store/contract/index.ts';

export type DiskUsage = Pick<StoreContents, 'diskBytes' | 'historyBytes'>;

/** Captures the folder of a log, which is that of the store or of a replica. */
const segmentPath = /^((?:node-\d+[/\\])?log)[/\\][0-9a-f]+\.(?:wal|old)$/;

export async function diskUsage(folder: string): Promise<DiskUsage> {
  const segments: { log: string; path: string; bytes: number }[] = [];
  const diskBytes = await folderBytes(folder, (path, bytes) => {
    const log = segmentPath.exec(relative(folder, path))?.[1];
    if (log !== undefined) segments.push({ log, path, bytes });
  });
  segments.sort((a, b) => (a.path < b.path ? -1 : 1));
  const sealed = segments.filter(({ log }, at) => segments[at + 1]?.log === log);
  return { diskBytes, historyBytes: sealed.reduce((sum, { bytes }) => sum + bytes, 0) };
}
