/** Whether an addon must be built again. */
import { existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { patchFolder } from './leveldb/sources.mjs';

const native = import.meta.dirname;

/** Newest change among the sources, in milliseconds. */
function newestSource() {
  const files = readdirSync(native, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && /\.(cc|h|patch|sha256)$/.test(entry.name))
    .filter((entry) => !entry.parentPath.startsWith(join(native, 'test')))
    .map((entry) => join(entry.parentPath, entry.name));
  // The folder changes when a patch is removed.
  files.push(join(native, '..', 'binding.gyp'), join(native, 'CMakeLists.txt'), patchFolder);
  return Math.max(...files.map((file) => statSync(file).mtimeMs));
}

export function isNewerThanSources(addon) {
  return existsSync(addon) && statSync(addon).mtimeMs >= newestSource();
}
