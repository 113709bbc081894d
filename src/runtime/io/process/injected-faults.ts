/**
 * Faults of the disk, the wall clock and the network, for the processes of `themis chaos` only.
 * Each of their threads loads this before its own code, and follows a file that chaos replaces.
 * LevelDB calls the system itself, so its files have no faults.
 */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { Socket } from 'node:net';
import { dirname, join, parse } from 'node:path';
import { performance } from 'node:perf_hooks';
import { isMainThread } from 'node:worker_threads';
import {
  type Breakpoint,
  type BreakpointHit,
  reachedBreakpoints,
  reachedProbes,
} from '../../base/index.ts';
import { nodeFileSystem } from '../files/file-system-node.ts';
import { block } from '../files/windows-files.ts';
import { SystemError } from '../system-error.ts';

export type InjectedDisk =
  | { readonly kind: 'working' | 'hung' | 'full' | 'broken' }
  /** Reads of large values do not return. */
  | { readonly kind: 'unreadable' }
  /** Each write, each sync and each open in the background takes so much longer. */
  | { readonly kind: 'slow'; readonly ms: number }
  /**
   * Writes of the log stay in the process until their sync has taken `ms`, so a kill drops them.
   * The folder `mark` exists while there is such a write.
   */
  | { readonly kind: 'cached'; readonly ms: number; readonly mark: string };

export interface InjectedFaults {
  /** Added to the wall clock. */
  readonly clockMs: number;
  readonly disk: InjectedDisk;
  /** Connections to each of these ports go to another one, where a proxy listens. */
  readonly detours: Readonly<Record<string, number>>;
  /** Steps wait at these points. */
  readonly holds: readonly Breakpoint[];
}

const rereadMs = 10;
const parentPollMs = 500;

export function injectFaults(file: string): void {
  let faults: InjectedFaults;
  let readAtMs = Number.NEGATIVE_INFINITY;
  const current = (): InjectedFaults => {
    if (performance.now() - readAtMs >= rereadMs) {
      readAtMs = performance.now();
      faults = JSON.parse(fs.readFileSync(file, 'utf8'));
    }
    return faults;
  };
  recordProbes(join(dirname(file), 'probes'));
  pauseSteps(parse(file).name, () => current().holds);
  const { now } = Date;
  Date.now = () => now() + current().clockMs;
  injectIntoLog(() => current().disk);
  injectIntoFiles(() => current().disk);
  injectIntoSpace(() => current().disk);
  injectIntoReads(() => current().disk);
  syncBuiltinESMExports();
  if (!isMainThread) return;
  takeDetours(current().detours);
  exitWithParent();
}

/** Appends each hit at once and past the disk's faults, so that it survives a kill. */
function recordProbes(path: string): void {
  const [{ writeSync }, descriptor] = [fs, fs.openSync(path, 'a')];
  reachedProbes.subscribe((name) => writeSync(descriptor, `${name}\n`));
}

/** Reports each step that waits like the hit of a probe, as `<point> at <host>`. */
function pauseSteps(host: string, holds: () => readonly Breakpoint[]): void {
  const released = async (point: Breakpoint): Promise<void> => {
    while (holds().includes(point)) await new Promise((resolve) => setTimeout(resolve, rereadMs));
  };
  reachedBreakpoints.subscribe((message) => {
    const request = message as BreakpointHit;
    if (!holds().includes(request.point)) return;
    reachedProbes.publish(`${request.point} at ${host}`);
    request.released = released(request.point);
  });
}

function injectIntoLog(disk: () => InjectedDisk): void {
  const { openSync, writeSync, fdatasyncSync, closeSync } = fs;
  /** The open files of the log. With O_DSYNC, a write is its own sync. */
  const logs = new Map<number, { readonly isDsync: boolean; readonly held: (() => void)[] }>();
  const sync = (writes: readonly (() => void)[]): void => {
    if (writes.length === 0) return;
    const state = disk();
    if (state.kind === 'cached') {
      block(state.ms);
      nodeFileSystem().removeTree(state.mark);
    }
    for (const write of writes) write();
  };
  fs.openSync = (path, flags, mode) => {
    const descriptor = openSync(path, flags, mode);
    const isDsync = (Number(flags) & fs.constants.O_DSYNC) !== 0;
    if (`${path}`.endsWith('.wal')) logs.set(descriptor, { isDsync, held: [] });
    return descriptor;
  };
  Reflect.set(
    fs,
    'writeSync',
    (descriptor: number, ...rest: [Uint8Array, number, number, number]) => {
      const log = logs.get(descriptor);
      if (log === undefined) return writeSync(descriptor, ...rest);
      const state = disk();
      if (state.kind === 'cached') fs.mkdirSync(state.mark, { recursive: true });
      else if (log.held.length === 0) return writeSync(descriptor, ...rest);
      const [source, offset, length, position] = rest;
      if (log.isDsync) {
        sync([() => writeSync(descriptor, ...rest)]);
      } else {
        const copy = Buffer.from(source.subarray(offset, offset + length));
        log.held.push(() => writeSync(descriptor, copy, 0, length, position));
      }
      return length;
    },
  );
  fs.fdatasyncSync = (descriptor) => {
    sync(logs.get(descriptor)?.held.splice(0) ?? []);
    fdatasyncSync(descriptor);
  };
  fs.closeSync = (descriptor) => {
    sync(logs.get(descriptor)?.held ?? []);
    logs.delete(descriptor);
    closeSync(descriptor);
  };
}

