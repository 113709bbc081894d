/** Retired segments stay for the newest bytes of the log, however it is truncated. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { KiB, MiB } from '../../../src/runtime/base/index.ts';
import { seededRandom } from '../../../src/runtime/io/index.ts';
import {
  historySequence,
  type LogWriter,
  segmentName,
  segmentSequence,
} from '../../../src/storage/wal/index.ts';
import { FaultyFileSystem, type MemoryFileSystem } from '../../doubles/index.ts';
import {
  append,
  dir,
  folder,
  namesOf,
  openLog,
  recover,
  run,
  segmentBytes,
} from './log-fixture.ts';

const keptSegments = 5;
const options = { historyBytes: keptSegments * segmentBytes };

function filesOf(fs: MemoryFileSystem) {
  const names = fs.list(`${dir}/log`);
  const retired = names.flatMap((name) => historySequence(name) ?? []);
  return { retired, live: names.flatMap((name) => segmentSequence(name) ?? []) };
}

/** Record n fills segment n. */
function fill(writer: LogWriter, first: number, last = first): void {
  for (let index = first; index <= last; index++) append(writer, run(1, index, [40 * KiB]));
}

function withHistory(capacityBytes?: number) {
  const fs = folder(capacityBytes);
  const { writer } = openLog(fs, options);
  fill(writer, 1, 8);
  writer.truncate(1, 6);
  return { fs, writer };
}

for (const seed of [1, 2, 3]) {
  test(`only the newest bytes stay, through truncations and restarts, seed ${seed}`, () => {
    const fs = folder();
    const random = seededRandom(seed).stream('history');
    let { writer } = openLog(fs, options);
    for (let index = 1; index <= 80; index++) {
      fill(writer, index);
      if (random.below(4) === 0) writer.truncate(1, Math.max(0, index - random.below(3)));
      if (random.below(10) === 0) writer = openLog(fs, options).writer;
      const { retired, live } = filesOf(fs);
      const first = Math.min(Math.max(1, index - keptSegments), ...live);
      const expected = Array.from({ length: index - first + 1 }, (_, at) => first + at);
      assert.equal([...retired, ...live], expected, `after record ${index}`);
    }
  });
}

test('the history is dropped on request, and when space is short', () => {
  const asked = withHistory();
  assert.equal(filesOf(asked.fs), { retired: [3, 4, 5, 6], live: [7, 8] });
  asked.writer.dropHistory();
  assert.equal(filesOf(asked.fs.crash('drop-unsynced')), { retired: [], live: [7, 8] });
  const { fs, writer } = withHistory(4 * MiB);
  const other = fs.open('/other', { access: 'read-write', create: true });
  const bytes = fs.space(dir).freeBytes - 64 * KiB;
  other.write(new Uint8Array(bytes).fill(1), 0, bytes, 0);
  writer.reclaimSpace();
  assert.equal(filesOf(fs).retired, []);
});

test('a log that is cut or begins anew has no history', () => {
  const cut = withHistory().fs;
  cut.flipBit(`${dir}/log/${segmentName(7)}`, 20 * KiB, 0);
  recover(cut, { ...options, acceptLoss: true });
  assert.equal(filesOf(cut), { retired: [], live: [7] });
  const lost = withHistory().fs;
  for (const sequence of [7, 8]) lost.unlink(`${dir}/log/${segmentName(sequence)}`);
  recover(lost, { ...options, acceptLoss: true });
  assert.equal(filesOf(lost), { retired: [], live: [1] });
});

test('a power cut while the history moves on keeps the log and the newest bytes', () => {
  const { fs } = withHistory();
  const random = seededRandom(4).stream('cuts');
  let durable = 8;
  const faulty = new FaultyFileSystem(fs, {
    onCall: ({ index }) => {
      const state = fs.crash({ random });
      const { found, recovered } = recover(state, options);
      assert.equal(recovered.damages, [], `call ${index}`);
      assert.ok(namesOf(found).includes(`1/${durable}`), `call ${index}`);
      const { retired, live } = filesOf(state);
      const kept = new Set([...retired, ...live]);
      for (let back = 0; back < keptSegments; back++) assert.ok(kept.has(durable - back));
    },
  });
  const { writer } = openLog(faulty, options);
  for (; durable < 12; durable++) {
    fill(writer, durable + 1);
    writer.truncate(1, durable - 1);
    while (writer.prepareSpare());
  }
});

test.run();
