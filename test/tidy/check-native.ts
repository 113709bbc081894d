/** Checks on the addon: the lists of its sources, and their includes. */
import { posix } from 'node:path';
import { cyclesAmong } from './check-imports.ts';
import { lineAt, type Tree } from './tree.ts';

/** Sources of the addon, not of its tests, nor what only prebuilds need. */
function isAddonSource(path: string): boolean {
  return /^native\/(?!test\/|prebuild\/).*\.cc$/.test(path);
}

export function checkNativeSources(tree: Tree): string[] {
  const gyp = namesIn(tree.get('binding.gyp')?.text ?? '', '');
  const cmake = namesIn(tree.get('native/CMakeLists.txt')?.text ?? '', 'native/');
  const present = [...tree.keys()].filter(isAddonSource);
  const problems: string[] = [];
  for (const path of [...new Set([...gyp, ...cmake, ...present])].sort()) {
    if (!present.includes(path)) problems.push(`${path}: listed, but there is no such file`);
    else if (!gyp.has(path)) problems.push(`${path}: not listed in binding.gyp`);
    else if (!cmake.has(path)) problems.push(`${path}: not listed in native/CMakeLists.txt`);
  }
  return problems;
}

function namesIn(text: string, prefix: string): Set<string> {
  const withoutComments = text.replace(/#[^\n]*/g, '');
  const names = [...withoutComments.matchAll(/[\w./-]+\.cc\b/g)].map(
    (match) => prefix + match[0].replace(/^\.\//, ''),
  );
  return new Set(names.filter(isAddonSource));
}

export function checkKernelIncludes(tree: Tree): string[] {
  const problems: string[] = [];
  for (const file of tree.values()) {
    if (!/^native\/kernel\/.*\.(cc|h)$/.test(file.path)) continue;
    for (const match of file.text.matchAll(
      /#\s*include\s*[<"]((?:js_native_api|node_api|napi|node|uv|v8)[^>"]*)[>"]/g,
    )) {
      const line = lineAt(file.text, match.index);
      problems.push(`${file.path}:${line}: includes ${match[1]}; the kernel knows no Node`);
    }
  }
  return problems;
}

/** A header and its source count as one unit. */
export function checkIncludeCycles(tree: Tree): string[] {
  const included = new Map<string, Set<string>>();
  for (const { path, text } of tree.values()) {
    const unit = /^(native\/leveldb\/.*)\.(?:cc|h)$/.exec(path)?.[1];
    if (unit === undefined) continue;
    const targets = included.get(unit) ?? new Set();
    for (const [, name = ''] of text.matchAll(/^#include "(.*)\.h"/gm)) {
      targets.add(posix.join(posix.dirname(path), name));
    }
    targets.delete(unit);
    included.set(unit, targets);
  }
  const cycles = cyclesAmong([...included.keys()], (unit) => included.get(unit) ?? []);
  return cycles.map((cycle) => `include cycle: ${cycle}`);
}
