/**
 * The fold of a journal: with all records it is what the acceptor was; without some of them it
 * never says more than the acceptor could.
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ceilingFor } from '../../../src/protocols/consensus/ballot.ts';
import { joined } from '../../../src/protocols/consensus/entry-block.ts';
import {
  blockOf,
  type EntryBlock,
  type EntryName,
  entryKinds,
  type JournalRecord,
  logStart,
  type RecoveredGroup,
} from '../../../src/protocols/consensus/index.ts';
import {
  JournalReplay,
  type JournalReplayDeps,
  type LostSequences,
} from '../../../src/protocols/consensus/journal-replay.ts';
import { type RandomStream, seededRandom } from '../../../src/runtime/io/index.ts';
import { portableKernel } from '../../../src/runtime/kernel/index.ts';
import { hasCode } from '../../fixtures/failures.ts';
import {
  JournalMaker,
  type JournalModel,
  join,
  membershipAt,
  nameIn,
  sessionsAt,
  sessionsMaxInTests,
} from './journal-fixture.ts';

const seed = 20_261_128;
const seeds = 600;
const streamOf = (i: number): RandomStream => seededRandom(seed + i).stream('journal');

interface Given {
  readonly records: JournalModel['records'];
  readonly lost?: readonly LostSequences[];
  readonly options?: Partial<JournalReplayDeps>;
  readonly ballotCeiling?: number;
}

function replay({ records, lost = [], options, ballotCeiling = 0 }: Given): RecoveredGroup {
  const kept = { kernel: portableKernel, appliedIndex: 0, sessionsMax: sessionsMaxInTests };
  const fold = new JournalReplay({ ...kept, ...options });
  for (const { sequence, record } of records) fold.add(sequence, record);
  const group = fold.finish({ lost, ballotCeiling, snapshot: null });
  if (group === null) throw new TypeError('a journal');
  return group;
}

const base = ({ baseIndex: index, baseBallot: ballot, baseChain: chain }: RecoveredGroup) => ({
  index,
  ballot,
  chain,
});

function entriesOf(group: RecoveredGroup): EntryName[] {
  const entries = group.blocks.flatMap((block) => [...block.entries()]);
  return entries.map(({ index, ballot, chain }) => ({ index, ballot, chain }));
}

function lastIndexOf(group: RecoveredGroup): number {
  return group.blocks.at(-1)?.lastIndex ?? group.baseIndex;
}

/** Replay gives exactly what the model has. */
function assertWhole(group: RecoveredGroup, model: JournalModel, what: string): void {
  assert.equal(base(group), model.base, what);
  assert.equal(
    entriesOf(group),
    model.log.slice(model.base.index).map(({ last }) => last),
    what,
  );
  assert.is(group.promised, model.promised, what);
  assert.is(group.commitIndex, model.commitIndex, what);
  assert.is(group.tailKnown, true, what);
  assert.is(group.sequence, model.records.length, what);
  assert.equal(group.membership, model.membership, what);
}

/** Replay says nothing that is wrong. */
function assertHonest(group: RecoveredGroup, model: JournalModel, what: string): void {
  assert.equal(base(group), nameIn(model.log, group.baseIndex), `${what}: its base`);
  assert.ok(group.promised >= model.promised, `${what}: its promise`);
  assert.ok(group.commitIndex <= model.commitIndex, `${what}: what it knows committed`);
  assert.ok(group.commitIndex >= group.baseIndex, `${what}: its base is committed`);
  let before = group.baseIndex;
  for (const block of group.blocks) {
    assert.ok(block.firstIndex > before, `${what}: blocks in order`);
    before = block.lastIndex;
  }
  for (const entry of entriesOf(group)) {
    const { index, chain } = entry;
    if (group.tailKnown || index <= group.commitIndex) {
      assert.equal(entry, nameIn(model.log, index), `${what}: entry ${index}`);
    } else {
      assert.ok(model.accepted.get(index)?.has(chain), `${what}: entry ${index} was accepted once`);
    }
  }
  if (group.tailKnown) assert.is(lastIndexOf(group), model.log.length, `${what}: its end`);
}

