/**
 * All groups of one node behind one step function: routes messages to replicas, keeps the view of
 * the cluster that they share, and wakes the affected ones. An idle group costs memory and nothing
 * else: it is stepped when a message for it arrives, when its own time has come, and when the
 * connectivity of its leader changed (of any node, while it has no leader).
 *
 * Drops messages from former incarnations of a member, from unknown nodes, and for a former
 * incarnation of this node. message-codec.ts drops those of other clusters.
 */

import TinyQueue from 'tinyqueue';
import { assert } from '../../runtime/base/index.ts';
import { mayEnter } from './admission.ts';
import type { ClusterView } from './cluster-view.ts';
import { Connectivity, type ConnectivityTiming } from './connectivity.ts';
import type { GroupEffect } from './group-effect.ts';
import type { GroupEvent } from './group-event.ts';
import type { GroupReplica } from './group-replica.ts';
import { type MemberName, type Membership, memberOf } from './membership.ts';
import type { Envelope, Message } from './message.ts';

export type NodeEvent =
  /** A message arrived; its bytes were decoded for this cluster. */
  | { readonly type: 'receive'; readonly envelope: Envelope }
  /** A node has closed its connections to this one. */
  | { readonly type: 'disconnected'; readonly node: number }
  /** This node has work ahead that may stall it, until this time. */
  | { readonly type: 'busy'; readonly untilMs: number }
  /** The time of `wakeAtMs` has come. */
  | { readonly type: 'tick' }
  | { readonly type: 'group'; readonly group: number; readonly event: GroupEvent }
  /** The node's log makes progress, or does not any more. */
  | { readonly type: 'fitness'; readonly fit: boolean };

export type NodeEffect =
  /** All messages of this step to one node, in order. */
  | { readonly type: 'send'; readonly to: number; readonly envelopes: readonly Envelope[] }
  /** All effects of groups but `send`. */
  | { readonly type: 'group'; readonly group: number; readonly effect: NodeGroupEffect };

export type NodeGroupEffect = Exclude<GroupEffect, { readonly type: 'send' }>;

/** Observes the steps of replicas, for metrics; changes nothing. */
export interface GroupObserver {
  /** A replica was added to its node, before its first step. */
  added(group: number, replica: GroupReplica): void;
  removed(group: number): void;
  /** One step of a replica: its event and effects, valid during the call. */
  stepped(
    group: number,
    replica: GroupReplica,
    event: GroupEvent,
    effects: readonly GroupEffect[],
    nowMs: number,
  ): void;
}

interface PaxosNodeDeps {
  readonly self: MemberName;
  /** Higher at every start of this node. */
  readonly boot: number;
  readonly timing?: ConnectivityTiming | undefined;
  readonly leadsLast?: ClusterView['leadsLast'] | undefined;
  /** Counts the steps of the groups. */
  readonly observer?: GroupObserver | undefined;
}

interface NodeGroup<Replica> {
  readonly group: number;
  readonly replica: Replica;
  /** The group's key in `#led`: its leader, or 0 for none. */
  leader: number;
  /** The membership as of the last step. */
  membership: Membership;
  /** Whether its members count as peers. False until the group has had a replica on this node. */
  isCounted: boolean;
}

const none: ReadonlySet<never> = new Set();
const bootsOfIncarnation = 2 ** 32;

/** Invariants: a group has one replica on this node, and no message is addressed to this node. */
export class PaxosNode<Replica extends GroupReplica = GroupReplica> {
  readonly #self: MemberName;
  readonly #connectivity: Connectivity;
  readonly #observer: GroupObserver | null;
  readonly #hosted = new Map<number, NodeGroup<Replica>>();
  readonly #wakes = new WakeQueue<NodeGroup<Replica>>();
  /** Groups by their leader. */
  readonly #led = new Map<number, Set<NodeGroup<Replica>>>();
  /** By node and incarnation: the number of local groups that have this member. */
  readonly #members = new Map<number, Map<number, number>>();
  /** Incarnations, by node, that sent a request to a group whose membership lacks them. */
  readonly #newer = new Map<number, number>();
  /** Nodes that send heartbeats here but are in no known membership. */
  readonly #guests = new Set<number>();
  /** The admitted incarnation of each guest. This cache saves a pass over all groups. */
  readonly #admitted = new Map<number, number>();
  /** Messages of this step, by receiver. */
  #outgoing = new Map<number, Envelope[]>();

