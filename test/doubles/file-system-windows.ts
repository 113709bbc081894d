/**
 * The rules of Windows (docs/internals/WINDOWS.md) over a file system that follows POSIX, with the
 * error codes of libuv 1.46. A scanner opens some files when their writer closes them.
 *
 * Time passes by `sleep`, and by a millisecond with each call.
 */
import { posix } from 'node:path';
import type {
  FileHandle,
  FileStat,
  FileSystem,
  OpenOptions,
  Space,
} from '../../src/runtime/io/files/file-system.ts';
import { windowsFiles } from '../../src/runtime/io/files/windows-files.ts';
import { SystemError } from '../../src/runtime/io/system-error.ts';
import type { RandomStream } from '../../src/runtime/io/time/random.ts';

interface Holder {
  path: string;
  /** False for a scanner that lets nobody write, rename or delete the file. */
  readonly isSharing: boolean;
  readonly untilMs: number;
}

const scannedShare = 0.3;
const scanMsMax = 400;

export class WindowsFileSystem implements FileSystem {
  /** Calls that were refused because a file was open. */
  refusals = 0;
  readonly #inner: FileSystem;
  readonly #scanner: RandomStream | null;
  readonly #holders = new Set<Holder>();
  /** Deleted files that are still open. */
  readonly #pending = new Set<string>();
  #nowMs = 0;

  constructor(inner: FileSystem, scanner: RandomStream | null = null) {
    this.#inner = inner;
    this.#scanner = scanner;
  }

  /** This file system as the engine uses it on Windows. */
  adapted(): FileSystem {
    return windowsFiles(this, undefined, (ms) => this.sleep(ms));
  }

  /** Another program opens a file. */
  keepOpen(path: string, ms: number, isSharing: boolean): void {
    this.#holders.add({ path, isSharing, untilMs: this.#nowMs + ms });
  }

  sleep(ms: number): void {
    this.#nowMs += ms;
    for (const holder of this.#holders) if (holder.untilMs <= this.#nowMs) this.#release(holder);
  }

  open(path: string, options: OpenOptions): FileHandle {
    // Node.js names neither flag on Windows.
    if ((options.sync ?? 'none') !== 'none') throw new SystemError('EINVAL', 'open', path);
    const isWriting = options.access === 'read-write';
    this.#enter('open', path, isWriting);
    const handle = this.#inner.open(path, options);
    const holder: Holder = { path, isSharing: true, untilMs: Number.POSITIVE_INFINITY };
    this.#holders.add(holder);
    const close = handle.close.bind(handle);
    handle.close = () => {
      close();
      this.#release(holder);
      if (isWriting) this.#scan(holder.path);
    };
    if (isWriting) return handle;
    handle.sync = () => {
      throw new SystemError('EPERM', 'fdatasync', path);
    };
    return handle;
  }

  list(path: string): string[] {
    return this.#inner.list(path);
  }

  stat(path: string): FileStat | null {
    this.#enter('stat', path, false);
    return this.#inner.stat(path);
  }

  makeDirectory(path: string): void {
    this.#enter('mkdir', path, false);
    this.#inner.makeDirectory(path);
  }

  rename(from: string, to: string): void {
    this.#enter('rename', from, true);
    if (from === to) return;
    const isBlocked = ({ path }: Holder) => path === to || path.startsWith(`${from}/`);
    if ([...this.#holders].some(isBlocked)) throw this.#refusal('EPERM', 'rename', to);
    if (this.#inner.stat(to)?.kind === 'directory') throw new SystemError('EPERM', 'rename', to);
    this.#inner.rename(from, to);
    for (const holder of this.#holders) if (holder.path === from) holder.path = to;
  }

  unlink(path: string): void {
    this.#enter('unlink', path, true);
    if (this.#isOpen(path)) this.#pending.add(path);
    else this.#inner.unlink(path);
  }

  removeTree(path: string): void {
    const kind = this.stat(path)?.kind;
    if (kind === 'file') this.unlink(path);
    if (kind !== 'directory') return;
    for (const name of this.list(path)) this.removeTree(posix.join(path, name));
    if (this.list(path).length > 0) throw this.#refusal('ENOTEMPTY', 'rmdir', path);
    this.#inner.removeTree(path);
  }

  syncDirectory(path: string): void {
    this.#inner.syncDirectory(path);
  }

  space(path: string): Space {
    return this.#inner.space(path);
  }

  #enter(syscall: string, path: string, isChanging: boolean): void {
    this.sleep(1);
    if (this.#pending.has(path)) throw this.#refusal('EPERM', syscall, path);
    const denies = (holder: Holder) => holder.path === path && !holder.isSharing;
    if (isChanging && [...this.#holders].some(denies)) throw this.#refusal('EBUSY', syscall, path);
  }

  #refusal(code: SystemError['code'], syscall: string, path: string): SystemError {
    this.refusals++;
    return new SystemError(code, syscall, path);
  }

  #isOpen(path: string): boolean {
    return [...this.#holders].some((holder) => holder.path === path);
  }

  #release(holder: Holder): void {
    this.#holders.delete(holder);
    const { path } = holder;
    if (!this.#isOpen(path) && this.#pending.delete(path)) this.#inner.unlink(path);
  }

  #scan(path: string): void {
    if (this.#scanner?.chance(scannedShare) !== true || this.#inner.stat(path) === null) return;
    // A scanner can deny sharing only while nobody else has the file open.
    const isSharing = this.#isOpen(path) || this.#scanner.chance(0.5);
    this.keepOpen(path, 1 + this.#scanner.below(scanMsMax), isSharing);
  }
}
