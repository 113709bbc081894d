/** zig compiles for macOS on any system: it brings Apple's open headers, so it needs no SDK. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';

/** NOTICE and the CycloneDX file name the libc++ that this version links into the addon. */
export const zigVersion = '0.15.2';
export const libcxxVersion = '20.1.0';

const installer = '`npm run test:nightly -- --install darwin`';
export const zigAdvice = `zig ${zigVersion}; ${installer} installs it`;

/** The oldest macOS that loads the addon. It is the first with preadv. */
export const oldestMacos = '11.0';

/** The zig on the PATH, or else the one that the test runner has installed; or undefined. */
export function findZig() {
  const installed = join(import.meta.dirname, '..', '..', 'build', 'conda', 'bin', 'zig');
  return ['zig', installed].find((zig) => {
    return spawnSync(zig, ['version'], { encoding: 'utf8' }).stdout?.trim() === zigVersion;
  });
}

export function macosTarget(machine) {
  return `${machine}-macos.${oldestMacos}`;
}

/** CMake's variables for a build with zig. A compiler with arguments needs CMake 3.19. */
export function zigVariables(target) {
  return { THEMIS_ZIG: 'ON', CMAKE_CXX_COMPILER: [findZig(), 'c++', '-target', target].join(';') };
}
