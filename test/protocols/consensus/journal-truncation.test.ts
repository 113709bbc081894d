/**
 * What a replica lets its journal forget is not needed: at every moment the fold of the records
 * that are left is the fold of all of them, whatever was accepted, replaced, repaired, compacted
 * and installed before.
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { GroupState } from '../../../src/protocols/consensus/group-state.ts';
import {
  type EntryBlock,
  type GroupEffect,
  type JournalRecord,
  JournalReplay,
  logStart,
  type RecoveredGroup,
} from '../../../src/protocols/consensus/index.ts';
import { type RandomStream, seededRandom } from '../../../src/runtime/io/index.ts';
import { portableKernel as kernel } from '../../../src/runtime/kernel/portable.ts';
import { baseOf } from './journal-fixture.ts';
import { blocksBehind, membership, stateOf } from './log-fixture.ts';

interface Stored {
  readonly sequence: number;
  readonly record: JournalRecord;
}

const nothing = new Uint8Array(0);
const lost = { firstIndex: 3, lastIndex: 3 };

function fold(records: readonly Stored[]): RecoveredGroup {
  const replay = new JournalReplay({ kernel, appliedIndex: 0 });
  for (const { sequence, record } of records) replay.add(sequence, record);
  return replay.finish({ lost: [], ballotCeiling: 0, snapshot: null }) as RecoveredGroup;
}

/** Entries by chain value, and everything else that a replica starts with. */
function summary({ blocks, ...rest }: RecoveredGroup): unknown {
  const entries = blocks.flatMap((block) =>
    [...block.entries()].map((one) => [one.index, one.chain]),
  );
  return { ...rest, entries };
}

/** A replica over a journal that has lost one record: entries 4 to 6 of 9 are a hole. */
class Replica {
  readonly state: GroupState;
  readonly effects: GroupEffect[];
  readonly missing: EntryBlock;
  /** Every record that is durable, and those that were not forgotten. */
  all: Stored[];
  kept: Stored[];
  unsynced: Stored[] = [];
  forgotten = 0;
  /** A snapshot has what is up to here. */
  baseIndex = 0;
  ballot = 2;

  constructor() {
    const blocks = blocksBehind(logStart, 1, [3, 3, 3]) as [EntryBlock, EntryBlock, EntryBlock];
    this.missing = blocks[1];
    const accept = (block: EntryBlock, sequence: number): Stored => {
      const record = { type: 'accept', block, commitIndex: 0, endKnown: true } as const;
      return { sequence, record };
    };
    this.all = [
      { sequence: 1, record: baseOf(membership) },
      accept(blocks[0], 2),
      accept(blocks[2], 4),
    ];
    this.kept = [...this.all];
    const replay = new JournalReplay({ kernel, appliedIndex: 0 });
    for (const { sequence, record } of this.all) replay.add(sequence, record);
    const end = { lost: [lost], ballotCeiling: 0, snapshot: null };
    const { state, effects } = stateOf(replay.finish(end) as RecoveredGroup);
    this.state = state;
    this.effects = effects;
    state.promise(this.ballot);
  }

  /** Takes what the replica wants done. */
  take(): void {
    for (const effect of this.effects.splice(0)) {
      if (effect.type === 'append') {
        this.unsynced.push(effect);
        const { record } = effect;
        if (record.type === 'base') this.baseIndex = Math.max(this.baseIndex, record.index);
      }
      if (effect.type !== 'truncateJournal') continue;
      this.forgotten = Math.max(this.forgotten, effect.sequence);
      this.kept = this.kept.filter(({ sequence }) => sequence > effect.sequence);
    }
  }

  sync(count: number): void {
    const durable = this.unsynced.splice(0, count);
    const last = durable.at(-1);
    if (last === undefined) return;
    this.all.push(...durable);
    this.kept.push(...durable);
    this.state.journal.durable(last.sequence, this.effects);
  }
}

type Act = (replica: Replica, random: RandomStream) => void;

const append: Act = ({ state, ballot }, random) => {
  const [block] = blocksBehind(state.log.last, ballot, [1 + random.below(3)]);
  state.accept(block as EntryBlock);
};

/** Nothing is accepted under a ballot that was not promised. */
const promise: Act = (replica) => {
  replica.ballot = Math.max(replica.ballot, replica.state.promised) + 1;
  replica.state.promise(replica.ballot);
};

