/**
 * One history, step by step: elections, proposals, a member that falls behind, compaction, a
 * snapshot, a transfer, a learner that becomes a voter. It is repeated with a node, or all nodes,
 * killed at every step, before and after its disk took what it had to write. Disks are quicker than
 * messages, or slower than all of them; who was killed starts again at once, or long after. What
 * was committed must stay (the world checks that), and in the end all have the same.
 */
// long: a restart at every step
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { votersOf } from '../../../src/protocols/consensus/membership.ts';
import type { RandomStream } from '../../../src/runtime/io/index.ts';
import { type ScriptedNode, ScriptedWorld } from './scripted-world.ts';

interface Kill {
  /** The step before which they are killed. */
  readonly at: number;
  readonly nodes: readonly number[];
  /** What they had to write is durable. */
  readonly synced: boolean;
  /** Messages are quicker than disks. */
  readonly slowDisks: boolean;
  /** Those of them that start again only when all is calm. */
  readonly down: readonly number[];
}

type Act = (world: ScriptedWorld, leader: ScriptedNode | null) => void;

/** Node 1 is the quickest to stand for election, then node 2, and so on. */
function delaysOf(node: number): RandomStream {
  return {
    u32: () => node,
    float: () => node / 256,
    below: (bound) => Math.min(bound - 1, (node - 1) * 60),
    chance: () => false,
    fill: () => undefined,
  };
}

class History {
  readonly world: ScriptedWorld;
  snapshots = 0;
  readonly #wanted: { readonly from: number; readonly to: number }[] = [];

  readonly #slowDisks: boolean;

  constructor(slowDisks: boolean) {
    this.#slowDisks = slowDisks;
    const watch: ConstructorParameters<typeof ScriptedWorld>[0] = (from, effect) => {
      if (effect.type === 'sendSnapshot') this.#wanted.push({ from, to: effect.to });
    };
    this.world = new ScriptedWorld(watch, delaysOf, { windowBlocks: 2, keptBytes: 600 });
    const names = [1, 2, 3, 4].map((node) => ({ node, incarnation: 1 }));
    const members = names.slice(0, 3).map((name) => ({ ...name, role: 'voter' as const }));
    for (const name of names) this.world.add(name, { epoch: 1, members, removed: [] });
    for (const { node } of names) this.world.start(node);
  }

  leader(): ScriptedNode | null {
    const all = [...this.world.nodes.values()];
    return all.find(({ replica }) => replica?.canPropose === true) ?? null;
  }

  /** Syncs one node, or delivers one message, or serves a snapshot; false when nothing is left. */
  step(): boolean {
    if (this.#slowDisks) return this.#deliver() || this.#sync() || this.#serve();
    return this.#sync() || this.#deliver() || this.#serve();
  }

  #sync(): boolean {
    for (const node of this.world.nodes.keys()) if (this.world.sync(node)) return true;
    return false;
  }

  #deliver(): boolean {
    const message = this.world.inFlight[0];
    if (message !== undefined) this.world.deliver(message);
    return message !== undefined;
  }

  #serve(): boolean {
    const { world } = this;
    const wanted = this.#wanted.shift();
    if (wanted === undefined) return false;
    const [from, to] = [world.node(wanted.from), world.node(wanted.to)];
    if (from.replica?.role.kind !== 'leader') return true;
    const isSent = to.replica !== null && from.appliedTo >= from.replica.firstIndex - 1;
    if (isSent) {
      world.snapshot(from.node, to.node);
      this.snapshots++;
    }
    world.step(from.node, { type: 'snapshotEnded', to: to.node, installed: isSent });
    return true;
  }

  kill({ nodes, synced, down }: Kill): void {
    for (const node of nodes) {
      if (synced) this.world.sync(node);
      this.world.crash(node);
    }
    this.#startAllBut(down);
  }

  #startAllBut(down: readonly number[]): void {
    for (const { node, replica } of this.world.nodes.values()) {
      if (replica !== null || down.includes(node)) continue;
      assert.is(this.world.start(node), null, `node ${node} starts`);
    }
  }

  /** Everything comes to rest, and a leader is found. */
  calm(): void {
    this.#startAllBut([]);
    this.world.cut.clear();
    this.world.look();
    for (let i = 0; i < 30; i++) {
      while (this.step());
      this.world.pass(100, false);
    }
    while (this.step());
  }
}

function propose(values: readonly string[]): Act {
  return (world, leader) => leader !== null && world.propose(leader.node, values);
}

function pass(ms: number): Act {
  return (world) => world.pass(ms, false);
}

/** A voter that does not lead hears nobody. */
const isolate: Act = (world, leader) => {
  const alone = leader?.node === 2 ? 3 : 2;
  for (const other of world.nodes.keys()) {
    if (other !== alone) world.cut.add(`${alone}>${other}`).add(`${other}>${alone}`);
  }
  world.look();
};

const heal: Act = (world) => {
  world.cut.clear();
  world.look();
};

