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
import { childEnvironment } from '../runner/execute.js';

/**
 * `current folders`: it opens a folder that this checkout has written.
 * `migrations`: it writes a collection to which a later release has added defaults.
 * `modules`: collections and queues.
 * `rollback`: it opens every such folder.
 */
type Feature =
  | 'archive'
  | 'current folders'
  | 'leases'
  | 'migrations'
  | 'modules'
  | 'rollback'
  | 'sagas in backups'
  | 'shared folders';

export interface Release {
  /** As in docs/run/UPGRADES.md. */
  readonly name: string;
  readonly commit: string;
  readonly lacks: readonly Feature[];
}

const since040: readonly Feature[] = ['migrations'];
const since030: readonly Feature[] = ['modules', 'rollback', ...since040];
const since020: readonly Feature[] = ['current folders', 'shared folders', ...since030];

export const releases: readonly Release[] = [
  {
    name: '0.1.0b',
    commit: '01a06ffdcb74c6408a3355f14ed076d401b8eda3',
    lacks: ['archive', 'leases', 'sagas in backups', ...since020],
  },
  { name: '0.1.0c', commit: 'dcc745e3c666522e1b40ddc54b69f1b5893da2e2', lacks: since020 },
  { name: '0.2.0', commit: '1ca27a3d47d49cd73764bbfe1d3ac3cc102d5f7f', lacks: since030 },
  { name: '0.3.0', commit: 'c04613983d104bdd944de62b31d0ba2f221b714c', lacks: since040 },
  { name: '0.4.0', commit: '3999d65980aeb4b77f25f2ead13a4dc96bf268b2', lacks: [] },
  { name: '0.5.0', commit: '92ebf6cd7964a6392f65e0b72f2570440e09f7bc', lacks: [] },
];

export function has({ lacks }: Pick<Release, 'lacks'>, feature: Feature): boolean {
  return !lacks.includes(feature);
}

export interface Build extends Pick<Release, 'name' | 'lacks'> {
  /** The module that `import 'themis-engine'` loads. */
  readonly entry: string;
  /** The program of the `themis` command. */
  readonly command: string;
  /** Whether contents and loads have collections and queues. Both builds must have them. */
  readonly usesModules: boolean;
}

export interface Builds {
  readonly release: Build;
  readonly current: Build;
}

const repository = fileURLToPath(new URL('../../../', import.meta.url));

/** Builds the release below `cache`, unless an earlier run has. Throws RangeError if it cannot. */
export function findBuilds(release: Release, cache = join(repository, 'build')): Builds {
  const folder = join(cache, `release-${release.name}`);
  if (!isBuilt(folder)) build(release, folder);
  const { version } = JSON.parse(readFileSync(join(repository, 'package.json'), 'utf8'));
  const usesModules = has(release, 'modules');
  return {
    release: buildIn(folder, release, usesModules),
    current: buildIn(repository, { name: version, lacks: [] }, usesModules),
  };
}

function buildIn(
  folder: string,
  { name, lacks }: Pick<Release, 'name' | 'lacks'>,
  usesModules: boolean,
): Build {
  const bundle = join(folder, 'dist', 'bundle');
  const entry = join(bundle, 'index.js');
  if (!existsSync(entry)) throw new RangeError(`${folder} is not built: run "npm ci" there.`);
  return { name, lacks, usesModules, entry, command: join(bundle, 'admin', 'cli', 'main.js') };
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
