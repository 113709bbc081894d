/**
 * Files at the level of system calls, synchronous: they run in threads that exist to wait for
 * disks, or in the simulator, never on the main event loop while requests are served.
 *
 * Paths are absolute. Every method throws the system's error with its `code` (`EIO`, `ENOSPC`,
 * `ENOENT`, ...). Nothing is durable before the matching sync: file contents and length need
 * `sync` (or a file opened with `sync: 'dsync' | 'direct'`), and names (create, rename, unlink)
 * need `syncDirectory` of the folder that holds them.
 */
export interface FileSystem {
  open(path: string, options: OpenOptions): FileHandle;
  /** Names in a folder, sorted, without `.` and `..`. */
  list(path: string): string[];
  stat(path: string): FileStat | null;
  /** EEXIST when the name is taken, ENOENT when the parent is missing. */
  makeDirectory(path: string): void;
  /** Replaces a file in one step. Between folders, durable by the sync of the new one. */
  rename(from: string, to: string): void;
  unlink(path: string): void;
  /** Removes a folder and everything below it; nothing happens when it is absent. */
  removeTree(path: string): void;
  syncDirectory(path: string): void;
  /** Of the file system that holds `path`. */
  space(path: string): Space;
  /** Follows symbolic links; null if the path is missing. File systems in memory have no inodes. */
  readonly inode?: ((path: string) => Inode | null) | undefined;
  /**
   * Runs `writeVector` on several files at the same time, so that their syncs overlap. Returns the
   * count or the error of each write.
   */
  readonly writeTogether?: ((writes: readonly VectorWrite[]) => (number | Error)[]) | undefined;
}

export interface VectorWrite {
  readonly handle: FileHandle;
  readonly sources: readonly Uint8Array[];
  readonly position: number;
}

export interface Inode {
  /** See Space. */
  readonly fileSystemId: string;
  /** Survives a rename, a remount and a snapshot. The number of a deleted file is used again. */
  readonly number: string;
  /** Time of creation in nanoseconds; null if it is unknown. */
  readonly birth: string | null;
  /** Number of hard links. */
  readonly links: number;
}

export interface Space {
  /** Free for this process. */
  readonly freeBytes: number;
  readonly totalBytes: number;
  /** Overwriting takes new space, as on btrfs and ZFS, so preallocating a file reserves nothing. */
  readonly copiesOnWrite: boolean;
  /** The same for all paths on one file system (st_dev); may change at a restart. */
  readonly fileSystemId: string;
}

export interface OpenOptions {
  readonly access: 'read' | 'read-write';
  /** Creates the file, EEXIST when it exists; the default is ENOENT when it does not. */
  readonly create?: boolean;
  /**
   * `none`: writes reach the cache. `dsync`: every write is durable on return (O_DSYNC). `direct`:
   * O_DIRECT and O_DSYNC; buffer address, offset and length must be multiples of 4 KiB. Throws
   * EINVAL where the file system does not support it, and on macOS and Windows. Default `none`.
   */
  readonly sync?: 'none' | 'dsync' | 'direct';
}

export interface FileStat {
  readonly kind: 'file' | 'directory' | 'other';
  readonly bytes: number;
  /** The name is a symbolic link; the other fields describe its target. */
  readonly isLink?: true;
}

export interface FileHandle {
  /** Reads up to `length` bytes; returns how many, 0 at the end of the file. May be short. */
  read(target: Uint8Array, targetOffset: number, length: number, position: number): number;
  /** Writes up to `length` bytes; returns how many. May be short: callers loop. */
  write(source: Uint8Array, sourceOffset: number, length: number, position: number): number;
  /** Reads into the targets in order, in one system call (preadv). May be short. */
  readVector(targets: readonly Uint8Array[], position: number): number;
  /** Writes the sources in order, in one system call (pwritev). May be short. */
  writeVector(sources: readonly Uint8Array[], position: number): number;
  /** fdatasync: contents and length are durable when it returns. */
  sync(): void;
  truncate(length: number): void;
  /**
   * Extends the file to `length` with blocks that are reserved and read as zeros, but are not
   * written (fallocate). False where that is not supported or fails; a part may be reserved then.
   */
  allocate(length: number): boolean;
  size(): number;
  /** False when the path that it was opened by is gone, or leads to another file by now. */
  isNamed(): boolean;
  close(): void;
}
