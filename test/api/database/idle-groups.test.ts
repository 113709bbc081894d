/** Hundreds of groups on three nodes that have nothing to do: none of them is looked at. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { MiB } from '../../../src/runtime/base/index.ts';
import { World } from './replica-world.ts';

const groups = 300;

test('idle groups are not stepped, and the one that works is', async () => {
  const steps = new Map<number, number>();
  const observer = {
    added: () => undefined,
    removed: () => undefined,
    stepped: (group: number) => steps.set(group, (steps.get(group) ?? 0) + 1),
  };
  const world = new World({ groups, ringBytes: 4 * MiB, options: { observer } });
  world.startAll();
  const isLed = () =>
    Array.from({ length: groups }, (_, group) => group).every(world.leader, world);
  await world.until(isLed, 'a leader of every group');
  // Followers hear of the last commit, and records in old segments of the log are written again.
  await world.pass(3_000);
  steps.clear();
  await world.pass(2_000);
  assert.equal([...steps], []);
  world.leader(7)?.node.readIndex(7);
  await world.pass(100);
  assert.equal([...steps.keys()], [7]);
});

test.run();
