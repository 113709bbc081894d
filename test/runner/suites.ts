/** The table of the suites of `test:all` and `test:nightly`: what each needs, and its parts with their estimated seconds. */
import { randomInt } from 'node:crypto';
import { join, relative, resolve, sep } from 'node:path';
import { chaosScenarios, type ListedScenario, workloadNames } from '../../src/tools/chaos/index.ts';
import { sweeps } from '../crash/all-sweeps.ts';
import { alertNames } from '../deploy/files.ts';
import { simulatedBugs, testedBugs } from '../planted/catalog.ts';
import { chaosBugs } from '../planted/chaos-bugs.ts';
import { scenarios as releaseScenarios } from '../release/scenarios.ts';
import type { Profile } from '../simulation/swarm.ts';
import { withCosts } from './costs.ts';
import { findTestFiles, partsOf, type TestFile, testRoot } from './discover.ts';
import { repository } from './execute.ts';
import { type Need, needs } from './needs.ts';
import type { Part } from './part.ts';

export interface Suite {
  readonly name: string;
  readonly parts: readonly Part[];
  /** Without one of these the suite does not run, and the table says so. */
  readonly needs?: readonly Need[];
  /** Without one of these some tests are skipped, and each is named. */
  readonly uses?: readonly Need[];
  /** `.ci/run` leaves this suite of `test:all` out. It runs all others. */
  readonly isLong?: true;
}

/** The needs that `.ci/run` installs, or that its machine may have. */
export const needsOfCi: readonly Need[] = [
  ...[needs.prometheus, needs.strace, needs.fileSystems, needs.h2load, needs.etcd],
  ...[needs.pythonGrpc, needs.fenceAgents, needs.openssl, needs.compiler, needs.mounts],
];

const heavy = { category: 'heavy' } as const;
const virtual = { category: 'virtual' } as const;
const uvu = { kind: 'tests' } as const;

/** A part that runs a script, which is given by its path below `test`. */
function script(
  name: string,
  seconds: number,
  [path = '', ...words]: readonly string[],
  traits: Partial<Part> = {},
): Part {
  const command = [process.execPath, join(testRoot, path), ...words];
  return { name, seconds, command, kind: 'script', category: 'shared', ...traits };
}

/** Seeds of one part, which takes about a minute, and the number of parts. */
const seedsOf: Readonly<Record<Profile, readonly [seeds: number, parts: number]>> = {
  swarm: [400, 5],
  power: [500, 1],
  calm: [500, 1],
  network: [500, 1],
  disk: [500, 1],
  crash: [500, 1],
  engine: [50, 4],
  percolator: [50, 1],
  restarts: [30, 1],
  values: [200, 1],
  sagas: [40, 1],
  transactions: [40, 1],
  archive: [20, 1],
  nodes: [15, 6],
  reads: [15, 1],
  'one-round': [4, 1],
  five: [4, 1],
  'two-away': [2, 1],
  quiet: [4, 1],
};

function seedParts(): Part[] {
  return Object.entries(seedsOf).flatMap(([profile, [seeds, parts]]) =>
    Array.from({ length: parts }, (_, at) => {
      // The test files have the seeds below.
      const from = 2_001 + at * seeds;
      const words = ['--profile', profile, '--from', `${from}`, '--seeds', `${seeds}`];
      const command = ['simulation/main.ts', ...words, '--no-shrink'];
      return script(`seeds/${profile}-${from}`, 60, command, virtual);
    }),
  );
}

/** Each run has another seed, which a failed part prints. */
function propertyParts(): Part[] {
  const env = { THEMIS_TEST_SEED: `${randomInt(2 ** 30)}` };
  const files = findTestFiles(testRoot).filter(({ isSeeded }) => isSeeded);
  return partsOf(files).map((part) => ({ ...part, name: `properties/${part.name}`, env }));
}

const sweepsOnDisks = ['power-cuts', 'emptied-disks'];

function sweepParts(): Part[] {
  const inMemory = Object.keys(sweeps).filter((name) => !sweepsOnDisks.includes(name));
  return inMemory.map((name) => {
    // At the default size of `npm run sweep`, one sweep can outlast a whole CI run.
    const isCostly = name.startsWith('power-cuts') || name.endsWith('-devices');
    const command = ['sweep.ts', name, '--operations', isCostly ? '10' : '50'];
    const isOnRealFiles =
      name === 'fault-pairs' || name === 'cluster-lives' || name.startsWith('model-');
    return script(`sweeps/${name}`, 120, command, isOnRealFiles ? heavy : virtual);
  });
}

function diskParts(): Part[] {
  return [
    ...sweepsOnDisks.map((name) => {
      // One life and one round on each kind of disk.
      return script(`disks/${name}`, 180, ['sweep.ts', name, '--operations', '100']);
    }),
    script('disks/copy-steps', 400, ['crash/copy-steps.ts'], uvu),
    script('disks/full-cluster', 120, ['crash/full-cluster.ts'], uvu),
  ];
}

