/** The alert rules pass their unit tests, and each has one, and a runbook. */
// long: Prometheus evaluates every rule
import { spawnSync } from 'node:child_process';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { alertNames, pathOf, runbooks, textOf } from './files.js';

test('promtool accepts the rules and their tests', () => {
  const words = ['test', 'rules', pathOf('deploy/prometheus/rules.test.yml')];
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
