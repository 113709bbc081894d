/** The log of a shard: a ring before a group, with a scripted replica in the group's place. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { PreparedWrites } from '../../../../src/cluster/replica/apply/prepared-writes.ts';
import { PositionQueue, ShardLog } from '../../../../src/cluster/replica/apply/shard-log.ts';
import { ProposalRounds } from '../../../../src/cluster/replica/driver/proposal-rounds.ts';
import {
  blockOf,
  type EntryBlock,
  type EntryDraft,
  type EntryName,
  entryKinds,
  logStart,
} from '../../../../src/protocols/consensus/index.ts';
import { KiB, ThemisError } from '../../../../src/runtime/base/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import { portableKernel } from '../../../../src/runtime/kernel/index.ts';
import { checkCommand } from '../../../../src/storage/state/records/command.ts';
import {
  RingReader,
  readRecordHeader,
  recordHeaderBytes,
} from '../../../../src/storage/wal/index.ts';
import { ManualClock, memoryTimers } from '../../../doubles/index.ts';
import { codeThrown } from '../../../fixtures/failures.ts';
import { commandOf } from '../../../storage/state/commands.ts';

/** Plays the replica's side: keeps what is proposed as blocks of one log. */
class PlayedReplica {
  readonly blocks: EntryBlock[] = [];
  canPropose = true;
  leader: number | null = 1;

  get last(): EntryName {
    return this.blocks.at(-1)?.last ?? logStart;
  }

  get nextIndex(): number {
    return this.last.index + 1;
  }

  append(ballot: number, drafts: readonly EntryDraft[]): EntryBlock {
    const block = blockOf(this.last, ballot, drafts, portableKernel);
    this.blocks.push(block);
    return block;
  }

  cutAfter(index: number): void {
    while (this.last.index > index) this.blocks.pop();
  }

  blocksBetween(first: number, last: number): EntryBlock[] {
    return this.blocks.filter((block) => block.lastIndex >= first && block.firstIndex <= last);
  }
}

function world(ringBytes = 4 * KiB, blockBytesMax = 1 * KiB, checkDeletes = (): void => undefined) {
  const replica = new PlayedReplica();
  const memory = new Uint8Array(ringBytes);
  const tasks: (() => void)[] = [];
  const told: [number, number][] = [];
  const clock = new ManualClock();
  const rounds = new ProposalRounds({ ...memoryTimers(clock), defer: (task) => tasks.push(task) });
  const node = {
    runningReplica: () => replica,
    propose: (_group: number, drafts: EntryDraft[]) => replica.append(20, drafts).firstIndex,
    isOverloaded: false,
    room: { checkGrowth: () => undefined, checkDeletes },
    rounds,
  };
  const log = new ShardLog({
    memory,
    driver: node as never,
    group: 3,
    appliedIndex: 0,
    blockBytesMax,
    prepared: new PreparedWrites({
      rules: { isAllowed: false, loggedBytes: () => 0, reachBytes: 0 },
      entryAt: () => undefined,
      readRecord: async () => null,
      read: () => undefined,
    }),
    committed: (index, position) => told.push([index, position]),
    roomFreed: () => undefined,
  });
  const endTurn = (): void => {
    for (let task = tasks.shift(); task !== undefined; task = tasks.shift()) task();
  };
  const put = (key: string, canWait = false): number => {
    const command = commandOf([{ key: Buffer.from(key), value: Buffer.from(key) }]);
    const offset = log.reserve(command.length);
    if (offset < 0) return -1;
    memory.set(command, offset);
    return log.propose(command.length, undefined, canWait);
  };
  return { clock, rounds, replica, memory, log, told, endTurn, put };
}

const noop: EntryDraft = {
  kind: entryKinds.noop,
  payload: new Uint8Array(0),
  client: 0,
  clientSequence: 0,
};

function commandDraft(key: string): EntryDraft {
  const payload = commandOf([{ key: Buffer.from(key), value: Buffer.from(key) }]);
  return { kind: entryKinds.command, payload, client: 0, clientSequence: 0 };
}

/** What a state would apply from a position on: index, ballot and number of operations. */
function recordsOf(memory: Uint8Array, from: number, to: number): number[][] {
  const ring = new RingReader(memory);
  const view = new DataView(memory.buffer);
  const records: number[][] = [];
  for (let at = from; at !== to;) {
    at = ring.settle(at);
    if (at === to) break;
    const { index, ballot, length, stream } = readRecordHeader(view, ring.offsetOf(at));
    assert.is(stream, 3);
    const count = checkCommand(memory, ring.offsetOf(at) + recordHeaderBytes, length);
    records.push([index, ballot, count]);
    at = ring.next(at);
  }
  return records;
}

