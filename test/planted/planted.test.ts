/** The runner of planted bugs itself, on a quick one; `npm run test:planted` plants all. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { plantedBugs } from './bugs.ts';
import { Plantation, type PlantedBug } from './run-planted.ts';

const plantation = new Plantation();
const name = 'damage at the end of the log counts as a torn write';
const bug = plantedBugs.find((one) => one.name === name) as PlantedBug;

test('names are unique, and there are enough bugs', () => {
  assert.is(new Set(plantedBugs.map(({ name }) => name)).size, plantedBugs.length);
  assert.ok(plantedBugs.length >= 14);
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
  const moved = await plantation.try({ ...bug, file: 'src/moved.ts' });
  assert.match(moved.problem ?? '', 'its file is gone');
  const other = await plantation.try({ ...bug, expects: 'another test' });
  assert.match(other.problem ?? '', 'survived');
  const whole = await plantation.try({ ...bug, filter: '', expects: 'another test' });
  assert.match(whole.problem ?? '', 'failed, but not "another test"');
});

test.after(() => plantation.remove());
test.run();
