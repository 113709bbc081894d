/** Whose messages a replica listens to: members, and leaders that it does not know yet. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { mayEnter } from '../../../src/protocols/consensus/admission.ts';
import type { GroupMessage, Membership } from '../../../src/protocols/consensus/index.ts';

const membership: Membership = {
  epoch: 4,
  members: [
    { node: 1, incarnation: 1, role: 'voter' },
    { node: 2, incarnation: 3, role: 'learner' },
  ],
  removed: [{ node: 3, incarnation: 2 }],
};
const prepare: GroupMessage = {
  type: 'prepare',
  group: 1,
  ballot: 9,
  lastBallot: 0,
  lastIndex: 0,
  commitIndex: 0,
};
const accept: GroupMessage = {
  type: 'accept',
  group: 1,
  ballot: 9,
  previousIndex: 0,
  previousBallot: 0,
  previousChain: 0,
  block: null,
  commitIndex: 0,
  round: 0,
};

test('members are heard in the incarnation that they have', () => {
  assert.ok(mayEnter({ node: 1, incarnation: 1 }, prepare, membership));
  assert.ok(mayEnter({ node: 2, incarnation: 3 }, prepare, membership));
});

test('former incarnations and removed members are never heard', () => {
  for (const message of [prepare, accept]) {
    assert.not(mayEnter({ node: 2, incarnation: 2 }, message, membership));
    assert.not(mayEnter({ node: 3, incarnation: 2 }, message, membership));
    assert.not(mayEnter({ node: 3, incarnation: 1 }, message, membership));
  }
});

test('somebody new may ask, but does not count: this log may not tell yet that he joined', () => {
  const ballot = { group: 1, ballot: 9 };
  const promise: GroupMessage = {
    ...ballot,
    type: 'promise',
    firstIndex: 1,
    lastBallot: 0,
    lastIndex: 0,
    commitIndex: 0,
    tailKnown: true,
    holes: [],
  };
  const answers: readonly GroupMessage[] = [
    promise,
    { ...ballot, type: 'accepted', durableIndex: 1, commitIndex: 1, round: 0 },
    { ...ballot, type: 'transfer' },
  ];
  for (const name of [
    { node: 4, incarnation: 1 },
    { node: 3, incarnation: 3 },
    { node: 2, incarnation: 4 },
  ]) {
    for (const asked of [prepare, accept]) assert.ok(mayEnter(name, asked, membership));
    for (const answer of answers) assert.not(mayEnter(name, answer, membership));
  }
});

test.run();
