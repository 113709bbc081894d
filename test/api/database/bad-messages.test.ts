/**
 * What may arrive that nobody sent like this, or not now: cut, changed, repeated, of another
 * cluster, version or time. Nothing that was committed is lost, and the group goes on.
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ballotOf } from '../../../src/protocols/consensus/ballot.ts';
import {
  type Envelope,
  encodePacket,
  type GroupMessage,
} from '../../../src/protocols/consensus/index.ts';
import type { Message } from '../../../src/protocols/consensus/message.ts';
import { viewOf } from '../../../src/runtime/base/index.ts';
import { portableKernel as kernel } from '../../../src/runtime/kernel/index.ts';
import { clusterId, command, World, type WorldNode } from './replica-world.ts';

interface Scene {
  readonly world: World;
  readonly leader: WorldNode;
  readonly follower: WorldNode;
  /** Packets that arrived at the follower so far. */
  readonly heard: readonly Uint8Array[];
}

interface Arrival {
  readonly at: WorldNode;
  readonly packets: readonly Uint8Array[];
}

/** Three nodes that have committed `kept`. */
async function scene(): Promise<Scene> {
  const world = new World();
  world.startAll();
  const leader = await world.elect();
  const other = (leader.node.self.node % 3) + 1;
  const follower = world.node(other);
  const heard: Uint8Array[] = [];
  const { receiver } = follower.transport;
  follower.transport.receiver = (packets) => {
    heard.push(...packets.map((packet) => packet.slice()));
    receiver(packets);
  };
  leader.node.propose(0, [command('kept')]);
  await world.until(() => world.commandsOf(other).length === 1, 'it is committed');
  return { world, leader, follower, heard };
}

function packetOf(from: WorldNode, to: WorldNode, message: Message, over: Partial<Envelope> = {}) {
  const envelope = { from: from.node.self, to: to.node.self.node, toIncarnation: 1, message };
  return encodePacket([{ ...envelope, ...over }], clusterId, kernel);
}

/** A ballot that is a thousand elections ahead. */
function futureBallot(from: WorldNode): number {
  return ballotOf(1_000, 0, from.node.self.node);
}

function accept(ballot: number, index: number, commitIndex: number): GroupMessage {
  const previous = { previousIndex: index, previousBallot: ballot, previousChain: 7 };
  return { group: 0, ballot, type: 'accept', ...previous, block: null, commitIndex, round: 1 };
}

const rows: readonly {
  readonly what: string;
  readonly arrival: (scene: Scene) => Arrival;
  /** Whether the packets themselves are refused. */
  readonly isRejected?: boolean;
}[] = [
  {
    what: 'packets that were cut',
    arrival: ({ follower, heard }) => ({
      at: follower,
      packets: heard.map((packet) => packet.subarray(0, packet.length - 1)),
    }),
    isRejected: true,
  },
  {
    what: 'packets with a flipped bit',
    arrival: ({ follower, heard }) => {
      const packets = heard.map((packet, i) => {
        const changed = packet.slice();
        changed[i % changed.length] = (changed[i % changed.length] ?? 0) ^ 4;
        return changed;
      });
      return { at: follower, packets };
    },
    isRejected: true,
  },
  {
    what: 'packets of another version of the format',
    arrival: ({ follower, heard }) => {
      const packets = heard.map((packet) => {
        const [changed, view] = [packet.slice(), viewOf(packet)];
        const length = view.getUint32(4, true);
        viewOf(changed).setUint16(8, 3, true);
        viewOf(changed).setUint32(0, kernel.crc32c(changed, 4, length - 4, 0), true);
        return changed;
      });
      return { at: follower, packets };
    },
    isRejected: true,
  },
  {
    what: 'a packet of another cluster',
    arrival: ({ leader, follower }) => {
      const message = accept(futureBallot(leader), 0, 0);
      const envelope = { from: leader.node.self, to: 2, toIncarnation: 1, message };
      return { at: follower, packets: [encodePacket([envelope], new Uint8Array(16), kernel)] };
    },
    isRejected: true,
  },
  {
    what: 'everything once more, newest first',
    arrival: ({ follower, heard }) => ({ at: follower, packets: [...heard, ...heard].reverse() }),
  },
  {
    what: 'a leader of the future, behind entries that nobody has',
    arrival: ({ leader, follower }) => {
      const ballot = futureBallot(leader);
      return { at: follower, packets: [packetOf(leader, follower, accept(ballot, 5_000, 5_000))] };
    },
  },
  {
    what: 'a candidate of the future',
    arrival: ({ leader, follower }) => {
      const end = { lastBallot: 0, lastIndex: 0, commitIndex: 0 };
      const ballot = futureBallot(follower);
      const message = { group: 0, ballot, type: 'prepare', ...end } as const;
      return { at: leader, packets: [packetOf(follower, leader, message)] };
    },
  },
  {
    what: 'an answer for entries that were never proposed',
    arrival: ({ leader, follower }) => {
      const { ballot } = roleOf(leader);
      const answer = { durableIndex: 5_000, commitIndex: 5_000, round: 5_000 };
      const message = { group: 0, ballot, type: 'accepted', ...answer } as const;
      return { at: leader, packets: [packetOf(follower, leader, message)] };
    },
  },
  {
    what: 'a commit index that is higher than the log',
    arrival: ({ leader, follower }) => {
      const message = accept(roleOf(leader).ballot, 5_000, 6_000);
      return { at: follower, packets: [packetOf(leader, follower, message)] };
    },
  },
  {
    what: 'letters to an incarnation that this node is not, and from one that is none',
    arrival: ({ leader, follower }) => {
      const message = accept(futureBallot(leader), 0, 0);
      const strange = { from: { node: 9, incarnation: 4 } };
      const packets = [
        packetOf(leader, follower, message, { toIncarnation: 2 }),
        packetOf(leader, follower, message, strange),
      ];
      return { at: follower, packets };
    },
  },
  {
    what: 'a group that is not here',
    arrival: ({ leader, follower }) => {
      const other = { ...accept(futureBallot(leader), 0, 0), group: 77 };
      return { at: follower, packets: [packetOf(leader, follower, other)] };
    },
  },
];

function roleOf({ node }: WorldNode): { readonly ballot: number } {
  const role = node.replica(0)?.role;
  if (role?.kind !== 'leader') throw new RangeError('it leads');
  return role;
}

for (const { what, arrival, isRejected = false } of rows) {
  test(`${what}: nothing is lost, and the group goes on`, async () => {
    const around = await scene();
    const { world } = around;
    const { at, packets } = arrival(around);
    const before = at.node.rejectedPackets;
    at.transport.receiver(packets);
    assert.is(at.node.rejectedPackets - before, isRejected ? packets.length : 0);
    await world.pass(500);
    const leader = await world.elect();
    leader.node.propose(0, [command('after')]);
    const all = (): boolean => [1, 2, 3].every((node) => world.commandsOf(node).length === 2);
    await world.until(all, 'everybody has both');
    for (const node of [1, 2, 3]) {
      assert.equal(world.commandsOf(node), ['kept', 'after']);
      assert.equal(world.node(node).listeners.get(0)?.failures, []);
      assert.ok(world.node(node).node.isRunning);
    }
  });
}

test.run();