test(`all records give what the acceptor was (seeds from ${seed})`, () => {
  const seen = { elections: 0, bases: 0, replaced: 0 };
  for (let i = 0; i < seeds; i++) {
    const random = streamOf(i);
    const maker = new JournalMaker(random);
    const model = maker.make({ steps: 10 + random.below(80), elections: 0.08 });
    assertWhole(replay({ records: model.records }), model, `seed ${seed + i}`);
    const needed = model.records.slice(random.below(model.neededFrom));
    assertWhole(replay({ records: needed }), model, `seed ${seed + i}, truncated`);
    for (const { record } of model.records) {
      if (record.type === 'promise') seen.elections++;
      if (record.type === 'base') seen.bases++;
      if (record.type === 'base' && record.replaces) seen.replaced++;
    }
  }
  assert.ok(
    Object.values(seen).every((count) => count > 50),
    JSON.stringify(seen),
  );
});

/** Loses records with the given probability, and the last ones with another. */
function lose(model: JournalModel, random: RandomStream, share: number) {
  const first = random.chance(0.3) ? random.below(model.neededFrom) : 0;
  const present = model.records.slice(first);
  const cut = random.chance(0.4) ? random.below(present.length) : present.length;
  const records = present.filter((_, i) => i < cut && !random.chance(share));
  const last = records.at(-1)?.sequence ?? 0;
  const lost: LostSequences[] = [];
  if (last < model.records.length) {
    const named = random.chance(0.3) ? model.records.length : null;
    lost.push({ firstIndex: last + 1, lastIndex: named });
  }
  const missing = (records[0]?.sequence ?? 1) > first + 1;
  if (missing) lost.push({ firstIndex: 1, lastIndex: (records[0]?.sequence ?? 1) - 1 });
  return { records, lost };
}

test(`whatever is lost, nothing wrong is claimed (seeds from ${seed})`, () => {
  const seen = { honest: 0, baseLost: 0, holes: 0, tails: 0, ceilings: 0, known: 0 };
  for (let i = 0; i < seeds; i++) {
    const random = streamOf(i);
    const model = new JournalMaker(random).make({ steps: 60, elections: 0.1 });
    const ballotCeiling = ceilingFor(model.promised);
    for (const share of [0.02, 0.1, 0.4]) {
      const what = `seed ${seed + i}, losing ${share}`;
      const { records, lost } = lose(model, random, share);
      if (!records.some(({ record }) => record.type === 'base')) {
        const isLost = hasCode('THEMIS_LOG_CORRUPT');
        if (records.length > 0) assert.throws(() => replay({ records, lost }), isLost, what);
        seen.baseLost++;
        continue;
      }
      const group = replay({ records, lost, ballotCeiling });
      assertHonest(group, model, what);
      seen.honest++;
      seen.holes += hasHole(group) ? 1 : 0;
      seen.tails += group.tailKnown ? 0 : 1;
      seen.known += group.tailKnown && lost.length > 0 ? 1 : 0;
      seen.ceilings += group.promised === ballotCeiling ? 1 : 0;
    }
  }
  assert.ok(
    Object.values(seen).every((count) => count > 20),
    JSON.stringify(seen),
  );
});

function hasHole(group: RecoveredGroup): boolean {
  return entriesOf(group).length < lastIndexOf(group) - group.baseIndex;
}

test(`under one leader nothing is given up that is intact (seeds from ${seed})`, () => {
  for (let i = 0; i < seeds / 3; i++) {
    const random = streamOf(i);
    const model = new JournalMaker(random).make({ steps: 60, elections: 0 });
    const records = model.records.filter(({ sequence }) => sequence === 1 || !random.chance(0.1));
    const lost = [{ firstIndex: model.records.length, lastIndex: null }];
    const group = replay({ records, lost });
    const present = new Set(entriesOf(group).map(({ index }) => index));
    for (const { record } of records) {
      if (!('block' in record)) continue;
      for (const { index } of record.block.entries()) {
        if (index <= group.baseIndex) continue;
        assert.ok(present.has(index), `seed ${seed + i}: entry ${index}`);
      }
    }
  }
});