function plantedParts(): Part[] {
  const kinds = [
    { kind: 'tests', bugs: testedBugs, size: 5, traits: {} },
    { kind: 'seeds', bugs: simulatedBugs, size: 3, traits: {} },
    { kind: 'chaos', bugs: chaosBugs, size: 1, traits: heavy },
  ];
  return kinds.flatMap(({ kind, bugs, size, traits }) =>
    Array.from({ length: Math.ceil(bugs.length / size) }, (_, at) => {
      const names = bugs.slice(at * size, (at + 1) * size).map(({ name }) => name);
      const command = ['planted.ts', '--jobs', '1', ...names];
      const name = `planted/${kind}-${at + 1}`;
      return script(name, 180, command, { ...traits, failsAssertions: true });
    }),
  );
}

/** The suite `release` has the upgrade. */
const playedScenarios = chaosScenarios.filter(({ isUpgrade }) => isUpgrade !== true);

/** A seed chooses the protocol, so each scenario has its own. */
function chaosPart(suite: string, scenario: ListedScenario, flags: readonly string[]): Part {
  const { name } = scenario;
  const seed = `${playedScenarios.indexOf(scenario)}`;
  const words = ['chaos', 'run', name, '--seed', seed, '--page', `dist/chaos-${name}.html`];
  return script(
    `${suite}/${name}`,
    40,
    ['../dist/bundle/admin/cli/main.js', ...words, ...flags],
    heavy,
  );
}

/** The first two always run. `overwrites` is costly, and takes the turn where a scenario needs it. */
const withoutTurn = ['writes', 'registers', 'overwrites'];

/** One round of each scenario that then takes under 50 s. The workloads take turns. */
function shortChaosParts(): Part[] {
  const parts = playedScenarios.map((scenario, at) => {
    const fitting = workloadNames.filter((name) => {
      return !withoutTurn.includes(name) && !scenario.without?.includes(name);
    });
    const turn = scenario.needs === 'overwrites' ? scenario.needs : fitting[at % fitting.length];
    const workloads = `registers,${turn}`;
    return chaosPart('chaos', scenario, ['--seconds', '5', '--workloads', workloads]);
  });
  // The nightly suite `whole-chaos` has the longer scenarios, too.
  // `mixed` is meant for long runs: its first round has only faults of other scenarios.
  return withCosts(parts).filter(({ name, seconds }) => seconds < 50 && name !== 'chaos/mixed');
}

function operationParts(): Part[] {
  const part = (name: string, pattern: string): Part =>
    script(`operations/${name}`, 90, ['deploy/operations.ts', pattern], { ...uvu, ...heavy });
  return [
    part('manual', 'dashboard|tutorial|every alert'),
    ...alertNames.map((name) => part(name, `^${name} `)),
  ];
}

/** One part for each kind of scenario. The first part also builds the previous release. */
function releaseParts(): Part[] {
  const kinds = new Set(Object.keys(releaseScenarios).map((name) => name.replace(/:.*/, '')));
  return [...kinds].map((kind) => {
    return script(`release/${kind}`, 180, ['release/main.ts', `${kind}:`], heavy);
  });
}

function changingParts(): Part[] {
  return ['replicas', 'connect'].map((form) =>
    script(`changing/${form}`, 180, [`promises/${form}-changing.ts`], uvu),
  );
}

const kernelTests = [
  'cmake -S native -B build/native-test -DTHEMIS_SANITIZE=address',
  'cmake --build build/native-test',
  'ctest --test-dir build/native-test --output-on-failure',
].join(' && ');

const emulatedTests = [
  'cmake -S native -B build/native-emulated -DTHEMIS_EMULATE=ON',
  'cmake --build build/native-emulated',
  'ctest --test-dir build/native-emulated --output-on-failure',
].join(' && ');

/** Each part has its own folders in build/, so they may run side by side. */
function nativePart(name: string, seconds: number, line: string): Part {
  return script(`native/${name}`, seconds, [], { command: ['sh', '-c', line] });
}

function sanitizerParts(): Part[] {
  return [
    nativePart('kernel', 90, kernelTests),
    nativePart('address', 300, 'node native/test/sanitizers.mjs address'),
    nativePart('thread', 300, 'node native/test/sanitizers.mjs thread'),
  ];
}

/** The first part also builds the addon for Windows. */
function windowsParts(): Part[] {
  const part = (name: string, ...command: string[]): Part =>
    script(`windows/${name}`, 240, command, { ...uvu, ...heavy });
  const underWine = (name: string, file: string) => part(name, 'windows/under-wine.ts', file);
  return [
    ...['plain', 'memory', 'shared'].map((form) => underWine(form, `promises/${form}.test.ts`)),
    underWine('kills', 'crash/kill.test.ts'),
    underWine('stores', 'windows/stores.ts'),
    part('across', 'windows/across.ts'),
  ];
}

/** The first part also builds the twin. */
function darwinParts(): Part[] {
  const twin = join(repository, 'native', 'test', 'darwin-twin.mjs');
  const files = {
    twin: 'darwin/twin.ts',
    plain: 'promises/plain.test.ts',
    replicas: 'promises/replicas.test.ts',
    shared: 'promises/shared.test.ts',
    model: 'model/model.test.ts',
    kills: 'crash/kill.test.ts',
    'power-cuts': 'crash/drive-cuts.test.ts',
  };
  return Object.entries(files).map(([name, file]) => {
    const command = [process.execPath, twin, join(testRoot, file)];
    return script(`darwin/${name}`, 240, [], { ...uvu, ...heavy, command });
  });
}

