/** Every tidy check by name, and what is left of its problems after the exceptions. */
import {
  checkFormats,
  checkLayerMap,
  checkLinks,
  checkNamedPaths,
  checkPackageFiles,
  checkPackedLinks,
} from './check-docs.ts';
import { checkDroppedErrors, checkReadMessages } from './check-errors.ts';
import { checkContracts, checkSizes, checkWorkers } from './check-files.ts';
import {
  checkCycles,
  checkDeadFiles,
  checkInnerOrder,
  checkLayers,
  checkThroughIndex,
  checkUnusedExports,
} from './check-imports.ts';
import { checkLock, checkVersion } from './check-lock.ts';
import { checkIncludeCycles, checkKernelIncludes, checkNativeSources } from './check-native.ts';
import { checkBanned, checkFallbacks, checkHeaders, checkIndexes } from './check-text.ts';
import { checkCommentOpenings, checkTypeNames } from './check-words.ts';
import type { Exception, Rule } from './exceptions.ts';
import type { Tree } from './tree.ts';

export interface Check {
  /** The rule as a sentence, which names its test. */
  readonly says: string;
  readonly run: (tree: Tree) => string[];
  /** The rule under which an exception may be written, if the rule knows exceptions. */
  readonly rule?: Rule;
}

export const checks: readonly Check[] = [
  { says: 'folders import only from the lines above their own', run: checkLayers },
  { says: 'folders inside a floor have an order', run: checkInnerOrder },
  { says: 'no import cycles, types included', run: checkCycles },
  { says: 'other folders are imported through their index', run: checkThroughIndex },
  {
    says: 'an index holds a contract and named re-exports',
    run: checkIndexes,
    rule: 'export-star',
  },
  { says: 'what an index exports is used', run: checkUnusedExports, rule: 'unused-export' },
  {
    says: 'every file is reached, and some suite runs every test',
    run: checkDeadFiles,
    rule: 'dead',
  },
  { says: 'every file opens with what it is', run: checkHeaders },
  { says: 'files, functions and lines keep their size', run: checkSizes, rule: 'size' },
  { says: 'no banned words', run: checkBanned, rule: 'banned' },
  { says: 'no rejection is dropped without a reason', run: checkDroppedErrors, rule: 'dropped' },
  { says: 'no code decides by a message', run: checkReadMessages, rule: 'message' },
  { says: 'no code catches THEMIS_CALL_UNKNOWN', run: checkFallbacks },
  { says: 'no two types in src have one name', run: checkTypeNames },
  { says: 'no comment begins with What, Who or Whoever', run: checkCommentOpenings },
  { says: 'every folder has tests of its contract', run: checkContracts },
  { says: 'thread entries stay under 60 lines', run: checkWorkers },
  { says: 'binding.gyp and CMakeLists.txt list the same sources', run: checkNativeSources },
  { says: 'the native kernel includes nothing of Node', run: checkKernelIncludes },
  { says: 'no cycles of includes in native/leveldb', run: checkIncludeCycles },
  { says: 'the layer map of the docs is the order that is checked', run: checkLayerMap },
  { says: 'links between our own files resolve', run: checkLinks },
  { says: 'links of packed pages resolve in the package', run: checkPackedLinks },
  { says: 'paths that the docs name exist', run: checkNamedPaths },
  { says: 'every listed format is drawn in the file it names', run: checkFormats },
  { says: 'the package holds what an installed engine needs', run: checkPackageFiles },
  { says: 'the lock file is whole and names no registry', run: checkLock },
  { says: 'files that repeat the version agree with package.json', run: checkVersion },
];

/** Problems without the excused ones; an exception that excuses nothing is a problem itself. */
export function applyExceptions(
  rule: Rule,
  problems: readonly string[],
  exceptions: readonly Exception[],
): string[] {
  const mine = exceptions.filter((exception) => exception.rule === rule);
  const excuses = (problem: string) => (exception: Exception) =>
    problem.startsWith(`${exception.subject}:`);
  const left = problems.filter((problem) => !mine.some(excuses(problem)));
  const idle = mine.filter((exception) => !problems.some((problem) => excuses(problem)(exception)));
  return [...left, ...idle.map(({ subject }) => `${subject}: its exception excuses nothing`)];
}
