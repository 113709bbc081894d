/** The memory network: the contract, and that what waits is bounded. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { limits } from '../../../../src/runtime/config/index.ts';
import { MemoryNetwork } from '../../../../src/runtime/io/index.ts';
import { transportContract } from '../../../contract/transport.ts';

/** A network whose turns are taken by the test. */
function playedNetwork() {
  let tasks: (() => void)[] = [];
  const network = new MemoryNetwork({ defer: (task) => tasks.push(task) });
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
  const { transportBytesMax, transportPacketsMax } = limits;
  for (const [bytes, fitting] of [
    [10, transportPacketsMax],
    [transportBytesMax / 2, 2],
  ] as const) {
    const { network, turn } = playedNetwork();
    const [one, two] = [network.connect(1), network.connect(2)];
    const got: Uint8Array[] = [];
    two.receiver = (packets) => got.push(...packets);
    const memory = new Uint8Array(bytes);
    const sent = Array.from({ length: fitting + 3 }, () => memory.subarray());
    for (const packet of sent) one.send(2, packet);
    turn();
    assert.is(got.length, fitting);
    assert.ok(got.every((packet, at) => packet === sent[at]));
    one.send(2, new Uint8Array(transportBytesMax + 1));
    turn();
    assert.is(got.length, fitting + 1, 'one that is longer than the queue waits for an empty one');
  }
});

test.run();
