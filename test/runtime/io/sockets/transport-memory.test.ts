/** The memory network: the contract, and that what waits is bounded. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { MemoryNetwork } from '../../../../src/runtime/io/index.js';
import { transportContract } from '../../../contract/transport.js';

/** A network whose turns are taken by the test. */
function playedNetwork(bounds: { queueBytesMax?: number; queuePacketsMax?: number } = {}) {
  let tasks: (() => void)[] = [];
  const network = new MemoryNetwork({ defer: (task) => tasks.push(task), ...bounds });
  const turn = (): void => {
    while (tasks.length > 0) {
      const due = tasks;
      tasks = [];
      for (const task of due) task();
    }
  };
  return { network, turn };
}

transportContract(test, 'memory', () => {
  const { network, turn } = playedNetwork();
  return { connect: (node) => network.connect(node), settle: async () => turn() };
});

test('packets beyond the bounds of a queue are lost, those before them arrive', () => {
  for (const bounds of [{ queuePacketsMax: 2 }, { queueBytesMax: 20 }]) {
    const { network, turn } = playedNetwork(bounds);
    const [one, two] = [network.connect(1), network.connect(2)];
    const got: number[] = [];
    two.receiver = (packets) => got.push(...packets.map((packet) => packet[0] as number));
    for (let byte = 0; byte < 5; byte++) one.send(2, new Uint8Array(10).fill(byte));
    turn();
    assert.equal(got, [0, 1]);
    one.send(2, new Uint8Array(100).fill(9));
    turn();
    assert.equal(got, [0, 1, 9], 'one that is longer than the queue waits for an empty one');
  }
});

test.run();
