/** What leaves a replica and when: only behind its records; and which of them are needed still. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { GroupJournal } from '../../../src/protocols/consensus/group-journal.ts';
import {
  type EntryBlock,
  type GroupEffect,
  type GroupMessage,
  type JournalRecord,
  logStart,
} from '../../../src/protocols/consensus/index.ts';
import { baseOf } from './journal-fixture.ts';
import { blocksBehind, membership } from './log-fixture.ts';

const answer: GroupMessage = { type: 'nack', group: 1, ballot: 1, promised: 2 };
const promise: JournalRecord = { type: 'promise', promised: 5 };

function acceptOf(block: EntryBlock | undefined): JournalRecord {
  return { type: 'accept', block: block as EntryBlock, commitIndex: 0, endKnown: true };
}

function baseAt(index: number, replaces = false): JournalRecord {
  return baseOf(membership, { index, commitIndex: index, replaces });
}

function journalOf() {
  const effects: GroupEffect[] = [];
  const journal = new GroupJournal(0, 1, 0);
  const take = () =>
    effects.splice(0).map((effect) => {
      if (effect.type === 'append') return `append ${effect.sequence}`;
      if (effect.type === 'send') return `send ${effect.to}`;
      return effect.type === 'truncateJournal' ? `forget ${effect.sequence}` : effect.type;
    });
  return { journal, effects, take };
}

test('a message leaves when everything that was journalled before it is durable', () => {
  const { journal, effects, take } = journalOf();
  journal.send(9, answer, effects);
  assert.equal(take(), ['send 9'], 'nothing to wait for');
  journal.append(promise, effects);
  journal.send(2, answer, effects);
  journal.append(promise, effects);
  journal.send(3, answer, effects);
  assert.equal(take(), ['append 1', 'append 2']);
  journal.durable(1, effects);
  assert.equal(take(), ['send 2']);
  journal.durable(1, effects);
  assert.equal(take(), []);
  journal.durable(2, effects);
  assert.equal(take(), ['send 3']);
  assert.throws(() => journal.durable(3, effects), /durable means appended/);
});

test('the log is durable up to the first record that is not, whatever came behind it', () => {
  const { journal, effects } = journalOf();
  const blocks = blocksBehind(logStart, 1, [2, 2, 2]);
  for (const block of blocks) journal.append(acceptOf(block), effects);
  assert.is(journal.durableIndex(6), 0);
  journal.durable(2, effects);
  assert.is(journal.durableIndex(6), 4);
  assert.is(journal.durableIndex(3), 3, 'not further than the log is whole');
  // Entries 3 and 4 are replaced: they are durable again only with the new record.
  journal.append(acceptOf((blocks[1] as EntryBlock).part(3, 4)), effects);
  assert.is(journal.durableIndex(4), 2);
  journal.durable(4, effects);
  assert.is(journal.durableIndex(4), 4);
  // A hole that is filled: what lies behind it counts no further until that is durable.
  journal.append({ type: 'repair', block: (blocks[0] as EntryBlock).part(2, 2) }, effects);
  assert.is(journal.durableIndex(4), 1);
  journal.durable(5, effects);
  assert.is(journal.durableIndex(4), 4);
});

test('a base makes the records unneeded that have no entry behind it, once it is durable', () => {
  const { journal, effects, take } = journalOf();
  for (const block of blocksBehind(logStart, 1, [2, 2, 2]))
    journal.append(acceptOf(block), effects);
  journal.append(baseAt(4), effects);
  journal.durable(3, effects);
  take();
  journal.durable(4, effects);
  assert.equal(take(), ['forget 2']);
  journal.append(baseAt(6), effects);
  take();
  journal.durable(5, effects);
  assert.equal(take(), ['forget 4']);
});

test('a base that replaces the log makes all before it unneeded', () => {
  const { journal, effects, take } = journalOf();
  for (const block of blocksBehind(logStart, 1, [2, 2])) journal.append(acceptOf(block), effects);
  journal.append(baseAt(9, true), effects);
  take();
  journal.durable(3, effects);
  assert.equal(take(), ['forget 2']);
  assert.is(journal.durableIndex(9), 9);
});

test('what was recovered is one run: it goes when its last entry may', () => {
  const effects: GroupEffect[] = [];
  const journal = new GroupJournal(10, 4, 8);
  assert.equal([journal.sequence, journal.durableSequence, journal.durableIndex(8)], [10, 10, 8]);
  journal.append(baseAt(7), effects);
  journal.durable(11, effects);
  assert.not(effects.some(({ type }) => type === 'truncateJournal'));
  journal.append(baseAt(8), effects);
  journal.durable(12, effects);
  assert.equal(effects.at(-1), { type: 'truncateJournal', sequence: 11 });
});

test('a base that is followed by all that is needed makes everything before it unneeded', () => {
  const { journal, effects, take } = journalOf();
  const blocks = blocksBehind(logStart, 1, [2, 2]);
  for (const block of blocks) journal.append(acceptOf(block), effects);
  journal.durable(2, effects);
  journal.append(baseAt(0), effects);
  journal.append(acceptOf(blocks[0]), effects);
  journal.append(acceptOf(blocks[1]), effects);
  journal.dropBefore();
  take();
  journal.durable(4, effects);
  assert.equal(take(), [], 'not before all of it is durable');
  journal.durable(5, effects);
  assert.equal(take(), ['forget 2']);
});

test.run();
