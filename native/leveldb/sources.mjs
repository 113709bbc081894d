/**
 * Makes our LevelDB: copies the sources of LevelDB and Snappy that classic-level brings along,
 * checks them against sources.sha256, and applies patches/ in the order of their names.
 *
 * As a program, it prints the folders to include from (binding.gyp).
 */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { applyHunks, parseDiff } from './unified-diff.mjs';

export const patchFolder = join(import.meta.dirname, 'patches');
export const buildFolder = join(import.meta.dirname, '..', '..', 'build');

/** The pinned files, as a map from their path in the copy to their text. */
function originalSources() {
  const manifest = createRequire(import.meta.url).resolve('classic-level/package.json');
  const folder = join(dirname(manifest), 'deps');
  const pins = readFileSync(join(import.meta.dirname, 'sources.sha256'), 'utf8');
  const files = new Map();
  for (const pin of pins.trim().split(/\r?\n/)) {
    const [hash, path] = pin.split('  ');
    const bytes = readFileSync(join(folder, path));
    if (createHash('sha256').update(bytes).digest('hex') !== hash) {
      throw new Error(
        `${join(folder, path)} is not the file that native/leveldb/sources.sha256 pins. ` +
          'Install the version of classic-level that package.json names.',
      );
    }
    files.set(path.replace('leveldb/leveldb-1.20/', ''), bytes.toString());
  }
  return files;
}

/** The names of all patches, without `.patch`, in the order in which they are applied. */
export function patchNames() {
  return readdirSync(patchFolder)
    .filter((file) => file.endsWith('.patch'))
    .map((file) => file.slice(0, -'.patch'.length))
    .sort();
}

/** A patch's header, its hunks, and the words of its line `Test:`. */
export function readPatch(name) {
  const text = readFileSync(join(patchFolder, `${name}.patch`), 'utf8').replaceAll('\r\n', '\n');
  const { header, hunks } = parseDiff(text);
  const test = /^\S.*\n\nTest: ([^\n]+)\n$/s.exec(header)?.[1];
  if (test === undefined) throw new Error('it must begin with its reason and a line `Test: ...`');
  return { header, hunks, test: test.split(' ') };
}

/** The sources with these patches, as a map from path to text. */
export function patchedSources(names = patchNames()) {
  const files = originalSources();
  for (const name of names) {
    try {
      applyHunks(files, readPatch(name).hunks);
    } catch (error) {
      throw new Error(`native/leveldb/patches/${name}.patch does not apply: ${error.message}`);
    }
  }
  return files;
}

/** Writes the files that differ, so that make compiles no others. Returns the include folders. */
export function writeSources(folder, files) {
  for (const [path, text] of files) {
    const file = join(folder, path);
    if (existsSync(file) && readFileSync(file, 'utf8') === text) continue;
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text);
  }
  const system = process.platform === 'darwin' ? 'mac' : 'linux';
  return ['.', 'include', `snappy/${system}`, 'snappy/snappy'].map((path) => join(folder, path));
}

/** Brings build/leveldb up to date, and returns the folders to include from. */
export function prepareLeveldb() {
  return writeSources(join(buildFolder, 'leveldb'), patchedSources());
}

if (process.argv[1] === import.meta.filename) console.log(prepareLeveldb().join('\n'));
