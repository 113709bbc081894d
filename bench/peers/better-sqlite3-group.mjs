/** SQLite with group commit in the application: one transaction for all that wait. */
import { sqlitePeer } from './sqlite-peer.mjs';

export { version } from './sqlite-peer.mjs';
export const name = 'better-sqlite3-group';
export const durability = { sync: 'WAL, FULL, per group', buffered: 'WAL, NORMAL' };
export const writesOnly = true;
export const loadsInOrder = true;

export async function open(folder, options) {
  return sqlitePeer(folder, { ...options, schedule: setImmediate });
}
