/** What every replica answers: promises, entries, what it has durable; nacks for lower ballots. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Acceptor } from '../../../src/protocols/consensus/acceptor.ts';
import { ballotOf } from '../../../src/protocols/consensus/ballot.ts';
import {
  type EntryBlock,
  type EntryName,
  type GroupEffect,
  type GroupMessage,
  logStart,
} from '../../../src/protocols/consensus/index.ts';
import { appendsIn, blocksBehind, membership, stateOf } from './log-fixture.ts';

const from = { node: 2, incarnation: 1 };
const ballot = ballotOf(3, 0, 2);
const lower = ballotOf(2, 0, 3);
const blocks = blocksBehind(logStart, lower, [2, 2]) as [EntryBlock, EntryBlock];

function acceptorOf(recovered: Parameters<typeof stateOf>[0] = {}) {
  const { state, effects } = stateOf(recovered);
  const acceptor = new Acceptor(state);
  const durable = (sequence = state.journal.sequence) => {
    state.journal.durable(sequence, effects);
    acceptor.durable();
  };
  return { state, effects, acceptor, durable };
}

function accept(previous: EntryName, block: EntryBlock | null, round = 0): GroupMessage {
  const { index: previousIndex, ballot: previousBallot, chain: previousChain } = previous;
  const names = { previousIndex, previousBallot, previousChain };
  return { type: 'accept', group: 1, ballot, ...names, block, commitIndex: 0, round };
}

/** Takes what was sent. */
function sent(effects: GroupEffect[]): GroupMessage[] {
  const messages = effects.flatMap((effect) => (effect.type === 'send' ? [effect.message] : []));
  effects.length = 0;
  return messages;
}

const prepare = (of: number): GroupMessage => {
  return { type: 'prepare', group: 1, ballot: of, lastBallot: 0, lastIndex: 0, commitIndex: 0 };
};

test('a promise leaves when it is durable, and says how the log ends', () => {
  const { acceptor, effects, durable } = acceptorOf({ blocks, commitIndex: 1 });
  acceptor.question(from, prepare(ballot));
  assert.equal(appendsIn(effects), ['promise']);
  assert.equal(sent(effects), []);
  durable();
  const promise = { lastIndex: 4, lastBallot: lower, commitIndex: 1, tailKnown: true, holes: [] };
  const expected = { group: 1, ballot, type: 'promise', firstIndex: 1, ...promise };
  assert.equal(sent(effects), [expected]);
  acceptor.question(from, prepare(ballot));
  assert.equal(sent(effects), [expected], 'again, for the answer may be lost');
});

test('a lower ballot is refused at once with what was promised', () => {
  const { acceptor, effects } = acceptorOf({ promised: ballot });
  acceptor.question({ node: 3, incarnation: 1 }, prepare(lower));
  assert.equal(sent(effects), [{ group: 1, ballot: lower, type: 'nack', promised: ballot }]);
});

test('an accept is answered when its block is durable; a leader is followed', () => {
  const { acceptor, effects, state, durable } = acceptorOf();
  acceptor.question(from, accept(logStart, blocks[0]));
  assert.equal(appendsIn(effects), ['promise', 'accept 1..2']);
  assert.equal([sent(effects), state.leader?.node], [[], 2]);
  durable();
  const answer = { type: 'accepted', group: 1, ballot, durableIndex: 2, commitIndex: 0, round: 0 };
  assert.equal(sent(effects), [answer]);
});

test('a round is answered without waiting for what was appended meanwhile', () => {
  const { acceptor, effects, durable } = acceptorOf({ promised: ballot });
  acceptor.question(from, accept(logStart, blocks[0]));
  acceptor.question(from, accept(blocks[0].last, null, 7));
  const answers = sent(effects);
  assert.equal(answers.length, 1);
  assert.equal(
    [answers[0]?.type, 'round' in (answers[0] ?? {}) && answers[0]],
    ['accepted', { type: 'accepted', group: 1, ballot, durableIndex: 0, commitIndex: 0, round: 7 }],
  );
  durable();
  const last = sent(effects).at(-1);
  assert.is(last?.type === 'accepted' && last.durableIndex, 2);
});

