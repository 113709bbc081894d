/**
 * The file system of the machine, by node:fs's synchronous calls.
 *
 * Buffers may be views over shared memory. `direct` needs a buffer whose address is a multiple
 * of 4 KiB: that of alignedBytes is, a plain array's is not.
 */

import * as fs from 'node:fs';
import { sep, toNamespacedPath } from 'node:path';
import { getSystemErrorName } from 'node:util';
import { codeOf } from '../../base/index.ts';
import { isDeno } from '../deno.ts';
import { SystemError, type SystemErrorCode } from '../system-error.ts';
import { unlessRefused } from '../system-failure.ts';
import type {
  FileHandle,
  FileStat,
  FileSystem,
  Inode,
  OpenOptions,
  Space,
  VectorWrite,
} from './file-system.ts';
import { type QuotaCalls, withinQuotas } from './quota.ts';
import { checkPosition, checkRange } from './transfer.ts';
import { isWindows, type SparseCall, windowsFiles } from './windows-files.ts';

/** New files and folders are private to their owner, because they hold user data. */
const fileMode = 0o600;
const directoryMode = 0o700;

/** Types of file systems (statfs): btrfs, ZFS, bcachefs. */
const copyingTypes: ReadonlySet<number> = new Set([0x9123683e, 0x2fc12fc1, 0xca451a4e]);

/** See FileHandle.allocate; only the addon has that call. */
type AllocateCall = (descriptor: number, length: number) => boolean;

/** See native/binding/file_writes.h. */
export type WriteFilesCall = (
  descriptors: number[],
  positions: number[],
  sources: VectorWrite['sources'][],
) => number[];

/** With `quotas`, the reported space is limited by the quotas that apply. */
export function nodeFileSystem(
  quotas: QuotaCalls | null = null,
  allocate: AllocateCall = () => false,
  makeSparse?: SparseCall,
  writeFiles?: WriteFilesCall,
): FileSystem {
  const files: FileSystem = {
    open: (path, options) =>
      new NodeFileHandle(fs.openSync(path, openFlags(path, options), fileMode), path, allocate),
    list: (path) => fs.readdirSync(path).sort(),
    stat,
    inode,
    makeDirectory: (path) => {
      fs.mkdirSync(path, { mode: directoryMode });
    },
    rename: (from, to) => fs.renameSync(from, to),
    unlink: (path) => fs.unlinkSync(path),
    removeTree: (path) => removeTree(Buffer.from(toNamespacedPath(path))),
    syncDirectory,
    space: quotas === null ? space : (path) => withinQuotas(space(path), path, quotas),
    writeTogether: writeFiles && ((writes) => NodeFileHandle.writeTogether(writes, writeFiles)),
  };
  return isWindows ? windowsFiles(files, makeSparse) : files;
}

function openFlags(path: string, { access, create, sync = 'none' }: OpenOptions): number {
  const { O_CREAT, O_DIRECT, O_DSYNC, O_EXCL, O_RDONLY, O_RDWR } = fs.constants;
  const flags = (access === 'read' ? O_RDONLY : O_RDWR) | (create === true ? O_CREAT | O_EXCL : 0);
  if (sync === 'none') return flags;
  // Types say that these are always there; platforms without them leave them undefined.
  // macOS has O_DSYNC, but leaves such a write in the drive's cache, which only `sync` flushes.
  const durable: number | undefined = process.platform === 'darwin' ? undefined : O_DSYNC;
  // Deno copies the buffers of a vectored write, and the copy is not aligned.
  const direct: number | undefined = sync !== 'direct' ? 0 : isDeno ? undefined : O_DIRECT;
  if (durable === undefined || direct === undefined) throw new SystemError('EINVAL', 'open', path);
  return flags | direct | durable;
}

/** Paths are bytes, because a name need not be UTF-8. Links are not followed. */
function removeTree(path: Buffer): void {
  const remove = (): void => {
    if (!fs.lstatSync(path).isDirectory()) {
      fs.unlinkSync(path);
      return;
    }
    for (const name of fs.readdirSync(path, 'buffer')) {
      removeTree(Buffer.concat([path, Buffer.from(sep), name]));
    }
    fs.rmdirSync(path);
  };
  // Another thread may be deleting there, too.
  unlessRefused(remove, 'ENOENT');
}

function stat(path: string): FileStat | null {
  // Not `throwIfNoEntry`, which hides ENOTDIR as well.
  const own = unlessRefused(() => fs.lstatSync(path), 'ENOENT');
  const isLink = own?.isSymbolicLink() === true;
  const found = isLink ? unlessRefused(() => fs.statSync(path), 'ENOENT') : own;
  if (found === null) return null;
  const kind = found.isFile() ? 'file' : found.isDirectory() ? 'directory' : 'other';
  return { kind, bytes: kind === 'file' ? found.size : 0, ...(isLink && { isLink }) };
}

