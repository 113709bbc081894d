/** What the roles share: merging of logs, commits, memberships in the log, bases, unknown ends. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  blockOf,
  type EntryBlock,
  entryKinds,
  logStart,
} from '../../../src/protocols/consensus/index.ts';
import { encodeMembership } from '../../../src/protocols/consensus/membership-codec.ts';
import { portableKernel as kernel } from '../../../src/runtime/kernel/portable.ts';
import { appendsIn, blocksBehind, draftOf, membership, stateOf } from './log-fixture.ts';

const blocks = blocksBehind(logStart, 1, [2, 2, 2]) as [EntryBlock, EntryBlock, EntryBlock];

test('entries that are here stay, new ones are put behind them', () => {
  const { state, effects } = stateOf();
  assert.ok(state.merge(blocks[0]));
  assert.ok(state.merge(blocks[0]));
  assert.ok(state.merge(blocks[0].part(2, 2)));
  const joined = blockOf(
    logStart,
    1,
    [0, 1, 2].map((i) => draftOf(`1/${i}`)),
    kernel,
  );
  assert.is(joined.part(1, 2).lastChain, blocks[0].lastChain);
  assert.ok(state.merge(joined));
  assert.equal(appendsIn(effects), ['accept 1..2', 'accept 3..3']);
});

test('other entries are replaced with all behind them, but never what is committed', () => {
  const { state, effects } = stateOf({ blocks });
  const [other] = blocksBehind(blocks[0].last, 2, [1]);
  state.commit(2);
  assert.ok(state.merge(other as EntryBlock));
  assert.equal(appendsIn(effects), ['accept 3..3']);
  assert.equal(state.log.last, (other as EntryBlock).last);
  state.commit(3);
  assert.not(state.merge(blocks[1]));
  const found = effects.find(({ type }) => type === 'diverged');
  assert.match(JSON.stringify(found), /another entry at index 3, which is committed/);
});

test('entries behind a hole that an unsafe recovery gave up go with its first entry', () => {
  const holed = () => stateOf({ blocks: [blocks[0], blocks[2]], commitIndex: 6 }).state;
  const [forced] = blocksBehind(blocks[0].last, 2, [1]) as [EntryBlock];
  const [merging, installing] = [holed(), holed()];
  assert.ok(merging.merge(forced));
  assert.equal([merging.log.last, merging.commitIndex], [forced.last, 2]);
  installing.install(forced.last, membership, new Uint8Array(0));
  assert.equal([installing.log.last, installing.commitIndex], [forced.last, 3]);
});

test('holes are filled; what lies behind them stays if it continues the log', () => {
  const { state, effects } = stateOf({ blocks: [blocks[0], blocks[2]] });
  assert.ok(state.merge(blocks[1].part(3, 3)));
  assert.ok(state.merge(blocks[1]));
  assert.equal(appendsIn(effects), ['repair 3..3', 'repair 4..4']);
  assert.is(state.log.wholeTo, 6);
  const again = stateOf({ blocks: [blocks[0], blocks[2]] });
  const [other] = blocksBehind(blocks[0].last, 2, [2]);
  assert.ok(again.state.merge(other as EntryBlock));
  assert.equal(appendsIn(again.effects), ['accept 3..4']);
  assert.is(again.state.log.lastIndex, 4);
});

test('a commit is told once, and only as far as the log is whole', () => {
  const { state, effects } = stateOf({ blocks: [blocks[0], blocks[2]] });
  state.commit(5);
  state.end();
  state.begin(2_000, effects);
  state.merge(blocks[1]);
  state.end();
  state.end();
  const told = effects.flatMap((effect) => (effect.type === 'commit' ? [effect.index] : []));
  assert.equal(told, [2, 5]);
  assert.throws(() => state.commit(7), /is in the log/);
});

test('a base says what was promised before it', () => {
  const { state, effects } = stateOf({ blocks });
  const promised = 9 * 2 ** 16 + 1;
  state.promise(promised);
  state.commit(2);
  state.compact(blocks[0].last, new Uint8Array(0));
  const bases = effects.flatMap((effect) => {
    return effect.type === 'append' && effect.record.type === 'base' ? [effect.record] : [];
  });
  assert.equal(
    bases.map((base) => base.promised),
    [promised],
  );
});

test('what is told at a moment stays until the driver had time to take it', () => {
  const { state, effects } = stateOf({ blocks }, { keptBytesMax: 1 });
  const step = (nowMs: number): number => {
    state.begin(nowMs, effects);
    state.end();
    return state.log.firstIndex;
  };
  state.commit(6);
  // A message and the clock may both step a group before the driver hears of either.
  assert.equal([step(2_000), step(2_000), step(2_001)], [1, 1, 7]);
});

test('a membership is in force when it is appended, and undone when its entry is cut', () => {
  const { state, effects } = stateOf({ blocks: [blocks[0]] });
  const next = { ...membership, epoch: 2, members: membership.members.slice(0, 2) };
  const payload = encodeMembership(next, kernel);
  const draft = { kind: entryKinds.membership, payload, client: 0, clientSequence: 0 };
  state.accept(blockOf(state.log.last, 1, [draft], kernel));
  assert.equal([state.membership, state.isMembershipCommitted], [next, false]);
  const { length } = effects;
  state.end();
  assert.equal(effects.slice(length), [{ type: 'membership', membership: next, committed: false }]);
  state.cutAfter(2);
  assert.equal([state.membership, state.isMembershipCommitted], [membership, true]);
  state.accept(blockOf(state.log.last, 1, [draft], kernel));
  state.commit(3);
  assert.ok(state.isMembershipCommitted);
});

test('a promise rises; what was seen is remembered', () => {
  const { state, effects } = stateOf({ promised: 5 });
  state.promise(9);
  assert.equal([state.promised, state.highest, state.promiseSequence], [9, 9, 2]);
  assert.equal(appendsIn(effects), ['promise']);
  assert.throws(() => state.promise(9), /rises/);
});

test('an unknown end is journalled first, and stays until an entry of a later ballot', () => {
  const { state, effects } = stateOf({ tailKnown: false, promised: 7, blocks: [blocks[0]] });
  assert.equal(appendsIn(effects), ['base']);
  assert.not(state.logEnd().tailKnown);
  const [old] = blocksBehind(state.log.last, 7, [1]);
  state.accept(old as EntryBlock);
  assert.not(state.tailKnown);
  const [later] = blocksBehind(state.log.last, 8, [1]);
  state.accept(later as EntryBlock);
  assert.ok(state.tailKnown);
  const ends = effects.flatMap((effect) => {
    return effect.type === 'append' && 'endKnown' in effect.record ? [effect.record.endKnown] : [];
  });
  assert.equal(ends, [false, false, true]);
});

test('a membership that takes a removed replica back proves its end, an older one does not', () => {
  const { state } = stateOf({ tailKnown: false, promised: 7, leftEpoch: 3 });
  const epochs = [2, 4].map((epoch) => {
    const payload = encodeMembership({ ...membership, epoch }, kernel);
    const draft = { kind: entryKinds.membership, payload, client: 0, clientSequence: 0 };
    state.accept(blockOf(state.log.last, 7, [draft], kernel));
    return state.tailKnown;
  });
  assert.equal(epochs, [false, true]);
});

test('a hole that was given up leaves an unknown end, until an entry of the own ballot', () => {
  const { state } = stateOf({ blocks: [blocks[0], blocks[2]] });
  state.promise(4);
  state.cutAtHole();
  assert.equal([state.log.lastIndex, state.tailKnown], [2, false]);
  const [noop] = blocksBehind(state.log.last, 4, [1]);
  state.accept(noop as EntryBlock);
  assert.ok(state.tailKnown);
});

test('compaction names an entry that may not be kept any more, and asserts that it is ours', () => {
  const { state, effects } = stateOf({ blocks, commitIndex: 5 }, { keptBytesMax: 1 });
  state.end();
  state.begin(2_000, effects);
  state.end();
  assert.is(state.log.firstIndex, 5, 'entries that were told are not kept');
  state.compact(blocks[0].last, new Uint8Array(0));
  state.compact(logStart, new Uint8Array(0));
  assert.equal(appendsIn(effects), ['base']);
  const wrong = { ...blocks[1].last, chain: 1 };
  assert.throws(() => state.compact(wrong, new Uint8Array(0)), /of this log/);
  assert.throws(() => state.compact(blocks[2].last, new Uint8Array(0)), /committed/);
});

test('a snapshot replaces what is another log, and keeps what may be the same one', () => {
  const sessions = new Uint8Array(0);
  const behind = stateOf({ blocks: [blocks[0]] });
  behind.state.install(blocks[2].last, membership, sessions);
  assert.equal([behind.state.log.firstIndex, behind.state.commitIndex], [7, 6]);
  const same = stateOf({ blocks });
  same.state.install(blocks[0].last, membership, sessions);
  assert.equal([same.state.log.firstIndex, same.state.log.lastIndex], [3, 6]);
  const holed = stateOf({ blocks: [blocks[0], blocks[2]] });
  holed.state.install(blocks[1].part(3, 3).last, membership, sessions);
  assert.equal([holed.state.log.firstIndex, holed.state.log.lastIndex], [4, 6]);
  const other = stateOf({ blocks });
  const [block] = blocksBehind(blocks[0].last, 2, [1]);
  other.state.install((block as EntryBlock).last, membership, sessions);
  assert.equal([other.state.log.firstIndex, other.state.log.lastIndex], [4, 3]);
});

test('a rebase writes the base and what is behind it, unless incomplete or too long', () => {
  const whole = stateOf({ blocks });
  whole.state.rebase();
  assert.equal(appendsIn(whole.effects), ['base', 'accept 1..6']);
  const holed = stateOf({ blocks: [blocks[0], blocks[2]] });
  holed.state.rebase();
  assert.equal(appendsIn(holed.effects), []);
  const long = stateOf({ blocks });
  long.state.rebase(1);
  assert.equal(appendsIn(long.effects), []);
});

for (const kept of [[blocks[2]], []]) {
  test(`the journal keeps what a replay has dropped, with ${kept.length} blocks left`, () => {
    const { index, ballot, chain } = kept[0]?.previous ?? blocks[2].last;
    const raised = { baseIndex: index, baseBallot: ballot, baseChain: chain, commitIndex: 6 };
    const storedBase = blocks[0].last;
    const { state, effects } = stateOf({ ...raised, storedBase, blocks: kept, sequence: 9 });
    const freed = () => {
      state.journal.durable(state.journal.sequence, effects);
      return effects.filter(({ type }) => type === 'truncateJournal').length;
    };
    state.rebase();
    assert.equal([state.journalBase, appendsIn(effects), freed()], [2, [], 0]);
    state.compact(blocks[1].nameAt(3), new Uint8Array(0));
    assert.equal([state.journalBase, appendsIn(effects), freed()], [3, ['base'], 0]);
    state.compact(blocks[2].last, new Uint8Array(0));
    assert.equal([state.journalBase, freed()], [6, 1]);
  });
}

test('entries that are not committed take no more room than there is', () => {
  const { state, effects } = stateOf({}, { keptBytesMax: 150 });
  assert.ok(state.hasRoom);
  for (const block of blocks) state.accept(block);
  assert.not(state.hasRoom);
  state.commit(6);
  state.end();
  state.begin(2_000, effects);
  state.end();
  assert.ok(state.hasRoom);
});

test.run();
