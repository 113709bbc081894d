/** The trial of coders starts once in a process, after 64 MiB, and beside the calls that go on. */

import { execFileSync } from 'node:child_process';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { testAddon } from '../../fixtures/addon.ts';
import { addonFile } from './addon-file.ts';

/** Codes 1 MiB at a time, and prints at which call a trial began, ended, or a result changed. */
const program = `
  const { coders: [coder], slabOpen } = require(process.argv[1]);
  const shard = 2 ** 19;
  const bytes = require('node:crypto').randomFillSync(new Uint8Array(3 * shard));
  const slab = slabOpen(bytes);
  const plan = coder.planOpen(Uint8Array.of(7, 9), Uint16Array.of(0, 1), Uint16Array.of(2));
  const events = [];
  let calls = 0;
  let trial = -1;
  let first = null;
  function code(count) {
    for (let i = 0; i < count; i++) {
      calls += 1;
      bytes.fill(0, 2 * shard);
      coder.multiply(plan, slab, 0, shard, shard);
      first ??= bytes.slice(2 * shard);
      if (Buffer.compare(first, bytes.subarray(2 * shard)) !== 0) events.push('changed ' + calls);
    }
  }
  require('node:async_hooks').createHook({
    init(id, type) {
      if (type !== 'themis:trial') return;
      trial = id;
      events.push('began ' + calls);
    },
    after: (id) => id === trial && events.push('ended ' + calls),
  }).enable();
  code(80);
  process.once('beforeExit', () => {
    code(80);
    console.log(events.join(', '));
  });
`;

testAddon('one trial, in another thread, changes no result', () => {
  const output = execFileSync(process.execPath, ['-e', program, addonFile ?? '']);
  assert.is(output.toString().trim(), 'began 64, ended 80');
});

test.run();
