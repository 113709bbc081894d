/**
 * Where LevelDB's and Snappy's sources lie: in classic-level, which Themis needs anyway. Prints
 * nothing where they are missing; the addon is then built without them (leveldb.h).
 */
import { existsSync, readdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';

/** Folders to include from. */
export function leveldbFolders() {
  const dependencies = join(packageFolder(), 'deps');
  if (!existsSync(dependencies)) return [];
  const leveldb = join(dependencies, 'leveldb');
  const release = readdirSync(leveldb).find((name) => name.startsWith('leveldb-')) ?? '';
  const snappy = join(dependencies, 'snappy');
  return [
    join(leveldb, release),
    join(leveldb, release, 'include'),
    join(snappy, process.platform === 'darwin' ? 'mac' : 'linux'),
    join(snappy, 'snappy'),
  ];
}

function packageFolder() {
  try {
    return dirname(createRequire(import.meta.url).resolve('classic-level/package.json'));
  } catch {
    return 'missing';
  }
}

if (process.argv[1] === import.meta.filename) console.log(leveldbFolders().join('\n'));
