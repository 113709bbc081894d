/** The log in memory against a plain list of entries: names, holes, cuts, what is left behind. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { GroupLog } from '../../../src/protocols/consensus/group-log.ts';
import { type EntryBlock, logStart } from '../../../src/protocols/consensus/index.ts';
import { type RandomStream, seededRandom } from '../../../src/runtime/io/index.ts';
import { blocksBehind } from './log-fixture.ts';

/** Chain values by index, of what the log must have. */
type Model = Map<number, number>;

function note(model: Model, block: EntryBlock): void {
  for (const { index, chain } of block.entries()) model.set(index, chain);
}

function agree(log: GroupLog, model: Model, base: number): void {
  const indexes = [...model.keys()].filter((index) => index > base);
  const last = Math.max(base, ...indexes);
  assert.is(log.lastIndex, last);
  const holes: number[] = [];
  for (const { first, last: end } of log.holes) for (let i = first; i <= end; i++) holes.push(i);
  for (let index = base + 1; index <= last; index++) {
    const chain = model.get(index);
    assert.is(holes.includes(index), chain === undefined, `entry ${index}`);
    assert.is(log.blocksBetween(index, index).length, chain === undefined ? 0 : 1);
    if (chain !== undefined) assert.is(log.nameAt(index)?.chain, chain);
  }
  assert.is(log.wholeTo, (log.holes[0]?.first ?? last + 1) - 1);
  let bytes = 0;
  for (const block of log.blocks()) bytes += block.bytes;
  assert.is(log.bytes, bytes);
}

function randomStep(log: GroupLog, model: Model, random: RandomStream, ballot: number): void {
  const dice = random.below(10);
  if (dice < 5) {
    const sizes = [1 + random.below(4)];
    const [block] = blocksBehind(log.last, ballot, sizes);
    log.append(block as EntryBlock);
    note(model, block as EntryBlock);
  } else if (dice < 7) {
    const index = log.base.index + random.below(log.lastIndex - log.base.index + 1);
    log.cutAfter(index);
    for (const at of [...model.keys()]) if (at > index) model.delete(at);
  } else if (dice < 9 && log.lastIndex > log.base.index) {
    const index = log.base.index + 1 + random.below(log.lastIndex - log.base.index);
    const name = log.nameAt(index);
    if (name !== null) log.discardUpTo(name);
  } else log.evict(log.lastIndex, 200);
}

test('whatever happens to it, the log has what a list of entries has', () => {
  const random = seededRandom(7).stream('log');
  for (let run = 0; run < 100; run++) {
    const log = new GroupLog(logStart, []);
    const model: Model = new Map();
    for (let step = 0; step < 40; step++) {
      randomStep(log, model, random, 1 + run * 40 + step);
      agree(log, model, log.base.index);
    }
  }
});

test('entries between two indexes come in blocks, up to a hole or so many bytes', () => {
  const blocks = blocksBehind(logStart, 3, [2, 2, 3]);
  const log = new GroupLog(logStart, [blocks[0], blocks[2]] as EntryBlock[]);
  assert.equal(log.holes, [{ first: 3, last: 4 }]);
  assert.equal(rangesOf(log.blocksBetween(2, 7)), ['2..2']);
  assert.equal(rangesOf(log.blocksBetween(3, 7)), []);
  assert.equal(rangesOf(log.blocksBetween(6, 7)), ['6..7']);
  const whole = new GroupLog(logStart, blocks);
  assert.equal(rangesOf(whole.blocksBetween(2, 6)), ['2..2', '3..4', '5..6']);
  assert.equal(rangesOf(whole.blocksBetween(1, 7, 1)), ['1..2'], 'at least one');
});

test('what lies behind a hole names its last entry, and proves what fills it', () => {
  const blocks = blocksBehind(logStart, 3, [2, 3, 2]);
  const hole = { first: 3, last: 5 };
  const damaged = () => new GroupLog(logStart, [blocks[0], blocks[2]] as EntryBlock[]);
  const log = damaged();
  assert.is(log.nameAt(5)?.chain, blocks[1]?.lastChain);
  assert.is(log.nameAt(4), null);
  const [wrong] = blocksBehind((blocks[0] as EntryBlock).last, 4, [3]);
  assert.is(log.fillBack(hole, wrong as EntryBlock), null);
  assert.not(log.fillFront(hole, wrong as EntryBlock));
  const part = log.fillBack(hole, (blocks[1] as EntryBlock).part(4, 5));
  assert.equal([part?.firstIndex, log.wholeTo], [4, 2]);
  assert.ok(log.fillFront({ first: 3, last: 3 }, (blocks[1] as EntryBlock).part(3, 3)));
  assert.equal([log.holes, log.wholeTo], [[], 7]);
  const front = damaged();
  assert.ok(front.fillFront(hole, (blocks[1] as EntryBlock).part(3, 3)));
  assert.equal(front.holes, [{ first: 4, last: 5 }]);
});

test('the back of a hole is not joined to a front of another log', () => {
  const [first, lost, last] = blocksBehind(logStart, 3, [2, 3, 2]) as EntryBlock[];
  const log = new GroupLog(logStart, [first, last] as EntryBlock[]);
  const [other] = blocksBehind((first as EntryBlock).last, 2, [1]);
  assert.ok(log.fillFront({ first: 3, last: 5 }, other as EntryBlock));
  assert.is(log.fillBack({ first: 4, last: 5 }, lost as EntryBlock), null);
  assert.equal(log.holes, [{ first: 4, last: 5 }]);
});

test('eviction takes whole blocks that may go, the oldest first, and no more than it must', () => {
  const blocks = blocksBehind(logStart, 1, [1, 1, 1, 1]);
  const each = (blocks[0] as EntryBlock).bytes;
  const log = new GroupLog(logStart, blocks);
  log.evict(4, 3 * each);
  assert.is(log.firstIndex, 2);
  log.evict(2, each);
  assert.is(log.firstIndex, 3, 'not beyond what may go');
  log.evict(4, 0);
  assert.equal([log.firstIndex, log.lastIndex, log.bytes], [5, 4, 0]);
  assert.equal(log.last, (blocks[3] as EntryBlock).last);
});

test('a block that does not continue the chain is a defect', () => {
  const log = new GroupLog(logStart, blocksBehind(logStart, 1, [2]));
  const [other] = blocksBehind({ index: 2, ballot: 1, chain: 99 }, 2, [1]);
  assert.throws(() => log.append(other as EntryBlock), /continues the chain/);
  const [gap] = blocksBehind({ ...log.last, index: 5 }, 2, [1]);
  assert.throws(() => log.append(gap as EntryBlock), /follows the last/);
});

test('a log that begins anew has its base and nothing else', () => {
  const log = new GroupLog(logStart, blocksBehind(logStart, 1, [2, 2]));
  const base = { index: 9, ballot: 4, chain: 123 };
  log.reset(base);
  assert.equal([log.last, log.base, log.bytes, log.holes], [base, base, 0, []]);
});

function rangesOf(blocks: readonly EntryBlock[]): string[] {
  return blocks.map(({ firstIndex, lastIndex }) => `${firstIndex}..${lastIndex}`);
}

test.run();
