/**
 * A build of the addon with LevelDB's assertions on, and of the C++ tests of its LevelDB. It needs
 * Linux with glibc. Each kind has its folder in build/, and compiles only what has changed.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import { availableParallelism } from 'node:os';
import { join, resolve } from 'node:path';
import { buildFolder, patchedSources, writeSources } from '../leveldb/sources.mjs';

const root = join(import.meta.dirname, '..', '..');
const runMsMax = 900_000;
const runtimes = { address: 'libasan.so', thread: 'libtsan.so' };
/** Apple's number of the command. The tests answer it themselves, and Linux refuses it. */
const fullSync = '-DF_FULLFSYNC=51';

/** The names of the C++ programs that test LevelDB. */
export const programs = readdirSync(import.meta.dirname)
  .filter((file) => /^leveldb.*_test\.cc$/.test(file))
  .map((file) => file.slice(0, -'.cc'.length));

function run(command, words, env = {}) {
  const result = spawnSync(command, words, {
    cwd: root,
    env: { ...process.env, ...env },
    encoding: 'utf8',
    timeout: runMsMax,
    maxBuffer: 2 ** 28,
  });
  const output = `${result.stdout}${result.stderr}${result.error ?? result.signal ?? ''}`;
  return { isOk: result.status === 0, output };
}

/** Each method returns `{ isOk, output }`. */
export class CheckedBuild {
  #sanitizer;
  #folder;

  /** `sanitizer` is `address`, `thread`, or undefined for none. `use` begins the folder's name. */
  constructor(use, sanitizer) {
    this.#sanitizer = sanitizer;
    this.#folder = join(buildFolder, `${use}-${sanitizer ?? 'plain'}`);
  }

  /** Compiles the addon and these programs, with all patches or the named ones. */
  compile(targets, patches) {
    const require = createRequire(import.meta.url);
    const headers = [
      require('node-api-headers').include_dir,
      require('node-addon-api').include_dir,
    ];
    const leveldb = writeSources(join(this.#folder, 'leveldb'), patchedSources(patches));
    const variables = {
      CMAKE_BUILD_TYPE: 'Checked',
      CMAKE_CXX_FLAGS_CHECKED: fullSync,
      CMAKE_JS_INC: headers.map((folder) => resolve(folder)).join(';'),
      THEMIS_LEVELDB_FOLDERS: leveldb.join(';'),
      THEMIS_SANITIZE: this.#sanitizer ?? '',
      THEMIS_STORE_TESTS: programs.join(';'),
    };
    const settings = Object.entries(variables).map(([name, value]) => `-D${name}=${value}`);
    const configured = run('cmake', ['-S', 'native', '-B', this.#folder, ...settings]);
    if (!configured.isOk) throw new Error(configured.output);
    const jobs = process.env.CMAKE_BUILD_PARALLEL_LEVEL || `${availableParallelism()}`;
    return run('cmake', ['--build', this.#folder, '-j', jobs, '--target', 'themis', ...targets]);
  }

  /** Runs one case of a C++ program, or all. */
  runProgram(program, ...name) {
    return run(join(this.#folder, program), name, { TSAN_OPTIONS: 'halt_on_error=1' });
  }

  /** Runs a test file, given by its source, with this addon in every thread and child process. */
  runTestFile(source) {
    const env = {
      THEMIS_TEST_ADDON: join(this.#folder, 'themis.node'),
      NODE_OPTIONS: `--require ${JSON.stringify(join(import.meta.dirname, 'other-addon.cjs'))}`,
      ...this.#sanitizerEnv(),
    };
    return run(process.execPath, [source], env);
  }

  #sanitizerEnv() {
    if (this.#sanitizer === undefined) return {};
    const asked = `-print-file-name=${runtimes[this.#sanitizer]}`;
    return {
      // Node is not linked against the runtime, which must be the first library.
      LD_PRELOAD: execFileSync('c++', [asked], { encoding: 'utf8' }).trim(),
      // Node frees little at its end. The C++ programs are checked for leaks.
      ASAN_OPTIONS: 'detect_leaks=0',
      // The atomics of Node and classic-level are invisible to the sanitizer.
      TSAN_OPTIONS: 'halt_on_error=1 ignore_noninstrumented_modules=1',
    };
  }
}
