/** A mark is recognised through damage, and data is never taken for one. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { BatchSealer } from '../../../src/storage/wal/batch.ts';
import { isDamagedMark, markAt } from '../../../src/storage/wal/idle-mark.ts';
import { kernel, layOut, sealBatch } from './log-fixture.ts';

const place = { segmentTag: 0x1234, chain: 99, number: 12, syncedPosition: 2 ** 33 };

test('a mark with any one sector byte or up to eight bytes wrong is still one', () => {
  const mark = markAt(kernel, place).bytes;
  for (let at = 0; at < 112; at++) {
    const damaged = mark.slice();
    damaged[at] = (damaged[at] as number) ^ 0xff;
    assert.ok(isDamagedMark(damaged, 0, mark));
  }
  const worse = mark.slice();
  for (let i = 0; i < 9; i++) worse[i * 3] = (worse[i * 3] as number) ^ 1;
  assert.not(isDamagedMark(worse, 0, mark));
});

test('the smallest batch of data in the same place is no damaged mark', () => {
  const mark = markAt(kernel, place).bytes;
  for (let index = 1; index < 300; index++) {
    const block = new Uint8Array(4096);
    const source = layOut([{ stream: index % 3, index, payload: new Uint8Array(0) }]);
    sealBatch(new BatchSealer(kernel, block), source, place);
    assert.not(isDamagedMark(block, 0, mark));
  }
});

test('a mark advances the chain, and its bytes follow from its place', () => {
  const first = markAt(kernel, place);
  assert.is.not(first.chain, place.chain);
  assert.is.not(Buffer.compare(first.bytes, markAt(kernel, { ...place, number: 13 }).bytes), 0);
  assert.equal(markAt(kernel, place), first);
});

test.run();
