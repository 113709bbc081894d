/**
 * Random events in a scripted world: messages that are lost, doubled and overtaken, nodes that
 * crash, journals that lose records, changes of the membership, snapshots. A seed decides all.
 */

import type { ConsensusTiming, MembershipChange } from '../../../src/protocols/consensus/index.ts';
import { assert } from '../../../src/runtime/base/index.ts';
import { type RandomStream, seededRandom } from '../../../src/runtime/io/index.ts';
import { type InFlight, type ScriptedNode, ScriptedWorld } from './scripted-world.ts';

export interface StormShape {
  readonly seed: number;
  readonly nodes: number;
  readonly steps: number;
  /** How often a node that is down loses records of its journal before it starts. */
  readonly damage: number;
  /** How often the membership changes. */
  readonly changes: number;
}

/** Elections all the time. */
const hasty: ConsensusTiming = {
  electionMinMs: 1,
  electionMaxMs: 60,
  firstElectionMs: 0,
  phaseOneMs: 100,
  retryMs: 30,
  quorumLossMs: 60,
  commitNoticeMs: 5,
  transferMs: 200,
};

export class Storm {
  readonly world: ScriptedWorld;
  readonly #shape: StormShape;
  readonly #random: RandomStream;
  #values = 0;
  readonly #wanted: { readonly from: number; readonly to: number }[] = [];
  /** By id: the newest entry that was committed when the read began. */
  readonly #reads: number[] = [];
  answers = 0;
  /** Nodes whose journal is beyond repair. */
  readonly #gone = new Set<number>();

  constructor(shape: StormShape) {
    this.#shape = shape;
    const random = seededRandom(shape.seed);
    this.#random = random.stream('storm');
    const windowBlocks = 1 + (shape.seed % 3);
    const settings = { windowBlocks, keptBytes: 4_000, timing: hasty };
    this.world = new ScriptedWorld(
      (from, effect) => {
        if (effect.type === 'sendSnapshot') this.#wanted.push({ from, to: effect.to });
        if (effect.type === 'readReady') this.#answered(effect.id, effect.index);
      },
      (node) => random.stream(`delays ${node}`),
      settings,
    );
    const names = Array.from({ length: shape.nodes }, (_, i) => ({ node: i + 1, incarnation: 1 }));
    const members = names.map((name) => ({ ...name, role: 'voter' as const }));
    for (const name of names) this.world.add(name, { epoch: 1, members, removed: [] });
    for (const { node } of names) this.world.start(node);
    this.world.pass(1_000, true);
  }

  run(): void {
    const deck = this.#acts.flatMap(([weights, act]) => {
      const weight = weights[this.#random.below(weights.length)] as number;
      return Array.from({ length: weight }, () => act);
    });
    for (let i = 0; i < this.#shape.steps; i++) deck[this.#random.below(deck.length)]?.();
  }

