/** Files for the log, made elsewhere: whole, or left for another time, or a typed error. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { createThrottle, setThrottle } from '../../../src/runtime/background/thread-throttle.ts';
import { isThemisError, MiB } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import {
  makeBallast,
  type Preparation,
  prepareFile,
} from '../../../src/storage/wal/preparation.ts';
import { logControlWords, logPhases, logWords } from '../../../src/storage/wal/ring.ts';
import { SegmentPreallocator } from '../../../src/storage/wal/segment-preallocator.ts';
import { FaultyFileSystem } from '../../doubles/index.ts';
import { dir, folder } from './log-fixture.ts';

const spare: Preparation = { kind: 'spare', directory: dir, segmentBytes: 2 * MiB, number: 4 };
const ballastPath = `${dir}/ballast`;
const ballast: Preparation = { kind: 'ballast', path: ballastPath, bytes: 3 * MiB + 4096 };

function controlOf(phase: number): Int32Array {
  const control = new Int32Array(new SharedArrayBuffer(logControlWords * 4));
  control[logWords.phase] = phase;
  return control;
}

const running = controlOf(logPhases.running);

test('the spare that is asked for is zero and durable under its name', () => {
  const fs = folder();
  prepareFile(fs, { preparation: spare, control: running, isPaced: false });
  const state = fs.crash('drop-unsynced');
  const maker = new SegmentPreallocator({
    fileSystem: state,
    directory: dir,
    segmentBytes: 2 * MiB,
  });
  assert.equal(maker.numbers('zero'), [4]);
  const bytes = state.bytesOf(maker.path(4, 'zero'));
  assert.ok(bytes.length === 2 * MiB && bytes.every((byte) => byte === 0));
});

test('a spare is filled with rests between the pieces, which a log in a hurry ends', () => {
  const hurried = controlOf(logPhases.running);
  hurried[logWords.hurry] = 1;
  const cases = [
    { control: running, isPaced: false, rests: [] },
    { control: running, isPaced: true, rests: ['timed-out'] },
    { control: hurried, isPaced: true, rests: [] },
  ];
  const { wait } = Atomics;
  for (const { control, isPaced, rests } of cases) {
    const seen = new Set<string>();
    Atomics.wait = (words: Int32Array | BigInt64Array, at: number, value: never, ms?: number) => {
      const ended = wait(words as Int32Array, at, value, ms);
      seen.add(ended);
      return ended;
    };
    const fs = folder();
    const throttle = createThrottle();
    setThrottle(throttle, isPaced ? 1 / 2 : 1);
    // Each piece takes a whole step.
    let nowMs = 0;
    performance.now = () => (nowMs += 2 * limits.backgroundStepMs);
    try {
      prepareFile(fs, { preparation: spare, control, isPaced, throttle });
    } finally {
      Reflect.deleteProperty(performance, 'now');
      Atomics.wait = wait;
    }
    assert.equal([...seen], rests);
    const maker = new SegmentPreallocator({
      fileSystem: fs,
      directory: dir,
      segmentBytes: 2 * MiB,
    });
    assert.is(fs.stat(maker.path(4, 'zero'))?.bytes, 2 * MiB);
  }
});

test('when the log has ended the work is left undone', () => {
  for (const phase of [logPhases.failed, logPhases.stopped]) {
    const fs = folder();
    prepareFile(fs, { preparation: spare, control: controlOf(phase), isPaced: false });
    assert.equal(fs.list(dir), []);
  }
});

test('the ballast has its size, or is not there', () => {
  const fs = folder();
  prepareFile(fs, { preparation: ballast, control: running, isPaced: false });
  assert.is(fs.stat(ballastPath)?.bytes, 3 * MiB + 4096);
  const faulty = new FaultyFileSystem(folder());
  faulty.inject({ operation: 'write', nth: 2, error: 'ENOSPC' });
  makeBallast(faulty, ballastPath, 3 * MiB);
  assert.is(faulty.stat(ballastPath), null);
});

test('no space for a spare and an error of the disk are told apart', () => {
  const met = (error: 'ENOSPC' | 'EIO', preparation: Preparation): unknown => {
    const faulty = new FaultyFileSystem(folder());
    faulty.inject({ operation: 'write', error });
    try {
      prepareFile(faulty, { preparation, control: running, isPaced: false });
      return 'made';
    } catch (thrown) {
      return isThemisError(thrown) ? thrown.code : thrown;
    }
  };
  assert.is(met('ENOSPC', spare), 'THEMIS_DISK_FULL');
  assert.is(met('EIO', spare), 'THEMIS_IO');
  assert.is(met('EIO', ballast), 'THEMIS_IO');
});

test.run();
