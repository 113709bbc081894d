/** The processes and mounts of a running part. Without /proc, only its own group is known. */
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { setPriority } from 'node:os';
import { setTimeout } from 'node:timers/promises';
import { codeOf } from '../../src/runtime/base/index.ts';

const hasProc = existsSync('/proc/self/stat');
/** Time for a part, and for helpers that outlive it, to undo namespaces and frozen disks. */
const graceMs = 3_000;
/**
 * Gives a quarter of a core beside a busy process. With the lowest priority a part would starve on
 * a busy host, and only root can raise it again.
 */
const backgroundNice = 5;

/** Ends a group's leader and all that descends from it, also processes in groups of their own. */
export async function endTree(leader: number): Promise<void> {
  if (process.platform === 'win32') {
    spawnSync('taskkill', ['/pid', `${leader}`, '/t', '/f']);
    return;
  }
  const groups = groupsBelow(leader);
  signalGroup(leader, 'SIGTERM');
  const end = performance.now() + graceMs;
  while (performance.now() < end && groups.some((group) => signalGroup(group, 0))) {
    await setTimeout(50);
  }
  for (const group of [...groups, ...groupsBelow(leader)]) signalGroup(group, 'SIGKILL');
}

/** False if the group has no process. */
export function signalGroup(group: number, signal: NodeJS.Signals | 0): boolean {
  if (process.platform === 'win32') return false;
  try {
    return process.kill(-group, signal);
  } catch (error) {
    // macOS answers EPERM for a group of zombies.
    if (codeOf(error) === 'ESRCH' || codeOf(error) === 'EPERM') return false;
    throw error;
  }
}

/** The leader has a session of its own, so no descendant can join a group of strangers. */
function groupsBelow(leader: number): number[] {
  const pids = hasProc ? readdirSync('/proc').map(Number).filter(Number.isInteger) : [];
  const all = pids.flatMap((pid) => statOf(pid) ?? []);
  const groups = new Set([leader]);
  for (const group of groups) {
    const members = new Set(all.filter((one) => one.group === group).map(({ pid }) => pid));
    for (const one of all) if (members.has(one.parent)) groups.add(one.group);
  }
  return [...groups];
}

interface ProcessStat {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  readonly processorSeconds: number;
}

/** Fields 4, 5, 14 and 15 of proc(5); null if the process is gone. */
export function statOf(pid: number): ProcessStat | null {
  try {
    const text = readFileSync(`/proc/${pid}/stat`, 'utf8');
    const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
    const field = (number: number): number => Number(fields[number - 3]);
    const processorSeconds = (field(14) + field(15)) / 100;
    return { pid, parent: field(4), group: field(5), processorSeconds };
  } catch (error) {
    if (codeOf(error) === undefined) throw error;
    return null;
  }
}

/** Linux may share the processor by sessions first (autogroup), and the child leads its own. */
export function lowerPriority(pid: number): void {
  try {
    setPriority(pid, backgroundNice);
    writeFileSync(`/proc/${pid}/autogroup`, String(backgroundNice), { flag: 'r+' });
  } catch (error) {
    // No autogroups here, or the child has exited. Only the speed of other tests depends on it.
    if (codeOf(error) === undefined) throw error;
  }
}

/** A part that is killed cannot unmount its small disks. */
export function unmountBelow(folder: string): void {
  const lines = hasProc ? readFileSync('/proc/self/mounts', 'utf8').split('\n') : [];
  const points = lines.map((line) => line.split(' ')[1] ?? '');
  for (const point of points.reverse()) {
    if (point.startsWith(`${folder}/`)) spawnSync('umount', ['-l', point]);
  }
}
