/**
 * Builds the addon in a checkout, when a source is newer than the result: with cmake-js, or with
 * node-gyp over binding.gyp on a machine without CMake. Where a tool is missing, Themis runs on its
 * portable kernel, so the build names the tool in one line and succeeds; THEMIS_REQUIRE_NATIVE=1 or
 * the argument --required makes it fail. If the tools are there and the addon does not compile, the
 * build always fails with their output. So it does for a source of LevelDB or a patch that does not
 * match.
 */
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, unlinkSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { buildWithCmake } from './cmake.mjs';
import { isNewerThanSources } from './freshness.mjs';
import { prepareLeveldb } from './leveldb/sources.mjs';
import { runs } from './platforms.mjs';

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const addon = join(root, 'build', 'Release', 'themis.node');
/** The file that is packed when the package is installed from a git URL. */
const packed = join(root, 'prebuilds', `${process.platform}-${process.arch}`, 'themis.node');
const required = process.env.THEMIS_REQUIRE_NATIVE === '1' || process.argv.includes('--required');

/** True when the addon is newer than its sources and loads in this Node. */
function upToDate() {
  if (!isNewerThanSources(addon)) return false;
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

/** The tool that node-gyp lacked, in words that a person can act on; null if it had all. */
function missingGypTool(output) {
  if (!hasCompiler()) return 'no C++ compiler found';
  if (!['python3', 'python'].some(runs)) return 'no Python found';
  if (!['make', 'gmake'].some(runs)) return 'no make found';
  if (/ENOTFOUND|ECONNREFUSED|ECONNRESET|ETIMEDOUT|EAI_AGAIN|getaddrinfo|tarball/i.test(output)) {
    return 'no Node headers found';
  }
  return null;
}

/** Null when it worked. Otherwise `output`, and the `missing` tool, which is null if none is. */
function build() {
  // cmake-js refuses a machine whose compiler has neither of these names.
  const isCmake = hasCmake() && hasCompiler() && ['g++', 'clang++'].some(runs);
  for (const name of isCmake ? ['node-addon-api', 'cmake-js'] : ['node-addon-api']) {
    try {
      createRequire(import.meta.url).resolve(name);
    } catch (error) {
      if (error.code !== 'MODULE_NOT_FOUND') throw error;
      return { missing: `${name} is not installed`, output: String(error) };
    }
  }
  // An addon older than its sources must not survive a build that fails.
  for (const old of [addon, packed].filter(existsSync)) unlinkSync(old);
  prepareLeveldb();
  // cmake-js and node-gyp would both choose Visual C++, which cannot compile our LevelDB.
  if (process.platform === 'win32') {
    return { missing: 'the addon for Windows is built on Linux', output: '' };
  }
  if (!isCmake) return buildWithGyp();
  const { addon: built, output } = buildWithCmake('cmake');
  if (built === null) return { missing: null, output };
  cpSync(built, addon);
  return null;
}

function buildWithGyp() {
  const script = nodeGyp();
  if (script === null) {
    return { missing: hasCompiler() ? 'no node-gyp found' : 'no C++ compiler found', output: '' };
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
  return { missing: missingGypTool(output), output };
}

const failure = upToDate() ? null : build();
if (failure === null) {
  // yarn has run node-gyp itself by now.
  if (!existsSync(packed)) cpSync(addon, packed);
} else if (failure.missing === null) {
  process.stderr.write(
    `${failure.output}\nthemis: the addon did not compile; see the output above\n`,
  );
  process.exitCode = 1;
} else {
  if (required) process.stderr.write(failure.output);
  const outcome = required ? 'and THEMIS_REQUIRE_NATIVE=1 forbids' : 'using';
  process.stderr.write(`themis: ${failure.missing}, ${outcome} the portable kernel\n`);
  process.exitCode = required ? 1 : 0;
}
