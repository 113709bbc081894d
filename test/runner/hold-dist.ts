/**
 * Keeps `scripts/build.mjs --stale` from changing `dist` under a run. The lock is a read
 * transaction on an empty SQLite file: runs share it, and it ends with its process.
 */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';

/** A build that compiles the addon takes minutes. */
const buildMsMax = 30 * 60_000;

/** Holds the lock until the process exits. */
export function holdDist(checkout = join(import.meta.dirname, '..', '..')): void {
  mkdirSync(join(checkout, 'build'), { recursive: true });
  const lock = new DatabaseSync(join(checkout, 'build', 'dist.lock'), { timeout: buildMsMax });
  lock.exec('BEGIN; SELECT * FROM sqlite_schema');
  process.on('exit', () => lock.close());
}
