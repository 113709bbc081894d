/** Faults of device folders. */
import type { MemoryFileSystem } from '../../doubles/index.ts';

/** Copies a folder that is not there yet. */
export function copyFolder(from: MemoryFileSystem, to: MemoryFileSystem, path: string): void {
  to.makeDirectory(path);
  for (const name of from.list(path)) {
    const below = `${path}/${name}`;
    if (from.stat(below)?.kind === 'directory') {
      copyFolder(from, to, below);
      continue;
    }
    const bytes = from.bytesOf(below);
    const file = to.open(below, { access: 'read-write', create: true });
    file.write(bytes, 0, bytes.length, 0);
    file.close();
  }
}

function volumesOf(files: MemoryFileSystem, path: string): string[] {
  const folder = `${path}/volumes`;
  return files
    .list(folder)
    .filter((name) => name.endsWith('.volume'))
    .map((name) => `${folder}/${name}`);
}

/** One bit in every fourth page of everything that is written. */
export function rot(files: MemoryFileSystem, path: string): void {
  for (const volume of volumesOf(files, path)) {
    const end = Math.min(100_000, files.stat(volume)?.bytes ?? 0);
    for (let at = 4096 + 100; at < end; at += 4 * 4096) files.flipBit(volume, at, 3);
  }
}