/** A suite of one part. */
function single(
  name: string,
  seconds: number,
  command: readonly string[],
  traits: Partial<Part>,
  wanted: Pick<Suite, 'needs' | 'uses'> = {},
): Suite {
  return { name, parts: [script(name, seconds, command, traits)], ...wanted };
}

/** The suites of `npm run test:all`. */
export function dailySuites(): Suite[] {
  const files = findTestFiles(testRoot);
  const ofFiles = (name: TestFile['suite'], uses: readonly Need[]): Suite => {
    return { name, parts: partsOf(files.filter(({ suite }) => suite === name)), uses };
  };
  return [
    ofFiles('quick', []),
    ofFiles('files', [...needsOfCi, needs.actionlint, needs.helm, needs.zig]),
    ofFiles('real-time', [...needsOfCi, needs.deno]),
    { ...ofFiles('long', needsOfCi), isLong: true },
    { name: 'changing', parts: changingParts(), isLong: true },
    { name: 'chaos', parts: shortChaosParts(), isLong: true },
    { name: 'native', parts: sanitizerParts(), needs: [needs.compiler], isLong: true },
    { name: 'release', parts: releaseParts(), needs: [needs.history], isLong: true },
  ];
}

/** The suites of `.ci/run`. */
export function ciSuites(): Suite[] {
  return dailySuites().filter(({ isLong }) => isLong !== true);
}

/** `histories` is the folder of published histories, which the repository does not contain. */
export function nightlySuites(histories: string | undefined): Suite[] {
  const probe = histories === undefined ? 'false' : 'true';
  const published: Need = { from: 'machine', what: '--histories <folder>', probe };
  const fuzz = { ...uvu, env: { THEMIS_FUZZ_RUNS: '100000' } };
  const weed = { ...uvu, env: { THEMIS_TEST_S3: 'weed' } };
  const scale = { ...uvu, ...virtual, env: { NODE_OPTIONS: '--max-old-space-size=8192' } };
  const patches = nativePart('patches', 2_400, 'node native/test/patches.mjs');
  const emulated = script('emulated/coders', 120, [], { command: ['sh', '-c', emulatedTests] });
  const uvuHeavy = { ...uvu, ...heavy };
  const { compiler, etcd, fileSystems, h2load, mounts, openssl } = needs;
  return [
    { name: 'seeds', parts: seedParts() },
    { name: 'properties', parts: propertyParts() },
    { name: 'sweeps', parts: sweepParts() },
    { name: 'disks', parts: diskParts(), needs: [fileSystems, mounts] },
    { name: 'planted', parts: plantedParts() },
    { name: 'whole-chaos', parts: playedScenarios.map((one) => chaosPart('whole-chaos', one, [])) },
    { name: 'operations', parts: operationParts(), needs: [needs.prometheus] },
    single('archive', 120, ['store/backup/archive/on-nodes.ts'], uvuHeavy),
    single('archive-load', 150, ['store/backup/archive/under-load.ts'], heavy),
    single('bench', 180, ['bench/long-suites.ts'], uvuHeavy, { uses: [etcd, h2load] }),
    single('ecosystem', 300, [], { ...heavy, command: ['npm', 'run', 'test:ecosystem'] }),
    single('fuzz', 120, ['network/rpc/bare-server.test.ts'], fuzz),
    single('scale', 240, ['simulation/nodes/scale.ts'], scale),
    { name: 'native', parts: [patches], needs: [compiler] },
    { name: 'emulated', parts: [emulated], needs: [compiler, needs.simde] },
    { name: 'windows', parts: windowsParts(), needs: [needs.wine, needs.mingw, needs.windowsNode] },
    {
      name: 'darwin',
      parts: darwinParts(),
      needs: [compiler, needs.zig],
      uses: [fileSystems, mounts],
    },
    single('histories', 30, ['histories.ts', histories ?? ''], {}, { needs: [published] }),
    single('console', 480, ['tools/console/browser.ts'], heavy, { needs: [needs.chromium] }),
    single('s3', 60, ['store/backup/archive/bucket.test.ts'], weed, { needs: [needs.seaweed] }),
    single('kubernetes', 360, ['deploy/kubernetes.ts'], uvuHeavy, {
      needs: [needs.kubernetes, needs.sandboxes, needs.namespaces, needs.history, etcd, openssl],
    }),
  ];
}

/** The sources of the scripts that parts run or pass to another script, by their path from the root. */
export function scriptsOfSuites(): string[] {
  const parts = [...dailySuites(), ...nightlySuites(undefined)].flatMap((suite) => suite.parts);
  return parts
    .flatMap(({ command }) => command.filter((word) => word.endsWith('.ts')))
    .map((word) => relative(testRoot, resolve(testRoot, word)).replaceAll(sep, '/'))
    .map((name) => `test/${name}`);
}
