/** A candidate: asks behind its own promise, counts members, takes the best log, then leads. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ballotOf } from '../../../src/protocols/consensus/ballot.ts';
import { Candidacy } from '../../../src/protocols/consensus/candidacy.ts';
import {
  type EntryBlock,
  type GroupEffect,
  type GroupMessage,
  logStart,
} from '../../../src/protocols/consensus/index.ts';
import { appendsIn, blocksBehind, stateOf } from './log-fixture.ts';

const blocks = blocksBehind(logStart, ballotOf(1, 0, 2), [2, 2]) as [EntryBlock, EntryBlock];

function candidacyOf(recovered: Parameters<typeof stateOf>[0] = {}) {
  const { state, effects } = stateOf(recovered);
  const candidacy = new Candidacy(state, 1_000);
  const durable = () => {
    state.journal.durable(state.journal.sequence, effects);
    candidacy.durable();
  };
  const answer = (node: number, message: object, incarnation = 1) => {
    const { ballot } = candidacy;
    const whole = { group: 1, ballot, ...message } as GroupMessage;
    candidacy.answer({ node, incarnation }, whole);
  };
  return { state, effects, candidacy, durable, answer };
}

function promise(log: readonly EntryBlock[], change: object = {}): object {
  const last = log.at(-1)?.last ?? logStart;
  const end = { lastBallot: last.ballot, lastIndex: last.index, commitIndex: 0, holes: [] };
  return { type: 'promise', firstIndex: 1, tailKnown: true, ...end, ...change };
}

function sent(effects: GroupEffect[]): string[] {
  const found = effects.flatMap((effect) => {
    return effect.type === 'send' ? [`${effect.message.type} ${effect.to}`] : [];
  });
  effects.length = 0;
  return found;
}

test('its ballot is above all that it saw, and nobody is asked before it is durable', () => {
  const { state, effects, candidacy, durable } = candidacyOf({ promised: ballotOf(6, 0, 3) });
  assert.is(candidacy.ballot, ballotOf(7, 0, 1));
  assert.equal([appendsIn(effects), sent(effects)], [['promise'], []]);
  durable();
  assert.equal(sent(effects), ['prepare 2', 'prepare 3']);
  assert.is(state.promised, candidacy.ballot);
});

test('a majority of promises suffices, its own among them', () => {
  const { candidacy, durable, answer } = candidacyOf();
  answer(2, promise([]));
  assert.is(candidacy.outcome, 'open', 'its own is not durable');
  durable();
  assert.is(candidacy.outcome, 'lead');
});

test('strangers, former incarnations and answers to other ballots are not counted', () => {
  const { candidacy, durable, answer } = candidacyOf();
  durable();
  answer(9, promise([]));
  answer(2, promise([]), 2);
  answer(3, { ...promise([]), ballot: candidacy.ballot - 1 });
  assert.is(candidacy.outcome, 'open');
  answer(3, promise([]));
  assert.is(candidacy.outcome, 'lead');
});

test('the best log is taken over before it leads', () => {
  const { state, effects, candidacy, durable, answer } = candidacyOf({ blocks: [blocks[0]] });
  durable();
  sent(effects);
  answer(2, promise(blocks, { commitIndex: 4 }));
  assert.equal(sent(effects), ['fetch 2']);
  answer(2, { type: 'entries', first: 1, last: 4, blocks });
  assert.equal([appendsIn(effects), state.log.last], [['accept 3..4'], blocks[1].last]);
  assert.is(candidacy.outcome, 'lead');
});

test('entries that do not continue its log, or none at all, end it', () => {
  for (const found of [[], [blocks[1]]]) {
    const { candidacy, durable, answer } = candidacyOf();
    durable();
    answer(2, promise(blocks));
    answer(2, { type: 'entries', first: 1, last: 4, blocks: found });
    assert.is(candidacy.outcome, 'failed');
  }
});

test('who has what only a snapshot has is asked to lead', () => {
  const { effects, candidacy, durable, answer } = candidacyOf();
  durable();
  sent(effects);
  answer(2, promise(blocks, { firstIndex: 3 }));
  assert.equal([sent(effects), candidacy.outcome], [['transfer 2'], 'yielded']);
});

test('what is not answered is asked again, and entries give it more time', () => {
  const { state, effects, candidacy, durable, answer } = candidacyOf();
  const { retryMs, phaseOneMs } = state.timing;
  durable();
  sent(effects);
  state.begin(1_000 + retryMs, effects);
  candidacy.tick();
  assert.equal(sent(effects), ['prepare 2', 'prepare 3']);
  answer(2, promise(blocks));
  sent(effects);
  state.begin(1_000 + 2 * retryMs, effects);
  candidacy.tick();
  assert.equal(sent(effects), ['prepare 3', 'fetch 2']);
  answer(2, { type: 'entries', first: 1, last: 4, blocks: [blocks[0]] });
  state.begin(1_000 + 2 * retryMs + phaseOneMs - 1, effects);
  assert.not(candidacy.isLate);
  state.begin(1_000 + 2 * retryMs + phaseOneMs, effects);
  assert.ok(candidacy.isLate);
});

test.run();
