/** Makes reads of a folder's files come from the disk. */
import { spawnSync } from 'node:child_process';
import { ThemisError } from '../../src/runtime/base/index.ts';

/** Linux alone has this without privileges, in dd of coreutils. */
export const canEvict = process.platform === 'linux';

/** Evicts all files in the folder from the page cache. They must be synced. */
export function evictFiles(folder: string): void {
  const drop = ['dd', 'if={}', 'iflag=nocache', 'count=0', 'status=none'];
  const words = [folder, '-type', 'f', '-exec', ...drop, ';'];
  const { status, stderr } = spawnSync('find', words, { encoding: 'utf8' });
  if (status === 0) return;
  throw new ThemisError('THEMIS_TASK_FAILED', `Files were not dropped from the cache: ${stderr}`);
}
