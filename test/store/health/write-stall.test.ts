/** A store whose writes do not commit is `failed`, although no check knows the cause. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { openClusterOn } from '../../../src/cluster/member/embedded/open-cluster.js';
import { MiB } from '../../../src/runtime/base/index.js';
import { limits, validateOptions } from '../../../src/runtime/config/index.js';
import { MemoryNetwork, seededRandom } from '../../../src/runtime/io/index.js';
import { loadKernel } from '../../../src/runtime/kernel/index.js';
import { createMemoryBackend } from '../../../src/store/core/backend/backend-memory.js';
import { openStoreOn } from '../../../src/store/core/plain/open-store.js';
import { WriteStall } from '../../../src/store/health/index.js';
import { HurriedWorld } from '../../cluster/member/embedded/hurried-world.js';
import { memoryTimers } from '../../doubles/index.js';
import { bytes, clusterOptions, newDisk } from '../../worlds/embedded.js';

const noticeMs = limits.writeStallMs + 2 * limits.healthPollMs;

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

function backendsIn({ clock }: HurriedWorld, defer: (task: () => void) => void) {
  const shared = { ...newDisk(), clock, timers: memoryTimers(clock), kernel: loadKernel(), defer };
  let seed = 0;
  return () => createMemoryBackend({ ...shared, random: seededRandom(seed++) });
}

async function plainWithHungLog(world: HurriedWorld, isBlocked: () => boolean) {
  const defer = (task: () => void): void =>
    void setImmediate(() => (isBlocked() ? defer(task) : task()));
  return openStoreOn(backendsIn(world, defer)(), validateOptions('/data', { segmentBytes: MiB }));
}

/** Heartbeats pass, so every node looks sound. */
async function replicasWithoutEntries(world: HurriedWorld, isBlocked: () => boolean) {
  const member = backendsIn(world, setImmediate);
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
  return openClusterOn({ own: member(), member, network }, clusterOptions());
}

for (const open of [plainWithHungLog, replicasWithoutEntries]) {
  test(`${open.name} is failed at the first question, and healthy after a commit`, async () => {
    const world = new HurriedWorld();
    let isBlocked = false;
    const store = await open(world, () => isBlocked);
    try {
      await store.put(bytes('key'), bytes('first'));
      await world.idle(noticeMs);
      assert.is(store.health().verdict, 'healthy');
      isBlocked = true;
      const written = store.put(bytes('key'), bytes('blocked'));
      await world.idle(noticeMs);
      const { verdict, sentence } = store.health();
      isBlocked = false;
      await written;
      assert.is(verdict, 'failed');
      assert.match(sentence, /none commits|Shard 1 cannot be written/);
      assert.is(store.health().verdict, 'healthy');
    } finally {
      await store.close();
      world.end();
    }
  });
}

test('a plain store names a log whose writes end late', async () => {
  const world = new HurriedWorld();
  let isBlocked = false;
  const store = await plainWithHungLog(world, () => isBlocked);
  try {
    for (let puts = 0; puts < limits.slowWrites; puts++) {
      assert.not.match(store.health().caveats.join(), 'its disk');
      isBlocked = true;
      const written = store.put(bytes('key'), bytes('late'));
      await world.idle(3 * limits.slowCallMs);
      isBlocked = false;
      await written;
    }
    assert.match(store.health().caveats.join(), 'its disk is slow: writes of the log end late');
    assert.match(store.health().sentence, 'Healthy, but its disk is slow');
  } finally {
    await store.close();
    world.end();
  }
});

test.run();