/** A leader whose first entry is committed. */
function leading(ringBytes?: number, blockBytesMax?: number) {
  const led = world(ringBytes, blockBytesMax);
  const block = led.replica.append(20, [noop]);
  led.log.groupCommitted([block], 1);
  led.log.serve(20);
  return led;
}

test('a leader proposes what a turn wrote as one block, and tells commits with positions', () => {
  const { replica, memory, log, told, endTurn, put } = leading();
  assert.equal([put('a'), put('b')], [2, 3]);
  assert.is(replica.blocks.length, 1, 'nothing before the turn ends');
  endTurn();
  assert.is(replica.blocks.length, 2);
  assert.is(put('c'), 4);
  endTurn();
  log.groupCommitted(replica.blocksBetween(2, 3), 3);
  assert.is(log.committedIndex, 3);
  assert.is(log.proposedIndex, 4);
  const [index, position] = told.at(-1) as [number, number];
  assert.is(index, 3);
  assert.equal(recordsOf(memory, 0, position), [
    [1, 20, 0],
    [2, 20, 1],
    [3, 20, 1],
  ]);
});

test('no block is longer than one message and one record may be, whatever a turn writes', () => {
  const { replica, endTurn, put } = leading(undefined, 180);
  assert.equal(
    [put('a'.repeat(30)), put('b'.repeat(30)), put('c'), put('d'.repeat(60))],
    [2, 3, 4, 5],
  );
  endTurn();
  const blocks = replica.blocks
    .slice(1)
    .map(({ firstIndex, lastIndex }) => [firstIndex, lastIndex]);
  assert.equal(blocks, [
    [2, 2],
    [3, 4],
    [5, 5],
  ]);
});

test('the frames of many short commands count towards the length of a block', () => {
  const { replica, endTurn, put } = leading(undefined, 180);
  for (let n = 0; n < 20; n++) put('k');
  endTurn();
  assert.is(replica.last.index, 21);
  for (const { frames } of replica.blocks) assert.ok(frames.length <= 180, `${frames.length}`);
});

test('no command is left behind a block that fills the budget of the group', () => {
  const { replica, log, endTurn, put } = leading(undefined, 180);
  const { length } = replica.blocks;
  Object.defineProperty(replica, 'canPropose', { get: () => replica.blocks.length === length });
  put('a'.repeat(50));
  assert.is(
    codeThrown(() => put('b'.repeat(50))),
    'THEMIS_NOT_LEADER',
  );
  endTurn();
  assert.is(replica.last.index, log.proposedIndex);
});

test('who does not serve is told who leads', () => {
  const { replica, log, put } = world();
  replica.leader = 2;
  const refused = (): void => {
    assert.is(
      codeThrown(() => put('a')),
      'THEMIS_NOT_LEADER',
    );
  };
  refused();
  assert.is(log.ballot, 0);
  log.serve(20);
  replica.canPropose = false;
  refused();
});

test('an entry that the group appended by itself stands in the ring, too', () => {
  const { replica, memory, log, told, endTurn, put } = leading();
  put('a');
  endTurn();
  replica.append(20, [{ ...noop, kind: entryKinds.membership, payload: new Uint8Array(40) }]);
  assert.is(put('b'), 4);
  endTurn();
  log.groupCommitted(replica.blocksBetween(2, 4), 4);
  assert.equal(recordsOf(memory, 0, told.at(-1)?.[1] as number), [
    [1, 20, 0],
    [2, 20, 1],
    [3, 20, 0],
    [4, 20, 1],
  ]);
});

test('a follower copies what is committed as the ring has room, and says that it is busy', () => {
  const { replica, memory, log, told } = world(1 * KiB);
  for (let i = 0; i < 8; i++) replica.append(9, [commandDraft(`${i}`.repeat(80))]);
  log.groupCommitted(replica.blocks, 8);
  assert.is(log.isBusy, true);
  assert.ok(log.committedIndex < 8 && log.committedIndex > 0, `${log.committedIndex}`);
  let from = 0;
  const seen: number[][] = [];
  while (log.committedIndex < 8 || from !== told.at(-1)?.[1]) {
    const position = told.at(-1)?.[1] as number;
    seen.push(...recordsOf(memory, from, position));
    from = position;
    log.release(position);
  }
  assert.is(log.isBusy, false);
  assert.equal(
    seen.map(([index]) => index),
    [1, 2, 3, 4, 5, 6, 7, 8],
  );
});

