/** The two builds under test: this checkout, and the release, built from its commit. */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { childEnvironment } from '../runner/execute.js';

export interface Build {
  readonly name: string;
  /** The module that `import 'themis-engine'` loads. */
  readonly entry: string;
  /** The program of the `themis` command. */
  readonly command: string;
}

export interface Builds {
  readonly release: Build;
  readonly current: Build;
}

const releaseCommit = '01a06ffdcb74c6408a3355f14ed076d401b8eda3';
const repository = fileURLToPath(new URL('../../../', import.meta.url));

/** `checkout` names a built checkout of the release; without it, one is built and cached. */
export function findBuilds(checkout: string | undefined): Builds {
  const folder = checkout === undefined ? buildRelease() : verifyCheckout(resolve(checkout));
  return { release: buildIn('release', folder), current: buildIn('current', repository) };
}

function buildIn(name: string, folder: string): Build {
  const bundle = join(folder, 'dist', 'bundle');
  const entry = join(bundle, 'index.js');
  if (!existsSync(entry)) throw new RangeError(`${folder} is not built: run "npm ci" there.`);
  return { name, entry, command: join(bundle, 'admin', 'cli', 'main.js') };
}

function verifyCheckout(folder: string): string {
  const head = spawnSync('git', ['-C', folder, 'rev-parse', 'HEAD'], { encoding: 'utf8' });
  if (head.status === 0 && head.stdout.trim() === releaseCommit) return folder;
  throw new RangeError(`--release: ${folder} is not a checkout of ${releaseCommit}.`);
}

function buildRelease(): string {
  const folder = join(repository, 'build', `release-${releaseCommit.slice(0, 7)}`);
  const builtMarker = join(folder, '.built');
  if (existsSync(builtMarker)) return folder;
  if (spawnSync('git', ['-C', repository, 'cat-file', '-e', releaseCommit]).status !== 0) {
    throw new RangeError(`The history lacks ${releaseCommit}: run "git fetch --unshallow".`);
  }
  console.log(`Building the release in ${folder}; later runs reuse it.`);
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  const archive = join(folder, 'source.tar');
  const run = (program: string, ...words: readonly string[]): void => {
    const env = childEnvironment(process.env);
    execFileSync(program, words, { cwd: folder, env, stdio: ['ignore', 'inherit', 'inherit'] });
  };
  run('git', '-C', repository, 'archive', '--output', archive, releaseCommit);
  run('tar', '-xf', archive);
  rmSync(archive);
  run('npm', 'ci', '--no-audit', '--no-fund');
  writeFileSync(builtMarker, '');
  return folder;
}
