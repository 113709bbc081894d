/**
 * Files that live in memory and end with it, for `openMemory`. Syncs do nothing; the file system of
 * test/doubles also models power cuts.
 */
import { posix } from 'node:path';
import { SystemError, type SystemErrorCode } from '../system-error.ts';
import type { FileHandle, FileSystem, OpenOptions } from './file-system.ts';
import { checkPosition, checkRange } from './transfer.ts';

const pageBytes = 4_096;
const scratch = new Uint8Array(pageBytes);
const scratchWords = new Int32Array(scratch.buffer);
/** Only the memory of the process limits the files. */
const totalBytes = 2 ** 40;

/**
 * Invariant: a page omits its trailing zeros, and has only zeros beyond `length`. So neither the
 * padding of a batch nor the unused part of a segment takes memory.
 */
class SparseFile {
  length = 0;
  readonly #pages = new Map<number, Uint8Array>();

  read(target: Uint8Array, position: number): number {
    const count = Math.max(0, Math.min(target.length, this.length - position));
    target.fill(0, 0, count);
    for (let done = 0; done < count; done += pageBytes - ((position + done) % pageBytes)) {
      const start = (position + done) % pageBytes;
      const page = this.#pages.get(Math.floor((position + done) / pageBytes));
      if (page !== undefined) target.set(page.subarray(start, start + count - done), done);
    }
    return count;
  }

  write(source: Uint8Array, position: number): number {
    for (let done = 0; done < source.length;) {
      const index = Math.floor((position + done) / pageBytes);
      const start = (position + done) % pageBytes;
      const piece = source.subarray(done, done + pageBytes - start);
      scratch.fill(0).set(this.#pages.get(index) ?? []);
      scratch.set(piece, start);
      let words = scratchWords.length;
      while (words > 0 && scratchWords[words - 1] === 0) words--;
      this.#pages.set(index, scratch.slice(0, 4 * words));
      done += piece.length;
      this.length = Math.max(this.length, position + done);
    }
    return source.length;
  }

  resize(length: number): void {
    this.length = length;
    for (const [index, page] of this.#pages) {
      const kept = length - index * pageBytes;
      if (kept <= 0) this.#pages.delete(index);
      else if (kept < page.length) this.#pages.set(index, page.slice(0, kept));
    }
  }
}

/** Paths must be normalized, as those of the engine are. */
export function volatileFileSystem(): FileSystem {
  const nodes = new FileTree();
  return {
    open: (path, { access, create, sync }) => {
      if (sync === 'direct') throw new SystemError('EINVAL', 'open', path);
      if (create === true) nodes.add(path, new SparseFile());
      const file = nodes.file(path);
      return handleOf(file, { path, access }, () => nodes.find(path) === file);
    },
    list: (path) => {
      const children = nodes.below(nodes.folder(path)).filter((one) => posix.dirname(one) === path);
      return children.map((child) => posix.basename(child)).sort();
    },
    stat: (path) => {
      const node = nodes.find(path);
      if (node === 'directory') return { kind: node, bytes: 0 };
      return node === undefined ? null : { kind: 'file', bytes: node.length };
    },
    makeDirectory: (path) => nodes.add(path, 'directory'),
    rename: (from, to) => nodes.rename(from, to),
    unlink: (path) => {
      nodes.file(path);
      nodes.remove(path);
    },
    removeTree: (path) => nodes.remove(path),
    syncDirectory: (path) => void nodes.folder(path),
    space: (path) => {
      nodes.existing(path);
      // With `copiesOnWrite` the log makes its segments as holes, instead of writing zeros.
      return { freeBytes: totalBytes, totalBytes, copiesOnWrite: true, fileSystemId: 'memory' };
    },
  };
}

type FileNode = SparseFile | 'directory';

/** Invariant: the parent of every path is a directory. */
class FileTree {
  readonly #nodes = new Map<string, FileNode>([['/', 'directory']]);

  find(path: string): FileNode | undefined {
    const node = this.#nodes.get(path);
    const isBelowFile = node === undefined && this.find(posix.dirname(path)) instanceof SparseFile;
    return isBelowFile ? refuse('ENOTDIR', path) : node;
  }

  existing(path: string): FileNode {
    return this.find(path) ?? refuse('ENOENT', path);
  }

  file(path: string): SparseFile {
    const node = this.existing(path);
    return node === 'directory' ? refuse('EISDIR', path) : node;
  }

  folder(path: string): string {
    return this.existing(path) === 'directory' ? path : refuse('ENOTDIR', path);
  }

  /** The paths inside a folder, at any depth. */
  below(path: string): string[] {
    const prefix = posix.join(path, '/');
    return [...this.#nodes.keys()].filter((one) => one !== path && one.startsWith(prefix));
  }

  add(path: string, node: FileNode): void {
    if (this.#nodes.has(path)) refuse('EEXIST', path);
    this.folder(posix.dirname(path));
    this.#nodes.set(path, node);
  }

  remove(path: string): void {
    for (const one of [path, ...this.below(path)]) this.#nodes.delete(one);
  }

  rename(from: string, to: string): void {
    const node = this.existing(from);
    this.folder(posix.dirname(to));
    if (from === to) return;
    if (to.startsWith(`${from}/`)) refuse('EINVAL', to);
    if (this.#nodes.has(to) && node !== 'directory') this.file(to);
    else if (this.#nodes.has(to) && this.below(this.folder(to)).length > 0) refuse('ENOTEMPTY', to);
    for (const one of [from, ...this.below(from)]) {
      this.#nodes.set(to + one.slice(from.length), this.existing(one));
      this.#nodes.delete(one);
    }
  }
}

function refuse(code: SystemErrorCode, path: string): never {
  throw new SystemError(code, 'lookup', path);
}

function handleOf(
  file: SparseFile,
  { path, access }: Pick<OpenOptions, 'access'> & { readonly path: string },
  isNamed: () => boolean,
): FileHandle {
  let isOpen = true;
  const opened = (syscall: string): SparseFile => {
    if (isOpen && (syscall !== 'write' || access === 'read-write')) return file;
    throw new SystemError('EBADF', syscall, path);
  };
  const vector = (syscall: 'read' | 'write') => (parts: readonly Uint8Array[], at: number) => {
    checkPosition(syscall, path, at);
    return parts.reduce((done, part) => done + opened(syscall)[syscall](part, at + done), 0);
  };
  const single = (syscall: 'read' | 'write'): FileHandle['read'] => {
    return (bytes, offset, length, position) => {
      checkRange(syscall, path, bytes, offset, length, position);
      return opened(syscall)[syscall](bytes.subarray(offset, offset + length), position);
    };
  };
  return {
    read: single('read'),
    write: single('write'),
    readVector: vector('read'),
    writeVector: vector('write'),
    sync: () => void opened('fdatasync'),
    truncate: (length) => {
      checkPosition('ftruncate', path, length);
      if (isOpen && access === 'read') throw new SystemError('EINVAL', 'ftruncate', path);
      opened('ftruncate').resize(length);
    },
    allocate: () => false,
    size: () => opened('fstat').length,
    isNamed: () => opened('fstat') && isNamed(),
    close: () => {
      opened('close');
      isOpen = false;
    },
  };
}
