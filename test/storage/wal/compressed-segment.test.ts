/** A compressed history shows the same records, counts as much, and is never worse than gone. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { isThemisError, KiB, must } from '../../../src/runtime/base/index.ts';
import { type FileSystem, seededRandom } from '../../../src/runtime/io/index.ts';
import { loadKernel, portableKernel } from '../../../src/runtime/kernel/index.ts';
import { historySequence, LogReader, type LogWriter } from '../../../src/storage/wal/index.ts';
import { prepareFile } from '../../../src/storage/wal/preparation.ts';
import { logControlWords, logPhases, logWords } from '../../../src/storage/wal/ring.ts';
import { historyName } from '../../../src/storage/wal/segment-history.ts';
import { FaultyFileSystem, type MemoryFileSystem } from '../../doubles/index.ts';
import { testAddon } from '../../fixtures/addon.ts';
import { append, dir, folder, type NamedRecord, openLog, payloadOf } from './log-fixture.ts';

const { kernel } = loadKernel();
/** Two and a half frames. */
const segmentBytes = 160 * KiB;
const options = {
  kernel,
  segmentBytes,
  historyBytes: 4 * segmentBytes,
  spareSegments: 0,
  compression: true,
};
const control = new Int32Array(new SharedArrayBuffer(logControlWords * 4));
control[logWords.phase] = logPhases.running;

const pathOf = (sequence: number): string => `${dir}/log/${historyName(sequence)}`;

/** Appends three records to each segment, and retires all segments but the last. */
function fill(writer: LogWriter, first: number, last: number, payloadAt = payloadOf) {
  const records: NamedRecord[] = [];
  for (let index = 3 * first - 2; index <= 3 * last; index++) {
    records.push({ stream: 1, index, payload: payloadAt(1, index, 40 * KiB) });
    append(writer, records.slice(-1));
  }
  writer.truncate(1, 3 * last - 3);
  return records;
}

/** Does the work of the other thread. `meanwhile` runs before the log gets the result. */
function compress(writer: LogWriter, fs: FileSystem, meanwhile = () => {}): void {
  writer.rest(0);
  for (let lent = writer.lendPreparation(); lent !== null; lent = writer.lendPreparation()) {
    prepareFile(fs, { preparation: lent, control, isPaced: false });
    meanwhile();
    writer.preparationReturned(null);
  }
}

function read(
  fileSystem: FileSystem,
  limit: number,
  readKernel = kernel,
  into: NamedRecord[] = [],
) {
  const staging = new Uint8Array(64 * KiB);
  const deps = { fileSystem, directory: dir, kernel: readKernel, segmentBytes, staging };
  const reader = new LogReader({ ...deps, readsHistory: true }, segmentBytes);
  const keep = ({ stream, index, payload }: NamedRecord) =>
    into.push({ stream, index, payload: payload.slice() });
  try {
    while (reader.next(limit, keep));
    return into;
  } finally {
    reader.close();
  }
}

function areEqual(found: readonly NamedRecord[], written: readonly NamedRecord[]): boolean {
  const bytesOf = (all: readonly NamedRecord[]) => Buffer.concat(all.map((one) => one.payload));
  return found.length === written.length && bytesOf(found).equals(bytesOf(written));
}

/** The names of the history and of its copies, with whether each is shorter than half a segment. */
function historyOf(fs: MemoryFileSystem) {
  const names = fs.list(`${dir}/log`).filter((name) => name.includes('.old'));
  return names.map((name) => {
    const { bytes } = must(fs.stat(`${dir}/log/${name}`), 'it is listed');
    return `${historySequence(name) ?? name} ${2 * bytes < segmentBytes ? 'short' : 'plain'}`;
  });
}

function withHistory(overrides = {}, payloadAt = payloadOf) {
  const fs = folder();
  const { writer } = openLog(fs, { ...options, ...overrides });
  return { fs, writer, records: fill(writer, 1, 3, payloadAt) };
}

