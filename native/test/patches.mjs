/**
 * Shows that each patch of LevelDB is needed: the test in its header passes with all patches, and
 * fails without this one. Arguments choose patches by the beginning of their names.
 */
import { basename } from 'node:path';
import { patchedSources, patchNames, readPatch } from '../leveldb/sources.mjs';
import { CheckedBuild } from './checked-build.mjs';

/** The other patches, but for the later ones that change this one's lines. */
function patchesWithout(name) {
  const kept = [];
  for (const other of patchNames().filter((one) => one !== name)) {
    try {
      patchedSources([...kept, other]);
      kept.push(other);
    } catch {
      console.log(`${name}: ${other} builds on it, and is left out too`);
    }
  }
  return kept;
}

/** `verdict` is `passes`, `fails` or `does not compile`. */
function outcomeOf([file, name, sanitizer], patches) {
  const build = new CheckedBuild('patches', sanitizer);
  const program = file.endsWith('.cc') ? basename(file, '.cc') : null;
  const compiled = build.compile(program === null ? [] : [program], patches);
  if (!compiled.isOk) return { verdict: 'does not compile', output: compiled.output };
  if (file === 'compile') return { verdict: 'passes', output: '' };
  const { isOk, output } =
    program === null ? build.runTestFile(file) : build.runProgram(program, name);
  return { verdict: isOk ? 'passes' : 'fails', output };
}

const wanted = process.argv.slice(2);
const names = patchNames().filter(
  (name) => wanted.length === 0 || wanted.some((start) => name.startsWith(start)),
);
if (names.length === 0) throw new Error(`No patch begins with ${wanted.join(' or ')}.`);

for (const name of names) {
  const { verdict, output } = outcomeOf(readPatch(name).test, patchNames());
  if (verdict !== 'passes') throw new Error(`With all patches, ${name} ${verdict}:\n${output}`);
}
for (const name of names) {
  const { test } = readPatch(name);
  const { verdict, output } = outcomeOf(test, patchesWithout(name));
  const why = /^.*(?:FAIL|error:|Assertion|Sanitizer).*$/m.exec(output)?.[0].trim() ?? '';
  console.log(`without ${name}: ${test.join(' ')} ${verdict}\n    ${why}`);
  if (verdict === 'passes') process.exitCode = 1;
}