const compact: Act = (world) => {
  for (const { node, replica, appliedTo } of world.nodes.values()) {
    const last = Math.min(appliedTo, replica?.commitIndex ?? 0);
    const isKept = replica !== null && replica.blocksBetween(last, last).length > 0;
    if (isKept) world.compact(node, last);
  }
};

const addLearner: Act = (world, leader) => {
  const change = { type: 'addLearner', member: { node: 4, incarnation: 1 } } as const;
  if (leader !== null) world.step(leader.node, { type: 'changeMembership', change });
};

const promote: Act = (world, leader) => {
  const change = { type: 'promote', node: 4 } as const;
  if (leader !== null) world.step(leader.node, { type: 'changeMembership', change });
};

const transfer: Act = (world, leader) => {
  if (leader !== null) world.step(leader.node, { type: 'transfer', to: (leader.node % 2) + 1 });
};

const acts: readonly Act[] = [
  ...[pass(700), pass(700), propose(['a', 'b']), propose(['c']), pass(50)],
  ...[isolate, propose(['d', 'e']), pass(50), compact, propose(['f']), pass(50)],
  ...[heal, pass(200), addLearner, pass(200), propose(['g']), pass(100)],
  ...[promote, pass(100), transfer, pass(300), propose(['h']), pass(100)],
];

/** Runs the history with a kill. Returns how many steps it had. */
function perform(kill: Kill): [History, number] {
  const history = new History(kill.slowDisks);
  let steps = 0;
  const count = () => {
    if (steps++ === kill.at) history.kill(kill);
  };
  for (const act of acts) {
    count();
    act(history.world, history.leader());
    for (let moves = 0; moves < 400 && history.step(); moves++) count();
  }
  return [history, steps];
}

function assertSame(history: History, what: string): void {
  const { world } = history;
  history.calm();
  const leader = history.leader();
  if (leader === null) assert.unreachable(`${what}: there is a leader`);
  else world.propose(leader.node, ['end']);
  history.calm();
  const last = Math.max(...world.chosen.keys());
  for (const { member } of members(history)) {
    const { replica } = world.node(member);
    assert.is(replica?.commitIndex, last, `${what}: node ${member} has everything`);
  }
  const values = members(history).map(({ applied }) => applied);
  for (const one of values) assert.equal(one, values[0], `${what}: all applied the same`);
  assert.is(values[0]?.at(-1), 'end', what);
}

function members({ world }: History): { member: number; applied: string[] }[] {
  const leader = [...world.nodes.values()].find(({ replica }) => replica?.role.kind === 'leader');
  const listed = leader?.replica?.membership.members ?? [];
  return listed.map(({ node }) => {
    const { applied } = world.node(node);
    const indexes = [...applied.keys()].sort((a, b) => a - b);
    return { member: node, applied: indexes.map((index) => applied.get(index) ?? '') };
  });
}

const nothing = { at: -1, nodes: [], synced: false, down: [] };

type KillShape = readonly [nodes: readonly number[], synced: boolean, down: readonly number[]];

const kills: readonly KillShape[] = [
  ...[[1], [2], [3], [4], [1, 2], [1, 3], [1, 2, 3, 4]].flatMap((nodes): KillShape[] => [
    [nodes, false, []],
    [nodes, true, []],
    [nodes, false, nodes],
  ]),
  // One comes back without what it had not written, and without the other one that knew it.
  ...[1, 2, 3].flatMap((one) =>
    [1, 2, 3].flatMap((other): KillShape[] => {
      return one === other ? [] : [[[one, other], false, [other]]];
    }),
  ),
];

for (const slowDisks of [false, true]) {
  const disks = slowDisks ? 'disks are slow' : 'disks are quick';
  const undisturbed = () => perform({ ...nothing, slowDisks });

  test(`${disks}: the history does all that it is about when nothing is killed`, () => {
    const [whole, all] = undisturbed();
    assert.ok(all > 100, `${all} steps`);
    assertSame(whole, 'undisturbed');
    const voters = votersOf(whole.world.replica(1).membership).map(({ node }) => node);
    assert.equal(voters, [1, 2, 3, 4], 'node 4 became a voter');
    const [first] = members(whole);
    assert.equal(first?.applied.filter((value) => /^[a-h]$/.test(value)).join(''), 'abcdefgh');
    assert.ok(whole.world.leaders.size > 1, 'leadership was handed over');
    assert.ok(whole.snapshots > 1, 'the learner and the one that was alone were sent snapshots');
  });

  for (const [nodes, synced, down] of kills) {
    const lost = synced ? 'nothing lost' : 'unsynced records lost';
    const later = down.length === 0 ? 'all back at once' : `${down.join(' and ')} back at the end`;
    test(`${disks}: ${nodes.join(' and ')} killed at every step, ${lost}, ${later}`, () => {
      const [, all] = undisturbed();
      for (let at = 0; at < all; at++) {
        const [history] = perform({ at, nodes, synced, slowDisks, down });
        assertSame(history, `at step ${at}`);
      }
    });
  }
}

test.run();
