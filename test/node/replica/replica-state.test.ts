/** The state of a replica: opened, applied to from a ring, and there after it was closed. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { seededRandom } from '../../../src/io/index.js';
import { loadKernel } from '../../../src/kernel/index.js';
import { openReplicaState, prepareReplicaState } from '../../../src/node/replica/replica-state.js';
import { toStoredKey } from '../../../src/state/state-key.js';
import { createMemoryBackend } from '../../../src/store/backend/backend-memory.js';
import {
  RingWriter,
  recordHeaderBytes,
  recordKinds,
  writeRecordHeader,
} from '../../../src/wal/index.js';
import { ManualClock, memoryTimers } from '../../doubles/index.js';
import { newDisk } from '../../engine/cluster-world.js';
import { commandOf } from '../../state/commands.js';

const identity = { clusterId: new Uint8Array(16).fill(1), nodeId: new Uint8Array(16).fill(2) };

test('commands of the ring are applied, and are there when it is opened again', async () => {
  const disk = newDisk();
  const clock = new ManualClock();
  const backend = createMemoryBackend({
    ...disk,
    clock,
    timers: memoryTimers(clock),
    random: seededRandom(1),
    kernel: loadKernel(),
  });
  disk.fileSystem.makeDirectory('/s');
  const setting = { directory: '/s', kernel: undefined, identity };
  const prepared = await prepareReplicaState(backend, setting, 0);
  assert.is(prepared.prepared.meta.appliedIndex, 0);
  const state = await openReplicaState(backend, prepared, 6, 64 * 1024);
  const ring = new RingWriter(state.ring);
  for (let index = 1; index <= 3; index++) {
    const value = Buffer.from(`${index}`);
    const command = commandOf([{ key: Buffer.from('k'), value }]);
    const offset = ring.reserve(command.length);
    state.ring.set(command, offset + recordHeaderBytes);
    const kind = recordKinds.command;
    const header = { length: command.length, kind, stream: 6, index, ballot: 9 };
    writeRecordHeader(new DataView(state.ring.buffer), offset, header);
    ring.advance(command.length);
  }
  state.client.commit(ring.head, 3);
  await state.client.whenApplied(3);
  assert.ok((await state.store.get(toStoredKey(Buffer.from('k')))) !== undefined);
  await state.close();
  const again = await prepareReplicaState(backend, setting, 0);
  assert.is(again.prepared.meta.appliedIndex, 3);
});

test.run();
