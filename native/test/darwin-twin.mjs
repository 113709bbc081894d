/**
 * Runs a program as close to macOS as Linux allows: `node native/test/darwin-twin.mjs program.js`.
 * In each of its threads and child processes,
 *
 *   - the addon is the twin: the compiler and libc++ of the addons for macOS, and their branches;
 *   - `process.platform` is `darwin`;
 *   - open(2) has the flags of macOS (darwin_open.c).
 *
 * It builds the twin first, unless that is newer than its sources.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { machine } from 'node:os';
import { join } from 'node:path';
import { buildWithCmake } from '../cmake.mjs';
import { findZig, zigAdvice, zigVariables } from '../darwin/zig.mjs';
import { isNewerThanSources } from '../freshness.mjs';
import { buildFolder } from '../leveldb/sources.mjs';

const name = 'darwin-twin';
const twin = join(buildFolder, name, 'Release', 'themis.node');
const openLibrary = join(buildFolder, name, 'darwin_open.so');
const target = `${machine()}-linux-gnu`;
const here = (file) => join(import.meta.dirname, file);

const zig = findZig();
if (zig === undefined) throw new Error(`No compiler found (${zigAdvice}).`);
if (!isNewerThanSources(twin)) {
  const variables = { ...zigVariables(target), THEMIS_DARWIN_TWIN: 'ON' };
  const { addon, output } = buildWithCmake(name, variables);
  if (addon === null) throw new Error(`The twin did not compile:\n${output}`);
}
const flags = ['-target', target, '-shared', '-O2'];
execFileSync(zig, ['cc', ...flags, '-o', openLibrary, here('darwin_open.c')]);

const preloads = ['other-addon.cjs', 'as-darwin.cjs'].map(here);
const { status } = spawnSync(process.execPath, process.argv.slice(2), {
  stdio: 'inherit',
  env: {
    ...process.env,
    THEMIS_TEST_ADDON: twin,
    LD_PRELOAD: openLibrary,
    NODE_OPTIONS: preloads.map((file) => `--require ${JSON.stringify(file)}`).join(' '),
  },
});
process.exitCode = status ?? 1;
