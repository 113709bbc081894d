/** Reads and writes of whole ranges over the file port, whose calls may be short. */

import { dirname } from 'node:path';
import { ThemisError } from '../../base/index.ts';
import { SystemError } from '../system-error.ts';
import { unlessRefused } from '../system-failure.ts';
import type { FileHandle, FileSystem, OpenOptions } from './file-system.ts';

/** Reads until `length` bytes have come or the file ends; returns how many came. */
export function readWhole(
  file: Pick<FileHandle, 'read'>,
  target: Uint8Array,
  length: number,
  position: number,
): number {
  let done = 0;
  while (done < length) {
    const count = file.read(target, done, length - done, position + done);
    if (count === 0) break;
    done += count;
  }
  return done;
}

/** Writes the first `length` bytes of `source`. Throws THEMIS_IO when a write makes no progress. */
export function writeWhole(
  file: FileHandle,
  source: Uint8Array,
  length: number,
  position: number,
): void {
  let done = 0;
  while (done < length) {
    const count = file.write(source, done, length - done, position + done);
    if (count === 0) throw noProgress(position + done);
    done += count;
  }
}

/**
 * Like `readWhole`, for files that have copies elsewhere. Returns false if the file is too short or
 * unreadable (EIO); both count as damage. Throws other errors.
 */
export function readDamaged(
  file: FileHandle,
  target: Uint8Array,
  length: number,
  position: number,
): boolean {
  return unlessRefused(() => readWhole(file, target, length, position), 'EIO') === length;
}

/** Writes the sources after their first `done` bytes. Throws THEMIS_IO without progress. */
export function writeVectorWhole(
  file: FileHandle,
  sources: readonly Uint8Array[],
  position: number,
  done = 0,
): void {
  let at = position + done;
  for (let rest = behind(sources, done); rest.length > 0;) {
    const count = file.writeVector(rest, at);
    if (count === 0) throw noProgress(at);
    at += count;
    rest = behind(rest, count);
  }
}

/** Reads until all targets are full or the file ends; returns how many bytes came. */
export function readVectorWhole(
  file: FileHandle,
  targets: readonly Uint8Array[],
  position: number,
): number {
  let at = position;
  for (let rest = targets; rest.length > 0;) {
    const count = file.readVector(rest, at);
    if (count === 0) break;
    at += count;
    rest = behind(rest, count);
  }
  return at - position;
}

/** The rest of a vector after its first `count` bytes, without empty parts. */
function behind(vector: readonly Uint8Array[], count: number): Uint8Array[] {
  let skip = count;
  const rest: Uint8Array[] = [];
  for (const part of vector) {
    const kept = part.subarray(Math.min(skip, part.length));
    skip -= part.length - kept.length;
    if (kept.length > 0) rest.push(kept);
  }
  return rest;
}

function noProgress(position: number): ThemisError {
  const message = `A write at ${position} took none of its bytes; check the disk and restart.`;
  return new ThemisError('THEMIS_IO', message);
}

/** Returns a function that writes bytes after those of its previous call, from offset 0 on. */
export function appender(file: FileHandle): (bytes: Uint8Array) => void {
  let position = 0;
  return (bytes) => {
    writeWhole(file, bytes, bytes.length, position);
    position += bytes.length;
  };
}

/** Runs `work` on a file, and closes the file. */
export function withFile<T>(
  fileSystem: FileSystem,
  path: string,
  options: OpenOptions,
  work: (file: FileHandle) => T,
): T {
  const file = fileSystem.open(path, options);
  try {
    return work(file);
  } finally {
    file.close();
  }
}

/** The contents of a small file; null if it is missing or cannot be read. */
export function readSmallFile(fileSystem: FileSystem, path: string): Buffer | null {
  const found = fileSystem.stat(path);
  if (found === null) return null;
  const bytes = Buffer.alloc(found.bytes);
  const read = (file: FileHandle) => readDamaged(file, bytes, bytes.length, 0);
  return withFile(fileSystem, path, { access: 'read' }, read) ? bytes : null;
}

/** Creates a file and syncs it; its name needs a sync of the folder. */
export function writeSmallFile(fileSystem: FileSystem, path: string, bytes: Uint8Array): void {
  withFile(fileSystem, path, { access: 'read-write', create: true }, (file) => {
    writeWhole(file, bytes, bytes.length, 0);
    file.sync();
  });
}

/** Creates or replaces a file atomically, by way of `<path>.partial`; durable when it returns. */
export function replaceSmallFile(fileSystem: FileSystem, path: string, bytes: Uint8Array): void {
  const partial = `${path}.partial`;
  if (fileSystem.stat(partial) !== null) fileSystem.unlink(partial);
  writeSmallFile(fileSystem, partial, bytes);
  fileSystem.rename(partial, path);
  fileSystem.syncDirectory(dirname(path));
}

/** Throws EINVAL unless `length` bytes fit the buffer and the position is a valid file offset. */
export function checkRange(
  syscall: 'read' | 'write',
  path: string,
  buffer: Uint8Array,
  bufferOffset: number,
  length: number,
  position: number,
): void {
  const whole = Number.isSafeInteger(bufferOffset) && Number.isSafeInteger(length);
  const inside = bufferOffset >= 0 && length >= 0 && bufferOffset + length <= buffer.length;
  if (!whole || !inside) throw new SystemError('EINVAL', syscall, path);
  checkPosition(syscall, path, position);
}

/** Throws EINVAL unless the position is a valid offset, or length, of a file. */
export function checkPosition(syscall: string, path: string, position: number): void {
  if (!Number.isSafeInteger(position) || position < 0) {
    throw new SystemError('EINVAL', syscall, path);
  }
}
