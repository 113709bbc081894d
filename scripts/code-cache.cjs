/**
 * Loads the bundle and its dependencies through V8's code cache; shipped as it is, beside them.
 * Compiling is half of the work of a start, and every thread repeats it.
 *
 * A thread that had to compile a file saves the bytecode in the package's `dist/cache`, which is
 * as trusted as the code itself. A cache that is absent, damaged, outdated or not writable only
 * costs time. V8 checks neither the bytes of a cache nor the text of its source, so each file
 * begins with the CRC32 of both. That also detects a torn write.
 */
'use strict';
const { subscribe } = require('node:diagnostics_channel');
const fs = require('node:fs');
const Module = require('node:module');
const { dirname, join } = require('node:path');
const { runInThisContext, Script } = require('node:vm');
const { crc32 } = require('node:zlib');

/** Each version of Node.js and each set of V8 flags needs a folder; the oldest ones are deleted. */
const foldersMax = 8;
/** V8's header of a cache begins with hashes of its version and flags. */
const versionBytes = 20;
/** A file of the cache has a checksum, one byte that counts its saves, and V8's data. */
const [checksumBytes, headerBytes] = [4, 5];
/** The first run creates a store and the second reopens it, so each adds its own functions. */
const savesMax = 2;
/** Node.js supports `import()` only in code that it has compiled itself. */
const dynamicImport = /^(?!\s*(?:\/?\*|\/\/)).*\bimport\(/m;

const loaded = new WeakSet();
/** The files whose caches this thread has yet to save. */
const unsaved = [];
let folder = null;

/** False under Jest, Vitest, bundlers and other runtimes, which load modules in their own way. */
function isUsable(entry) {
  const { NODE_DISABLE_COMPILE_CACHE: isDisabled, NODE_V8_COVERAGE: isCovered } = process.env;
  if (isDisabled || isCovered || process.versions.bun || process.versions.deno) return false;
  // Node.js reads the source maps of only those files that it loads itself.
  if (process.sourceMapsEnabled) return false;
  // Node.js gives no `require.cache` to a module whose source comes from a loader hook.
  if (require.cache === undefined) return false;
  return entry instanceof Module && runInThisContext('Object') === Object;
}

function currentFolder() {
  const header = new Script('').createCachedData().subarray(0, versionBytes);
  // The bytecode contains the paths of its files, for stack traces.
  const hash = crc32(__dirname, crc32(header)).toString(16);
  return join(__dirname, '..', 'cache', `${process.version}-${process.arch}-${hash}`);
}

function chooseFolder() {
  process.once('exit', save);
  // A worker thread ends without that event.
  subscribe('themis:warm', save);
  return currentFolder();
}

/** `require` for the absolute path of a file. Both share `require.cache`. */
function load(file) {
  const known = require.cache[file];
  if (loaded.has(known)) return known.exports;
  const run = known === undefined && /\.c?js$/.test(file) ? compile(file) : null;
  if (run === null) return require(file);
  const loading = new Module(file);
  loading.filename = file;
  require.cache[file] = loading;
  loaded.add(loading);
  try {
    run.call(loading.exports, loading.exports, requireIn(file), loading, file, dirname(file));
  } catch (error) {
    delete require.cache[file];
    throw error;
  }
  loading.loaded = true;
  return loading.exports;
}

function requireIn(file) {
  let native = null;
  const resolve = (name, options) => {
    native ??= Module.createRequire(file);
    return native.resolve(name, options);
  };
  const requireCached = (name) => {
    if (Module.isBuiltin(name)) return require(name);
    // Node's resolver takes longer than loading a small file.
    const path = /^\.\.?\/.*\w$/.test(name) ? join(file, '..', name) : null;
    const script = path === null || /\.c?js$/.test(path) ? path : `${path}.js`;
    return load(script !== null && fs.existsSync(script) ? script : resolve(name));
  };
  return Object.assign(requireCached, { resolve, cache: require.cache, main: require.main });
}

/** The function of a CommonJS module, or null for a file that Node.js must load. */
function compile(file) {
  folder ??= chooseFolder();
  const bytes = fs.readFileSync(file);
  const text = bytes.toString().replace(/^#!/, '//');
  const path = join(folder, crc32(file).toString(16));
  const sourceCrc = crc32(bytes);
  const { cachedData, saves } = read(path, sourceCrc);
  if (cachedData === undefined && text.includes('import(') && dynamicImport.test(text)) return null;
  const head = '(function (exports, require, module, __filename, __dirname) {\n';
  let script;
  try {
    script = new Script(`${head}${text}\n})`, { filename: file, lineOffset: -1, cachedData });
  } catch {
    // An ES module, or a syntax error that Node.js reports better.
    return null;
  }
  if (script.cachedDataRejected || saves < savesMax)
    unsaved.push({ script, path, sourceCrc, saves });
  return script.runInThisContext();
}

function read(path, sourceCrc) {
  const none = { cachedData: undefined, saves: 0 };
  try {
    if (!fs.existsSync(path)) return none;
    const bytes = fs.readFileSync(path);
    if (bytes.readUInt32LE(0) !== crc32(bytes.subarray(checksumBytes), sourceCrc)) return none;
    return { cachedData: bytes.subarray(headerBytes), saves: bytes[checksumBytes] };
  } catch {
    return none;
  }
}

/** Saves the functions that have run so far, so it is called late. */
function save() {
  const files = unsaved.splice(0);
  // If V8's flags were changed meanwhile, the next start would reject these files.
  if (files.length === 0 || currentFolder() !== folder) return;
  try {
    // Root would leave folders that the owner of the package cannot delete. Windows has no ids.
    if (process.geteuid && process.geteuid() !== fs.statSync(__dirname).uid) return;
    if (fs.mkdirSync(folder, { recursive: true, mode: 0o755 }) !== undefined) deleteOldFolders();
    fs.accessSync(folder, fs.constants.W_OK);
    for (const { script, path, sourceCrc, saves } of files) {
      // Another thread was first, such as the one that runs a shared store.
      if (read(path, sourceCrc).saves > saves) continue;
      const bytes = Buffer.concat([Buffer.alloc(headerBytes), script.createCachedData()]);
      bytes[checksumBytes] = Math.min(saves + 1, savesMax);
      bytes.writeUInt32LE(crc32(bytes.subarray(checksumBytes), sourceCrc));
      fs.writeFileSync(path, bytes, { mode: 0o644 });
    }
  } catch {
    // The package is read-only, or its disk is full.
  }
}

function deleteOldFolders() {
  const paths = fs.readdirSync(dirname(folder)).map((name) => join(dirname(folder), name));
  const newestFirst = paths.sort((a, b) => fs.statSync(b).mtimeMs - fs.statSync(a).mtimeMs);
  for (const path of newestFirst.slice(foldersMax)) {
    // Not by rmSync, which some versions of Node.js ignore on Windows under a non-ASCII path.
    for (const name of fs.readdirSync(path)) fs.unlinkSync(join(path, name));
    fs.rmdirSync(path);
  }
}

module.exports = { isUsable, load, save };
