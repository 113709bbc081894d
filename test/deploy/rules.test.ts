/** The alert rules pass their unit tests, and each has one, and a runbook. */
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { alertNames, runbooks, textOf } from './files.ts';

/** The text of a file before its list, and then each entry, whose first field is `start`. */
function entriesOf(file: string, start: string): string[] {
  return textOf(`deploy/prometheus/${file}`).split(new RegExp(`^(?= +- ${start}: )`, 'm'));
}

test('promtool accepts the rules and their tests', () => {
  const [rulesHead, ...rules] = entriesOf('rules.yml', 'alert');
  const [testsHead = '', ...cases] = entriesOf('rules.test.yml', 'name');
  // promtool evaluates every rule at each minute, so a case gets only its rule and those it reads.
  const folder = temporaryFolder();
  const files = alertNames.map((name, at) => {
    const rule = rules[at] ?? '';
    const read = rules.filter(
      (_, other) => other !== at && rule.includes(`"${alertNames[other]}"`),
    );
    writeFileSync(join(folder, `${name}.yml`), [rulesHead, rule, ...read].join(''));
    const head = testsHead.replace('[rules.yml]', `[${name}.yml]`);
    const ofAlert = cases.filter((one) => one.includes(`alertname="${name}"`));
    writeFileSync(join(folder, `${name}.test.yml`), head + ofAlert.join(''));
    return join(folder, `${name}.test.yml`);
  });
  const words = ['test', 'rules', ...files];
  const { error, status, stdout, stderr } = spawnSync('promtool', words, { encoding: 'utf8' });
  if (error === undefined) assert.is(status, 0, stdout + stderr);
  else console.log('skip: the tests of the alert rules: needs promtool');
});

test('every alert has a unit test, and links its runbook', () => {
  assert.equal([...runbooks.keys()], alertNames);
  const links = textOf('deploy/prometheus/rules.yml').matchAll(/RUNBOOKS\.md#(\w+)/g);
  assert.equal(
    [...links].map(([, anchor]) => anchor),
    alertNames.map((name) => name.toLowerCase()),
  );
  const tests = textOf('deploy/prometheus/rules.test.yml');
  for (const name of alertNames) assert.match(tests, `alertname="${name}"`);
});

test.run();
