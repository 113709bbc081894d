/** The runner of planted bugs itself, on a quick one; `npm run test:planted` plants all. */
import { transform } from 'esbuild';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { plantedBugs } from './bugs.js';
import { simulatedBugs, testedBugs } from './catalog.js';
import { chaosBugs } from './chaos-bugs.js';
import { Plantation, type PlantedBug } from './run-planted.js';

const plantation = new Plantation();
const name = 'damage at the end of the log counts as a torn write';
const bug = plantedBugs.find((one) => one.name === name) as PlantedBug;

test('names are unique, and there are enough bugs', () => {
  assert.is(new Set(plantedBugs.map(({ name }) => name)).size, plantedBugs.length);
  assert.ok(plantedBugs.length >= 14);
});

test('every bug has its place in the code of today, which still parses', async () => {
  const simulated = simulatedBugs.map((bug) => bug.edits);
  const tested = [...testedBugs, ...chaosBugs].map((bug) => [bug]);
  const all = [...tested, ...simulated];
  const edited = all.map((edits) => plantation.edited(edits));
  const sources = edited.flatMap((one) => (typeof one === 'string' ? [] : [...one.values()]));
  assert.equal(
    edited.filter((one) => typeof one === 'string'),
    [],
  );
  // A file that does not parse fails every test, whatever the bug was meant to break.
  await Promise.all(sources.map((source) => transform(source, { logLevel: 'silent' })));
});

test('a bug is caught by its test, at the first seed that shows it', async () => {
  const seed = "(console.log('THEMIS_TEST_SEED='), process.env.THEMIS_TEST_SEED)";
  const replace = `${seed} === '1' ? ${bug.replace} : ${bug.find}`;
  const result = await plantation.try({ ...bug, replace });
  assert.equal([result.problem, result.seed], [null, 1]);
});

test('a bug that no test notices is told, and so is one without a place', async () => {
  const harmless = await plantation.try({ ...bug, replace: bug.find });
  assert.match(harmless.problem ?? '', 'survived');
  const elsewhere = await plantation.try({ ...bug, find: 'nowhere to be found' });
  assert.match(elsewhere.problem ?? '', 'occurs 0 times');
  const other = await plantation.try({ ...bug, expects: 'another test' });
  assert.match(other.problem ?? '', 'survived');
  const whole = await plantation.try({ ...bug, filter: '', expects: 'another test' });
  assert.match(whole.problem ?? '', 'failed, but not "another test"');
});

test.after(() => plantation.remove());
test.run();
