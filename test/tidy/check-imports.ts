/** Checks on the import graph: order of layers, cycles, indexes, dead files, unused exports. */
import { dirname } from 'node:path/posix';
import { scriptsOfSuites } from '../runner/suites.ts';
import { exportedValues } from './imports.ts';
import { forbidden, rankOf, workersMayImport } from './layers.ts';
import { folderOf, type SourceFile, type Tree, typeScriptBelow } from './tree.ts';

export function checkLayers(tree: Tree): string[] {
  const problems: string[] = [];
  for (const file of typeScriptBelow(tree, 'src/')) {
    for (const { target, specifier, kind } of file.imports) {
      if (target === null || kind === 'url') continue;
      const problem = layerProblem(file.path, target);
      if (problem !== null) problems.push(`${file.path}: imports ${specifier}, ${problem}`);
    }
  }
  for (const file of typeScriptBelow(tree, 'workers/')) {
    for (const { target, specifier } of file.imports) {
      if (target === null || workersMayImport.includes(folderOf(target))) continue;
      problems.push(`${file.path}: imports ${specifier}, which a thread entry may not`);
    }
  }
  return problems;
}

function layerProblem(path: string, target: string): string | null {
  if (!target.startsWith('src/')) return 'which is outside src';
  const [from, to] = [folderOf(path), folderOf(target)];
  if (from === to) return null;
  if (rankOf(from) < 0) return `but ${from} has no line in test/tidy/layers.ts`;
  if (rankOf(to) < 0) return `but ${to} has no line in test/tidy/layers.ts`;
  if (rankOf(to) === rankOf(from)) return `but ${from} and ${to} are on one line`;
  if (rankOf(to) > rankOf(from)) return `but ${to} comes after ${from}`;
  const banned = forbidden.some((pair) => pair.from === from && pair.to === to);
  return banned ? `which the design keeps apart from ${from}` : null;
}

/** Reports each cycle once, also one through `import()`, from its alphabetically first file. */
export function checkCycles(tree: Tree): string[] {
  const targetsOf = (path: string): string[] => {
    const imports = tree.get(path)?.imports ?? [];
    return imports.flatMap(({ target, kind }) => (kind === 'url' ? [] : (target ?? [])));
  };
  return cyclesAmong([...tree.keys()], targetsOf).map((cycle) => `import cycle: ${cycle}`);
}

export function cyclesAmong(
  paths: readonly string[],
  targetsOf: (path: string) => Iterable<string>,
): string[] {
  const cycles: string[] = [];
  const done = new Set<string>();
  const walk = (path: string, trail: readonly string[]): void => {
    const start = trail.indexOf(path);
    if (start >= 0) {
      cycles.push([...trail.slice(start), path].join(' -> '));
      return;
    }
    if (done.has(path)) return;
    for (const target of targetsOf(path)) walk(target, [...trail, path]);
    done.add(path);
  };
  for (const path of paths.toSorted()) walk(path, []);
  return cycles;
}

/** The folders inside a floor, its own included, have an order: they import no loop. */
export function checkInnerOrder(tree: Tree): string[] {
  const edges = new Map<string, Set<string>>();
  for (const { path, imports } of typeScriptBelow(tree, 'src/')) {
    if (path === `src/${folderOf(path)}/index.ts`) continue;
    const targets = edges.get(dirname(path)) ?? new Set<string>();
    edges.set(dirname(path), targets);
    for (const { target, kind } of imports) {
      if (target === null || kind === 'url' || folderOf(target) !== folderOf(path)) continue;
      if (dirname(target) !== dirname(path)) targets.add(dirname(target));
    }
  }
  const problems: string[] = [];
  for (const [folder, targets] of edges) {
    const reached = new Set(targets);
    for (const next of reached) for (const target of edges.get(next) ?? []) reached.add(target);
    const floor = folder.split('/').slice(0, 3).join('/');
    if (reached.has(folder)) problems.push(`${floor}: ${folder} is in a loop of folders`);
  }
  return problems;
}