test('entries that a journal repeats may all have been discarded by the replay', () => {
  for (let i = 0; i < 20; i++) {
    const { records } = new JournalMaker(streamOf(i)).make({ steps: 30, elections: 0.05 });
    const { blocks, promised, sequence } = replay({ records });
    const block = joined(blocks);
    const newest = records.findLast(({ record }) => record.type === 'base')?.record;
    if (block === null || newest?.type !== 'base') continue;
    const commitIndex = block.lastIndex;
    const again: JournalRecord[] = [
      { ...newest, promised, commitIndex, replaces: false },
      { type: 'accept', block, commitIndex, endKnown: true },
    ];
    const added = again.map((record, at) => ({ sequence: sequence + 1 + at, record }));
    const options = { appliedIndex: commitIndex, keptBytesMax: 0 };
    const group = replay({ records: [...records, ...added], options });
    assert.equal([base(group), group.blocks, group.tailKnown], [block.last, [], true]);
  }
});

test(`older entries are left behind, sessions and memberships kept (seeds from ${seed})`, () => {
  let raised = 0;
  for (let i = 0; i < seeds; i++) {
    const random = streamOf(i);
    const model = new JournalMaker(random).make({ steps: 90, elections: 0.05 });
    const appliedIndex = random.below(model.commitIndex + 1);
    const options = { appliedIndex, keptBytesMax: 400 };
    const { records } = model;
    const group = replay({ records, options });
    const index = group.baseIndex;
    raised += index > model.base.index ? 1 : 0;
    assert.ok(index === model.base.index || index <= appliedIndex);
    const stored = nameIn(model.log, model.base.index);
    assert.equal(group.storedBase, index > stored.index ? stored : undefined);
    assert.equal(base(group), nameIn(model.log, index));
    assert.equal(
      entriesOf(group),
      model.log.slice(index).map(({ last }) => last),
    );
    assert.equal(group.sessions, sessionsAt(model.log, index), `seed ${seed + i}`);
    const founding = replay({ records: records.slice(0, 1) }).membership;
    assert.equal(group.membership, membershipAt(model.log, founding, index));
    const bytes = group.blocks.reduce((sum, block) => sum + block.bytes, 0);
    const first = group.blocks[0];
    assert.ok(bytes <= 400 || (first !== undefined && first.lastIndex > appliedIndex));
  }
  assert.ok(raised > seeds / 10, `${raised}`);
});

const membership = {
  epoch: 1,
  members: [{ node: 1, incarnation: 1, role: 'voter' as const }],
  removed: [],
};

function baseAt(
  name: EntryName,
  commitIndex = name.index,
  replaces = false,
  endKnown = true,
): JournalRecord {
  return {
    type: 'base',
    promised: 5,
    index: name.index,
    entryBallot: name.ballot,
    chain: name.chain,
    commitIndex,
    membership,
    replaces,
    endKnown,
    sessions: new Uint8Array(0),
  };
}

/** `count` entries of one ballot behind `previous`. */
function run(previous: EntryName, ballot: number, count: number): EntryBlock {
  const draft = {
    kind: entryKinds.command,
    payload: new Uint8Array([ballot]),
    client: 0,
    clientSequence: 0,
  };
  return blockOf(previous, ballot, Array(count).fill(draft), portableKernel);
}

const accept = (block: EntryBlock, commitIndex = 0, endKnown = true): JournalRecord => ({
  type: 'accept',
  block,
  commitIndex,
  endKnown,
});

/** Records with their sequences; null is one that was lost. */
function numbered(...records: readonly (JournalRecord | null)[]) {
  return records.flatMap((record, i) => (record === null ? [] : [{ sequence: i + 1, record }]));
}

const rangesOf = (group: RecoveredGroup) =>
  group.blocks.map(({ firstIndex, lastIndex }) => [firstIndex, lastIndex]);

test('a lost block under one ballot is a hole between what is proved', () => {
  const [a, b, c] = chained([7, 4], [7, 3], [7, 2]);
  const group = replay({ records: numbered(baseAt(logStart), accept(a), null, accept(c)) });
  assert.equal(rangesOf(group), [
    [1, 4],
    [8, 9],
  ]);
  assert.is(group.tailKnown, true);
  assert.is(b.lastIndex, 7);
});