test('a follower with a small window accepts entries until many wait', () => {
  const { replica, log } = world(64 * KiB);
  log.ring.resize(1 * KiB);
  const commit = (count: number): void => {
    for (let i = 0; i < count; i++) replica.append(9, [commandDraft('x'.repeat(80))]);
    log.groupCommitted(replica.blocks.slice(-count), replica.last.index);
  };
  commit(10);
  assert.equal([log.isBusy, log.isFlooded], [true, false]);
  commit(30);
  assert.is(log.isFlooded, true);
});

test('a pause holds back what is committed behind it, and only that', () => {
  const { replica, log, told, endTurn, put } = leading();
  const commit = (key: string): void => {
    put(key);
    endTurn();
    const { index } = replica.last;
    log.groupCommitted(replica.blocksBetween(index, index), index);
  };
  commit('a');
  const first = log.pause();
  commit('b');
  const second = log.pause();
  commit('c');
  assert.equal([first.index, second.index, log.committedIndex], [2, 3, 2]);
  assert.is(log.resume(first), true);
  assert.is(log.committedIndex, 3, 'what the second pause has is not held up by it');
  assert.is(log.resume(first), false);
  log.resumeAll();
  assert.is(log.resume(second), false, 'it was over');
  assert.equal(told.map(([index]) => index).slice(-3), [2, 3, 4]);
});

test('lost leadership takes the ring back, and says what was never proposed', () => {
  const { replica, memory, log, told, endTurn, put } = leading();
  put('a');
  put('b');
  endTurn();
  log.groupCommitted(replica.blocksBetween(2, 2), 2);
  put('never');
  assert.is(log.leadershipLost(), 4);
  assert.is(log.proposedIndex, 2);
  assert.is(log.ballot, 0);
  endTurn();
  assert.is(replica.last.index, 3, 'what was not proposed is not proposed later');
  // Another leader's log goes on in its place.
  replica.cutAfter(1);
  replica.append(20, [commandDraft('a')]);
  replica.append(30, [noop, commandDraft('other')]);
  log.groupCommitted(replica.blocksBetween(3, 4), 4);
  assert.equal(recordsOf(memory, 0, told.at(-1)?.[1] as number), [
    [1, 20, 0],
    [2, 20, 1],
    [3, 30, 0],
    [4, 30, 1],
  ]);
});

test('a log that refuses deletes takes the steps of accepted transactions', () => {
  const { log } = world(4 * KiB, KiB, () => {
    throw new ThemisError('THEMIS_DISK_FULL', 'planted');
  });
  log.serve(20);
  assert.is(
    codeThrown(() => log.reserve(64, true)),
    'THEMIS_DISK_FULL',
  );
  assert.ok(log.reserve(64, true, true) >= 0);
});

test('a position is found by its index, also after the queue has grown', () => {
  const queue = new PositionQueue(10);
  for (let i = 0; i < 3_000; i++) queue.push(i * 2);
  assert.is(queue.takeUpTo(10), 0);
  assert.is(queue.takeUpTo(2_010), 4_000);
  for (let i = 0; i < 2_000; i++) queue.push(7);
  assert.is(queue.takeUpTo(5_009), 7);
});

test('a cleared queue of positions continues at the given index', () => {
  const queue = new PositionQueue(1);
  queue.push(4);
  queue.clear(20);
  queue.push(9);
  assert.is(queue.takeUpTo(20), 9);
});

type World = ReturnType<typeof world>;
const roundStarters: Record<string, (world: World, index: number) => unknown> = {
  'another command of its shard': ({ put }) => put('b'),
  'a command of another shard': ({ rounds }) => rounds.join({ flush: () => undefined }),
  'a reader of its index': ({ log }, index) => log.hurry(index),
  'the end of the wait': ({ clock }) => clock.advance(limits.roundWaitMs),
};

for (const [name, start] of Object.entries(roundStarters)) {
  test(`a command that can wait is replicated with ${name}`, () => {
    const one = world();
    one.log.serve(20);
    const index = one.put('a', true);
    one.log.hurry(index - 1);
    one.clock.advance(limits.roundWaitMs - 1);
    one.endTurn();
    assert.is(one.replica.blocks.length, 0);
    start(one, index);
    one.endTurn();
    assert.is(one.replica.blocks.length, 1);
    assert.ok(one.rounds.isEmpty);
  });
}

test.run();
