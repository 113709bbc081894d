/** SQLite for one process: no file locks for each statement, a cache of 320 MiB, group commit. */
import { sqlitePeer } from './sqlite-peer.mjs';

export { version } from './sqlite-peer.mjs';
export const name = 'better-sqlite3-tuned';
export const durability = { sync: 'WAL, FULL, per group', buffered: 'WAL, NORMAL' };
export const writesOnly = false;
export const loadsInOrder = true;

export async function open(folder, options) {
  const pragmas = ['locking_mode = EXCLUSIVE', 'cache_size = -327680'];
  return sqlitePeer(folder, { ...options, pragmas, schedule: process.nextTick });
}
