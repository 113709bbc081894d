/**
 * The memory limit of the process's control group and of the groups above it, such as a slice of
 * systemd. `process.constrainedMemory` reads only the process's own group.
 */
import { readFileSync } from 'node:fs';
import { codeOf } from '../base/index.ts';

const unified = { root: '/sys/fs/cgroup', files: ['memory.max', 'memory.high'] };
const legacy = { root: '/sys/fs/cgroup/memory', files: ['memory.limit_in_bytes'] };

/** Empty where there are no control groups, or they are hidden. */
function textOfFile(path: string): string {
  try {
    return readFileSync(path, 'latin1');
  } catch (error) {
    if (codeOf(error) === undefined) throw error;
    return '';
  }
}

/** The lowest limit in bytes; Infinity if there is none. */
export function cgroupBytesMax(read = textOfFile): number {
  const groups = read('/proc/self/cgroup');
  const ofLegacy = /^\d+:(?:[^:]*,)?memory(?:,[^:]*)?:(\/.*)$/m.exec(groups);
  const group = (ofLegacy ?? /^0::(\/.*)$/m.exec(groups))?.[1];
  if (group === undefined) return Number.POSITIVE_INFINITY;
  const { root, files } = ofLegacy === null ? unified : legacy;
  const names = group.split('/').filter((name) => name !== '');
  const folders = [root, ...names.map((_, at) => [root, ...names.slice(0, at + 1)].join('/'))];
  const limits = folders.flatMap((folder) =>
    files.map((file) => Number(read(`${folder}/${file}`))),
  );
  // A group without a limit has the word `max`.
  return Math.min(...limits.filter((bytes) => bytes > 0));
}