function injectIntoFiles(disk: () => InjectedDisk): void {
  for (const name of ['writeSync', 'writevSync', 'fdatasyncSync', 'fsyncSync'] as const) {
    const real = fs[name];
    Reflect.set(fs, name, (descriptor: number, ...rest: unknown[]) => {
      const isOutput = descriptor <= 2;
      if (isOutput) return Reflect.apply(real, fs, [descriptor, ...rest]);
      while (disk().kind === 'hung') block(rereadMs);
      const state = disk();
      if (state.kind === 'slow') block(state.ms);
      if (state.kind === 'broken') throw new SystemError('EIO', name, `descriptor ${descriptor}`);
      if (state.kind === 'full' && growsFile(descriptor, rest)) {
        throw new SystemError('ENOSPC', name, `descriptor ${descriptor}`);
      }
      return Reflect.apply(real, fs, [descriptor, ...rest]);
    });
  }
  const { open } = fs.promises;
  fs.promises.open = async (...words) => {
    while (disk().kind === 'hung') await new Promise((resolve) => setTimeout(resolve, rereadMs));
    const state = disk();
    if (state.kind === 'slow') await new Promise((resolve) => setTimeout(resolve, state.ms));
    return open(...words);
  };
}

function injectIntoReads(disk: () => InjectedDisk): void {
  const { openSync } = fs;
  /** By descriptor; a number that is used again replaces its entry. */
  const isOfDevice: boolean[] = [];
  fs.openSync = (path, flags, mode) => {
    const descriptor = openSync(path, flags, mode);
    isOfDevice[descriptor] = /device-\d+/.test(`${path}`);
    return descriptor;
  };
  for (const name of ['readSync', 'readvSync'] as const) {
    const real = fs[name];
    Reflect.set(fs, name, (descriptor: number, ...rest: unknown[]) => {
      while (isOfDevice[descriptor] && disk().kind === 'unreadable') block(rereadMs);
      return Reflect.apply(real, fs, [descriptor, ...rest]);
    });
  }
}

/** `rest` follows the descriptor in a call of FileHandle: of write, of writev, or of a sync. */
function growsFile(descriptor: number, rest: readonly unknown[]): boolean {
  const [source, , length] = rest;
  if (source === undefined) return false;
  const bytes = Array.isArray(source)
    ? source.reduce((sum, part) => sum + part.length, 0)
    : Number(length);
  return Number(rest.at(-1)) + bytes > fs.fstatSync(descriptor).size;
}

function injectIntoSpace(disk: () => InjectedDisk): void {
  const shown = (space: fs.StatsFs): fs.StatsFs =>
    disk().kind === 'full' ? Object.assign(space, { bavail: 0, bfree: 0 }) : space;
  const [{ statfsSync }, { statfs }] = [fs, fs.promises];
  Reflect.set(fs, 'statfsSync', (path: string) => shown(statfsSync(path)));
  Reflect.set(fs.promises, 'statfs', async (path: string) => shown(await statfs(path)));
}

function takeDetours(detours: InjectedFaults['detours']): void {
  const { connect } = Socket.prototype;
  Socket.prototype.connect = function (this: Socket, ...given: unknown[]): Socket {
    // `net.connect` passes its arguments as one array.
    const list: unknown[] = Array.isArray(given[0]) ? given[0] : given;
    const options = list[0] as { readonly port?: number | string };
    const port = detours[String(options.port)];
    if (port !== undefined) list[0] = { ...options, port };
    return Reflect.apply(connect, this, given);
  };
}

/** A parent that gets SIGKILL cannot end its children. */
function exitWithParent(): void {
  const parent = process.ppid;
  const check = (): void => {
    if (process.ppid !== parent) process.kill(process.pid, 'SIGKILL');
  };
  setInterval(check, parentPollMs).unref();
}
