/** The state's thread from its beginning to its end, on real LevelDBs. */
import { mkdirSync } from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, Deferred, KiB } from '../../../../src/runtime/base/index.ts';
import { nodeFileSystem, nodeTimers } from '../../../../src/runtime/io/index.ts';
import { portableKernel } from '../../../../src/runtime/kernel/index.ts';
import { workerUrls } from '../../../../src/runtime/pool/index.ts';
import { ResidentThread } from '../../../../src/runtime/pool/resident-thread.ts';
import { MetricsArena } from '../../../../src/runtime/telemetry/index.ts';
import {
  LiveSnapshots,
  levelStores,
  openLevelStore,
  StateControl,
} from '../../../../src/storage/state/index.ts';
import type { StateArgument } from '../../../../src/store/core/apply/run-state.ts';
import { StateClient } from '../../../../src/store/core/apply/state-client.ts';
import { StateThreadDriver } from '../../../../src/store/core/apply/state-thread-driver.ts';
import { stateDirectory } from '../../../../src/store/core/folder/state-copy.ts';
import { defineMetrics } from '../../../../src/store/core/metrics/metric-catalog.ts';
import { prepareState } from '../../../../src/store/core/recovery/state-prepare.ts';
import { stateListenerOf } from '../../../../src/store/core/shard/store.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { recordLength, writeCommandRecord } from '../../../storage/state/commands.ts';
import { folder, openLog } from '../../../storage/wal/log-fixture.ts';

const identity = {
  clusterId: new Uint8Array(16).fill(1),
  nodeId: new Uint8Array(16).fill(2),
};

/** A prepared state, and what its thread is started with: a log that holds nothing. */
async function prepared(directory: string, group = 0) {
  const fileSystem = nodeFileSystem();
  mkdirSync(`${directory}/log`, { recursive: true });
  const statePath = stateDirectory(directory);
  const { meta } = await prepareState(
    { directory, statePath, identity, damage: null, logStart: 0, snapshots: [] },
    { fileSystem, stores: levelStores(fileSystem), kernel: portableKernel },
  );
  const arena = new MetricsArena();
  defineMetrics(arena);
  const ring = new Uint8Array(new SharedArrayBuffer(64 * KiB));
  const control = new StateControl();
  const { tail } = openLog(folder()).recovered;
  const limit = { segmentBytes: 64 * KiB, tail: { ...tail, offset: 8192 } };
  const folders = { statePath, meta, stream: group, lastIndex: 0 };
  const log = { directory, ...limit, replayFrom: null, metrics: arena.layout() };
  const argument: StateArgument = {
    serve: group === 0 ? { kind: 'store', ...folders, ...log } : { kind: 'replica', ...folders },
    kernel: 'portable',
    ring,
    control: control.buffer,
    liveSnapshots: new LiveSnapshots().buffer,
  };
  return { argument, arena, ring, control, statePath };
}

async function startedThread(): Promise<ResidentThread> {
  const thread = new ResidentThread({ name: 'state', url: workerUrls.state });
  await thread.start(null);
  return thread;
}

async function servedBy(thread: ResidentThread, group = 0) {
  const state = await prepared(temporaryFolder(), group);
  const { control, argument } = state;
  control.reset(0, 0);
  const part = thread.part();
  const failure = new Deferred<unknown>();
  const listener = { ...stateListenerOf(() => undefined), failed: failure.resolve };
  const driver = new StateThreadDriver(part, control, nodeTimers(), listener);
  await part.request('open', argument);
  return {
    ...state,
    failed: failure.promise,
    client: new StateClient(control, driver, 0, listener),
  };
}

test('the thread applies what is committed, counts its batches, and ends when asked', async () => {
  const thread = await startedThread();
  const { arena, ring, statePath, client } = await servedBy(thread);
  const change = { key: Buffer.from('k'), value: Buffer.from('v') };
  writeCommandRecord(ring, 0, { index: 1, ballot: 1, stream: 0 }, [change]);
  client.commit(recordLength([change]) / 8, 1);
  await client.whenApplied(1);
  assert.is(await client.sync(), 1);
  assert.is(arena.read('themis_state_applied_batches_total').series[0]?.value, 1);
  await client.close();
  const store = await openLevelStore(statePath);
  assert.ok((await store.get(Buffer.from('k'))) !== undefined);
  await store.close();
  await thread.close();
});

test('a store and replicas share the thread; each has its own ring and closes alone', async () => {
  const thread = await startedThread();
  const states = await Promise.all([0, 1, 2].map((group) => servedBy(thread, group)));
  for (const [stream, { ring, client, statePath }] of states.entries()) {
    const change = { key: Buffer.from(`key ${stream}`), value: Buffer.from('v') };
    writeCommandRecord(ring, 0, { index: 1, ballot: 1, stream }, [change]);
    client.commit(recordLength([change]) / 8, 1);
    await client.whenApplied(1);
    await client.close();
    const store = await openLevelStore(statePath);
    const values = await store.getMany(states.map((_, at) => Buffer.from(`key ${at}`)));
    assert.equal(
      values.flatMap((value, at) => (value === undefined ? [] : [at])),
      [stream],
    );
    await store.close();
  }
  await thread.close();
});

test('a state that fails ends alone: another one of the thread goes on', async () => {
  const thread = await startedThread();
  const [broken, sound] = [await servedBy(thread, 1), await servedBy(thread)];
  // The record at the start of the ring is all zeros, which is no command.
  broken.client.commit(8, 1);
  assert.match(String(await broken.client.whenApplied(1).catch(codeOf)), /^THEMIS_/);
  assert.match(String(codeOf(await broken.failed)), /^THEMIS_/);
  const change = { key: Buffer.from('k'), value: Buffer.from('v') };
  writeCommandRecord(sound.ring, 0, { index: 1, ballot: 1, stream: 0 }, [change]);
  sound.client.commit(recordLength([change]) / 8, 1);
  await sound.client.whenApplied(1);
  await sound.client.close();
  await broken.client.close();
  await thread.close();
});

test('a state that cannot be opened is told by the start, with its code', async () => {
  const directory = temporaryFolder();
  const { argument } = await prepared(directory);
  const thread = await startedThread();
  const serve = { ...argument.serve, statePath: '/dev/null/state' };
  const code = await thread
    .part()
    .request('open', { ...argument, serve })
    .catch(codeOf);
  assert.match(String(code), /^(?:THEMIS|LEVEL)_/);
  await thread.close();
});

test.run();
