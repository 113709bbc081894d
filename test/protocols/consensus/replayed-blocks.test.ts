/** The list of blocks against a plain list of entries, in random order of calls. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  blockOf,
  type EntryBlock,
  type EntryName,
  entryKinds,
} from '../../../src/protocols/consensus/index.ts';
import { ReplayedBlocks } from '../../../src/protocols/consensus/replayed-blocks.ts';
import { seededRandom } from '../../../src/runtime/io/index.ts';
import { portableKernel } from '../../../src/runtime/kernel/index.ts';

function blockAt(firstIndex: number, ballot: number, count: number): EntryBlock {
  const draft = {
    kind: entryKinds.command,
    payload: new Uint8Array(3),
    client: 0,
    clientSequence: 0,
  };
  const previous: EntryName = { index: firstIndex - 1, ballot, chain: firstIndex * 1000 + ballot };
  return blockOf(previous, ballot, Array(count).fill(draft), portableKernel);
}

test('random calls give what a plain list gives (seed 5)', () => {
  const random = seededRandom(5).stream('blocks');
  const blocks = new ReplayedBlocks();
  let plain: EntryName[] = [];
  const put = (block: EntryBlock) => {
    for (const { index, ballot, chain } of block.entries()) plain.push({ index, ballot, chain });
    plain.sort((a, b) => a.index - b.index);
  };
  const remove = (first: number, last: number) => {
    plain = plain.filter(({ index }) => index < first || index > last);
  };
  for (let i = 0; i < 3000; i++) {
    const last = blocks.lastIndex;
    assert.is(last, plain.at(-1)?.index ?? 0);
    const index = 1 + random.below(last + 2);
    const count = 1 + random.below(4);
    switch (random.below(7)) {
      case 0:
      case 1: {
        const block = blockAt(last + 1 + random.below(3), i, count);
        blocks.push(block);
        put(block);
        break;
      }
      case 2: {
        const block = blockAt(index, i, count);
        remove(block.firstIndex, block.lastIndex);
        blocks.insert(block);
        put(block);
        break;
      }
      case 3:
        if (!random.chance(0.3)) break;
        blocks.removeFrom(index);
        remove(index, Number.POSITIVE_INFINITY);
        break;
      case 4:
        blocks.removeUpTo(Math.floor(index / 3));
        remove(0, Math.floor(index / 3));
        break;
      case 5:
        blocks.removeBetween(index, index + count);
        remove(index, index + count);
        break;
      default:
        if (blocks.first === undefined) break;
        remove(0, blocks.first.lastIndex);
        blocks.dropFirst();
    }
    const held = blocks.all().flatMap((block) => [...block.entries()]);
    assert.equal(
      held.map(({ index: at, ballot, chain }) => ({ index: at, ballot, chain })),
      plain,
    );
    assert.is(
      blocks.bytes,
      blocks.all().reduce((sum, block) => sum + block.bytes, 0),
    );
    assert.equal(blocks.nameAt(index), plain.find((name) => name.index === index) ?? null);
    const starting = blocks.all().find(({ firstIndex }) => firstIndex === index) ?? null;
    assert.is(blocks.startingAt(index), starting);
  }
});

test('the last entry of a ballot is found among those of others, within bounds', () => {
  const blocks = new ReplayedBlocks();
  for (const [first, ballot, count] of [
    [1, 3, 2],
    [3, 5, 4],
    [9, 5, 1],
    [10, 8, 3],
  ] as const) {
    blocks.push(blockAt(first, ballot, count));
  }
  assert.is(blocks.lastOfBallot(5, 1, 12), 9);
  assert.is(blocks.lastOfBallot(5, 1, 8), 6);
  assert.is(blocks.lastOfBallot(5, 1, 4), 4);
  assert.is(blocks.lastOfBallot(5, 10, 12), 0);
  assert.is(blocks.lastOfBallot(4, 1, 12), 0);
  assert.is(blocks.lastOfBallot(8, 1, 99), 12);
});

test.run();
