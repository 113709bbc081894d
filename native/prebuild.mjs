/**
 * `npm pack` runs this: builds the addon for every platform that this machine has tools for, into
 * prebuilds/, from where the package ships it. It says which tool is missing, and goes on, because
 * pnpm and yarn also pack when they install from a git URL. release.mjs does not go on. Arguments
 * choose platforms by name.
 *
 * One file serves all Linux systems of an architecture. It is linked against no library, and takes
 * from the C library of the Node that loads it only what old versions of glibc and musl have, too.
 */
import { cpSync, readFileSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { buildWithCmake } from './cmake.mjs';
import { macosProblems } from './darwin/check.mjs';
import { macosTarget, zigVariables } from './darwin/zig.mjs';
import { compilerFor, missingBuildTools, platforms } from './platforms.mjs';
import { importsOf, unportable } from './portable.mjs';

function build(platform) {
  const { name, system, machine } = platform;
  const packed = join(import.meta.dirname, '..', 'prebuilds', name, 'themis.node');
  // build.mjs keeps the addon of this machine up to date; any other may be stale.
  const isOwn = name === `${process.platform}-${process.arch}`;
  if (!isOwn) rmSync(packed, { force: true });
  const missing = missingBuildTools(platform);
  if (missing.length > 0) return `no portable addon for ${name}: ${missing.join(', ')}`;
  const { addon, output } = buildWithCmake(name, {
    THEMIS_PREBUILD: 'ON',
    CMAKE_CXX_COMPILER: compilerFor(platform),
    CMAKE_SYSTEM_NAME: system,
    CMAKE_SYSTEM_PROCESSOR: machine,
    ...(system === 'Darwin' && zigVariables(macosTarget(machine))),
    ...(system === 'Windows' && {
      THEMIS_NODE_DEF: createRequire(import.meta.url)('node-api-headers').def_paths.node_api_def,
    }),
  });
  if (addon === null) throw new Error(`The addon for ${name} did not compile:\n${output}`);
  const strange = system === 'Linux' ? unportable(importsOf(addon)) : [];
  if (strange.length > 0) throw new Error(`${addon} would not load everywhere: ${strange}`);
  const problems = system === 'Darwin' ? macosProblems(readFileSync(addon), machine) : [];
  if (problems.length > 0) throw new Error(`${addon} ${problems.join(', ')}`);
  cpSync(addon, packed);
  return `prebuilds/${name}/themis.node`;
}

const names = process.argv.slice(2);
const chosen = platforms.filter(({ name }) => names.length === 0 || names.includes(name));
// npm pack --json wants standard output for itself.
for (const platform of chosen) process.stderr.write(`themis: ${build(platform)}\n`);
