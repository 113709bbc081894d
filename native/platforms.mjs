/** The platforms whose addon a release must contain, as docs/INSTALL.md promises. */
import { spawnSync } from 'node:child_process';

export const platforms = [
  { name: 'linux-x64', system: 'Linux', machine: 'x86_64', debian: 'g++-x86-64-linux-gnu' },
  { name: 'linux-arm64', system: 'Linux', machine: 'aarch64', debian: 'g++-aarch64-linux-gnu' },
  { name: 'win32-x64', system: 'Windows', machine: 'x86_64', debian: 'g++-mingw-w64-x86-64-posix' },
];

/** A g++ that compiles for the platform, or undefined. */
export function compilerFor({ system, machine }) {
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
    missing.push(`no compiler found (Debian has it as ${platform.debian})`);
  }
  if (!runs('cmake')) missing.push('no CMake found');
  return missing;
}

/** True when `command --version` runs. */
export function runs(command) {
  return spawnSync(command, ['--version'], { stdio: 'ignore' }).status === 0;
}
