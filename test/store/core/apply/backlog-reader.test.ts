/** Reads while the state lacks what the log has: pending first, then the log, then the state. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, must } from '../../../../src/runtime/base/index.ts';
import { ReadCache } from '../../../../src/storage/state/cache/read-cache.ts';
import {
  BacklogBuilder,
  type KeyValueStore,
  LiveSnapshots,
  PendingIndex,
  toUserKey,
} from '../../../../src/storage/state/index.ts';
import { encodeCurrent, valueKinds } from '../../../../src/storage/state/records/state-record.ts';
import { recoverLog } from '../../../../src/storage/wal/index.ts';
import { BacklogReader, findInLog } from '../../../../src/store/core/apply/backlog-reader.ts';
import type { MemoryFileSystem } from '../../../doubles/index.ts';
import { hasCode } from '../../../fixtures/failures.ts';
import { type Change, commandOf, writeCommandRecord } from '../../../storage/state/commands.ts';
import {
  append,
  dir,
  folder,
  kernel,
  openLog,
  optionsOf,
  segmentBytes,
} from '../../../storage/wal/log-fixture.ts';

const stream = 0;
const latest = 100;

function change(key: string, value: string | null): Change {
  return { key: Buffer.from(key), value: value === null ? null : Buffer.from(value) };
}

/** The state, where every key has the value `state`. */
const store = {
  getSync: recordOf,
  get: async (key) => recordOf(key),
  getMany: async (keys) => keys.map(recordOf),
} as Partial<KeyValueStore> as KeyValueStore;

function recordOf(stored: Uint8Array): Buffer {
  return Buffer.from(
    encodeCurrent(
      kernel,
      toUserKey(Buffer.from(stored)),
      1,
      Buffer.from('state'),
      valueKinds.inline,
    ),
  );
}

/** A log with these commands, one in each batch, of which the state has the first `applied`. */
function world(commands: readonly (readonly Change[])[], applied = 0) {
  const fs: MemoryFileSystem = folder();
  const { writer } = openLog(fs);
  for (const [i, changes] of commands.entries()) {
    append(writer, [{ stream, index: i + 1, payload: commandOf(changes) }]);
  }
  writer.close();
  const builder = new BacklogBuilder(stream, applied);
  const { tail } = recoverLog({
    ...optionsOf(fs),
    acceptLoss: false,
    onRecord: (record) => builder.add(record),
  });
  const limit = tail.sequence * segmentBytes + tail.offset;
  const log = { directory: dir, segmentBytes, limit };
  const around = { fileSystem: fs, kernel, staging: new Uint8Array(segmentBytes) };
  const memory = new Uint8Array(4096);
  const pending = new PendingIndex(memory);
  const state = { appliedIndex: applied };
  const failures: unknown[] = [];
  const backlog = must(builder.finish(), 'the state lacks a record');
  const find = (keys: readonly Uint8Array[]) => findInLog({ log, backlog, keys }, around);
  const findOne = (key: Uint8Array) => must(find([key])[0], 'one answer a key');
  const cache = new ReadCache(0);
  const reading = { store, cache, kernel, pending, memory, liveSnapshots: new LiveSnapshots() };
  const reader = new BacklogReader(reading, {
    data: backlog,
    isNeeded: () => state.appliedIndex < backlog.lastIndex,
    findSync: findOne,
    find: async (key) => structuredClone(findOne(key)),
    failed: (error) => failures.push(error),
  });
  /** The three ways to read one key; they must agree. */
  const read = async (name: string): Promise<string | undefined> => {
    const key = Buffer.from(name);
    const sync = reader.getSync(key, latest)?.toString();
    assert.is((await reader.get(key, latest))?.toString(), sync, name);
    assert.is((await reader.getMany([key], latest))[0]?.toString(), sync, name);
    return sync;
  };
  return { fs, reader, find, state, pending, memory, failures, read };
}

/** Counts the files that are opened from now on. */
function countOpens(fs: MemoryFileSystem): () => number {
  const { open } = fs;
  let count = 0;
  fs.open = (...call) => {
    count++;
    return open.apply(fs, call);
  };
  return () => count;
}

test('the newest of the log answers: values, deletions, and the last of one batch', async () => {
  const { read } = world([
    [change('a', '1'), change('b', '1')],
    [change('a', '2'), change('b', null)],
    [change('c', '1'), change('c', '2')],
  ]);
  assert.equal([await read('a'), await read('b'), await read('c')], ['2', undefined, '2']);
  assert.is(await read('elsewhere'), 'state');
});

test('many keys are found in one pass, each with its newest value', () => {
  const { find, fs } = world([
    [change('a', '1'), change('b', '1')],
    [change('a', '2'), change('c', '1')],
  ]);
  const names = ['a', 'elsewhere', 'c', 'b', 'a'];
  const opened = countOpens(fs);
  const found = find(names.map((name) => Buffer.from(name)));
  const text = found.map((one) => (one.kind === 'put' ? Buffer.from(one.value).toString() : null));
  assert.equal(text, ['2', null, '1', '1', '2']);
  assert.is(opened(), 2, 'each batch is read once');
});

test('what the state has already is asked of the state', async () => {
  const { read } = world([[change('a', '1')], [change('b', '1')]], 1);
  assert.equal([await read('a'), await read('b')], ['state', '1']);
});

test('a pending write is newer than all of the log', async () => {
  const { pending, memory, reader } = world([[change('a', '1')]]);
  const record = { index: 2, ballot: 1, stream };
  const [at] = writeCommandRecord(memory, 0, record, [change('a', 'pending')]);
  pending.add(at ?? -1, 2);
  assert.is(reader.getSync(Buffer.from('a'), latest)?.toString(), 'pending');
});

test('when all of it is applied the log is asked no more', async () => {
  const { state, read } = world([[change('a', '1')], [change('a', '2')]]);
  state.appliedIndex = 1;
  assert.is(await read('a'), '2');
  state.appliedIndex = 2;
  assert.is(await read('a'), 'state');
});

test('a key may be used again by its owner while the log is looked through', async () => {
  const { reader } = world([[change('a', '1')]]);
  const key = Buffer.from('a');
  const found = reader.get(key, latest);
  key.fill('x');
  assert.is((await found)?.toString(), '1');
});

test('a batch that rotted is an error of the read, told, and never another value', async () => {
  const { fs, reader, failures } = world([[change('a', '1')], [change('b', '1')]]);
  const [name] = fs.list(`${dir}/log`).filter((one) => one.endsWith('.wal'));
  const handle = fs.open(`${dir}/log/${name}`, { access: 'read-write' });
  handle.write(Uint8Array.of(0xaa), 0, 1, 2 * 4096 + 100);
  handle.close();
  const key = Buffer.from('a');
  assert.throws(() => reader.getSync(key, latest), hasCode('THEMIS_LOG_CORRUPT'));
  assert.is(await Promise.resolve(reader.get(key, latest)).catch(codeOf), 'THEMIS_LOG_CORRUPT');
  assert.is(await reader.getMany([key], latest).catch(codeOf), 'THEMIS_LOG_CORRUPT');
  assert.is(failures.length, 3);
  assert.is(reader.getSync(Buffer.from('b'), latest)?.toString(), '1');
});

test.run();
