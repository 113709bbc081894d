/**
 * The files of `src` that one awaited put through `connect()` runs, in the client and three nodes,
 * by V8's precise coverage. The argument `list` prints them with their function calls.
 */
import { type Profiler, Session } from 'node:inspector';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { loadKernel } from '../../../src/runtime/kernel/index.js';
import { withoutMachine } from '../determinism-guard.js';
import { atTask } from '../simulation.js';
import { ScaleSimulation } from './scale-simulation.js';

const filesMax = 129;
const puts = 5;

const session = new Session();
session.connect();

/** The function calls since the last time, by file. A session in this thread answers at once. */
function takeCalls(): Map<string, number> {
  let scripts: Profiler.ScriptCoverage[] = [];
  session.post('Profiler.takePreciseCoverage', (_, { result }) => {
    scripts = result;
  });
  const calls = new Map<string, number>();
  for (const { url, functions } of scripts) {
    const [, file] = url.split('/dist/src/');
    const count = functions.reduce((sum, { ranges }) => sum + (ranges[0]?.count ?? 0), 0);
    if (file !== undefined && count > 0) calls.set(file, count);
  }
  return calls;
}

function callsOf(run: () => void): Map<string, number> {
  takeCalls();
  run();
  return takeCalls();
}

test(`a put through connect() runs ${filesMax} files at most`, async () => {
  session.post('Profiler.enable');
  session.post('Profiler.startPreciseCoverage', { callCount: true });
  const simulation = new ScaleSimulation(3, 3, loadKernel());
  const measure = () =>
    simulation.use(({ db, answer }) => {
      const put = () => answer(() => db.put('key', 'value'));
      put();
      return Array.from({ length: puts }, () => callsOf(put));
    });
  const all = await atTask(() => withoutMachine(measure));
  // Some puts coincide with a heartbeat or a round of gossip.
  const median = all.sort((a, b) => a.size - b.size)[puts >> 1] ?? new Map<string, number>();
  const calls = [...median.values()].reduce((sum, count) => sum + count, 0);
  console.log(`A put runs ${median.size} files, with ${calls} function calls.`);
  if (process.argv.includes('list')) console.log([...median].sort().join('\n'));
  assert.ok(median.size > 0 && median.size <= filesMax);
});

test.run();
