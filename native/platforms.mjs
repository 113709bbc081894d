/** The platforms whose addon a release must contain, as docs/INSTALL.md promises. */
import { spawnSync } from 'node:child_process';
import { findZig, zigAdvice } from './darwin/zig.mjs';

export const platforms = [
  { name: 'linux-x64', system: 'Linux', machine: 'x86_64', debian: 'g++-x86-64-linux-gnu' },
  { name: 'linux-arm64', system: 'Linux', machine: 'aarch64', debian: 'g++-aarch64-linux-gnu' },
  { name: 'win32-x64', system: 'Windows', machine: 'x86_64', debian: 'g++-mingw-w64-x86-64-posix' },
  { name: 'darwin-arm64', system: 'Darwin', machine: 'aarch64' },
  { name: 'darwin-x64', system: 'Darwin', machine: 'x86_64' },
];

/** A program that compiles for the platform, or undefined: zig for macOS, otherwise a g++. */
export function compilerFor({ system, machine }) {
  if (system === 'Darwin') return findZig();
  // LevelDB needs MinGW's POSIX threads.
  if (system === 'Windows') return [`${machine}-w64-mingw32-g++-posix`].find(runs);
  return [`${machine}-linux-gnu-g++`, 'g++'].find((name) => {
    const said = spawnSync(name, ['-dumpmachine'], { encoding: 'utf8' }).stdout ?? '';
    return said.startsWith(`${machine}-`) && said.includes('linux');
  });
}

/** One sentence for each tool that the platform's addon needs and this machine lacks. */
export function missingBuildTools(platform) {
  const missing = [];
  if (compilerFor(platform) === undefined) {
    const advice = platform.system === 'Darwin' ? zigAdvice : `Debian has it as ${platform.debian}`;
    missing.push(`no compiler found (${advice})`);
  }
  if (!runs('cmake')) missing.push('no CMake found');
  return missing;
}

/** True when `command --version` runs. */
export function runs(command) {
  return spawnSync(command, ['--version'], { stdio: 'ignore' }).status === 0;
}