function inode(path: string): Inode | null {
  const found = unlessRefused(() => fs.statSync(path, { bigint: true }), 'ENOENT');
  if (found === null) return null;
  // Where the system has no time of creation, Node.js reports 0 or the time of the last change.
  const hasBirth = found.birthtimeNs !== 0n && found.birthtimeNs !== found.ctimeNs;
  return {
    fileSystemId: String(found.dev),
    number: String(found.ino),
    birth: hasBirth ? String(found.birthtimeNs) : null,
    links: Number(found.nlink),
  };
}

/**
 * File systems without a sync of folders refuse it with EINVAL (FUSE, SMB shares) or ENOTSUP; their
 * names are as durable as they ever get.
 */
export const unsyncableFolderCodes = ['EINVAL', 'ENOTSUP'];

function syncDirectory(path: string): void {
  const flags = isWindows ? 'r+' : fs.constants.O_RDONLY | fs.constants.O_DIRECTORY;
  const descriptor = fs.openSync(path, flags);
  try {
    unlessRefused(() => fs.fsyncSync(descriptor), ...unsyncableFolderCodes);
  } finally {
    fs.closeSync(descriptor);
  }
}

export function diskSpaceOf(found: fs.StatsFs): Pick<Space, 'freeBytes' | 'totalBytes'> {
  // Blocks are counted in fragments, which Node names from 26 on. `bsize` is the best size of a
  // transfer: the same on most file systems, 1 MiB on a shared folder of a virtual machine.
  const unit: unknown = Reflect.get(found, 'frsize');
  const blockBytes = typeof unit === 'number' ? unit : found.bsize;
  return { freeBytes: found.bavail * blockBytes, totalBytes: found.blocks * blockBytes };
}

function space(path: string): Space {
  const found = fs.statfsSync(path);
  const fileSystemId = String(fs.statSync(path, { bigint: true }).dev);
  return {
    ...diskSpaceOf(found),
    copiesOnWrite: process.platform === 'linux' && copyingTypes.has(found.type),
    fileSystemId,
  };
}

/**
 * Invariant: after close() the descriptor is never used again, because the system may have given
 * its number to another file.
 */
class NodeFileHandle implements FileHandle {
  readonly #path: string;
  readonly #allocate: AllocateCall;
  #state: { readonly kind: 'open'; readonly descriptor: number } | { readonly kind: 'closed' };

  constructor(descriptor: number, path: string, allocate: AllocateCall) {
    this.#path = path;
    this.#allocate = allocate;
    this.#state = { kind: 'open', descriptor };
  }

  static writeTogether(writes: readonly VectorWrite[], call: WriteFilesCall): (number | Error)[] {
    const handles = writes.map(({ handle }) => handle as NodeFileHandle);
    const descriptors = handles.map((handle) => handle.#descriptor('write'));
    const positions = writes.map(({ position }) => position);
    const sources = writes.map((write) => write.sources);
    return call(descriptors, positions, sources).map((errno, at) => {
      if (errno >= 0) return errno;
      const code = codeOf({ code: getSystemErrorName(errno), errno }) as SystemErrorCode;
      return new SystemError(code, 'write', (handles[at] as NodeFileHandle).#path);
    });
  }

  read(target: Uint8Array, targetOffset: number, length: number, position: number): number {
    checkRange('read', this.#path, target, targetOffset, length, position);
    return fs.readSync(this.#descriptor('read'), target, targetOffset, length, position);
  }

  write(source: Uint8Array, sourceOffset: number, length: number, position: number): number {
    checkRange('write', this.#path, source, sourceOffset, length, position);
    return fs.writeSync(this.#descriptor('write'), source, sourceOffset, length, position);
  }

  readVector(targets: readonly Uint8Array[], position: number): number {
    checkPosition('read', this.#path, position);
    return fs.readvSync(this.#descriptor('read'), targets, position);
  }

  writeVector(sources: readonly Uint8Array[], position: number): number {
    checkPosition('write', this.#path, position);
    return fs.writevSync(this.#descriptor('write'), sources, position);
  }

  sync(): void {
    fs.fdatasyncSync(this.#descriptor('fdatasync'));
  }

  truncate(length: number): void {
    checkPosition('ftruncate', this.#path, length);
    fs.ftruncateSync(this.#descriptor('ftruncate'), length);
  }

  allocate(length: number): boolean {
    return this.#allocate(this.#descriptor('fallocate'), length);
  }

  size(): number {
    return fs.fstatSync(this.#descriptor('fstat')).size;
  }

  isNamed(): boolean {
    const own = fs.fstatSync(this.#descriptor('fstat'), { bigint: true });
    const named = fs.statSync(this.#path, { bigint: true, throwIfNoEntry: false });
    return named !== undefined && named.dev === own.dev && named.ino === own.ino;
  }

  close(): void {
    const descriptor = this.#descriptor('close');
    this.#state = { kind: 'closed' };
    fs.closeSync(descriptor);
  }

  #descriptor(syscall: string): number {
    if (this.#state.kind === 'closed') throw new SystemError('EBADF', syscall, this.#path);
    return this.#state.descriptor;
  }
}
