/**
 * Builds the addon in a checkout, when a source is newer than the result: with cmake-js, or with
 * node-gyp over binding.gyp on a machine without CMake. Where that is impossible Themis runs on its
 * portable kernel, so the build says why in one line and succeeds. THEMIS_REQUIRE_NATIVE=1 or the
 * argument --required makes it fail and show what the compiler said. A source of LevelDB or a patch
 * that does not match always fails it.
 */
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, readdirSync, statSync, unlinkSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { buildWithCmake } from './cmake.mjs';
import { patchFolder, prepareLeveldb } from './leveldb/sources.mjs';
import { runs } from './platforms.mjs';

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const addon = join(root, 'build', 'Release', 'themis.node');
/** The file that is packed when the package is installed from a git URL. */
const packed = join(root, 'prebuilds', `${process.platform}-${process.arch}`, 'themis.node');
const required = process.env.THEMIS_REQUIRE_NATIVE === '1' || process.argv.includes('--required');

/** Newest change among the sources, in milliseconds. */
function newestSource() {
  const native = join(root, 'native');
  const files = readdirSync(native, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && /\.(cc|h|patch|sha256)$/.test(entry.name))
    .filter((entry) => !entry.parentPath.startsWith(join(native, 'test')))
    .map((entry) => join(entry.parentPath, entry.name));
  // The folder changes when a patch is removed.
  files.push(join(root, 'binding.gyp'), join(native, 'CMakeLists.txt'), patchFolder);
  return Math.max(...files.map((file) => statSync(file).mtimeMs));
}

/** True when the addon is newer than its sources and loads in this Node. */
function upToDate() {
  if (!existsSync(addon) || statSync(addon).mtimeMs < newestSource()) return false;
  const probe = `require(${JSON.stringify(addon)})`;
  return spawnSync(process.execPath, ['-e', probe], { stdio: 'ignore' }).status === 0;
}

/** node-gyp's script: npm names it to lifecycle scripts; otherwise the one inside npm; or null. */
function nodeGyp() {
  const candidates = [
    process.env.npm_config_node_gyp,
    process.env.npm_execpath &&
      join(dirname(process.env.npm_execpath), '../node_modules/node-gyp/bin/node-gyp.js'),
    join(
      dirname(process.execPath),
      '../lib/node_modules/npm/node_modules/node-gyp/bin/node-gyp.js',
    ),
    join(dirname(process.execPath), 'node_modules/npm/node_modules/node-gyp/bin/node-gyp.js'),
  ];
  return candidates.find((path) => path && existsSync(path)) ?? null;
}

/** Headers installed beside this Node spare node-gyp a download. */
function headerArguments() {
  const prefix = join(dirname(process.execPath), '..');
  const version = join(prefix, 'include', 'node', 'node_version.h');
  if (process.env.npm_config_nodedir || !existsSync(version)) return [];
  return [`--nodedir=${prefix}`];
}

/** True when CMake has the version that CMakeLists.txt needs, and a tool to build with. */
function hasCmake() {
  const said = spawnSync('cmake', ['--version'], { encoding: 'utf8' }).stdout ?? '';
  const [major, minor] = /(\d+)\.(\d+)/.exec(said)?.slice(1).map(Number) ?? [0, 0];
  return (major > 3 || (major === 3 && minor >= 15)) && ['ninja', 'make'].some(runs);
}

function hasCompiler() {
  const compilers = process.env.CXX ? [process.env.CXX.split(' ')[0]] : ['c++', 'g++', 'clang++'];
  return compilers.some(runs);
}

/** Why node-gyp failed, in words that a person can act on; missing tools are looked for by name. */
function reasonOf(output) {
  if (process.platform === 'win32') {
    if (/find Python|Python is not set/i.test(output)) return 'no Python found';
    if (/find Visual Studio/i.test(output)) return 'no C++ compiler found';
  } else {
    if (!hasCompiler()) return 'no C++ compiler found';
    if (!['python3', 'python'].some(runs)) return 'no Python found';
    if (!['make', 'gmake'].some(runs)) return 'no make found';
  }
  if (/ENOTFOUND|ECONNREFUSED|ECONNRESET|ETIMEDOUT|EAI_AGAIN|getaddrinfo|tarball/i.test(output)) {
    return 'no Node headers found';
  }
  return 'the addon did not compile';
}

/** Runs the build; null when it worked, otherwise why not. */
function build() {
  // On Windows, cmake-js would choose Visual C++, whose flags only binding.gyp has.
  const isCmake = process.platform !== 'win32' && hasCmake() && hasCompiler();
  for (const name of isCmake ? ['node-addon-api', 'cmake-js'] : ['node-addon-api']) {
    try {
      createRequire(import.meta.url).resolve(name);
    } catch (error) {
      if (error.code !== 'MODULE_NOT_FOUND') throw error;
      return { reason: `${name} is not installed`, output: String(error) };
    }
  }
  // An addon older than its sources must not survive a build that fails.
  for (const old of [addon, packed].filter(existsSync)) unlinkSync(old);
  prepareLeveldb();
  if (!isCmake) return buildWithGyp();
  const { addon: built, output } = buildWithCmake('cmake');
  if (built === null) return { reason: 'the addon did not compile', output };
  cpSync(built, addon);
  return null;
}

function buildWithGyp() {
  const script = nodeGyp();
  if (script === null) {
    const lacksCompiler = process.platform !== 'win32' && !hasCompiler();
    return { reason: lacksCompiler ? 'no C++ compiler found' : 'no node-gyp found', output: '' };
  }
  const result = spawnSync(
    process.execPath,
    [
      ...[script, 'configure', 'build', '--release', `--jobs=${process.env.JOBS || 'max'}`],
      '--loglevel=error',
      ...headerArguments(),
    ],
    { cwd: root, encoding: 'utf8', timeout: 600_000 },
  );
  if (result.status === 0 && existsSync(addon)) return null;
  const output = `${result.stdout}${result.stderr}${result.error ?? ''}`;
  return { reason: reasonOf(output), output };
}

const failure = upToDate() ? null : build();
if (failure === null) {
  // yarn has run node-gyp itself by now.
  if (!existsSync(packed)) cpSync(addon, packed);
} else {
  if (required) process.stderr.write(failure.output);
  const outcome = required ? 'and THEMIS_REQUIRE_NATIVE=1 forbids' : 'using';
  process.stderr.write(`themis: ${failure.reason}, ${outcome} the portable kernel\n`);
  process.exitCode = required ? 1 : 0;
}
