/**
 * Nodes of one group in virtual time. Packets are bytes that are lost, delayed and overtaken; a
 * journal becomes durable later. A seed decides everything. Nodes that crash stay down: what
 * restarts, damage and partitions do is simulated over whole nodes (test/simulation).
 */

import {
  ceilingFor,
  decodePacket,
  type EntryDraft,
  encodePacket,
  entryKinds,
  JournalReplay,
  type MemberName,
  type NodeEffect,
  type NodeEvent,
  type NodeGroupEffect,
  PaxosGroup,
  PaxosNode,
} from '../../../src/protocols/consensus/index.ts';
import { assert, must } from '../../../src/runtime/base/index.ts';
import { type RandomStream, seededRandom } from '../../../src/runtime/io/index.ts';
import { portableKernel as kernel } from '../../../src/runtime/kernel/index.ts';
import { baseOf } from './journal-fixture.ts';

const group = 1;
const clusterId = new Uint8Array(16).fill(7);

export interface NodeWorldOptions {
  readonly seed: number;
  readonly nodes: number;
  readonly loss: number;
  readonly delayMaxMs: number;
  readonly syncMaxMs: number;
}

export interface WorldNode {
  readonly name: MemberName;
  paxos: PaxosNode<PaxosGroup> | null;
  committed: number;
  /** Answers to reads and proposals, and whatever else only tests look at. */
  readonly told: NodeGroupEffect[];
}

interface Happening {
  readonly atMs: number;
  readonly run: () => void;
}

export class NodeWorld {
  readonly random: RandomStream;
  readonly nodes: WorldNode[];
  nowMs = 0;
  readonly #options: NodeWorldOptions;
  readonly #happenings: Happening[] = [];
  /** By index: chain values of committed entries, as they were told first. */
  readonly #chosen = new Map<number, number>();
  /** By ballot. */
  readonly #leaders = new Map<number, WorldNode>();

  constructor(options: NodeWorldOptions) {
    this.#options = options;
    const { seed, nodes } = options;
    this.random = seededRandom(seed).stream('world');
    const names = Array.from({ length: nodes }, (_, i) => ({ node: i + 1, incarnation: 1 }));
    const members = names.map((name) => ({ ...name, role: 'voter' as const }));
    const base = baseOf({ epoch: 1, members, removed: [] });
    this.nodes = names.map((name) => {
      const replay = new JournalReplay({ kernel, appliedIndex: 0 });
      replay.add(1, base);
      const end = { lost: [], ballotCeiling: ceilingFor(0), snapshot: base };
      const recovered = must(replay.finish(end), 'a journal');
      const random = seededRandom(seed * 1000).stream(`node ${name.node}`);
      const paxos = new PaxosNode<PaxosGroup>({ self: name, boot: 1 });
      paxos.addGroup(group, (view) => {
        return new PaxosGroup({ group, self: name, priority: 0, view, kernel, random, recovered });
      });
      return { name, paxos, committed: recovered.baseIndex, told: [] };
    });
    for (const node of this.nodes) this.#stepNode(node, { type: 'tick' });
  }

  /** The newest leader that is ready. */
  get leader(): WorldNode | null {
    let best: { node: WorldNode; ballot: number } | null = null;
    for (const node of this.nodes) {
      const role = node.paxos?.group(group)?.role;
      if (role?.kind !== 'leader' || !role.ready) continue;
      if (best === null || role.ballot > best.ballot) best = { node, ballot: role.ballot };
    }
    return best?.node ?? null;
  }

  crash(node: WorldNode): void {
    node.paxos = null;
  }

  /** Returns the last index. */
  propose(leader: WorldNode, count: number): number {
    const drafts = Array.from({ length: count }, (): EntryDraft => {
      const payload = new Uint8Array(1 + this.random.below(30));
      this.random.fill(payload);
      return { kind: entryKinds.command, payload, client: 0, clientSequence: 0 };
    });
    this.step(leader, { type: 'propose', drafts });
    return must(leader.paxos?.group(group), 'a replica').nextIndex - 1;
  }

  step(node: WorldNode, event: Extract<NodeEvent, { type: 'group' }>['event']): void {
    this.#stepNode(node, { type: 'group', group, event });
  }

  run(ms: number): void {
    const until = this.nowMs + ms;
    for (;;) {
      const next = this.#happenings[0];
      if (next === undefined || next.atMs > until) break;
      this.#happenings.shift();
      this.nowMs = Math.max(this.nowMs, next.atMs);
      next.run();
    }
    this.nowMs = until;
  }

  #after(ms: number, run: () => void): void {
    const atMs = this.nowMs + ms;
    let at = this.#happenings.length;
    while (at > 0 && (this.#happenings[at - 1] as Happening).atMs > atMs) at--;
    this.#happenings.splice(at, 0, { atMs, run });
  }

  #stepNode(node: WorldNode, event: NodeEvent): void {
    const { paxos } = node;
    if (paxos === null) return;
    const effects: NodeEffect[] = [];
    paxos.step(event, this.nowMs, effects);
    for (const effect of effects) {
      if (effect.type === 'send') {
        this.#send(effect.to, encodePacket(effect.envelopes, clusterId, kernel));
      } else if (effect.type === 'group') this.#perform(node, effect.effect);
    }
    if (paxos.wakeAtMs === Number.POSITIVE_INFINITY) return;
    this.#after(Math.max(0, paxos.wakeAtMs - this.nowMs), () => {
      if (this.nowMs >= paxos.wakeAtMs) this.#stepNode(node, { type: 'tick' });
    });
  }

  #perform(node: WorldNode, effect: NodeGroupEffect): void {
    if (effect.type === 'append') {
      const { sequence } = effect;
      this.#after(this.random.float() * this.#options.syncMaxMs, () => {
        this.step(node, { type: 'durable', sequence });
      });
    } else if (effect.type === 'commit') this.#commit(node, effect.index);
    else if (effect.type === 'role' && effect.role.kind === 'leader') {
      const { ballot } = effect.role;
      const known = this.#leaders.get(ballot) ?? node;
      assert(known === node, `one node leads under a ballot (${ballot})`);
      this.#leaders.set(ballot, node);
    } else node.told.push(effect);
  }

  #send(to: number, bytes: Uint8Array): void {
    const { loss, delayMaxMs } = this.#options;
    if (this.random.chance(loss)) return;
    this.#after(this.random.float() ** 3 * delayMaxMs, () => {
      for (const envelope of decodePacket(bytes, clusterId, kernel)) {
        this.#stepNode(must(this.nodes[to - 1], 'a node'), { type: 'receive', envelope });
      }
    });
  }

  #commit(node: WorldNode, index: number): void {
    const replica = must(node.paxos?.group(group), 'a replica');
    for (let at = node.committed + 1; at <= index; at++) {
      const { chain } = must(replica.nameAt(at), 'the entry is kept');
      const known = this.#chosen.get(at) ?? chain;
      assert(known === chain, `one entry is committed (index ${at}, node ${node.name.node})`);
      this.#chosen.set(at, chain);
    }
    node.committed = index;
  }
}
