/** Compares clusters of several sizes with one of three nodes. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { loadKernel } from '../../../src/runtime/kernel/index.ts';
import { withoutMachine } from '../determinism-guard.ts';
import { atTask } from '../simulation.ts';
import { type ScaleResult, ScaleSimulation } from './scale-simulation.ts';

const kernel = loadKernel();

async function simulate(nodes: number, shards: number, putsOfNode: number): Promise<ScaleResult> {
  const result = await atTask(() => {
    return withoutMachine(() => new ScaleSimulation(nodes, shards, kernel).run(putsOfNode));
  });
  const [put, idle] = [result.put, result.idle].map(({ messages, tasks }) => {
    return `${messages.toFixed(1)} messages, ${tasks.toFixed(1)} tasks`;
  });
  console.log(
    `${nodes} nodes, ${shards} shards. A put: ${put}. A second of an idle node: ${idle}.`,
  );
  assert.is(result.states, 3 * shards + (nodes < 5 ? 3 : 5), 'only replicas have a state');
  return result;
}

/** `sizes`: numbers of nodes, each with two shards a node. `shards`: those of three idle nodes. */
export function testScale(sizes: readonly number[], shards: number, putsOfNode: number): void {
  let small: ScaleResult;
  test('three nodes give the measure', async () => {
    small = await simulate(3, 6, putsOfNode);
  });
  test(`an idle node with ${shards} shards sends no more messages`, async () => {
    const { idle } = await simulate(3, shards, 1);
    assert.ok(idle.messages <= 1.1 * small.idle.messages);
  });
  for (const nodes of sizes) {
    test(`a put costs about the same with ${nodes} nodes`, async () => {
      const { put } = await simulate(nodes, 2 * nodes, putsOfNode);
      assert.ok(put.messages <= 1.5 * small.put.messages && put.tasks <= 1.5 * small.put.tasks);
    });
  }
  test.run();
}