  constructor({ self, boot, timing, leadsLast, observer }: PaxosNodeDeps) {
    this.#self = self;
    this.#observer = observer ?? null;
    this.#connectivity = new Connectivity({ self: self.node, boot, timing, leadsLast });
  }

  get view(): ClusterView {
    return this.#connectivity;
  }

  /** Monotonic time at which `tick` is due; Infinity when nothing is. */
  get wakeAtMs(): number {
    return Math.min(this.#connectivity.wakeAtMs, this.#wakes.nextMs);
  }

  group(group: number): Replica | undefined {
    return this.#hosted.get(group)?.replica;
  }

  /** Hosts a replica; it is made with the view that all replicas of the node share. */
  addGroup<Made extends Replica>(group: number, make: (view: ClusterView) => Made): Made {
    assert(!this.#hosted.has(group), 'a group has one replica on a node');
    const replica = make(this.#connectivity);
    const { membership } = replica;
    const isCounted = replica.nextIndex > 1 || memberOf(membership, this.#self.node) !== undefined;
    const leader = replica.leader ?? 0;
    const hosted = { group, replica, leader, membership, isCounted };
    this.#hosted.set(group, hosted);
    this.#list(hosted);
    this.#count(hosted, 1);
    this.#refreshPeers();
    this.#wakes.plan(hosted, replica.wakeAtMs);
    this.#observer?.added(group, replica);
    return replica;
  }

  removeGroup(group: number): void {
    const hosted = this.#hosted.get(group);
    if (hosted === undefined) return;
    this.#hosted.delete(group);
    this.#unlist(hosted);
    this.#wakes.forget(hosted);
    this.#observer?.removed(group);
    this.#count(hosted, -1);
    this.#refreshPeers();
  }

  /** Pure and synchronous; appends its requests to `effects`, in order. */
  step(event: NodeEvent, nowMs: number, effects: NodeEffect[]): void {
    switch (event.type) {
      case 'receive':
        this.#receive(event.envelope, nowMs, effects);
        break;
      case 'disconnected':
        this.#connectivity.disconnected(event.node);
        break;
      case 'busy':
        this.#connectivity.setBusy(nowMs, event.untilMs);
        break;
      case 'tick':
        this.#connectivity.tick(nowMs);
        this.#expireGuests();
        break;
      case 'group': {
        const hosted = this.#hosted.get(event.group);
        if (hosted !== undefined) this.#stepGroup(hosted, event.event, nowMs, effects);
        break;
      }
      case 'fitness':
        this.#connectivity.setFit(event.fit);
        break;
    }
    this.#tickConcerned(nowMs, effects);
    for (const [to, heartbeat] of this.#connectivity.beats(nowMs)) this.#send(to, 0, heartbeat);
    if (this.#outgoing.size === 0) return;
    for (const [to, envelopes] of this.#outgoing) effects.push({ type: 'send', to, envelopes });
    this.#outgoing = new Map();
  }

  checkInvariants(): void {
    for (const hosted of this.#hosted.values()) {
      const { replica, leader, isCounted } = hosted;
      replica.checkInvariants();
      assert(hosted.membership === replica.membership, 'the peers follow each membership');
      const isListed = this.#led.get(leader)?.has(hosted) === true;
      assert(isListed === (isCounted || leader !== 0), 'a group is listed under its leader');
      assert(this.#wakes.nextMs <= replica.wakeAtMs, 'a node wakes for each of its groups');
    }
  }

  #receive(envelope: Envelope, nowMs: number, effects: NodeEffect[]): void {
    const { from, to, toIncarnation, message } = envelope;
    const isForUs = toIncarnation === 0 || toIncarnation === this.#self.incarnation;
    if (to !== this.#self.node || !isForUs || from.node === to) return;
    if (message.type === 'heartbeat') {
      const isMember = this.#members.has(from.node);
      if (isMember ? !this.#isKnown(from) : !this.#isGuest(from)) return;
      // Each incarnation counts its boots from 1. Combine both, so that groups notice its first
      // boot.
      const boot = (from.incarnation - 1) * bootsOfIncarnation + message.boot;
      this.#connectivity.receive(from.node, { ...message, boot }, nowMs);
      return;
    }
    const hosted = this.#hosted.get(message.group);
    if (hosted === undefined) return;
    const { membership } = hosted.replica;
    if (!mayEnter(from, message, membership)) return;
    if (from.incarnation > incarnationOf(from.node, membership)) {
      this.#newer.set(from.node, from.incarnation);
    }
    this.#stepGroup(hosted, { type: 'message', from, message }, nowMs, effects);
  }

  /** Ticks the groups whose time has come, and those whose leader's connectivity changed. */
  #tickConcerned(nowMs: number, effects: NodeEffect[]): void {
    const due = this.#wakes.takeDue(nowMs, ({ replica }) => replica.wakeAtMs);
    const changed = this.#connectivity.takeChanged();
    if (due.length === 0 && changed.length === 0) return;
    const concerned = new Set(due);
    if (changed.length > 0) {
      for (const node of [0, ...changed]) {
        for (const hosted of this.#led.get(node) ?? none) concerned.add(hosted);
      }
    }
    for (const hosted of concerned) this.#stepGroup(hosted, { type: 'tick' }, nowMs, effects);
  }

  #stepGroup(
    hosted: NodeGroup<Replica>,
    event: GroupEvent,
    nowMs: number,
    effects: NodeEffect[],
  ): void {
    const { group, replica } = hosted;
    const own: GroupEffect[] = [];
    replica.step(event, nowMs, own);
    this.#connectivity.worked();
    this.#observer?.stepped(group, replica, event, own, nowMs);
    for (const effect of own) {
      if (effect.type !== 'send') effects.push({ type: 'group', group, effect });
      else this.#send(effect.to, this.incarnationOf(effect.to, replica), effect.message);
    }
    this.#wakes.plan(hosted, replica.wakeAtMs);
    const leader = replica.leader ?? 0;
    if (leader !== hosted.leader) {
      this.#unlist(hosted);
      hosted.leader = leader;
      this.#list(hosted);
    }
    if (replica.membership !== hosted.membership) this.#recount(hosted);
  }

  /**
   * The incarnation of a node that a message of a group is meant for; 0 when it is not known. A
   * requester gets its answer even before the group's log lists it as a member.
   */
  incarnationOf(node: number, { membership }: Replica): number {
    const known = incarnationOf(node, membership);
    return this.#newer.size === 0 ? known : Math.max(known, this.#newer.get(node) ?? 0);
  }

  #send(to: number, toIncarnation: number, message: Message): void {
    assert(to !== this.#self.node, 'a node sends nothing to itself');
    const envelope = { from: this.#self, to, toIncarnation, message };
    const envelopes = this.#outgoing.get(to);
    if (envelopes === undefined) this.#outgoing.set(to, [envelope]);
    else envelopes.push(envelope);
  }

  /**
   * Adds the group to `#led`. An uncounted group without a leader is left out: it needs no
   * election.
   */
  #list(hosted: NodeGroup<Replica>): void {
    if (!hosted.isCounted && hosted.leader === 0) return;
    const groups = this.#led.get(hosted.leader);
    if (groups === undefined) this.#led.set(hosted.leader, new Set([hosted]));
    else groups.add(hosted);
    this.#connectivity.leaderless = this.#led.get(0)?.size ?? 0;
  }

  #unlist(hosted: NodeGroup<Replica>): void {
    this.#led.get(hosted.leader)?.delete(hosted);
    this.#connectivity.leaderless = this.#led.get(0)?.size ?? 0;
  }

  #recount(hosted: NodeGroup<Replica>): void {
    this.#count(hosted, -1);
    hosted.membership = hosted.replica.membership;
    hosted.isCounted = true;
    this.#list(hosted);
    this.#count(hosted, 1);
    this.#refreshPeers();
  }

  #count({ membership, isCounted }: NodeGroup<Replica>, change: 1 | -1): void {
    this.#admitted.clear();
    if (!isCounted) return;
    for (const { node, incarnation } of membership.members) {
      const counts = this.#members.get(node) ?? new Map<number, number>();
      this.#members.set(node, counts);
      const count = (counts.get(incarnation) ?? 0) + change;
      if (count > 0) counts.set(incarnation, count);
      else counts.delete(incarnation);
      if (counts.size === 0) this.#members.delete(node);
    }
  }

  #refreshPeers(): void {
    this.#connectivity.setPeers(new Set([...this.#members.keys(), ...this.#guests]));
  }

  /**
   * Admits an unknown node as a guest, unless its incarnation has ended. An entry that no local log
   * has yet may have made it a member, and it may lead. Without heartbeats from this node it would
   * never send that entry. This also holds for a node that another group has removed.
   */
  #isGuest({ node, incarnation }: MemberName): boolean {
    if (this.#admitted.get(node) === incarnation && this.#guests.has(node)) return true;
    for (const { membership } of this.#hosted.values()) {
      const hasEnded = membership.removed.some((name) => {
        return name.node === node && name.incarnation > incarnation;
      });
      if (hasEnded) return false;
    }
    this.#admitted.set(node, incarnation);
    if (this.#guests.has(node)) return true;
    this.#guests.add(node);
    this.#refreshPeers();
    return true;
  }

  /** Removes the guests whose heartbeats have stopped. */
  #expireGuests(): void {
    const before = this.#guests.size;
    for (const node of this.#guests) {
      if (!this.#connectivity.hears(node)) this.#guests.delete(node);
    }
    if (this.#guests.size < before) this.#refreshPeers();
  }

  /** Is this name a member of any group here? */
  #isKnown({ node, incarnation }: MemberName): boolean {
    if (this.#newer.get(node) === incarnation) return true;
    return this.#members.get(node)?.has(incarnation) === true;
  }
}

function incarnationOf(node: number, membership: Membership): number {
  return memberOf(membership, node)?.incarnation ?? 0;
}

interface WakeEntry<T> {
  readonly atMs: number;
  readonly item: T;
}

/**
 * Wake-up times of many items in a binary heap, earliest first. A postponed time stays in the heap
 * until it is due; then the item is rescheduled.
 */
export class WakeQueue<T> {
  readonly #heap = new TinyQueue<WakeEntry<T>>([], byTime);
  /** The earliest entry of an item. */
  readonly #planned = new Map<T, number>();

  /** No later than the earliest wake-up; Infinity when there is none. */
  get nextMs(): number {
    return this.#heap.peek()?.atMs ?? Number.POSITIVE_INFINITY;
  }

  get size(): number {
    return this.#heap.length;
  }

  /** Schedules the item for `atMs`; Infinity for never. */
  plan(item: T, atMs: number): void {
    if (atMs >= (this.#planned.get(item) ?? Number.POSITIVE_INFINITY)) return;
    this.#planned.set(item, atMs);
    this.#heap.push({ atMs, item });
  }

  forget(item: T): void {
    this.#planned.delete(item);
  }

  /** Returns each due item once, judged by its current wake-up time; reschedules the others. */
  takeDue(nowMs: number, wakeAtOf: (item: T) => number): T[] {
    if (this.nextMs > nowMs) return [];
    const due: T[] = [];
    const later: WakeEntry<T>[] = [];
    while (this.nextMs <= nowMs) {
      const { item, atMs } = this.#heap.pop() as WakeEntry<T>;
      if (this.#planned.get(item) !== atMs) continue;
      this.#planned.delete(item);
      const wakeAtMs = wakeAtOf(item);
      if (wakeAtMs <= nowMs) due.push(item);
      else later.push({ item, atMs: wakeAtMs });
    }
    for (const { item, atMs } of later) this.plan(item, atMs);
    return due;
  }
}

/** The difference of two infinite times would be NaN. */
function byTime(a: WakeEntry<unknown>, b: WakeEntry<unknown>): number {
  return a.atMs === b.atMs ? 0 : a.atMs - b.atMs;
}
