/** A majority that is lost: the best log goes on, with a membership of what is left. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  bestLog,
  endOf,
  forceGroup,
  repairedLog,
} from '../../../src/cluster/replica/unsafe-recover.ts';
import {
  blockOf,
  decodeMembership,
  entryKinds,
  JournalReplay,
  logStart,
  type RecoveredGroup,
} from '../../../src/protocols/consensus/index.ts';
import { portableKernel as kernel } from '../../../src/runtime/kernel/index.ts';
import {
  firstGroup,
  firstMembership,
  firstRecord,
} from '../../../src/store/core/log/first-group.ts';
import { command } from '../../api/database/replica-world.ts';

const names = [1, 2, 3, 4, 5].map((node) => ({ node, incarnation: 1 }));

/** A log of entries, each in a block of its own, with the given ballots. */
function logOf(ballots: readonly number[]): RecoveredGroup {
  const blocks = [];
  let last = logStart;
  for (const ballot of ballots) {
    const block = blockOf(last, ballot, [command(`${ballot}`)], kernel);
    blocks.push(block);
    last = block.last;
  }
  const promised = Math.max(0, ...ballots);
  return { ...firstGroup(firstMembership(names)), promised, blocks, sequence: ballots.length + 1 };
}

test('the best log has the highest last ballot, then the most entries', () => {
  const logs = [[70, 70, 70], [70, 90], [70, 90, 90], [70]].map((ballots) => ({
    ballots,
    recovered: logOf(ballots),
  }));
  assert.equal(bestLog(logs)?.ballots, [70, 90, 90]);
  assert.is(bestLog([]), null);
});

test('the node that goes on is the only voter, others that are left learn', () => {
  const [self, other] = [names[1], names[3]];
  if (self === undefined || other === undefined) throw new Error('five names');
  const log = { recovered: logOf([70, 90]), repairs: [] };
  const { recovered, records } = forceGroup(log, self, [other], kernel);
  assert.is(recovered.commitIndex, 3);
  assert.ok(recovered.promised > 90);
  assert.equal(
    records.map(({ type }) => type),
    ['promise', 'accept'],
  );
  const entry = [...(recovered.blocks.at(-1)?.entries() ?? [])][0];
  assert.is(entry?.kind, entryKinds.membership);
  const membership = decodeMembership(entry?.payload ?? new Uint8Array(0), kernel);
  assert.equal(membership, {
    epoch: 2,
    members: [
      { node: 2, incarnation: 1, role: 'voter' },
      { node: 4, incarnation: 1, role: 'learner' },
    ],
    removed: [names[0], names[2], names[4]],
  });
});

test('what is behind a hole is kept when another log fills it', () => {
  const whole = logOf([70, 70, 70]);
  const holed = { ...whole, blocks: whole.blocks.filter(({ firstIndex }) => firstIndex !== 2) };
  const self = { node: 1, incarnation: 1 };
  const short = { ...whole, blocks: whole.blocks.slice(0, 2) };
  const other = logOf([70, 80, 80]);
  for (const [others, keptIndex, types] of [
    [[], 1, ['promise', 'accept']],
    [[other], 1, ['promise', 'accept']],
    [[other, short], 3, ['repair', 'promise', 'accept']],
  ] as const) {
    const forced = forceGroup(repairedLog(holed, others), self, [], kernel);
    assert.is(forced.recovered.commitIndex, keptIndex + 1);
    assert.equal(
      forced.records.map(({ type }) => type),
      types,
    );
  }
});

test('a hole is filled from several logs, in whatever order they come', () => {
  const whole = logOf([70, 70, 70, 70]);
  const only = (...at: number[]) => {
    return { ...whole, blocks: whole.blocks.filter(({ firstIndex }) => at.includes(firstIndex)) };
  };
  assert.equal(repairedLog(only(1, 4), [only(2), only(3)]).recovered.blocks, whole.blocks);
});

test('entries in the place of committed ones that were given up are not committed', () => {
  const whole = logOf([70, 70, 70, 70]);
  const holed = { ...whole, blocks: whole.blocks.filter(({ firstIndex }) => firstIndex !== 2) };
  const forced = forceGroup(
    { recovered: holed, repairs: [] },
    { node: 1, incarnation: 1 },
    [],
    kernel,
  );
  const { promised } = forced.recovered;
  const block = blockOf(endOf(forced.recovered), promised, [command('later')], kernel);
  const replay = new JournalReplay({ kernel, appliedIndex: 0 });
  replay.add(1, firstRecord(whole));
  for (const kept of holed.blocks) {
    const commitIndex = kept.lastIndex;
    replay.add(1 + commitIndex, { type: 'accept', block: kept, commitIndex, endKnown: true });
  }
  for (const [at, record] of forced.records.entries()) replay.add(6 + at, record);
  replay.add(8, { type: 'accept', block, commitIndex: 2, endKnown: true });
  assert.is(replay.finish({ lost: [], ballotCeiling: 0, snapshot: null })?.commitIndex, 2);
});

test.run();
