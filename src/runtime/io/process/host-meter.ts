/** The machine as objectives and metrics measure it: disk, event loop, process. */
import { readdir, readFile, statfs } from 'node:fs/promises';
import { performance } from 'node:perf_hooks';
import { harmless } from '../../base/index.ts';
import type { BackgroundFiles } from '../files/background-files.ts';
import { nodeBackgroundFiles } from '../files/background-files-node.ts';
import { diskSpaceOf } from '../files/file-system-node.ts';
import { type FolderUsage, folderUsage } from '../files/folder-size.ts';
import { descriptorLimitIn } from '../sockets/connection-bounds.ts';
import { loopBusyMs } from '../time/clock-node.ts';

export interface DiskSpace {
  readonly freeBytes: number;
  readonly totalBytes: number;
}

export interface ProcessUse {
  readonly userSeconds: number;
  readonly systemSeconds: number;
  readonly residentBytes: number;
  readonly heapBytes: number;
  /** Since 1970. */
  readonly startSeconds: number;
  /** Null where the system does not show them. */
  readonly descriptors: { readonly open: number; readonly max: number } | null;
}

/** No method blocks the event loop; they reject with the system's errors. */
export interface HostMeter {
  readonly files: Pick<BackgroundFiles, 'read' | 'append' | 'replace'>;
  space(path: string): Promise<DiskSpace>;
  /** Its `dataBytes` lack the logs and `lost/`, whose sizes do not follow the data. */
  usage(path: string): Promise<FolderUsage>;
  /** Time in which the event loop has not waited, in milliseconds. */
  busyMs(): number;
  process(): Promise<ProcessUse>;
}

export function nodeHostMeter(): HostMeter {
  return {
    files: nodeBackgroundFiles(),
    space: async (path) => diskSpaceOf(await statfs(path)),
    usage: (path) => folderUsage(path, ['log', 'lost']),
    busyMs: loopBusyMs,
    process: processUse,
  };
}

/**
 * Returns a function that gives the total working time of the event loop, in milliseconds. Between
 * two calls it counts no more than the process's CPU time: on a crowded host a loop also waits for
 * a core, and moving its work to another process there would not help.
 */
export function loopWorkMeter(): () => number {
  let last = { activeMs: 0, cpuMs: 0 };
  let workedMs = 0;
  return () => {
    const { user, system } = process.cpuUsage();
    const now = {
      activeMs: loopBusyMs(),
      cpuMs: (user + system) / 1e3,
    };
    workedMs += Math.min(now.activeMs - last.activeMs, now.cpuMs - last.cpuMs);
    last = now;
    return workedMs;
  };
}

async function processUse(): Promise<ProcessUse> {
  const { user, system } = process.cpuUsage();
  const { rss, heapUsed } = process.memoryUsage();
  return {
    userSeconds: user / 1e6,
    systemSeconds: system / 1e6,
    residentBytes: rss,
    heapBytes: heapUsed,
    startSeconds: Math.round(performance.timeOrigin / 1000),
    // Only Linux has these files, and reading them takes a descriptor.
    descriptors: (await descriptors().catch(harmless('the figure is optional'))) ?? null,
  };
}

async function descriptors(): Promise<ProcessUse['descriptors']> {
  const max = descriptorLimitIn(await readFile('/proc/self/limits', 'utf8'));
  // The listing includes its own descriptor.
  const open = (await readdir('/proc/self/fd')).length - 1;
  return { open, max };
}
