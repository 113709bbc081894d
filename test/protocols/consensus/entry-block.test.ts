/**
 * Blocks of entries: what is framed comes back, parts and joins are of one chain, and no changed
 * bit passes.
 */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  blockOf,
  type EntryBlock,
  type EntryDraft,
  type EntryName,
  entryKinds,
  joined,
  logStart,
  readBlock,
} from '../../../src/protocols/consensus/entry-block.ts';
import { isThemisError } from '../../../src/runtime/base/index.ts';
import { portableKernel as kernel } from '../../../src/runtime/kernel/portable.ts';
import * as fc from '../../fixtures/properties.ts';

const drafts: fc.Arbitrary<EntryDraft[]> = fc.array(
  fc.record({
    kind: fc.constantFrom(...Object.values(entryKinds)),
    payload: fc.uint8Array({ maxLength: 40 }),
    client: fc.maxSafeNat(),
    clientSequence: fc.integer({ min: 0, max: 2 ** 32 - 1 }),
  }),
  { minLength: 1, maxLength: 9 },
);
const name: fc.Arbitrary<EntryName> = fc
  .tuple(fc.integer({ min: 0, max: 1e9 }), fc.maxSafeNat(), fc.maxSafeNat())
  .map(([index, ballot, chain]) => ({ index, ballot, chain }));

function bytesOf(block: EntryBlock, offset = 0): Uint8Array {
  const bytes = new Uint8Array(offset + block.bytes);
  assert.is(block.write(bytes, offset, kernel), bytes.length);
  return bytes;
}

test('entries come back with their index, ballot and payload', async () => {
  await fc.assert(
    fc.property(name, fc.maxSafeNat(), drafts, (previous, ballot, list) => {
      const block = blockOf(previous, ballot, list, kernel);
      const entries = [...block.entries()];
      assert.is(block.count, list.length);
      assert.equal(block.previous, previous);
      entries.forEach((entry, i) => {
        const { kind, payload, client, clientSequence } = list[i] as EntryDraft;
        assert.is(entry.index, previous.index + 1 + i);
        assert.is(entry.ballot, ballot);
        assert.equal(
          [entry.kind, entry.client, entry.clientSequence],
          [kind, client, clientSequence],
        );
        assert.equal(Buffer.from(entry.payload), Buffer.from(payload));
        assert.equal(block.nameAt(entry.index), { index: entry.index, ballot, chain: entry.chain });
        assert.is(block.hasKind(kind), true);
      });
      assert.equal(block.last, block.nameAt(block.lastIndex));
    }),
  );
});

test('what is written is read, at any offset', async () => {
  await fc.assert(
    fc.property(name, drafts, fc.integer({ min: 0, max: 20 }), (previous, list, offset) => {
      const block = blockOf(previous, 7, list, kernel);
      const read = readBlock(bytesOf(block, offset), offset, kernel);
      assert.equal([...read.entries()], [...block.entries()]);
      assert.equal(
        [read.previous, read.last, read.bytes],
        [block.previous, block.last, block.bytes],
      );
    }),
  );
});

test('parts follow one another and join to the same bytes', async () => {
  await fc.assert(
    fc.property(drafts, fc.nat(), (list, seed) => {
      const block = blockOf(logStart, 3, list, kernel);
      const cut = 1 + (seed % list.length);
      const first = block.part(1, cut);
      if (cut === list.length) {
        assert.is(first, block);
        return;
      }
      const second = block.part(cut + 1, list.length);
      assert.equal(second.previous, first.last);
      const whole = joined([first, second]) as EntryBlock;
      assert.equal(bytesOf(whole), bytesOf(block));
      assert.equal([...second.entries()], [...block.entries()].slice(cut));
    }),
  );
  assert.is(joined([]), null);
});

test('the chain value depends on everything before an entry', () => {
  const draft = (text: string): EntryDraft => {
    return { kind: entryKinds.command, payload: Buffer.from(text), client: 0, clientSequence: 0 };
  };
  const chains = new Set<number>();
  for (const [ballot, words] of [
    [1, ['a', 'b']],
    [1, ['a', 'c']],
    [1, ['x', 'b']],
    [2, ['a', 'b']],
    [1, ['ab', '']],
  ] as const) {
    chains.add(blockOf(logStart, ballot, words.map(draft), kernel).lastChain);
  }
  assert.is(chains.size, 5);
});

test('a block with any changed bit, or cut off anywhere, is refused', async () => {
  await fc.assert(
    fc.property(name, drafts, (from, list) => {
      const bytes = bytesOf(blockOf(from, 7, list, kernel));
      for (let place = 0; place < bytes.length; place++) {
        assert.throws(() => readBlock(bytes.subarray(0, place), 0, kernel), isInvalid);
        for (let bit = 0; bit < 8; bit++) {
          const changed = Uint8Array.from(bytes);
          changed[place] = (changed[place] as number) ^ (1 << bit);
          assert.throws(() => readBlock(changed, 0, kernel), isInvalid, `${place}, bit ${bit}`);
        }
      }
    }),
    { numRuns: 12 },
  );
});

test('random bytes are no block', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
      assert.throws(() => readBlock(bytes, 0, kernel), isInvalid);
    }),
  );
});

test('a block without entries, or a part that it does not have, is a defect', () => {
  const draft = { kind: entryKinds.noop, payload: new Uint8Array(0), client: 0, clientSequence: 0 };
  const block = blockOf(logStart, 1, [draft, draft], kernel);
  assert.throws(() => blockOf(logStart, 1, [], kernel), /Assertion failed/);
  assert.throws(() => block.part(2, 3), /Assertion failed/);
  assert.throws(() => block.nameAt(3), /Assertion failed/);
  assert.not(block.hasKind(entryKinds.command));
});

function isInvalid(error: unknown): boolean {
  return isThemisError(error) && error.code === 'THEMIS_MESSAGE_INVALID';
}

test('a changed payload is found at every place of a long block', () => {
  const draft = { kind: entryKinds.command, client: 0, clientSequence: 0 };
  const all = Array.from({ length: 600 }, (_, at) => ({ ...draft, payload: Uint8Array.of(at) }));
  const block = blockOf(logStart, 65_537, all, kernel);
  for (const { index, payload } of block.entries()) {
    const [byte = 0] = payload;
    payload[0] = byte ^ 1;
    assert.throws(() => block.verify(kernel), new RegExp(`entry ${index} has a wrong checksum`));
    payload[0] = byte;
  }
  block.verify(kernel);
});

test.run();