test('entries before a lost block that another leader may have replaced are a hole, too', () => {
  const [a, , c] = chained([7, 4], [8, 3], [8, 2]);
  const records = numbered(baseAt(logStart), accept(a, 2), null, accept(c, 2));
  const group = replay({ records });
  assert.equal(rangesOf(group), [
    [1, 2],
    [8, 9],
  ]);
  assert.is(group.commitIndex, 2);
});

test('a replacement inside a hole is no contradiction', () => {
  const [a, , c] = chained([7, 4], [7, 3], [7, 2]);
  const [, b2] = chained([7, 4], [7, 2]);
  const d = run(b2.last, 9, 2);
  const records = numbered(baseAt(logStart), accept(a), null, accept(c), accept(d));
  assert.equal(rangesOf(replay({ records })), [
    [1, 4],
    [7, 8],
  ]);
});

test('a second recovery sees the same, whatever was journalled after the first', () => {
  const [a, b, c] = chained([7, 4], [7, 3], [9, 2]);
  const before = numbered(baseAt(logStart), accept(a, 1));
  const lost = [{ firstIndex: 3, lastIndex: null }];
  const first = replay({ records: before, lost, ballotCeiling: 1000 });
  assert.equal([first.promised, first.tailKnown, first.sequence], [1000, false, 3]);
  const promise: JournalRecord = { type: 'promise', promised: 1500 };
  const promised = [...before, { sequence: first.sequence + 1, record: promise }];
  const second = replay({ records: promised, ballotCeiling: 2000 });
  assert.equal([second.promised, second.tailKnown, second.sequence], [1500, false, 4]);
  assert.equal(second.blocks, first.blocks);
  const written = join([b, c]);
  const third = replay({ records: [...promised, { sequence: 5, record: accept(written, 7) }] });
  assert.equal([third.tailKnown, third.commitIndex], [true, 7]);
  assert.equal(entriesOf(third).length, 9);
});

test('a base settles what is before it; a snapshot that replaces settles everything', () => {
  const [a, b] = chained([7, 4], [8, 4]);
  const snapshot = baseAt(b.last, b.lastIndex, true);
  const kept = replay({
    records: numbered(baseAt(logStart), accept(a), null, baseAt(a.nameAt(3))),
  });
  assert.equal([kept.tailKnown, kept.commitIndex, rangesOf(kept)], [false, 3, [[4, 4]]]);
  const other = { index: 3, ballot: 8, chain: 99 };
  const gone = replay({ records: numbered(baseAt(logStart), accept(a), null, baseAt(other)) });
  assert.equal([gone.tailKnown, gone.commitIndex, rangesOf(gone)], [false, 3, []]);
  const whole = replay({ records: numbered(baseAt(logStart), accept(a), null, snapshot) });
  assert.equal([whole.tailKnown, whole.commitIndex, rangesOf(whole)], [true, 8, []]);
});

test('a repair settles what is before it, and drops what does not follow it', () => {
  const [a, b] = chained([7, 4], [7, 4]);
  const other = run(a.nameAt(2), 8, 2);
  const before = numbered(baseAt(logStart), accept(join([a, b]), 2), null);
  const repaired = [...before, { sequence: 4, record: { type: 'repair', block: other } as const }];
  const group = replay({ records: repaired });
  assert.equal(
    [group.tailKnown, rangesOf(group)],
    [
      false,
      [
        [1, 2],
        [3, 4],
      ],
    ],
  );
  const same = { type: 'repair', block: join([a, b]).part(3, 4) } as const;
  const kept = replay({ records: [...before, { sequence: 4, record: same }] });
  assert.equal(kept.commitIndex, 2);
  assert.is(lastIndexOf(kept), 8);
  const known = [
    ...before.slice(0, 2),
    { sequence: 3, record: { type: 'repair', block: other } as const },
  ];
  assert.throws(() => replay({ records: known }));
});

test('what was accepted under a ballot was promised under it', () => {
  const [a] = chained([70, 4]);
  assert.is(replay({ records: numbered(baseAt(logStart), accept(a)) }).promised, 70);
});

