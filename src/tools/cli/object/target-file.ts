/**
 * The file that a value is written to. It is written under a temporary name, synced and renamed, so
 * that no reader sees it incomplete. Devices and pipes are written directly.
 */
import { dirname } from 'node:path';
import { usageError } from '../../../runtime/base/index.ts';
import { appender, type FileSystem } from '../../../runtime/io/index.ts';

export interface TargetFile {
  write(bytes: Uint8Array): void;
  /** Syncs the file and renames it into place. */
  finish(): void;
  /** Discards the file unless `finish` was called. */
  close(): void;
}

/** Throws THEMIS_USAGE for a path that cannot be a file, and the system's errors. */
export function openTarget(fileSystem: FileSystem, path: string): TargetFile {
  const kind = fileSystem.stat(path)?.kind ?? null;
  if (kind === 'directory') {
    throw usageError(`${path} is a folder; name a file in it`);
  }
  if (fileSystem.stat(dirname(path))?.kind !== 'directory') {
    throw usageError(`the folder of ${path} does not exist; create it`);
  }
  if (kind !== 'other') return asideTarget(fileSystem, path);
  const handle = fileSystem.open(path, { access: 'read-write' });
  return { write: appender(handle), finish: () => undefined, close: () => handle.close() };
}

export function writeText(fileSystem: FileSystem, path: string, text: string): void {
  const target = openTarget(fileSystem, path);
  try {
    target.write(Buffer.from(text));
    target.finish();
  } finally {
    target.close();
  }
}

function asideTarget(fileSystem: FileSystem, path: string): TargetFile {
  const aside = `${path}.${process.pid}.partial`;
  if (fileSystem.stat(aside) !== null) fileSystem.unlink(aside);
  const handle = fileSystem.open(aside, { access: 'read-write', create: true });
  let isFinished = false;
  return {
    write: appender(handle),
    finish() {
      handle.sync();
      fileSystem.rename(aside, path);
      isFinished = true;
      fileSystem.syncDirectory(dirname(path));
    },
    close() {
      handle.close();
      if (!isFinished) fileSystem.unlink(aside);
    },
  };
}
