/** The loop: batches and their caps, the end of the ring, a full disk, and failure. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { isThemisError } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { spaceLevels } from '../../../src/storage/wal/index.ts';
import { recordHeaderBytes } from '../../../src/storage/wal/record.ts';
import { logPhases } from '../../../src/storage/wal/ring.ts';
import { FaultyFileSystem } from '../../doubles/index.ts';
import * as fc from '../../fixtures/properties.ts';
import { assertContents, folder, namesOf, recover } from './log-fixture.ts';
import { LoopUnderTest } from './loop-fixture.ts';

function names(count: number): string[] {
  return Array.from({ length: count }, (_, i) => `1/${i + 1}`);
}

test('a batch ends at the bytes that one may have; a longer record has one of its own', () => {
  const it = new LoopUnderTest(folder(), { staging: new Uint8Array(8192) });
  const most = it.writer.batchBytesMax;
  it.putAll(
    most / 2 - recordHeaderBytes,
    most / 2 - recordHeaderBytes,
    8,
    most - recordHeaderBytes,
  );
  it.publish();
  it.drain();
  assert.equal(it.batches, [2, 1, 1]);
});

test('a batch ends at the records that one may have', () => {
  const count = limits.batchRecordsMax + 10;
  const it = new LoopUnderTest(folder(), {
    ringBytes: 1 << 20,
    segmentBytes: 1 << 20,
    staging: new Uint8Array(1 << 20),
  });
  // Behind it the segment has room for all others.
  it.putAll(300_000);
  it.publish();
  it.drain();
  for (let i = 0; i < count; i++) it.putAll(0);
  it.publish();
  it.drain();
  assert.equal(it.batches, [1, limits.batchRecordsMax, 10]);
});

test('whatever is published in whatever steps, across the end of the ring, is there', async () => {
  const lengths = fc.array(fc.nat(900), { minLength: 1, maxLength: 60 });
  await fc.assert(
    fc.property(lengths, fc.integer({ min: 1, max: 5 }), (sizes, step) => {
      const fs = folder();
      const it = new LoopUnderTest(fs, { ringBytes: 4096 });
      for (const [i, bytes] of sizes.entries()) {
        if (!it.put(bytes)) {
          it.publish();
          it.drain();
          it.putAll(bytes);
        }
        if (i % step === 0) {
          it.publish();
          it.loop.step();
        }
      }
      it.publish();
      it.drain();
      assert.is(it.durable, it.ring.head);
      const { found } = recover(fs.crash('drop-unsynced'));
      assert.equal(namesOf(found), names(sizes.length));
      assert.equal(
        found.map(({ payload }) => payload.length),
        sizes,
      );
      assertContents(found);
    }),
    { numRuns: 60 },
  );
});

test('on a full disk what was published waits until there is space', () => {
  const fs = folder();
  const faulty = new FaultyFileSystem(fs);
  const it = new LoopUnderTest(faulty, { ringBytes: 1 << 17 });
  faulty.inject({ operation: 'write', path: 'spare-', error: 'ENOSPC', sticky: true });
  it.putAll(30_000, 30_000, 30_000);
  it.publish();
  it.loop.step();
  const durable = it.durable;
  for (let attempt = 0; attempt < 2; attempt++) {
    const result = it.loop.step();
    assert.is(result.kind === 'blocked' && result.failure.code, 'THEMIS_DISK_FULL');
  }
  assert.equal([it.durable, it.loop.waiting], [durable, true]);
  assert.is(it.word('phase'), logPhases.running);
  faulty.heal();
  it.drain();
  assert.is(it.durable, it.ring.head);
  assert.equal(namesOf(recover(fs.crash('drop-unsynced')).found), names(3));
});

test('after a failure nothing more is published as durable, and whoever waits is woken', () => {
  const fs = folder();
  const faulty = new FaultyFileSystem(fs);
  const it = new LoopUnderTest(faulty);
  it.putAll(100);
  it.publish();
  it.drain();
  const { durable } = it;
  const signal = it.word('signal');
  faulty.inject({ operation: 'write', error: 'EIO' });
  it.putAll(100);
  it.publish();
  for (let attempt = 0; attempt < 2; attempt++) {
    let thrown: unknown = null;
    try {
      it.loop.step();
    } catch (error) {
      thrown = error;
    }
    assert.ok(isThemisError(thrown, 'THEMIS_LOG_FAILED'));
  }
  assert.equal([it.durable, it.word('phase')], [durable, logPhases.failed]);
  assert.is.not(it.word('signal'), signal);
});

test('a log that fails while it refuses records has failed, and refuses none', () => {
  const it = new LoopUnderTest(folder());
  it.loop.refuse(spaceLevels.deletesOnly);
  it.loop.fail();
  assert.equal([it.word('phase'), it.word('refusal')], [logPhases.failed, 0]);
});

test.run();
