/**
 * Which contestants are durable on macOS. There `fsync` and O_DSYNC leave the data in the drive's
 * cache, and only `fcntl(F_FULLFSYNC)` flushes it.
 * On Linux and Windows, the usual syncs flush it, so every contestant is durable.
 */
import type { Row } from './report.ts';

/** By the start of a contestant's name. The comments name the source of each row. */
const onMacOs: readonly { readonly name: string; readonly isDurable: boolean }[] = [
  // libuv's fsync and fdatasync call F_FULLFSYNC.
  { name: 'themis', isDurable: true },
  // LevelDB 1.20 defines fdatasync as fsync, in port/port_posix.h.
  { name: 'classic-level', isDurable: false },
  // MDB_FDATASYNC in mdb.c.
  { name: 'lmdb', isDurable: true },
  // Not by default: the adapters set the pragma fullfsync.
  { name: 'better-sqlite3', isDurable: true },
  // Its binary for macOS has RocksDB's branches for HAVE_FULLFSYNC.
  { name: 'rocksdb-js', isDurable: true },
  // fileutil/sync_darwin.go.
  { name: 'etcd', isDurable: true },
  // redis_fsync in config.h of Redis.
  { name: 'bullmq', isDurable: true },
];

/** Marks the rows whose sync is not durable on `platform`, and names the contestants in notes. */
export function judgeSyncs(
  rows: readonly Row[],
  platform: NodeJS.Platform,
): { readonly rows: readonly Row[]; readonly notes: readonly string[] } {
  if (platform !== 'darwin') return { rows, notes: [] };
  const isDurable = (contestant: string): boolean | undefined =>
    onMacOs.find(({ name }) => contestant.startsWith(name))?.isDurable;
  const names = [...new Set(rows.map(({ contestant }) => contestant))];
  const note = (wanted: boolean, text: string): string[] => {
    const some = names.filter((name) => isDurable(name) === wanted);
    return some.length === 0 ? [] : [`${text}: ${some.join(', ')}`];
  };
  return {
    rows: rows.map((row) => {
      return isDurable(row.contestant) === false ? { ...row, durability: 'NOT DURABLE' } : row;
    }),
    notes: [
      ...note(true, "durable on macOS, where their syncs flush the drive's cache"),
      ...note(false, 'NOT durable on macOS, so their rates of writes cannot be compared'),
    ],
  };
}
