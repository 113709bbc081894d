/** A leader: its no-op, windows, commits by counting what is durable, reads, and when it ends. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ballotOf } from '../../../src/protocols/consensus/ballot.ts';
import type { GroupDeps } from '../../../src/protocols/consensus/group-state.ts';
import {
  blockOf,
  type ClusterView,
  type EntryBlock,
  type GroupEffect,
  type GroupMessage,
  logStart,
  type RecoveredGroup,
} from '../../../src/protocols/consensus/index.ts';
import { Leadership } from '../../../src/protocols/consensus/leadership.ts';
import { portableKernel as kernel } from '../../../src/runtime/kernel/index.ts';
import { calmView, draftOf, stateOf } from './log-fixture.ts';

const ballot = ballotOf(2, 0, 1);

function leaderOf(change: Partial<GroupDeps> = {}, recovered: Partial<RecoveredGroup> = {}) {
  const { state, effects } = stateOf(recovered, change);
  state.promise(ballot);
  state.journal.durable(state.promiseSequence, effects);
  const leader = new Leadership(state, ballot, new Map());
  leader.pump();
  const accepted = (node: number, durableIndex: number, round = 0, incarnation = 1) => {
    const message = { type: 'accepted', group: 1, ballot, durableIndex, commitIndex: 0, round };
    leader.answer({ node, incarnation }, message as GroupMessage);
    leader.pump();
  };
  const durable = () => {
    state.journal.durable(state.journal.sequence, effects);
    leader.durable();
    leader.pump();
  };
  const propose = (...texts: string[]) => {
    leader.propose(texts.map(draftOf));
    leader.pump();
  };
  /** What was sent since the last look. */
  const sent = () => {
    const found = effects.flatMap((effect) => {
      if (effect.type !== 'send') return [];
      const { to, message } = effect;
      const block = message.type === 'accept' ? message.block : null;
      const range = block === null ? '' : ` ${block.firstIndex}..${block.lastIndex}`;
      return [`${message.type} ${to}${range}`];
    });
    effects.length = 0;
    return found;
  };
  return { state, effects, leader, accepted, durable, propose, sent };
}

const typesOf = (effects: readonly GroupEffect[]) => effects.map(({ type }) => type);

test('it sends its no-op before its own sync, and is ready when a quorum has it durable', () => {
  const { state, leader, accepted, durable, sent } = leaderOf();
  assert.equal(sent(), ['accept 2 1..1', 'accept 3 1..1']);
  accepted(2, 1);
  assert.equal([state.commitIndex, leader.isReady], [0, false], 'itself is not durable');
  durable();
  assert.equal([state.commitIndex, leader.isReady], [1, true]);
});

test('two followers commit without the own journal; one alone does not', () => {
  const { state, accepted } = leaderOf();
  accepted(2, 1);
  accepted(2, 1);
  assert.is(state.commitIndex, 0);
  accepted(3, 1);
  assert.is(state.commitIndex, 1);
});

test('answers of strangers, former incarnations and other ballots count nothing', () => {
  const { state, leader, accepted, durable } = leaderOf();
  durable();
  accepted(2, 1, 0, 2);
  accepted(9, 1);
  const old = { type: 'accepted', group: 1, ballot: ballot - 1, durableIndex: 1, commitIndex: 0 };
  leader.answer({ node: 2, incarnation: 1 }, { ...old, round: 0 } as GroupMessage);
  assert.is(state.commitIndex, 0);
});

test('what waits for a window goes as one block', () => {
  const window = { blocksMax: 1, bytesMax: 1 << 20 };
  const { accepted, durable, propose, sent } = leaderOf({ window });
  durable();
  accepted(2, 1);
  sent();
  propose('a');
  propose('b', 'c');
  propose('d');
  assert.equal(sent(), ['accept 2 2..2']);
  accepted(2, 2);
  assert.equal(sent(), ['accept 2 3..5']);
});

test('no block is longer than the rings of the members take', () => {
  const window = { blocksMax: 1, bytesMax: 1 << 20 };
  const { accepted, durable, propose, sent } = leaderOf({ window, blockBytesMax: 100 });
  durable();
  accepted(2, 1);
  sent();
  for (const text of ['a', 'b', 'c']) propose(text.repeat(40));
  assert.equal(sent(), ['accept 2 2..2']);
  accepted(2, 2);
  assert.equal(sent(), ['accept 2 3..3']);
});

test('the next entries tell a commit; a message of its own does when none follow', () => {
  const { state, effects, leader, accepted, durable, propose, sent } = leaderOf();
  const at = (nowMs: number): void => state.begin(nowMs, effects);
  at(1_000);
  durable();
  accepted(2, 1);
  accepted(3, 1);
  at(1_009);
  propose('a');
  durable();
  accepted(2, 2);
  accepted(3, 2);
  sent();
  const { commitNoticeMs } = state.timing;
  at(1_000 + commitNoticeMs);
  leader.pump();
  assert.equal(sent(), [], 'told of the first commit a moment ago');
  assert.is(leader.wakeAtMs, 1_009 + commitNoticeMs);
  at(1_009 + commitNoticeMs);
  leader.pump();
  assert.equal(sent(), ['accept 2', 'accept 3']);
});

test('a member that is not heard is sent nothing, and keeps nobody awake', () => {
  const view: ClusterView = { ...calmView, hears: (node) => node !== 3 };
  const { leader, accepted, durable, propose, sent } = leaderOf({ view });
  assert.equal(sent(), ['accept 2 1..1']);
  durable();
  accepted(2, 1);
  propose('a');
  assert.equal(
    sent().filter((line) => line.includes(' 3')),
    [],
  );
  accepted(2, 2);
  durable();
  accepted(2, 2);
  assert.ok(leader.wakeAtMs < Number.POSITIVE_INFINITY, 'node 2 hears of the commit');
});