/** A leader of a higher ballot has other entries from some index on. */
const replace: Act = (replica, random) => {
  const { state } = replica;
  const first = Math.max(state.commitIndex, state.log.base.index, state.log.wholeTo - 4);
  const index = first + random.below(state.log.wholeTo - first + 1);
  const name = state.log.nameAt(index);
  if (name === null || index === state.log.lastIndex) return;
  promise(replica, random);
  const [block] = blocksBehind(name, replica.ballot, [1 + random.below(2)]);
  state.accept(block as EntryBlock);
};

const repair: Act = ({ state, missing }, random) => {
  const hole = state.log.holes[0];
  if (hole === undefined) return;
  const first = hole.first + random.below(hole.last - hole.first + 1);
  const put = state.log.fillBack(hole, missing.part(first, hole.last));
  if (put !== null) state.repaired(put);
};

const commit: Act = ({ state }, random) => {
  const { commitIndex, log } = state;
  state.commit(commitIndex + random.below(Math.max(0, log.wholeTo - commitIndex) + 1));
};

const compact: Act = ({ state }, random) => {
  const from = state.log.base.index;
  const to = Math.min(state.commitIndex, state.log.wholeTo);
  const name = to > from ? state.log.nameAt(from + 1 + random.below(to - from)) : null;
  if (name !== null) state.compact(name, nothing);
};

/** A snapshot of another replica, behind what is here or of an entry that is here. */
const install: Act = (replica, random) => {
  const { state } = replica;
  if (random.chance(0.5)) {
    promise(replica, random);
    const [block] = blocksBehind(state.log.last, replica.ballot, [1 + random.below(3)]);
    state.install((block as EntryBlock).last, membership, nothing);
    return;
  }
  const name = state.log.nameAt(state.log.lastIndex);
  if (name !== null && name.index > state.log.base.index) {
    state.install(name, membership, nothing);
  }
};

const acts: readonly Act[] = [
  ...[append, append, append, append],
  ...[replace, promise, repair, commit, commit, compact, compact],
  (replica) => replica.state.rebase(),
];

test('the fold of what is left of a journal is the fold of all of it', () => {
  let forgotten = 0;
  for (let seed = 1; seed <= 300; seed++) {
    const random = seededRandom(seed).stream('journal');
    const replica = new Replica();
    for (let step = 0; step < 60; step++) {
      const isInstalled = random.chance(0.02);
      const act = isInstalled ? install : (acts[random.below(acts.length)] as Act);
      act(replica, random);
      replica.take();
      if (random.chance(0.5)) replica.sync(1 + random.below(4));
      replica.take();
      const what = `seed ${seed}, step ${step}, up to #${replica.forgotten} forgotten`;
      assert.equal(summary(fold(replica.kept)), summary(fold(replica.all)), what);
    }
    forgotten += replica.forgotten;
  }
  assert.ok(forgotten > 3_000, `${forgotten} records were forgotten`);
});

test('an entry is durable only when its newest record is, and all are in the end', () => {
  for (let seed = 1; seed <= 100; seed++) {
    const random = seededRandom(seed).stream('durable');
    const replica = new Replica();
    const { state } = replica;
    for (let step = 0; step < 60; step++) {
      (acts[random.below(acts.length)] as Act)(replica, random);
      replica.take();
      if (random.chance(0.3)) replica.sync(1 + random.below(3));
      replica.take();
      for (const { record } of replica.unsynced) {
        if (record.type !== 'accept' && record.type !== 'repair') continue;
        const { firstIndex } = record.block;
        const name = state.log.nameAt(firstIndex);
        const isReplaced = name === null || name.chain !== record.block.nameAt(firstIndex).chain;
        if (isReplaced || firstIndex <= replica.baseIndex) continue;
        // A rebase writes again what is durable already: only the first record of an entry counts.
        if (holds(replica.all, firstIndex, name.chain)) continue;
        assert.ok(state.durableIndex < firstIndex, `seed ${seed}, step ${step}: ${firstIndex}`);
      }
    }
    replica.sync(replica.unsynced.length);
    assert.is(state.durableIndex, state.log.wholeTo, `seed ${seed}`);
  }
});

function holds(records: readonly Stored[], index: number, chain: number): boolean {
  return records.some(({ record }) => {
    if (record.type !== 'accept' && record.type !== 'repair') return false;
    const { block } = record;
    const isWithin = block.firstIndex <= index && index <= block.lastIndex;
    return isWithin && block.nameAt(index).chain === chain;
  });
}

test.run();
