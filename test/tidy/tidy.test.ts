/** The repository against its own rules; checks.test.ts shows that each rule can fail. */
// always: any change can break a rule of the tree
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { applyExceptions, checks } from './checks.ts';
import { exceptions } from './exceptions.ts';
import { readTree } from './tree.ts';

const root = join(import.meta.dirname, '..', '..');
const tree = readTree(root);

for (const { says, run, rule } of checks) {
  test(says, () => {
    const problems = run(tree);
    const left = rule === undefined ? problems : applyExceptions(rule, problems, exceptions);
    assert.is(left.join('\n'), '');
  });
}

test('every exception has a reason', () => {
  for (const { subject, reason } of exceptions) assert.ok(reason.length > 20, subject);
});

test.run();