test('reads share rounds', () => {
  const { effects, leader, accepted, durable } = leaderOf();
  leader.read(1);
  durable();
  accepted(2, 1);
  accepted(2, 1, 1);
  assert.equal(effects.filter(({ type }) => type === 'readReady').length, 1);
});

test('nothing is proposed while it hands over, or while uncommitted entries fill the room', () => {
  const { effects, leader, accepted, durable, propose, sent } = leaderOf({ keptBytesMax: 300 });
  durable();
  accepted(2, 1);
  leader.transfer(1);
  assert.equal(effects.at(-1), { type: 'transferEnded', done: false });
  leader.transfer(2);
  assert.not(leader.canPropose);
  sent();
  leader.pump();
  assert.not(leader.canPropose);
  leader.end(ballotOf(3, 0, 2));
  assert.equal(effects.at(-1), { type: 'transferEnded', done: true });
  const full = leaderOf({ keptBytesMax: 300 });
  full.propose('x'.repeat(400));
  assert.not(full.leader.canPropose);
  propose('a');
});

test('it ends when it is connected to no quorum for too long, or is not fit', () => {
  const view = { ...calmView, hears: (node: number) => node === 1 };
  const alone = leaderOf({ view });
  assert.not(alone.leader.isOver);
  alone.state.begin(1_000 + alone.state.timing.quorumLossMs, alone.effects);
  alone.leader.tick();
  assert.ok(alone.leader.isOver);
  const ill = leaderOf({ view: { ...calmView, fit: false } });
  assert.ok(ill.leader.isOver);
  assert.ok(ill.sent().some((line) => line.startsWith('transfer')));
});

test('at its end everything that is open is answered', () => {
  const { effects, leader, propose } = leaderOf();
  propose('a');
  leader.read(4);
  effects.length = 0;
  leader.end(0);
  assert.equal(typesOf(effects), ['proposalsLost', 'readFailed']);
  assert.equal(effects[0], { type: 'proposalsLost', fromIndex: 1 });
});

test('a member that needs what is not kept is offered a snapshot once, and hears a leader', () => {
  const base = { baseIndex: 5, baseBallot: 1, baseChain: 9, commitIndex: 5 };
  const { effects, leader, sent } = leaderOf({}, base);
  sent();
  const refused = { type: 'refused', group: 1, ballot, round: 0, commitIndex: 2, lastIndex: 2 };
  leader.answer({ node: 3, incarnation: 1 }, refused as GroupMessage);
  leader.pump();
  leader.pump();
  assert.equal(typesOf(effects.splice(0)), ['readEntries', 'send']);
  leader.entriesRead(3, 3, null);
  leader.pump();
  assert.equal(effects.splice(0), [{ type: 'sendSnapshot', to: 3, first: 3 }]);
  leader.snapshotEnded(3, true);
  leader.pump();
  assert.equal(sent(), ['accept 3 6..6']);
});

/** A leader whose memory begins after entry 6, and a member that has the entries up to 2. */
function leaderOfLaggard() {
  const stored: EntryBlock[] = [];
  for (let i = 0; i < 3; i++) {
    stored.push(blockOf(stored.at(-1)?.last ?? logStart, 1, ['a', 'b'].map(draftOf), kernel));
  }
  const [, second, third] = stored as [EntryBlock, EntryBlock, EntryBlock];
  const base = { baseIndex: 6, baseBallot: 1, baseChain: third.lastChain, commitIndex: 6 };
  const world = leaderOf({}, base);
  const refuse = (commitIndex: number) => {
    const message = { type: 'refused', group: 1, ballot, round: 0, commitIndex, lastIndex: 2 };
    world.leader.answer({ node: 3, incarnation: 1 }, message as GroupMessage);
    world.leader.pump();
  };
  const read = (block: EntryBlock) => {
    world.leader.entriesRead(3, block.firstIndex, block);
    world.leader.pump();
  };
  refuse(2);
  world.sent();
  return { ...world, second, third, refuse, read };
}

test('entries that have left memory come from the disk, and then from memory again', () => {
  const { effects, accepted, sent, second, third, read } = leaderOfLaggard();
  read(second);
  assert.equal(sent(), ['accept 3 3..4']);
  accepted(3, 4);
  assert.equal(effects.splice(0), [{ type: 'readEntries', to: 3, first: 5 }]);
  read(third);
  assert.equal(sent(), ['accept 3 5..6', 'accept 3 7..7']);
});

test('a probe names the last entry that came from the disk, and reads nothing again', () => {
  const { state, effects, leader, sent, second, read } = leaderOfLaggard();
  read(second);
  sent();
  state.nowMs += state.timing.retryMs;
  leader.tick();
  leader.pump();
  const probes = effects.flatMap((effect) => {
    if (effect.type !== 'send') return effect.type;
    const { to, message } = effect;
    return to === 3 && message.type === 'accept' ? `${message.previousIndex} ${message.block}` : [];
  });
  assert.equal(probes, ['2 null']);
});

test('a read that the answer of the member has overtaken is dropped', () => {
  const { effects, second, refuse, read } = leaderOfLaggard();
  refuse(4);
  assert.equal(effects, [], 'one read at a time');
  read(second);
  assert.equal(effects[0], { type: 'readEntries', to: 3, first: 5 });
});

test.run();