/** A thread entry and an `import()` name the very file that they need, so that no more is loaded. */
export function checkThroughIndex(tree: Tree): string[] {
  const problems: string[] = [];
  for (const file of typeScriptBelow(tree, 'src/')) {
    const own = folderOf(file.path);
    for (const { target, specifier, kind } of file.imports) {
      if (target === null || !target.startsWith('src/') || kind === 'url') continue;
      const folder = folderOf(target);
      const index = `src/${folder}/index.ts`;
      if (kind === 'dynamic') {
        if (target === index) problems.push(`${file.path}: loads all of ${folder}; name the file`);
      } else if (folder === own && target === index) {
        problems.push(`${file.path}: imports its own index; import the sibling instead`);
      } else if (folder !== own && target !== index) {
        problems.push(`${file.path}: imports ${specifier}; go through ${index}`);
      }
    }
  }
  return problems;
}

/**
 * A file of src lives when the public API, the command line or a thread reaches it; other files
 * also when a suite or a tool does. A script of `package.json` alone does not keep a test alive.
 */
export function checkDeadFiles(tree: Tree): string[] {
  const paths = [...tree.keys()].filter((path) => {
    return /^(src|workers|bench)\/.*\.ts$|^test\/.*\.[cm]?[jt]s$|\.(test|spec)\.[cm]?[jt]s$/.test(
      path,
    );
  });
  const entries = ['src/index.ts', 'src/tools/cli/main.ts', 'src/tools/console/page/main.ts'];
  const modules = ['files', 'keyv', 'queue', 'session', 'tus'].map(
    (name) => `src/modules/${name}/index.ts`,
  );
  const product = reach(tree, [...entries, ...modules, ...below('workers/')]);
  // Vitest finds its own files, in the suite `ecosystem`.
  const tests = paths.filter((path) => {
    return /^test\/(.*\.test\.ts|ecosystem\/\w+\.(spec|config)\.mjs)$/.test(path);
  });
  const tools = [
    'bench/cluster/catch-up.ts',
    'bench/cluster/neighbours.ts',
    'bench/cluster/overload.ts',
    'bench/size/get-bytes.ts',
    'bench/kv/archive-cost.ts',
    'bench/manual/write.ts',
    'test/manual/write-api.ts',
    'test/run.ts',
    'test/all.ts',
    'test/coverage.ts',
    'test/release/folders/write.ts',
    'test/simulation/nodes/counts.ts',
  ];
  const all = reach(tree, [...product, ...tests, ...scriptsOfSuites(), ...tools]);
  return paths
    .filter((path) => !(path.startsWith('src/') ? product : all).has(path))
    .map(
      (path) =>
        `${path}: ${path.startsWith('test/') ? 'no suite runs' : 'nothing reaches'} this file`,
    );

  function below(prefix: string): string[] {
    return paths.filter((path) => path.startsWith(prefix));
  }
}

function reach(tree: Tree, roots: readonly string[]): Set<string> {
  const seen = new Set<string>();
  const queue = roots.filter((path) => tree.has(path));
  for (let path = queue.pop(); path !== undefined; path = queue.pop()) {
    if (seen.has(path)) continue;
    seen.add(path);
    for (const { target } of (tree.get(path) as SourceFile).imports) {
      if (target !== null && tree.has(target)) queue.push(target);
    }
  }
  return seen;
}

/** Everything that a folder's index exports is imported by another folder, a thread or a test. */
export function checkUnusedExports(tree: Tree): string[] {
  const used = new Map<string, Set<string>>();
  for (const file of tree.values()) {
    for (const { target, names } of file.imports) {
      if (target === null) continue;
      const known = used.get(target) ?? new Set<string>();
      for (const name of names) known.add(name);
      used.set(target, known);
    }
  }
  const problems: string[] = [];
  for (const file of typeScriptBelow(tree, 'src/')) {
    if (!/^src\/[\w-]+\/[\w-]+\/index\.ts$/.test(file.path)) continue;
    const names = used.get(file.path);
    if (names?.has('*')) continue;
    for (const name of exportedValues(file.code)) {
      if (!names?.has(name)) problems.push(`${file.path}#${name}: exported and used by nobody`);
    }
  }
  return problems;
}
