/** A store whose writes do not commit is `failed`, although no check knows the cause. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { MiB } from '../../../src/runtime/base/index.ts';
import { limits, validateOptions } from '../../../src/runtime/config/index.ts';
import { keepProcessAlive, MemoryNetwork } from '../../../src/runtime/io/index.ts';
import { loadKernel } from '../../../src/runtime/kernel/index.ts';
import { createMemoryBackend } from '../../../src/store/core/backend/backend-memory.ts';
import { openStoreOn } from '../../../src/store/core/plain/open-store.ts';
import { WriteStall } from '../../../src/store/health/index.ts';
import { pass, virtualRuntime } from '../../fixtures/virtual-runtime.ts';
import {
  backendOnDisk,
  bytes,
  clusterOptions,
  newDisk,
  openOnBackends,
} from '../../worlds/embedded.ts';

const noticeMs = limits.writeStallMs + 2 * limits.healthPollMs;

test.after(keepProcessAlive());

test('only waiting without any commit is a stall', () => {
  const stall = new WriteStall();
  const samples = [
    { committed: 1, isWaiting: false, isStalled: false },
    { committed: 1, isWaiting: false, isStalled: false },
    { committed: 1, isWaiting: true, isStalled: false },
    { committed: 2, isWaiting: true, isStalled: false },
    { committed: 2, isWaiting: true, isStalled: true },
    { committed: 3, isWaiting: true, isStalled: false },
    { committed: 3, isWaiting: false, isStalled: false },
  ];
  for (const [at, { committed, isWaiting, isStalled }] of samples.entries()) {
    assert.is(stall.sample(committed, isWaiting, at * limits.writeStallMs), isStalled, `at ${at}`);
  }
});

async function plainWithHungLog(isBlocked: () => boolean) {
  const defer = (task: () => void): void =>
    void setImmediate(() => (isBlocked() ? defer(task) : task()));
  const backend = createMemoryBackend({
    ...newDisk(),
    ...virtualRuntime(),
    kernel: loadKernel(),
    defer,
  });
  return openStoreOn(backend, validateOptions('/data', { segmentBytes: MiB }));
}

/** Heartbeats pass, so every node looks sound. */
async function replicasWithoutEntries(isBlocked: () => boolean) {
  const disk = newDisk();
  const member = () => backendOnDisk(disk, disk.fileSystem, false);
  const network = new MemoryNetwork({ defer: setImmediate });
  const connect = network.connect.bind(network);
  network.connect = (node) => {
    const transport = connect(node);
    const send = transport.send.bind(transport);
    transport.send = (to, packet, isUrgent) => {
      if (!isBlocked() || !Buffer.from(packet).includes('blocked')) send(to, packet, isUrgent);
    };
    return transport;
  };
  return openOnBackends(member, clusterOptions(), network);
}

for (const open of [plainWithHungLog, replicasWithoutEntries]) {
  test(`${open.name} is failed at the first question, and healthy after a commit`, async () => {
    let isBlocked = false;
    const store = await open(() => isBlocked);
    try {
      await store.put(bytes('key'), bytes('first'));
      await pass(noticeMs);
      assert.is(store.health().verdict, 'healthy');
      isBlocked = true;
      const written = store.put(bytes('key'), bytes('blocked'));
      await pass(noticeMs);
      const { verdict, sentence } = store.health();
      isBlocked = false;
      await written;
      assert.is(verdict, 'failed');
      assert.match(sentence, /none commits|Shard 1 cannot be written/);
      assert.is(store.health().verdict, 'healthy');
    } finally {
      await store.close();
    }
  });
}

test('a plain store names a log whose writes end late', async () => {
  let isBlocked = false;
  const store = await plainWithHungLog(() => isBlocked);
  try {
    for (let puts = 0; puts < limits.slowWrites; puts++) {
      assert.not.match(store.health().caveats.join(), 'its disk');
      isBlocked = true;
      const written = store.put(bytes('key'), bytes('late'));
      await pass(3 * limits.slowCallMs);
      isBlocked = false;
      await written;
    }
    assert.match(store.health().caveats.join(), 'its disk is slow: writes of the log end late');
    assert.match(store.health().sentence, 'Healthy, but its disk is slow');
  } finally {
    await store.close();
  }
});

test.run();
