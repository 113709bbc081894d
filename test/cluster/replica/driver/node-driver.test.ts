/** Three nodes in memory: quorum syncs, full disks and rings, read indexes, and stopping. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Outbox } from '../../../../src/cluster/replica/driver/node-driver.ts';
import { decodePacket, type Envelope } from '../../../../src/protocols/consensus/index.ts';
import { KiB } from '../../../../src/runtime/base/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import { portableKernel as kernel } from '../../../../src/runtime/kernel/index.ts';
import { command, World } from '../../../api/database/replica-world.ts';
import { FaultyFileSystem } from '../../../doubles/index.ts';

test('nothing is committed before a quorum has it durable', async () => {
  const world = new World();
  world.startAll();
  const leader = await world.elect();
  const others = [1, 2, 3].filter((n) => n !== leader.node.self.node);
  for (const n of others) world.kill(n);
  leader.node.propose(0, [command('alone')]);
  await world.pass(200);
  assert.equal(leader.listeners.get(0)?.commands, []);
  world.start({ node: others[0] as number, incarnation: 1 });
  await world.until(() => leader.listeners.get(0)?.commands.length === 1, 'a second node has it');
});

test('a leader with one follower commits at its answer, without waiting for a timer', async () => {
  const world = new World();
  world.startAll();
  const { node, listeners } = await world.elect();
  world.kill(node.self.node === 1 ? 2 : 1);
  for (let count = 1; count <= 5; count++) {
    node.propose(0, [command(`${count}`)]);
    await world.pass(5);
    assert.is(listeners.get(0)?.commands.length, count);
  }
});

test('a leader whose followers are silent does not blame its own log', async () => {
  const world = new World();
  world.startAll();
  const { node } = await world.elect();
  for (const n of [1, 2, 3]) if (n !== node.self.node) world.kill(n);
  const before = node.durableRecords(0) ?? 0;
  node.propose(0, [command('unanswered')]);
  await world.pass(limits.restingHeartbeatMs);
  assert.ok((node.durableRecords(0) ?? 0) > before);
});

test('a node alone whose disk was full leads again when there is space', async () => {
  const world = new World({ nodes: 1 });
  const disk = new FaultyFileSystem(world.fileSystem(1));
  const { node, driver } = world.start({ node: 1, incarnation: 1 }, disk);
  await world.elect();
  disk.inject({ operation: 'write', path: 'spare-', error: 'ENOSPC', sticky: true });
  for (let i = 0; world.leader() !== null; i++) {
    assert.ok(i < 100, 'its disk is full at last');
    if (node.replica(0)?.canPropose === true) node.propose(0, [command('x'.repeat(20_000))]);
    await world.pass(10);
  }
  disk.heal();
  driver.background();
  await world.elect();
});

test('a ring that is too small for what is proposed at once loses nothing', async () => {
  const world = new World({ ringBytes: 16 * KiB });
  world.startAll();
  const { node } = await world.elect();
  for (let i = 0; i < 20; i++) node.propose(0, [command(`${i}:${'x'.repeat(4_000)}`)]);
  const all = (): boolean => [1, 2, 3].every((n) => world.commandsOf(n).length === 20);
  await world.until(all, 'everybody has the commands');
});

test('a read index is what was committed, and is refused by who does not lead', async () => {
  const world = new World();
  world.startAll();
  const { node, listeners } = await world.elect();
  node.propose(0, [command('seen')]);
  await world.until(() => listeners.get(0)?.commands.length === 1, 'it is committed');
  const results: unknown[] = [];
  for (const n of [1, 2, 3]) {
    const asked = world.node(n).node.readIndex(0);
    asked.then(
      (index) => results.push(index),
      (error: { code: string }) => results.push(error.code),
    );
  }
  await world.until(() => results.length === 3, 'all answered');
  assert.equal(results.sort(), [2, 'THEMIS_NOT_LEADER', 'THEMIS_NOT_LEADER']);
});

test('a stopped node answers everybody, and sends nothing any more', async () => {
  const world = new World();
  world.startAll();
  const { node } = await world.elect();
  const asked = node.readIndex(0);
  node.stop();
  const error: { code?: string } = await asked.catch((caught) => caught);
  assert.is(error.code, 'THEMIS_NOT_LEADER');
  assert.throws(() => node.propose(0, [command('x')]));
  world.running.delete(node.self.node);
  await world.elect();
});

const clusterId = new Uint8Array(16).fill(3);

function envelope(to: number, sequence: number): Envelope {
  const heard = [1];
  const message = { type: 'heartbeat', boot: 1, sequence, echo: 0, heard, fit: true } as const;
  return { from: { node: 1, incarnation: 1 }, to, toIncarnation: 0, message };
}

test('messages of a turn are packed by receiver, in order; after the end nothing is sent', () => {
  const sent: [number, number[]][] = [];
  const tasks: (() => void)[] = [];
  const outbox = new Outbox({
    transport: {
      send: (to, packet) => {
        const sequences = decodePacket(packet, clusterId, kernel).map(({ message }) =>
          message.type === 'heartbeat' ? message.sequence : -1,
        );
        sent.push([to, sequences]);
      },
      receiver: () => undefined,
      close: () => undefined,
    },
    clusterId,
    kernel,
    endOfTurn: (task) => tasks.push(task),
  });
  outbox.add(2, [envelope(2, 1)]);
  outbox.add(3, [envelope(3, 2)]);
  outbox.add(2, [envelope(2, 3), envelope(2, 4)]);
  outbox.add(2, []);
  assert.equal(sent, []);
  assert.is(tasks.length, 1);
  tasks.shift()?.();
  assert.equal(sent, [
    [2, [1, 3, 4]],
    [3, [2]],
  ]);
  outbox.add(2, [envelope(2, 5)]);
  outbox.close();
  outbox.add(2, [envelope(2, 6)]);
  tasks.shift()?.();
  assert.is(sent.length, 2);
});

test.run();
