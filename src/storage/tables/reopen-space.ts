/** Whether a LevelDB that failed for lack of space would open again, once it is closed. */
import { KiB } from '../../runtime/base/index.ts';
import { stateSpaceOf } from '../../runtime/io/index.ts';
import { tablesIn } from './leveldb-unused.ts';
import type { FolderFiles } from './state-note.ts';

/** For the first writes, and for the other states that open at the same time. */
const marginBytes = 512 * KiB;

/** `scarce`: it would open now, but another program that fills the disk may take the space. */
export type ReopenSpace = 'none' | 'scarce' | 'ample';

/** `unflushedBytes`: the memtables that the close loses, and that the replay writes again. */
export function reopenSpace(
  { statePath, unflushedBytes }: { readonly statePath: string; readonly unflushedBytes: number },
  { fileSystem, kernel }: FolderFiles,
): ReopenSpace {
  if (fileSystem.stat(statePath) === null) return 'ample';
  const space = fileSystem.space(statePath);
  if (space.freeBytes >= stateSpaceOf(space)) return 'ample';
  const bytesOf = (paths: readonly string[]): number => {
    return paths.reduce((sum, path) => sum + (fileSystem.stat(path)?.bytes ?? 0), 0);
  };
  // An open deletes the unused tables, and writes classic-level's logs and the MANIFEST anew.
  const freed = bytesOf(tablesIn(fileSystem, statePath, kernel)?.unused ?? []);
  const rewritten = fileSystem.list(statePath).filter((name) => /\.log$|^MANIFEST/.test(name));
  const needed = bytesOf(rewritten.map((name) => `${statePath}/${name}`)) + marginBytes;
  return space.freeBytes + freed >= needed + unflushedBytes ? 'scarce' : 'none';
}
