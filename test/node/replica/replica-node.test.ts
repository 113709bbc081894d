/** The driver of a node: three of them over memory twins elect, replicate, restart and take over. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { KiB } from '../../../src/base/index.js';
import { FaultyFileSystem } from '../../doubles/index.js';
import { command, World } from '../../engine/replica-world.js';

test('three nodes elect a leader, and what it proposes reaches all of them in order', async () => {
  const world = new World();
  world.startAll();
  const { node } = await world.elect();
  assert.is(node.propose(0, [command('a'), command('b')]), 2, 'behind the first entry of a leader');
  node.propose(0, [command('c')]);
  const all = (): boolean => [1, 2, 3].every((n) => world.commandsOf(n).length === 3);
  await world.until(all, 'everybody has the commands');
  for (const n of [1, 2, 3]) assert.equal(world.commandsOf(n), ['a', 'b', 'c']);
});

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

test('the leader is lost: another one leads, and has what was committed', async () => {
  const world = new World();
  world.startAll();
  const first = await world.elect();
  first.node.propose(0, [command('kept')]);
  await world.until(() => first.listeners.get(0)?.commands.length === 1, 'it is committed');
  const gone = first.node.self.node;
  world.kill(gone);
  const second = await world.elect();
  second.node.propose(0, [command('next')]);
  await world.until(() => second.listeners.get(0)?.commands.length === 2, 'the new leader commits');
  world.start({ node: gone, incarnation: 1 });
  await world.until(() => world.commandsOf(gone).length === 2, 'the restarted node caught up');
  assert.equal(world.commandsOf(gone), ['kept', 'next']);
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

test('a restart of all nodes keeps what was committed', async () => {
  const world = new World({ groups: 3 });
  world.startAll();
  for (const group of [0, 1, 2]) {
    const { node, listeners } = await world.elect(group);
    for (let i = 0; i < 20; i++) node.propose(group, [command(`${group}.${i}`)]);
    await world.until(() => listeners.get(group)?.commands.length === 20, 'it is committed');
  }
  for (const n of [1, 2, 3]) world.kill(n);
  world.startAll();
  for (const group of [0, 1, 2]) {
    await world.elect(group);
    const all = (): boolean => [1, 2, 3].every((n) => world.commandsOf(n, group).length === 20);
    await world.until(all, 'everybody has the commands again');
    const expected = Array.from({ length: 20 }, (_, i) => `${group}.${i}`);
    for (const n of [1, 2, 3]) assert.equal(world.commandsOf(n, group), expected);
  }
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

test('leadership is handed over, and what was proposed before is not lost', async () => {
  const world = new World();
  world.startAll();
  const { node, listeners } = await world.elect();
  const to = (node.self.node % 3) + 1;
  node.propose(0, [command('before')]);
  let done: boolean | null = null;
  void node.transfer(0, to).then((ended) => {
    done = ended;
  });
  await world.until(() => done !== null, 'the transfer ended');
  assert.is(done, true);
  await world.until(() => world.leader()?.node.self.node === to, 'the receiver leads');
  assert.equal(listeners.get(0)?.lost, []);
  assert.equal(listeners.get(0)?.commands, ['before']);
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

test.run();
