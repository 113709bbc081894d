/** Writes that a snapshot adds to a shard's version. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { LaterWrites } from '../../../../src/cluster/router/cuts/later-writes.ts';
import { ListCursor } from '../../../../src/store/scans/index.ts';

const empty = new ListCursor([], {});

test('every scan gets entries of its own', async () => {
  const [key, value] = [Buffer.from('a'), Buffer.from('1')];
  const later = LaterWrites.of([{ type: 'put', key, value }], { wallMs: () => 0 });
  for (let scan = 0; scan < 2; scan++) {
    const entries: unknown[][] = await later.overCursor(empty, {}).nextv(10);
    assert.equal(entries, [[key, value]]);
    entries[0]?.fill(undefined);
  }
});

test('a write expires at its time, and the value that it replaced stays hidden', async () => {
  const [key, value, old] = [Buffer.from('a'), Buffer.from('new'), Buffer.from('old')];
  let nowMs = 99;
  const later = LaterWrites.of([{ type: 'put', key, value, expiresMs: 100 }], {
    wallMs: () => nowMs,
  });
  const scan = () => later.overCursor(new ListCursor([[key, old]], {}), {}).nextv(10);
  assert.equal([later.over([key], [old]), await scan()], [[value], [[key, value, 100]]]);
  nowMs = 100;
  assert.equal([later.over([key], [old]), await scan()], [[undefined], []]);
});

test.run();
