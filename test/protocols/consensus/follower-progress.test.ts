/** What a leader knows of a member: its window, what it has for sure, and when it fell silent. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { FollowerProgress } from '../../../src/protocols/consensus/follower-progress.ts';
import * as fc from '../../fixtures/properties.ts';

const never = Number.POSITIVE_INFINITY;
const name = { node: 2, incarnation: 1 };

function progressAt(nextIndex: number, blocksMax = 3, bytesMax = 100): FollowerProgress {
  return new FollowerProgress(name, nextIndex, 1, { blocksMax, bytesMax });
}

test('one accept, then an answer: more follows when it is known where the logs agree', () => {
  const progress = progressAt(5);
  assert.ok(progress.hasRoom);
  progress.recordSent(7, 10, 0, 1_000);
  assert.is(progress.nextIndex, 8);
  assert.is(progress.waitingSinceMs, 1_000);
  assert.not(progress.hasRoom);
  progress.accepted(7, 0, 1_001);
  assert.is(progress.state, 'replicate');
  assert.is(progress.matchIndex, 7);
  assert.is(progress.waitingSinceMs, never);
  assert.ok(progress.hasRoom);
});

test('the window ends at a number of blocks, and at their bytes', () => {
  const byBlocks = progressAt(1, 2, 1_000);
  byBlocks.accepted(0, 0, 0);
  byBlocks.recordSent(1, 1, 0, 0);
  assert.ok(byBlocks.hasRoom);
  byBlocks.recordSent(2, 1, 0, 0);
  assert.not(byBlocks.hasRoom);
  byBlocks.accepted(1, 0, 5);
  assert.ok(byBlocks.hasRoom);
  assert.is(byBlocks.waitingSinceMs, 5, 'one is still under way');
  const byBytes = progressAt(1, 100, 10);
  byBytes.accepted(0, 0, 0);
  byBytes.recordSent(1, 10, 0, 0);
  assert.not(byBytes.hasRoom);
});

test('a refusal goes back to what the member has; the same one again moves nothing', () => {
  const progress = progressAt(20);
  progress.accepted(19, 0, 0);
  progress.recordSent(20, 1, 0, 3);
  progress.refused(8);
  assert.equal([progress.state, progress.nextIndex], ['probe', 8]);
  assert.ok(progress.hasRoom);
  progress.recordSent(20, 1, 0, 4);
  progress.refused(8);
  assert.is(progress.nextIndex, 21);
  assert.not(progress.hasRoom, 'what was sent is still waited for');
  progress.refused(5);
  assert.is(progress.nextIndex, 5);
});

test('a member that waits for a snapshot has no room until it has what the log begins with', () => {
  const progress = progressAt(3);
  progress.awaitSnapshot(11);
  progress.recordSent(2, 0, 0, 50);
  assert.not(progress.hasRoom);
  progress.refused(1);
  assert.equal([progress.state, progress.waitingSinceMs], ['snapshot', never]);
  progress.accepted(9, 0, 60);
  assert.is(progress.state, 'snapshot');
  progress.accepted(10, 0, 61);
  assert.equal([progress.state, progress.nextIndex], ['replicate', 11]);
});

test('a member that refuses, and has what is before the log, needs no snapshot', () => {
  const progress = progressAt(3);
  progress.awaitSnapshot(11);
  progress.recordSent(2, 0, 0, 50);
  progress.refused(10);
  assert.is(progress.state, 'snapshot');
  progress.refused(11);
  assert.equal([progress.state, progress.nextIndex, progress.hasRoom], ['probe', 11, true]);
});

test('the answer to an earlier round leaves the later one open: it is asked again', () => {
  const progress = progressAt(5);
  progress.recordSent(4, 0, 1, 10);
  progress.recordSent(4, 0, 2, 11);
  progress.accepted(4, 1, 12);
  assert.is(progress.waitingSinceMs, 12, 'a read waits for round 2');
  progress.accepted(4, 2, 13);
  assert.is(progress.waitingSinceMs, never);
});

test('a member that started again may have forgotten what was committed', () => {
  const progress = progressAt(5);
  progress.accepted(4, 1, 0);
  progress.knownCommit = 4;
  progress.sentCommit = 4;
  progress.started(8);
  assert.equal([progress.boot, progress.state, progress.nextIndex], [8, 'probe', 5]);
  assert.equal([progress.knownCommit, progress.sentCommit, progress.matchIndex], [0, 0, 4]);
});

test('rounds and matches never fall, and the window is never overrun', async () => {
  const event = fc.oneof(
    fc.record({ type: fc.constant('sent'), value: fc.integer({ min: 1, max: 3 }) }),
    fc.record({ type: fc.constant('accepted'), value: fc.integer({ min: 0, max: 40 }) }),
    fc.record({ type: fc.constant('refused'), value: fc.integer({ min: 1, max: 40 }) }),
  );
  await fc.assert(
    fc.property(fc.array(event, { maxLength: 60 }), (events) => {
      const progress = progressAt(1);
      let [match, round, sentTo] = [0, 0, 0];
      for (const { type, value } of events) {
        if (type === 'sent' && progress.hasRoom) {
          progress.recordSent(progress.nextIndex + value - 1, 10, 0, 1);
          sentTo = Math.max(sentTo, progress.nextIndex - 1);
        } else if (type === 'accepted') progress.accepted(Math.min(value, sentTo), value, 1);
        else if (type === 'refused') progress.refused(value);
        assert.ok(progress.matchIndex >= match && progress.round >= round);
        [match, round] = [progress.matchIndex, progress.round];
        assert.ok(progress.nextIndex >= 1);
        if (progress.waitingSinceMs === never) assert.ok(progress.hasRoom);
      }
    }),
  );
});

test.run();