testAddon('the history is compressed, and read with and without the addon', () => {
  const { fs, writer, records } = withHistory();
  compress(writer, fs);
  assert.equal(historyOf(fs), ['1 short', '2 short']);
  for (const readKernel of [kernel, portableKernel]) {
    assert.ok(areEqual(read(fs, writer.position, readKernel), records), readKernel.name);
  }
});

testAddon('it stays plain on request, without Snappy, and if it is incompressible', () => {
  const random = seededRandom(1).stream('payloads');
  const noise = (_stream: number, _index: number, length: number) => {
    const payload = new Uint8Array(length);
    random.fill(payload);
    return payload;
  };
  const whole = (stream: number, index: number) => noise(stream, index, 47 * KiB);
  const logs = [{ compression: false }, { kernel: portableKernel }].map((one) => withHistory(one));
  for (const { fs, writer } of [...logs, withHistory({}, whole)]) {
    compress(writer, fs);
    assert.equal(historyOf(fs), ['1 plain', '2 plain']);
  }
});

testAddon('compressed segments count with their plain size, also after a restart', () => {
  const { fs, writer } = withHistory();
  fill(writer, 4, 7);
  compress(writer, fs);
  writer.close();
  fill(openLog(fs, options).writer, 8, 8);
  assert.equal(historyOf(fs), ['4 short', '5 short', '6 short', '7 plain']);
});

testAddon('a segment that is dropped while it is compressed does not return', () => {
  const { fs, writer } = withHistory();
  compress(writer, fs, () => {
    writer.dropHistory();
    assert.equal(historyOf(fs), []);
  });
  assert.equal(historyOf(fs), []);
});

testAddon('a flipped bit anywhere is refused or harmless', () => {
  const { fs, writer, records } = withHistory();
  compress(writer, fs);
  let refused = 0;
  for (let at = 0; at < must(fs.stat(pathOf(2)), 'it is kept').bytes; at += 211) {
    fs.flipBit(pathOf(2), at, at % 8);
    const found: NamedRecord[] = [];
    let expected = records;
    try {
      read(fs, writer.position, kernel, found);
    } catch (error) {
      if (!isThemisError(error, 'THEMIS_LOG_CORRUPT')) throw error;
      expected = records.slice(0, found.length);
      refused++;
    }
    assert.ok(areEqual(found, expected), `offset ${at}`);
    fs.flipBit(pathOf(2), at, at % 8);
  }
  assert.ok(refused > 0);
});

testAddon('a power cut at any call keeps every record, and the next open no copy', () => {
  const fs = folder();
  const random = seededRandom(2).stream('cuts');
  let check: ((call: number) => void) | null = null;
  const faulty = new FaultyFileSystem(fs, { onCall: ({ index }) => check?.(index) });
  const { writer } = openLog(faulty, options);
  const records = fill(writer, 1, 3);
  check = (call) => {
    const state = fs.crash({ random });
    assert.ok(areEqual(read(state, writer.position), records), `call ${call}`);
    openLog(state, options);
    assert.is(historyOf(state).length, 2, `call ${call}`);
  };
  compress(writer, faulty);
  fs.syncDirectory(`${dir}/log`);
  check(-1);
});

testAddon('a failure of the other thread leaves the segment plain, and the log running', () => {
  const { fs, writer, records } = withHistory();
  const failing = new FaultyFileSystem(fs, {
    onCall: ({ operation }) => {
      if (operation === 'sync') throw Object.assign(new Error('EIO'), { code: 'EIO' });
    },
  });
  compress(writer, failing);
  assert.equal(historyOf(fs), ['1 plain', '2 plain']);
  const more = fill(writer, 4, 4);
  assert.ok(areEqual(read(fs, writer.position), [...records, ...more]));
});

testAddon('beside small batches it stays plain until a rest, also that of a later run', () => {
  const { fs, writer } = withHistory();
  assert.is(writer.lendPreparation(), null);
  writer.close();
  compress(openLog(fs, options).writer, fs);
  assert.equal(historyOf(fs), ['1 short', '2 short']);
});

test.run();
