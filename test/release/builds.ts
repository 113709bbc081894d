/** The builds under test: this checkout, and the earlier releases, each built from its commit. */
import { execFileSync, spawnSync } from 'node:child_process';
import {
  existsSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { childEnvironment } from '../runner/execute.ts';

export interface Release {
  /** As in docs/internals/RELEASES.md. */
  readonly name: string;
  readonly commit: string;
}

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

const repository = fileURLToPath(new URL('../../', import.meta.url));

/** Builds the release below `cache`, unless an earlier run has. Throws RangeError if it cannot. */
export function releaseBuild(release: Release, cache = join(repository, 'build')): Build {
  const folder = join(cache, `release-${release.name}`);
  if (!isBuilt(folder)) build(release, folder);
  return buildIn(folder, release.name);
}

export function currentBuild(): Build {
  const { version } = JSON.parse(readFileSync(join(repository, 'package.json'), 'utf8'));
  return buildIn(repository, version);
}

function buildIn(folder: string, name: string): Build {
  const bundle = join(folder, 'dist', 'bundle');
  const entry = join(bundle, 'index.js');
  if (!existsSync(entry)) throw new RangeError(`${folder} is not built: run "npm ci" there.`);
  return { name, entry, command: join(bundle, 'admin', 'cli', 'main.js') };
}

/** A build that links to this checkout's packages is outdated once one of them is upgraded. */
function isBuilt(folder: string): boolean {
  if (!existsSync(join(folder, '.built'))) return false;
  const packages = join(folder, 'node_modules');
  return !lstatSync(packages).isSymbolicLink() || (existsSync(packages) && locksAgree(folder));
}

function build({ name, commit }: Release, folder: string): void {
  if (spawnSync('git', ['-C', repository, 'cat-file', '-e', commit]).status !== 0) {
    throw new RangeError(`The history lacks ${commit}: run "git fetch --unshallow".`);
  }
  console.log(`Building ${name} in ${folder}; later runs reuse it.`);
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  const archive = join(folder, 'source.tar');
  const run = (program: string, ...words: readonly string[]): void => {
    const env = childEnvironment(process.env);
    execFileSync(program, words, { cwd: folder, env, stdio: ['ignore', 'inherit', 'inherit'] });
  };
  // Its tests would double the time of the compiler.
  run('git', '-C', repository, 'archive', '--output', archive, commit, ':!test');
  run('tar', '-xf', archive);
  rmSync(archive);
  if (locksAgree(folder)) {
    symlinkSync(realpathSync(join(repository, 'node_modules')), join(folder, 'node_modules'));
    // Builds the release's own addon, too: the tables of LevelDB differ between addons.
    run('npm', 'run', 'prepare');
  } else {
    run('npm', 'ci', '--no-audit', '--no-fund');
  }
  writeFileSync(join(folder, '.built'), '');
}

interface LockedPackage {
  readonly version: string;
  readonly dev?: boolean;
  readonly devDependencies?: Readonly<Record<string, string>>;
}

/** Whether this checkout has the release's versions of its run-time packages and of its tools. */
function locksAgree(folder: string): boolean {
  const [theirs, ours] = [lockedIn(folder), lockedIn(repository)];
  const tools = Object.keys(theirs['']?.devDependencies ?? {}).map((one) => `node_modules/${one}`);
  return Object.entries(theirs).every(([path, { version, dev = false }]) => {
    const isNeeded = dev ? tools.includes(path) : path !== '';
    return !isNeeded || ours[path]?.version === version;
  });
}

function lockedIn(folder: string): Readonly<Record<string, LockedPackage>> {
  return JSON.parse(readFileSync(join(folder, 'package-lock.json'), 'utf8')).packages;
}