test('a replica that its group removed begins anew behind the base of a shortened log', () => {
  const [first, second] = chained([3, 2], [3, 1]);
  const shortened = [baseAt(logStart), accept(first), baseAt(first.last, 2, false)];
  const anew = [baseAt(logStart, 0, true, false), accept(first)];
  const group = replay({ records: numbered(...shortened, accept(second), ...anew) });
  assert.equal([group.baseIndex, entriesOf(group).length, group.tailKnown], [0, 2, true]);
});

test('a journal that contradicts itself without a loss is refused', () => {
  const [a] = chained([7, 4]);
  const other = run(run(logStart, 6, 4).last, 7, 1);
  const far = run({ index: 9, ballot: 7, chain: 1 }, 7, 1);
  const wrongBase = { index: 2, ballot: 7, chain: 5 };
  for (const record of [accept(other), accept(far), baseAt(wrongBase)]) {
    assert.throws(
      () => replay({ records: numbered(baseAt(logStart), accept(a), record) }),
      hasCode('THEMIS_LOG_CORRUPT'),
    );
  }
  assert.throws(() => replay({ records: [...numbered(baseAt(logStart)), ...numbered(accept(a))] }));
});

test("the state's snapshot stands in for a lost base, and the promise is the ceiling", () => {
  const [a, b] = chained([7, 4], [7, 3]);
  const fold = new JournalReplay({ kernel: portableKernel, appliedIndex: 4 });
  fold.add(3, accept(b, 6));
  const snapshot = baseAt(a.last);
  if (snapshot.type !== 'base') throw new TypeError('a base');
  const lost = [{ firstIndex: 1, lastIndex: 2 }];
  const group = fold.finish({ lost, ballotCeiling: 1000, snapshot });
  assert.equal([group?.promised, group?.baseIndex, group?.commitIndex], [1000, 4, 6]);
  assert.is(group?.tailKnown, true);
  const nothing = new JournalReplay({ kernel: portableKernel, appliedIndex: 0 });
  assert.is(nothing.finish({ lost: [], ballotCeiling: 0, snapshot: null }), null);
  const unseen = new JournalReplay({ kernel: portableKernel, appliedIndex: 0 });
  assert.is(unseen.finish({ lost: [], ballotCeiling: 9, snapshot })?.tailKnown, false);
});

/** Blocks that follow each other: [ballot, entries] each. */
function chained<T extends readonly (readonly [number, number])[]>(
  ...runs: T
): { [K in keyof T]: EntryBlock } {
  let previous: EntryName = logStart;
  const blocks = runs.map(([ballot, count]) => {
    const block = run(previous, ballot, count);
    previous = block.last;
    return block;
  });
  return blocks as { [K in keyof T]: EntryBlock };
}

test('an end that was written down as unknown stays so until a record says otherwise', () => {
  const [first, second] = [run(logStart, 3, 2), run(run(logStart, 3, 2).last, 3, 1)];
  const fold = (...records: readonly JournalRecord[]) => {
    const replay = new JournalReplay({ kernel: portableKernel, appliedIndex: 0 });
    records.forEach((record, i) => {
      replay.add(i + 1, record);
    });
    return replay.finish({ lost: [], ballotCeiling: 99, snapshot: null });
  };
  const base = baseAt(logStart);
  const open = fold(base, accept(first, 0, false));
  assert.equal([open?.tailKnown, open?.blocks.at(-1)?.lastIndex], [false, 2]);
  assert.is(fold(base, accept(first, 0, false), accept(second, 0, false))?.tailKnown, false);
  assert.is(fold(base, accept(first, 0, false), accept(second))?.tailKnown, true);
  const noted = fold(base, accept(first), baseAt(logStart, 0, false, false));
  assert.equal([noted?.tailKnown, noted?.blocks.at(-1)?.lastIndex], [false, 2]);
  const replaced = fold(base, accept(first), baseAt(second.last, 3, true, false));
  assert.equal([replaced?.tailKnown, replaced?.baseIndex, replaced?.blocks], [false, 3, []]);
});

test.run();
