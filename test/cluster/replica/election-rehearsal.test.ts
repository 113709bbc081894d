/** Whether logs as damage left them could elect a leader. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { canElect } from '../../../src/cluster/replica/election-rehearsal.ts';
import { blockOf, logStart, type RecoveredGroup } from '../../../src/protocols/consensus/index.ts';
import { seededRandom } from '../../../src/runtime/io/index.ts';
import { portableKernel as kernel } from '../../../src/runtime/kernel/index.ts';
import { firstGroup, firstMembership } from '../../../src/store/core/log/first-group.ts';
import { command } from '../../api/database/replica-world.ts';

const names = [1, 2, 3].map((node) => ({ node, incarnation: 1 }));
const first = blockOf(logStart, 70, [command('a')], kernel);
const second = blockOf(first.last, 70, [command('b')], kernel);
const third = blockOf(second.last, 70, [command('c')], kernel);

function logOf(...blocks: readonly (typeof first)[]): RecoveredGroup {
  return { ...firstGroup(firstMembership(names)), promised: 70, blocks, sequence: 9 };
}

const whole = logOf(first, second, third);
const cut = { ...logOf(first), tailKnown: false };
const holed = logOf(first, third);

const rows: readonly [what: string, logs: readonly RecoveredGroup[], expected: boolean][] = [
  ['all are whole', [whole, whole, whole], true],
  ['one of three lost its end', [whole, whole, cut], true],
  ['two of three lost their ends', [whole, cut, cut], false],
  ['one is alone', [whole], false],
  ['what one lacks another has', [holed, whole, holed], true],
  ['nobody has what may be committed', [holed, holed, holed], false],
];

for (const [what, logs, expected] of rows) {
  test(what, () => {
    const candidates = logs.map((recovered, at) => {
      return { self: names[at] ?? { node: 0, incarnation: 0 }, recovered };
    });
    assert.is(canElect(1, candidates, { kernel, random: seededRandom(1) }), expected);
  });
}

test.run();
