/** SQLite: WAL, synchronous=FULL, a prepared statement, one transaction per put. */
import { sqlitePeer } from './sqlite-peer.mjs';

export { version } from './sqlite-peer.mjs';
export const name = 'better-sqlite3';
export const durability = { sync: 'WAL, FULL, per put', buffered: 'WAL, NORMAL' };
export const writesOnly = false;
export const loadsInOrder = true;

export async function open(folder, options) {
  return sqlitePeer(folder, options);
}
