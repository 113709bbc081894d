/** What a candidate does next: waits, fetches, fills holes, gives them up, lets others lead. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { GroupLog } from '../../../src/protocols/consensus/group-log.ts';
import {
  type EntryBlock,
  logStart,
  type Membership,
} from '../../../src/protocols/consensus/index.ts';
import type { PromisedLog } from '../../../src/protocols/consensus/log-choice.ts';
import { PhaseOne } from '../../../src/protocols/consensus/phase-one.ts';
import { blocksBehind, membership } from './log-fixture.ts';

const blocks = blocksBehind(logStart, 1, [2, 2, 2]);

function endOf(lastIndex: number, change: Partial<PromisedLog> = {}): PromisedLog {
  const known = { firstIndex: 1, lastBallot: 1, commitIndex: 0, tailKnown: true, holes: [] };
  return { ...known, lastIndex, ...change };
}

function phaseWith(promises: Readonly<Record<number, PromisedLog>>, of = membership): PhaseOne {
  const phase = new PhaseOne(1, of);
  for (const [node, end] of Object.entries(promises)) phase.promise(Number(node), end);
  return phase;
}

const logTo = (count: number): GroupLog => new GroupLog(logStart, blocks.slice(0, count));
/** Entries 3 and 4 cannot be read. */
const damaged = (): GroupLog => new GroupLog(logStart, [blocks[0], blocks[2]] as EntryBlock[]);
const hole = [{ first: 3, last: 4 }];

test('it waits for a quorum of promises, and for as many ends that are known', () => {
  assert.equal(phaseWith({ 1: endOf(6) }).next(logTo(3), 0), { kind: 'wait' });
  const phase = phaseWith({ 1: endOf(6), 2: endOf(0, { tailKnown: false }) });
  assert.equal(phase.next(logTo(3), 0), { kind: 'wait' });
  phase.promise(3, endOf(6));
  assert.equal(phase.next(logTo(3), 0), { kind: 'done' });
});

test('a promise counts once, and as it was given first', () => {
  const phase = phaseWith({ 1: endOf(2) });
  phase.promise(1, endOf(9));
  assert.is(phase.promises.get(1)?.lastIndex, 2);
  assert.equal(phase.next(logTo(1), 0), { kind: 'wait' });
});

test('the best log is fetched from what is known committed on, piece by piece', () => {
  const phase = phaseWith({ 1: endOf(2), 2: endOf(6, { lastBallot: 4 }) });
  assert.equal(phase.next(logTo(1), 1), { kind: 'fetch', from: 2, first: 2, last: 6 });
  assert.equal(phase.next(logTo(1), 1), { kind: 'wait' }, 'one question at a time');
  assert.is(phase.answered(3, 2), null, 'nobody else was asked');
  assert.is(phase.answered(2, 2)?.forHole, false);
  phase.taken(4);
  assert.equal(phase.next(logTo(2), 1), { kind: 'fetch', from: 2, first: 5, last: 6 });
  phase.askAgain();
  assert.equal(phase.next(logTo(2), 1), { kind: 'fetch', from: 2, first: 5, last: 6 });
  phase.answered(2, 5);
  phase.taken(6);
  assert.equal(phase.next(logTo(3), 1), { kind: 'done' });
});

test('whoever has what is only in its state, or what lies behind holes, should lead', () => {
  const compacted = phaseWith({ 1: endOf(2), 2: endOf(6, { firstIndex: 5 }) });
  assert.equal(compacted.next(logTo(1), 2), { kind: 'yield', to: 2 });
  const holed = phaseWith({ 1: endOf(2), 2: endOf(6, { holes: hole }) });
  assert.equal(holed.next(logTo(1), 2), { kind: 'yield', to: 2 });
});

test('a hole of the own log is filled from whoever has its last slot', () => {
  const phase = phaseWith({ 1: endOf(6, { holes: hole }), 2: endOf(6, { firstIndex: 5 }) });
  assert.equal(phase.next(damaged(), 0), { kind: 'yield', to: 2 }, 'it is only in a state');
  const other = phaseWith({ 1: endOf(6, { holes: hole }), 3: endOf(5) });
  assert.equal(other.next(damaged(), 0), { kind: 'fetch', from: 3, first: 3, last: 4 });
  other.answered(3, 3);
  other.narrow(4);
  assert.equal(other.next(damaged(), 0), { kind: 'fetch', from: 3, first: 4, last: 4 });
  other.answered(3, 4);
  assert.equal(other.next(damaged(), 0), { kind: 'fetch', from: 3, first: 3, last: 4 });
});

test('a hole is given up when a quorum certainly has something else, or nothing', () => {
  const own = endOf(6, { holes: hole });
  const phase = phaseWith({ 1: own, 2: endOf(2), 3: endOf(4) });
  assert.equal(phase.next(damaged(), 0), { kind: 'fetch', from: 3, first: 3, last: 4 });
  phase.answered(3, 3);
  phase.lacks(3, 4, 'unknown');
  assert.equal(phase.next(damaged(), 0), { kind: 'wait' }, 'it may have it and cannot say');
  phase.lacks(3, 4, 'other');
  assert.equal(phase.next(damaged(), 0), { kind: 'giveUp' });
});

test('another entry proves nothing where damage may have hidden its replacement', () => {
  const own = endOf(6, { holes: hole });
  const phase = phaseWith({ 1: own, 2: endOf(2), 3: endOf(4, { tailKnown: false }) });
  phase.next(damaged(), 0);
  phase.answered(3, 3);
  phase.lacks(3, 4, 'other');
  assert.equal(phase.next(damaged(), 0), { kind: 'wait' });
});

test('what somebody knows committed is never given up', () => {
  const own = endOf(6, { holes: hole });
  const phase = phaseWith({ 1: own, 2: endOf(2, { commitIndex: 4 }), 3: endOf(2) });
  assert.equal(phase.next(damaged(), 0), { kind: 'wait' });
});

test('learners are asked and give entries, and are not counted', () => {
  const members = membership.members.map((member) => {
    return member.node === 3 ? { ...member, role: 'learner' as const } : member;
  });
  const mixed: Membership = { ...membership, members };
  const phase = phaseWith({ 1: endOf(6, { holes: hole }), 3: endOf(6) }, mixed);
  assert.equal(phase.next(damaged(), 0), { kind: 'wait' });
  phase.promise(2, endOf(2));
  assert.equal(phase.next(damaged(), 0), { kind: 'fetch', from: 3, first: 3, last: 4 });
});

test('with a newer membership its voters decide', () => {
  const phase = phaseWith({ 1: endOf(2), 2: endOf(2) });
  assert.equal(phase.next(logTo(1), 0), { kind: 'done' });
  const voter = (node: number) => ({ node, incarnation: 1, role: 'voter' as const });
  const members = [1, 2, 3, 4, 5].map(voter);
  phase.adopt({ ...membership, epoch: 2, members }, endOf(2));
  assert.equal(phase.next(logTo(1), 0), { kind: 'wait' });
  phase.promise(5, endOf(2));
  assert.equal(phase.next(logTo(1), 0), { kind: 'done' });
});

test.run();
