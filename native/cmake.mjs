/** Builds the addon from CMakeLists.txt with cmake-js. CMAKE_BUILD_PARALLEL_LEVEL sets the jobs. */
import { spawnSync } from 'node:child_process';
import { createRequire } from 'node:module';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { prepareLeveldb } from './leveldb/sources.mjs';

const buildMsMax = 1_800_000;

/**
 * Builds in `build/<folder>`; `variables` are CMake's. Returns the path of the addon, or null,
 * and the output of the tools.
 */
export function buildWithCmake(folder, variables = {}) {
  const native = import.meta.dirname;
  const out = join(native, '..', 'build', folder);
  const all = { THEMIS_LEVELDB_FOLDERS: prepareLeveldb().join(';'), ...variables };
  const result = spawnSync(
    process.execPath,
    [
      createRequire(import.meta.url).resolve('cmake-js/bin/cmake-js'),
      // From scratch: CMake's cache would keep the compiler and the paths of an earlier build.
      ...['rebuild', '--directory', native, '--out', out],
      ...['--parallel', process.env.CMAKE_BUILD_PARALLEL_LEVEL || `${availableParallelism()}`],
      ...Object.entries(all).map(([name, value]) => `--CD${name}=${value}`),
    ],
    { encoding: 'utf8', timeout: buildMsMax },
  );
  return {
    addon: result.status === 0 ? join(out, 'Release', 'themis.node') : null,
    output: `${result.stdout}${result.stderr}${result.error ?? ''}`,
  };
}