  /** Everything that can recover does. */
  calm(): void {
    const { world } = this;
    world.cut.clear();
    for (const node of world.nodes.values()) {
      node.fit = true;
      if (node.replica === null && !this.#gone.has(node.node)) this.#start(node);
    }
    world.look();
    for (let i = 0; i < 40; i++) {
      world.settle();
      world.pass(200, true);
      this.#serveSnapshots();
    }
  }

  get isWhole(): boolean {
    return this.#gone.size === 0;
  }

  /** What may happen, each with the weights that a seed chooses from. */
  readonly #acts: readonly (readonly [weights: readonly number[], act: () => void])[] = [
    [[30, 60], () => this.#deliver()],
    [[6, 15, 30], () => void this.world.sync(this.#any().node)],
    [[2, 5, 10], () => this.world.pass(this.#random.below(60), false)],
    [[3, 8], () => this.#propose()],
    [[0, 0, 1, 3], () => this.world.settle()],
    [[1, 3], () => this.#crash()],
    [[6, 20], () => this.#startOne()],
    [[0, 1, 3], () => this.#cut()],
    [[1, 3], () => this.#heal()],
    [[0, 1], () => this.#ail()],
    [[0, 1, 2], () => this.#compact()],
    [[1, 2], () => this.#serveSnapshots()],
    [[0, 1], () => this.#lose()],
    [[1, 2], () => this.#change()],
    [[0, 1], () => this.#transfer()],
    [[2, 6], () => this.#read()],
  ];

  #any(): ScriptedNode {
    const nodes = [...this.world.nodes.values()];
    return nodes[this.#random.below(nodes.length)] as ScriptedNode;
  }

  #deliver(): void {
    const { inFlight } = this.world;
    if (inFlight.length === 0) this.world.pass(this.#random.below(20), false);
    // Not so many that what arrives is always old.
    if (inFlight.length > 30) inFlight.splice(0, 10);
    for (let count = 1 + this.#random.below(4); count > 0 && inFlight.length > 0; count--) {
      const message = inFlight[this.#random.below(Math.min(inFlight.length, 6))] as InFlight;
      const dice = this.#random.float();
      if (dice < 0.05) inFlight.splice(inFlight.indexOf(message), 1);
      else {
        if (dice < 0.1) inFlight.push({ ...message });
        this.world.deliver(message);
      }
    }
  }

  #leader(): ScriptedNode | null {
    const leaders = [...this.world.nodes.values()].filter(({ replica }) => {
      return replica?.role.kind === 'leader';
    });
    return leaders[this.#random.below(Math.max(1, leaders.length))] ?? null;
  }

  #propose(): void {
    const leader = this.#leader();
    if (leader?.replica?.canPropose !== true) return;
    const count = 1 + this.#random.below(3);
    const values = Array.from({ length: count }, () => `v${this.#values++}`);
    this.world.propose(leader.node, values);
  }

  #crash(): void {
    const node = this.#any();
    if (node.replica !== null) this.world.crash(node.node);
  }

  #startOne(): void {
    const down = [...this.world.nodes.values()].filter(({ replica }) => replica === null);
    const node = down[this.#random.below(Math.max(1, down.length))];
    if (node === undefined || this.#gone.has(node.node)) return;
    if (this.#random.chance(this.#shape.damage)) this.#damage(node);
    this.#start(node);
  }

  #start(node: ScriptedNode): void {
    if (this.world.start(node.node) !== null) this.#gone.add(node.node);
  }

  /** Records that are lost one by one, or all from one on. The first is spared: it is the base. */
  #damage(node: ScriptedNode): void {
    const { durable } = node;
    if (durable.length < 2) return;
    const at = 1 + this.#random.below(durable.length - 1);
    const count = this.#random.chance(0.5) ? 1 : durable.length;
    const hit = durable.splice(at, count);
    const [first, last] = [hit[0]?.sequence ?? 1, hit.at(-1)?.sequence ?? 1];
    node.lost.push({ firstIndex: first, lastIndex: count === 1 ? last : null });
  }

  #cut(): void {
    const [from, to] = [this.#any().node, this.#any().node];
    if (from === to) return;
    this.world.cut.add(`${from}>${to}`);
    if (this.#random.chance(0.7)) this.world.cut.add(`${to}>${from}`);
    this.world.look();
  }

  #heal(): void {
    this.world.cut.clear();
    for (const node of this.world.nodes.values()) node.fit = true;
    this.world.look();
  }

  #ail(): void {
    this.#any().fit = false;
    this.world.look();
  }

  /** Everything on its way is lost. */
  #lose(): void {
    this.world.inFlight.length = 0;
  }

  #compact(): void {
    const node = this.#any();
    const { replica } = node;
    if (replica === null) return;
    const last = Math.min(node.appliedTo, replica.commitIndex);
    if (last < replica.firstIndex) return;
    const index = replica.firstIndex + this.#random.below(last - replica.firstIndex + 1);
    if (replica.blocksBetween(index, index).length === 0) return;
    this.world.compact(node.node, index);
  }

  /** Snapshots that leaders want sent arrive, or not. */
  #serveSnapshots(): void {
    const { world } = this;
    for (const wanted of this.#wanted.splice(0)) {
      const [from, to] = [world.node(wanted.from), world.node(wanted.to)];
      if (from.replica?.role.kind !== 'leader') continue;
      const isSent = to.replica !== null && from.appliedTo >= from.replica.firstIndex - 1;
      if (isSent && from.appliedTo > 0) world.snapshot(from.node, to.node);
      world.step(from.node, { type: 'snapshotEnded', to: to.node, installed: isSent });
    }
  }

  #read(): void {
    const leader = this.#leader();
    if (leader === null) return;
    const id = this.#reads.length;
    // What anybody was told is committed must be seen by a read that begins now.
    this.#reads.push(Math.max(0, ...this.world.chosen.keys()));
    this.world.step(leader.node, { type: 'read', id });
  }

  #answered(id: number, index: number): void {
    assert(index >= (this.#reads[id] as number), `read ${id} sees all that was committed`);
    this.answers++;
  }

  #transfer(): void {
    const leader = this.#leader();
    if (leader !== null) this.world.step(leader.node, { type: 'transfer', to: this.#any().node });
  }

  #change(): void {
    if (!this.#random.chance(this.#shape.changes)) return;
    const leader = this.#leader();
    if (leader === null) return;
    const { node, incarnation } = this.#any();
    const kinds: readonly MembershipChange[] = [
      { type: 'remove', node },
      { type: 'addLearner', member: { node, incarnation } },
      { type: 'promote', node },
      { type: 'promote', node },
    ];
    const change = kinds[this.#random.below(kinds.length)] as MembershipChange;
    this.world.step(leader.node, { type: 'changeMembership', change });
  }
}