test('before its promise is durable nothing of that ballot is answered', () => {
  const { acceptor, effects, durable } = acceptorOf();
  acceptor.question(from, accept(logStart, null, 1));
  assert.equal(sent(effects), []);
  durable();
  assert.equal(sent(effects).length, 1);
});

test('what does not follow is refused with where to go on: before holes, too', () => {
  const gap = acceptorOf({ promised: ballot });
  gap.acceptor.question(from, accept(blocks[0].last, blocks[1], 3));
  const refused = { group: 1, ballot, type: 'refused', round: 3, commitIndex: 0, lastIndex: 0 };
  assert.equal(sent(gap.effects), [refused]);
  const hole = acceptorOf({ promised: ballot, blocks: [blocks[1]], commitIndex: 4 });
  hole.acceptor.question(from, accept(blocks[1].last, null));
  const answer = sent(hole.effects)[0];
  assert.equal(answer?.type === 'refused' && [answer.commitIndex, answer.lastIndex], [0, 4]);
});

test('the commit index of the leader counts as far as the log is known to be its log', () => {
  const { acceptor, state } = acceptorOf({ promised: ballot, blocks });
  acceptor.question(from, { ...accept(blocks[0].last, null), commitIndex: 4 } as GroupMessage);
  assert.is(state.commitIndex, 2);
});

test('entries that are asked for are handed out, as far as they are here', () => {
  const { acceptor, effects } = acceptorOf({ promised: ballot, blocks });
  acceptor.question(from, { type: 'fetch', group: 1, ballot, first: 2, last: 9 });
  const answer = sent(effects)[0];
  const found = answer?.type === 'entries' ? answer.blocks : [];
  assert.equal([found[0]?.firstIndex, found.at(-1)?.lastIndex], [2, 4]);
});

test('a snapshot is told when its base is durable; an old one changes nothing', () => {
  const { acceptor, effects, state, durable } = acceptorOf({ promised: ballot });
  acceptor.question(from, accept(logStart, null));
  sent(effects);
  const { index, ballot: entryBallot, chain } = blocks[1].last;
  const event = { index, entryBallot, chain, membership, sessions: new Uint8Array(0) };
  acceptor.installed({ type: 'snapshotInstalled', ...event });
  assert.equal([state.commitIndex, sent(effects)], [4, []]);
  durable();
  const answer = sent(effects)[0];
  assert.is(answer?.type === 'accepted' && answer.durableIndex, 4);
  acceptor.installed({ type: 'snapshotInstalled', ...event, index: 2 });
  assert.equal([state.log.firstIndex, sent(effects)], [5, []]);
});

test('a leader that lacks committed entries is noticed, wherever its accept begins', () => {
  const [short, long] = blocksBehind(blocks[0].last, ballot, [1, 5]) as [EntryBlock, EntryBlock];
  const { index: baseIndex, ballot: baseBallot, chain: baseChain } = blocks[1].last;
  const accepts = [
    accept(blocks[0].last, short),
    accept(short.last, null),
    accept(short.last, long),
    accept(long.nameAt(baseIndex), long.part(baseIndex + 1, long.lastIndex)),
  ];
  for (const log of [{ blocks }, { baseIndex, baseBallot, baseChain }]) {
    const diverges = (message: GroupMessage): boolean => {
      const { acceptor, effects } = acceptorOf({ ...log, commitIndex: baseIndex });
      acceptor.question(from, message);
      return effects.some(({ type }) => type === 'diverged');
    };
    assert.equal(accepts.map(diverges), [true, true, true, true]);
    assert.not(diverges(accept(logStart, blocks[0])));
  }
});

test.run();
