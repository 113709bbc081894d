/** Journals of several groups, folded from the records of one log. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  blockOf,
  type JournalRecord,
  logStart,
  recordBytes,
  writeRecord,
} from '../../../../src/protocols/consensus/index.ts';
import { portableKernel as kernel } from '../../../../src/runtime/kernel/index.ts';
import type { Damage } from '../../../../src/storage/wal/index.ts';
import { LogRecord } from '../../../../src/storage/wal/log-record.ts';
import { firstMembership } from '../../../../src/store/core/log/first-group.ts';
import { JournalRecovery, reviveGroup } from '../../../../src/store/core/log/journal-recovery.ts';
import { command } from '../../../api/database/replica-world.ts';
import { baseOf } from '../../../protocols/consensus/journal-fixture.ts';

const membership = firstMembership([{ node: 1, incarnation: 1 }]);

const base = baseOf(membership, { replaces: true });

/** One record object and one memory for all, as in a scan. */
function feed(recovery: JournalRecovery) {
  const memory = new Uint8Array(4096);
  const record = new LogRecord(memory);
  return (stream: number, index: number, content: JournalRecord | null): void => {
    record.stream = stream;
    record.index = index;
    record.payloadLength = content === null ? 20 : recordBytes(content);
    if (content === null) memory.fill(0x55);
    else writeRecord(content, memory, 0, kernel);
    recovery.add(record);
    memory.fill(0);
  };
}

test('each group knows what its own records say, across a border that clones', () => {
  const recovery = new JournalRecovery({ groups: [], keptBytesMax: 1 << 20 }, kernel);
  const add = feed(recovery);
  const first = blockOf(logStart, 65_537, [command('one'), command('two')], kernel);
  const second = blockOf(first.last, 65_537, [command('three')], kernel);
  add(0, 1, base);
  add(4, 1, base);
  add(4, 2, { type: 'accept', block: first, commitIndex: 0, endKnown: true });
  add(0, 2, { type: 'promise', promised: 131_073 });
  add(4, 3, { type: 'accept', block: second, commitIndex: 2, endKnown: true });
  const found = recovery.finish([], 0);
  assert.equal(
    found.map(({ group, lost }) => [group, lost]),
    [
      [0, null],
      [4, null],
    ],
  );
  const [zero, four] = structuredClone(found).map(({ recovered }) =>
    recovered === null ? null : reviveGroup(recovered),
  );
  assert.is(zero?.promised, 131_073);
  assert.is(four?.commitIndex, 2);
  const texts = four?.blocks.flatMap((block) => [...block.entries()].map((e) => e.payload));
  assert.equal(
    texts?.map((payload) => Buffer.from(payload).toString()),
    ['one', 'two', 'three'],
  );
});

test('a group that never ran is null, one that cannot be understood says why', () => {
  const groups = [{ group: 7, appliedIndex: 0, snapshot: null }];
  const recovery = new JournalRecovery({ groups, keptBytesMax: 1 << 20 }, kernel);
  const add = feed(recovery);
  add(2, 1, null);
  add(2, 2, base);
  const [two, seven] = recovery.finish([], 0);
  assert.is(two?.recovered, null);
  assert.match(two?.lost ?? '', /record of a journal/i);
  assert.equal(seven, { group: 7, recovered: null, lost: null });
});

const damage: Damage = {
  kind: 'corrupt',
  file: 'x',
  offset: 0,
  bytes: 1,
  what: 'test',
  known: [],
  lost: [],
  blind: true,
};

test('a group of which damage may have hidden everything is lost, and not new', () => {
  const groups = [{ group: 7, appliedIndex: 0, snapshot: null }];
  const recovery = new JournalRecovery({ groups, keptBytesMax: 1 << 20 }, kernel);
  const [seven] = recovery.finish([damage], 0);
  assert.is(seven?.recovered, null);
  assert.match(seven?.lost ?? '', /its base is lost/);
});

test('damage that may have hidden a group makes it promise the ceiling', () => {
  const recovery = new JournalRecovery({ groups: [], keptBytesMax: 1 << 20 }, kernel);
  const add = feed(recovery);
  add(1, 1, base);
  const lost = [{ stream: 1, firstIndex: 2, lastIndex: null }];
  const [one] = recovery.finish([{ ...damage, lost }], 9 * 2 ** 16 + 1);
  assert.is(one?.recovered?.promised, 9 * 2 ** 16 + 1);
  assert.is(one?.recovered?.tailKnown, false);
});

test('a quiet group retains the memory of its own entries only', () => {
  const groups = [0, 1].map((group) => ({ group, appliedIndex: 1_000, snapshot: null }));
  const recovery = new JournalRecovery({ groups, keptBytesMax: 32 * 1024 }, kernel);
  const add = feed(recovery);
  const lasts = [logStart, logStart];
  for (const group of [0, 1]) add(group, 1, base);
  for (let index = 1; index <= 200; index++) {
    for (const [group, text] of ['quiet', 'busy'.repeat(900)].entries()) {
      const block = blockOf(lasts[group] ?? logStart, 65_537, [command(text)], kernel);
      lasts[group] = block.last;
      add(group, index + 1, { type: 'accept', block, commitIndex: index, endKnown: true });
    }
  }
  const blocks = recovery.finish([], 0).flatMap(({ recovered }) => recovered?.blocks ?? []);
  const buffers = [...new Set(blocks.map(({ frames }) => frames.buffer))];
  assert.ok(blocks.length > 200);
  assert.ok(buffers.reduce((sum, { byteLength }) => sum + byteLength, 0) <= 64 * 1024);
});

test('a long journal overwrites neither its kept entries nor the sessions of its base', () => {
  const count = 2_000;
  const groups = [count, 0].map((appliedIndex, group) => ({ group, appliedIndex, snapshot: null }));
  const recovery = new JournalRecovery({ groups, keptBytesMax: 1 << 20 }, kernel);
  const add = feed(recovery);
  const sessions = Uint8Array.of(1, 2, 3);
  let last = logStart;
  for (const group of [0, 1]) add(group, 1, base);
  for (let index = 1; index <= count; index++) {
    const block = blockOf(last, 65_537, [command(`${index}`.padEnd(3_600))], kernel);
    last = block.last;
    add(0, index + 1, { type: 'accept', block, commitIndex: index, endKnown: true });
    // Each record of group 1 replaces the one before, so its pieces are used again, too.
    const first = blockOf(logStart, 65_537, [command(`${index}`.padEnd(3_600))], kernel);
    const accept = { type: 'accept', block: first, commitIndex: 0, endKnown: true } as const;
    add(1, index + 1, index === 100 ? { ...base, sessions } : accept);
  }
  const [zero, one] = recovery.finish([], 0).map(({ recovered }) => recovered);
  const entries = zero?.blocks.flatMap((block) => [...block.entries()]) ?? [];
  assert.ok(entries.length > 250 && entries.length < count);
  for (const { index, payload } of entries) assert.is(Number(`${Buffer.from(payload)}`), index);
  assert.equal(one?.sessions, sessions);
});

test.run();
