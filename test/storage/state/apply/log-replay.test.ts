/** Replay of the log into the state: bounded steps, and damaged batches. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf } from '../../../../src/runtime/base/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import { Applier } from '../../../../src/storage/state/apply/applier.ts';
import { LiveSnapshots, LogReplay } from '../../../../src/storage/state/index.ts';
import { stateFormat } from '../../../../src/storage/state/records/state-record.ts';
import { LogReader } from '../../../../src/storage/wal/index.ts';
import { type MemoryFileSystem, MemoryStores } from '../../../doubles/index.ts';
import { append, dir, folder, kernel, openLog } from '../../wal/log-fixture.ts';
import { commandOf } from '../commands.ts';

const stream = 3;
const segmentBytes = 1 << 20;
const options = { segmentBytes, staging: new Uint8Array(segmentBytes) };

function commandAt(index: number, valueBytes: number): Uint8Array {
  const value = Buffer.alloc(valueBytes, `${index}`);
  return commandOf([{ key: Buffer.from(`k${index}`), value }]);
}

/** Writes commands 1 to `count`, some to a batch, with records of another stream between. */
function fill(fs: MemoryFileSystem, count: number, valueBytes: number): number {
  const { writer } = openLog(fs, options);
  for (let index = 1; index <= count; index += 2) {
    const records = [index, index + 1].map((own) => ({
      stream,
      index: own,
      payload: commandAt(own, valueBytes),
    }));
    const other = { stream: 9, index: (index + 1) / 2, payload: new Uint8Array(20) };
    append(writer, [...records, other]);
  }
  const end = writer.position;
  writer.close();
  return end;
}

async function world(appliedIndex: number, count: number, valueBytes = 100) {
  const fs = folder();
  const limit = fill(fs, count, valueBytes);
  const store = await new MemoryStores().open('/state');
  const meta = {
    format: stateFormat,
    clusterId: new Uint8Array(16),
    appliedIndex,
    appliedBallot: 1,
  };
  const liveSnapshots = new LiveSnapshots();
  let batches = 0;
  const applied = () => {
    batches++;
  };
  const applier = new Applier({ store, kernel, liveSnapshots, meta, stream, applied });
  const reader = new LogReader(
    { fileSystem: fs, directory: dir, kernel, segmentBytes, staging: options.staging },
    segmentBytes,
  );
  const replay = new LogReplay({ reader, applier, stream, limit });
  const has = async (index: number) => (await store.get(Buffer.from(`k${index}`))) !== undefined;
  return { fs, store, applier, replay, has, batches: () => batches };
}

async function finish(replay: LogReplay): Promise<number> {
  let steps = 1;
  while (await replay.step()) steps++;
  replay.close();
  return steps;
}

test('a step is bounded: a long log takes several', async () => {
  const valueBytes = 200_000;
  const { applier, replay } = await world(0, 60, valueBytes);
  const indexes: number[] = [];
  while (await replay.step()) indexes.push(applier.appliedIndex);
  assert.is(applier.appliedIndex, 60);
  const most = limits.applyBytesMax / valueBytes + 3;
  assert.ok(indexes.length >= 2);
  for (const [i, index] of indexes.entries()) {
    assert.ok(index - (indexes[i - 1] ?? 0) <= most, `step to ${index}`);
  }
  replay.close();
});

test('a batch that rotted since the log was checked is told, not passed over', async () => {
  const { fs, applier, replay } = await world(0, 20);
  const [name] = fs.list(`${dir}/log`).filter((one) => one.endsWith('.wal'));
  const handle = fs.open(`${dir}/log/${name}`, { access: 'read-write' });
  handle.write(Uint8Array.of(0xaa), 0, 1, 2 * 4096 + 4096 + 200);
  handle.close();
  const error = await finish(replay).catch(codeOf);
  assert.is(error, 'THEMIS_LOG_CORRUPT');
  assert.ok(applier.appliedIndex < 20);
});

test.run();
