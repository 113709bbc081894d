/** The meter tells a bad disk from a long queue, a long call and a starved process. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { limits } from '../../../../src/runtime/config/index.ts';
import { DiskMeter } from '../../../../src/runtime/io/index.ts';
import { type KeyValueStore, withTimedReads } from '../../../../src/storage/state/index.ts';

/** Its timers fire only in `pass`, however late that is. */
function meterOf(sample?: (folder: string) => Promise<void>) {
  const due: (() => void)[] = [];
  const after = (_: number, task: () => void) => ({ at: due.push(task), cancel: () => undefined });
  const meter = new DiskMeter({ after }, sample);
  const pass = (ms: number): void => {
    for (let left = ms; left > 0; left -= limits.diskTickMs) due.shift()?.();
  };
  return { meter, lane: meter.lane('reads'), pass, due };
}

test('one call that does not end is a hang, also while later calls end', () => {
  const { meter, lane, pass, due } = meterOf();
  const end = lane.begin();
  for (let ms = 0; ms < limits.hungCallMs; ms += limits.diskTickMs) {
    assert.is(meter.trouble, null);
    lane.begin()();
    pass(limits.diskTickMs);
  }
  assert.equal(meter.trouble, { state: 'hung', calls: 'reads' });
  end();
  pass(2 * limits.slowDiskMs);
  assert.is(meter.trouble?.state, 'slow', 'no call has shown a recovery');
  lane.begin()();
  assert.is(meter.trouble?.state, 'slow');
  pass(limits.slowDiskMs);
  assert.equal([meter.trouble, due.length], [null, 0]);
});

test('slow reads that nobody repeats are sampled, until the samples are fast', async () => {
  const samples: (() => void)[] = [];
  const { meter, pass } = meterOf(() => new Promise((resolve) => samples.push(resolve)));
  const end = meter.lane('reads', '/state').begin();
  pass(limits.hungCallMs);
  end();
  const sampleFor = async (ms: number, eachMs: number): Promise<void> => {
    for (let left = ms; left > 0; left -= eachMs) {
      pass(eachMs);
      for (const resolve of samples.splice(0)) resolve();
      await Promise.resolve();
    }
  };
  await sampleFor(2 * limits.untestedDiskMs, 2 * limits.slowCallMs);
  assert.is(meter.trouble?.state, 'slow');
  await sampleFor(2 * limits.slowDiskMs, limits.diskTickMs);
  assert.is(meter.trouble, null);
});

for (const [name, eachMs, isLong, state] of [
  ['a long queue that advances is sound', limits.diskTickMs, false, undefined],
  ['long calls are not slow', 2 * limits.slowCallMs, true, undefined],
  ['late calls in a row are slow', 2 * limits.slowCallMs, false, 'slow'],
] as const) {
  test(name, () => {
    const { meter, lane, pass } = meterOf();
    for (const [at, end] of Array.from({ length: 100 }, () => lane.begin(isLong)).entries()) {
      assert.is(meter.trouble?.state, at < limits.slowWrites ? undefined : state);
      pass(eachMs);
      end();
    }
  });
}

const never = () => new Promise<never>(() => undefined);
const iterate = () => ({ nextv: never, nextPacked: never, close: never });
const reads: Record<string, (store: KeyValueStore) => unknown> = {
  get: (store) => store.get(Buffer.of()),
  getMany: (store) => store.getMany([]),
  iterator: (store) => store.iterate({}).nextv(1),
  snapshot: (store) => store.snapshot().iterate({}).nextPacked?.(1),
};

for (const [name, read] of Object.entries(reads)) {
  test(`a hang of a state's ${name} is measured`, () => {
    const { meter, pass } = meterOf();
    const hung: Partial<KeyValueStore> = { get: never, getMany: never, iterate };
    hung.snapshot = () => ({ iterate, close: never });
    read(withTimedReads(hung as KeyValueStore, meter, '/state'));
    pass(limits.hungCallMs);
    assert.equal(meter.trouble, { state: 'hung', calls: 'reads of tables' });
  });
}

test.run();
