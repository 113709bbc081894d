/** What a turn says to one node goes as one packet. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Outbox } from '../../../../src/cluster/replica/shards/replica-node.js';
import { decodePacket, type Envelope } from '../../../../src/protocols/consensus/index.js';
import { portableKernel as kernel } from '../../../../src/runtime/kernel/index.js';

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
