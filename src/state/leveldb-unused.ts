/**
 * Removes tables that LevelDB began and never added to its state: it keeps them after a failure.
 */
import { must } from '../base/index.js';
import { type FileSystem, readWhole } from '../io/index.js';
import type { Kernel } from '../kernel/index.js';
import { checkLog } from './leveldb-log.js';
import { LevelDbVersion } from './leveldb-version.js';

const currentBytesMax = 64;

/** Deletes them from the folder of a LevelDB that takes no write any more. */
export function removeUnusedTables(fileSystem: FileSystem, path: string, kernel: Kernel): void {
  const version = new LevelDbVersion();
  let isKnown = true;
  const manifest = fileSystem.open(`${path}/${manifestName(fileSystem, path)}`, { access: 'read' });
  try {
    const steps = checkLog(manifest, kernel, (record) => {
      isKnown &&= version.apply(record) === null;
    });
    while (steps.next().done !== true);
  } finally {
    manifest.close();
  }
  if (!isKnown || version.missing() !== null) return;
  const live = version.tables();
  for (const name of fileSystem.list(path)) {
    const number = /^(\d+)\.(?:ldb|sst)$/.exec(name)?.[1];
    if (number !== undefined && !live.has(Number(number))) fileSystem.unlink(`${path}/${name}`);
  }
}

function manifestName(fileSystem: FileSystem, path: string): string {
  const current = fileSystem.open(`${path}/CURRENT`, { access: 'read' });
  try {
    const bytes = Buffer.alloc(currentBytesMax);
    const length = readWhole(current, bytes, bytes.length, 0);
    return must(bytes.toString('latin1', 0, length).split('\n')[0], 'a line of CURRENT');
  } finally {
    current.close();
  }
}
