/** The lists around the promises agree with the suite. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { memoryTable, probes, readRows, table } from './differences.js';

import { knownFailures } from './known-failures.js';
import { promises } from './topics.js';

test('the docs list exactly the differences that the suite measures or allows', () => {
  assert.equal([...table.keys()].sort(), [...Object.keys(probes), ...readRows].sort());
  for (const [row, cells] of table) assert.ok(new Set(cells).size > 1, `${row} is no difference`);
  for (const [row, [cell]] of memoryTable) assert.ok((table.get(row)?.[0] ?? cell) !== cell, row);
});

test('a known failure names promises that run in its forms, and each of them once', () => {
  const seen = new Set<string>();
  for (const known of knownFailures) {
    for (const name of known.promises) {
      const check = promises.get(name);
      assert.ok(check, `there is no promise "${name}"`);
      const forms = known.forms.filter((form) => check.forms?.includes(form) ?? true);
      assert.ok(forms.length > 0, `"${name}" runs in none of the listed forms`);
      for (const form of forms) {
        assert.not(seen.has(name + form), `"${name}" is listed twice for ${form}`);
        seen.add(name + form);
      }
    }
  }
});

test.run();
