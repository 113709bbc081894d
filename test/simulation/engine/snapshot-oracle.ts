/**
 * The log continues the snapshot that a replica keeps. A gap shows only when the state is damaged
 * too, and the next snapshot hides it, so each start of a node's log compares the files.
 */
import { shardFolder } from '../../../src/cluster/replica/index.ts';
import { journalBaseOf } from '../../../src/protocols/consensus/index.ts';
import type { FileSystem } from '../../../src/runtime/io/index.ts';
import type { LogReport } from '../../../src/store/core/log/log-service.ts';
import type { Repair } from './healing-oracle.ts';

/** The first journal of the node in `directory` that begins after its newest snapshot, or null. */
export function gapAfterSnapshot(
  fileSystem: FileSystem,
  directory: string,
  { journals }: LogReport,
): Repair | null {
  const namesIn = (folder: string) => (fileSystem.stat(folder) ? fileSystem.list(folder) : []);
  for (const { group, recovered } of journals) {
    const folder = shardFolder(directory, group);
    // A copy that has lost its sender is set aside, and its state fetches the rest as ranges.
    const names = [...namesIn(`${folder}/snapshots`), ...namesIn(`${folder}/aside`)];
    const whole = names.filter((name) => !name.endsWith('.partial'));
    const newest = Math.max(0, ...whole.map((name) => Number.parseInt(name, 16) || 0));
    const base = recovered === null ? 0 : journalBaseOf(recovered);
    if (base <= newest) continue;
    const what = `the log of ${folder} begins after ${base}, and its snapshot ends at ${newest}`;
    return { needs: 'any', what };
  }
  return null;
}
