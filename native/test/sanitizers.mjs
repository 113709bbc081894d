/**
 * Runs leveldb/ and binding/ under a sanitizer: the C++ tests, and tests in Node with that addon.
 *
 *   node native/test/sanitizers.mjs address|thread [test/<path>.test.ts ...]
 */
import { CheckedBuild, programs } from './checked-build.mjs';

/** Tests of the addon's calls, also from worker threads, without deadlines on the real clock. */
const testFiles = [
  'test/runtime/io/files/quota.test.ts',
  'test/runtime/kernel/addon.test.ts',
  'test/runtime/kernel/addon-coder-state.test.ts',
  'test/runtime/kernel/file-lock.test.ts',
  'test/runtime/kernel/file-system.test.ts',
  'test/runtime/kernel/fragment-reads.test.ts',
  'test/storage/state/kv/key-value-store-leveldb.test.ts',
  'test/storage/tables/level-order.test.ts',
  'test/storage/state/kv/loop-reader.test.ts',
  'test/storage/tables/table-parity.test.ts',
];

const [sanitizer, ...chosen] = process.argv.slice(2);
if (!['address', 'thread'].includes(sanitizer)) throw new Error('Name address or thread.');

function report(name, { isOk, output }) {
  // The report of a child process may not fail its test.
  const isClean = isOk && !/Sanitizer|runtime error:/.test(output);
  console.log(isClean ? `ok ${name}` : `FAILED ${name}\n${output}`);
  if (!isClean) process.exitCode = 1;
}

const build = new CheckedBuild('checked', sanitizer);
const compiled = build.compile(programs);
if (!compiled.isOk) throw new Error(compiled.output);
if (chosen.length === 0) for (const name of programs) report(name, build.runProgram(name));
for (const file of chosen.length === 0 ? testFiles : chosen) report(file, build.runTestFile(file));
