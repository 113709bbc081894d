/** The one rule behind fences, stops and the console's warnings. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { withoutNode } from '../../../src/store/health/index.ts';

/** A letter for each node from 1 on: a voter that counts, a voter that is down, a learner, none. */
function groupOf(letters: string) {
  const replicas = [...letters].flatMap((letter, at) => {
    return letter === '-' ? [] : { node: at + 1, isVoter: letter !== 'l', counts: letter === 'v' };
  });
  return { replicas };
}

const quorums: [replicas: string, stopping: number[], margin: number | null, isNeeded: boolean][] =
  [
    ['v', [], -1, true],
    ['vv', [], -1, true],
    ['vvv', [], 0, false],
    ['dvv', [], 0, false],
    ['vdv', [], -1, true],
    ['vvv', [2], -1, true],
    ['vvvl', [4], 0, false],
    ['vvvvv', [], 1, false],
    ['lvdd', [], -1, false],
    ['-vdd', [], null, false],
  ];

test('a group needs a voter without which it has no majority', () => {
  for (const [letters, stopping, margin, isNeeded] of quorums) {
    const [found] = withoutNode(1, { groups: [groupOf(letters)], values: [], stopping }).quorums;
    assert.equal([found?.margin ?? null, found?.needsNode ?? false], [margin, isNeeded], letters);
  }
});

const surveys: [state: string, ifAsked: string, ifNotAsked: string, ifUnknown: string][] = [
  ['whole', '', '', ''],
  ['fragile', 'fragile', '', 'fragile'],
  ['lost', '', 'lost', 'lost'],
  ['fragile lost', 'fragile', 'lost', 'fragile'],
  ['unsurveyed lost', 'unsurveyed', 'unsurveyed', 'unsurveyed'],
];

test('large values need a node that has, or may have, a fragment that they cannot spare', () => {
  for (const [state, ...expected] of surveys) {
    const found = [true, false, null].map((wasAsked) => {
      const [isFragile, isLost] = [state.includes('fragile'), state.includes('lost')];
      const values = [{ wasAsked, isFragile, isLost, isSurveyed: !state.includes('unsurveyed') }];
      return withoutNode(1, { groups: [], values }).valueNeeds[0]?.need ?? '';
    });
    assert.equal(found, expected, state);
  }
});

test.run();
