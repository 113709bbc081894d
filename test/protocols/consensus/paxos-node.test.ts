/** A node of many groups: who is stepped when, who is listened to, and what is sent together. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type {
  ClusterView,
  Envelope,
  GroupEffect,
  GroupEvent,
  GroupMessage,
  GroupObserver,
  GroupReplica,
  GroupRole,
  Membership,
  NodeEffect,
  NodeEvent,
} from '../../../src/protocols/consensus/index.ts';
import type { Message } from '../../../src/protocols/consensus/message.ts';
import { PaxosNode } from '../../../src/protocols/consensus/paxos-node.ts';
import { hasCode } from '../../fixtures/failures.ts';

const self = { node: 1, incarnation: 3 };
const timing = { heartbeatMs: 50, heartbeatTimeoutMs: 250 };

function membershipOf(...nodes: readonly number[]): Membership {
  const members = nodes.map((node) => ({
    node,
    incarnation: node === 1 ? 3 : 1,
    role: 'voter' as const,
  }));
  return { epoch: 1, members, removed: [] };
}

/** A replica that notes its events and does what it is told. */
class Scripted implements GroupReplica {
  readonly checkInvariants = (): void => undefined;
  readonly events: GroupEvent[] = [];
  readonly view: ClusterView;
  membership: Membership;
  leader: number | null = 2;
  wakeAtMs = Number.POSITIVE_INFINITY;
  next: GroupEffect[] = [];
  readonly firstIndex = 1;
  readonly nextIndex = 1;
  readonly commitIndex = 0;
  readonly canPropose = false;

  constructor(view: ClusterView, membership: Membership) {
    this.view = view;
    this.membership = membership;
  }

  get role(): GroupRole {
    return { kind: 'follower', leader: this.leader };
  }

  step(event: GroupEvent, _nowMs: number, effects: GroupEffect[]): void {
    this.events.push(event);
    effects.push(...this.next);
    this.next = [];
  }

  blocksBetween() {
    return [];
  }

  storedBy(): number {
    return 0;
  }

  nameAt(index: number) {
    return { index, ballot: 0, chain: 0 };
  }
}

function nodeWith(groups: number, membership = membershipOf(1, 2, 3)) {
  const node = new PaxosNode<Scripted>({ self, boot: 1, timing });
  const replicas = Array.from({ length: groups }, (_, group) =>
    node.addGroup(group, (view) => new Scripted(view, membership)),
  );
  const step = (event: NodeEvent, nowMs: number): NodeEffect[] => {
    const effects: NodeEffect[] = [];
    node.step(event, nowMs, effects);
    return effects;
  };
  const first = replicas[0] as Scripted;
  return { node, replicas, first, step };
}

function heartbeat(from: number, sequence: number, heard = [1, 2, 3], fit = true): NodeEvent {
  const message = { type: 'heartbeat', boot: 4, sequence, echo: 1, heard, fit } as const;
  return receive(message, { from: { node: from, incarnation: 1 } });
}

function receive(message: Message, change: Partial<Envelope> = {}): NodeEvent {
  const from = { node: 2, incarnation: 1 };
  return { type: 'receive', envelope: { from, to: 1, toIncarnation: 3, message, ...change } };
}

const transfer = (group: number): GroupMessage => ({ type: 'transfer', group, ballot: 9 });
const accept = (group: number): GroupMessage => ({
  type: 'accept',
  group,
  ballot: 9,
  previousIndex: 0,
  previousBallot: 0,
  previousChain: 0,
  block: null,
  commitIndex: 0,
  round: 1,
});
const stepsOf = (replicas: readonly Scripted[]) =>
  replicas.reduce((sum, { events }) => sum + events.length, 0);

test('five thousand idle groups are not stepped once while their leaders are well', () => {
  const { node, replicas, step } = nodeWith(5000);
  step({ type: 'tick' }, 0);
  for (const from of [2, 3]) step(heartbeat(from, 1), 1);
  const before = stepsOf(replicas);
  const effects: NodeEffect[] = [];
  for (let nowMs = 10; nowMs < 10_000; nowMs += 10) {
    effects.push(...step({ type: 'tick' }, nowMs));
    if (nowMs % 50 !== 0) continue;
    for (const from of [2, 3]) effects.push(...step(heartbeat(from, nowMs), nowMs));
  }
  const heartbeats = effects.filter(({ type }) => type === 'send').length;
  assert.is(stepsOf(replicas) - before, 0);
  assert.ok(heartbeats > 300 && heartbeats < 420, `${heartbeats} heartbeats, once for all groups`);
  assert.ok(node.wakeAtMs < 10_050);
});

test('a leader that falls silent concerns its own groups, and those without a leader', () => {
  const { replicas, step } = nodeWith(9);
  const leaders = [2, 3, null] as const;
  for (const [i, replica] of replicas.entries()) replica.leader = leaders[i % 3] ?? null;
  for (const group of replicas.keys()) {
    step({ type: 'group', group, event: { type: 'durable', sequence: 1 } }, 0);
  }
  for (const from of [2, 3]) step(heartbeat(from, 1, [1, 2, 3]), 1);
  for (const replica of replicas) replica.events.length = 0;
  for (let nowMs = 50; nowMs <= 300; nowMs += 50) {
    step(heartbeat(3, nowMs, [1, 2, 3]), nowMs);
    step({ type: 'tick' }, nowMs);
  }
  const counts = [0, 1, 2].map((kind) => stepsOf(replicas.filter((_, i) => i % 3 === kind)));
  assert.equal(counts, [3, 3, 3], 'node 3 counts as well: node 2, silent, does not hear it now');
});

test('fitness, a restart, and who hears the leader concern its groups alone', () => {
  const { replicas, step } = nodeWith(2);
  const [ofTwo, ofThree] = replicas as [Scripted, Scripted];
  ofThree.leader = 3;
  step({ type: 'group', group: 1, event: { type: 'durable', sequence: 1 } }, 0);
  for (const from of [2, 3]) step(heartbeat(from, 1), 1);
  const counts = () => {
    const both = [ofTwo.events.length, ofThree.events.length];
    for (const one of replicas) one.events.length = 0;
    return both;
  };
  counts();
  step(heartbeat(2, 2, [1, 2, 3], false), 10);
  assert.equal(counts(), [1, 0], 'node 2 is not fit');
  step(heartbeat(2, 3, [1, 2], false), 11);
  assert.equal(counts(), [0, 1], 'node 2 does not hear node 3');
  step({ type: 'fitness', fit: false }, 12);
  assert.equal(counts(), [0, 0], 'this node leads nothing');
  assert.is(ofTwo.view.fit, false);
});

test('the next incarnation of a leader is a restart, also with the same boot number', () => {
  const { node, first, step } = nodeWith(2);
  step(heartbeat(2, 1), 1);
  const before = node.view.bootOf(2);
  const from = { node: 2, incarnation: 2 };
  step(receive(accept(1), { from }), 2);
  first.events.length = 0;
  const message = {
    type: 'heartbeat',
    boot: 4,
    sequence: 2,
    echo: 1,
    heard: [1, 2, 3],
    fit: true,
  } as const;
  step(receive(message, { from }), 3);
  assert.ok(node.view.bootOf(2) > before);
  assert.equal(first.events, [{ type: 'tick' }]);
});

test('a tick wakes the groups that want it, and no others', () => {
  const { node, replicas, step } = nodeWith(100);
  step({ type: 'tick' }, 0);
  const wanting = replicas[7] as Scripted;
  wanting.wakeAtMs = 20;
  step({ type: 'group', group: 7, event: { type: 'durable', sequence: 1 } }, 1);
  assert.is(node.wakeAtMs, 20);
  wanting.wakeAtMs = 30;
  step({ type: 'tick' }, 20);
  assert.is(wanting.events.length, 1, 'it put its wish off');
  step({ type: 'tick' }, 30);
  assert.equal(wanting.events.at(-1), { type: 'tick' });
  assert.is(stepsOf(replicas), 2);
});

test('a group that was removed is not woken', () => {
  const { node, first, step } = nodeWith(1);
  first.wakeAtMs = 20;
  step({ type: 'group', group: 0, event: { type: 'durable', sequence: 1 } }, 1);
  node.removeGroup(0);
  step({ type: 'tick' }, 30);
  assert.is(first.events.length, 1);
});

test('messages reach their group, and its effects come back in order', () => {
  const { replicas, step } = nodeWith(3);
  const replica = replicas[2] as Scripted;
  replica.next = [
    { type: 'commit', index: 4 },
    { type: 'send', to: 3, message: transfer(2) },
    { type: 'readFailed', id: 1 },
  ];
  const effects = step(receive(transfer(2)), 10).filter(({ type }) => type === 'group');
  assert.equal(effects, [
    { type: 'group', group: 2, effect: { type: 'commit', index: 4 } },
    { type: 'group', group: 2, effect: { type: 'readFailed', id: 1 } },
  ]);
  const from = { node: 2, incarnation: 1 };
  assert.equal(replica.events, [{ type: 'message', from, message: transfer(2) }]);
  assert.is(stepsOf(replicas), 1);
});

test('what goes to one node in one step goes together', () => {
  const { replicas, step } = nodeWith(4);
  step({ type: 'tick' }, 0);
  for (const [group, replica] of replicas.entries()) {
    replica.wakeAtMs = 10;
    step({ type: 'group', group, event: { type: 'durable', sequence: 1 } }, 1);
    replica.next = [2, 3].map((to) => ({ type: 'send', to, message: transfer(group) }));
    replica.wakeAtMs = 10;
  }
  const sent = step({ type: 'tick' }, 10).flatMap((effect) =>
    effect.type === 'send' ? [effect] : [],
  );
  assert.equal(sent.map(({ to, envelopes }) => [to, envelopes.length]).sort(), [
    [2, 4],
    [3, 4],
  ]);
  for (const { to, envelopes } of sent) {
    const groups = new Set<number>();
    for (const { message, ...rest } of envelopes) {
      assert.equal(rest, { from: self, to, toIncarnation: 1 });
      if (message.type === 'transfer') groups.add(message.group);
    }
    assert.is(groups.size, 4);
  }
});

test('former incarnations, strangers and letters to others are not listened to', () => {
  const removed = [{ node: 4, incarnation: 2 }];
  const membership = { ...membershipOf(1, 2, 3), removed };
  const { node, replicas, step } = nodeWith(1, membership);
  const from = (name: number, incarnation: number) => ({ from: { node: name, incarnation } });
  const dropped = [
    receive(transfer(0), from(2, 0)),
    receive(accept(0), from(2, 0)),
    receive(transfer(0), from(5, 1)),
    receive(accept(0), from(4, 2)),
    receive(accept(0), from(4, 1)),
    receive(transfer(0), from(4, 3)),
    receive(transfer(0), from(1, 3)),
    receive(transfer(0), { to: 3 }),
    receive(transfer(0), { toIncarnation: 2 }),
    receive(transfer(8)),
    receive({ type: 'heartbeat', boot: 1, sequence: 1, echo: 0, heard: [], fit: true }, from(2, 7)),
  ];
  for (const [i, event] of dropped.entries()) {
    step(event, i);
    assert.is(stepsOf(replicas), 0, `event ${i}`);
  }
  assert.not.ok(node.view.hears(2));
  step(receive(accept(0), from(4, 3)), 99);
  step(receive(accept(0), from(2, 5)), 99);
  step(receive(transfer(0), { toIncarnation: 0 }), 99);
  assert.is(stepsOf(replicas), 3, 'but a leader that this replica does not know yet');
});

test('who asks under a newer name is answered, also later, and heard as that node', () => {
  const { node, first, step } = nodeWith(1);
  const from = { node: 2, incarnation: 5 };
  step(receive(accept(0), { from }), 1);
  first.next = [{ type: 'send', to: 2, message: transfer(0) }];
  const effects = step({ type: 'group', group: 0, event: { type: 'durable', sequence: 1 } }, 2);
  const sent = effects.flatMap((effect) => (effect.type === 'send' ? effect.envelopes : []));
  const answer = sent.find(({ message }) => message.type === 'transfer');
  assert.is(answer?.toIncarnation, 5);
  const beat = {
    type: 'heartbeat',
    boot: 1,
    sequence: 1,
    echo: 0,
    heard: [1, 2],
    fit: true,
  } as const;
  step(receive(beat, { from }), 3);
  assert.ok(node.view.hears(2));
});

test('the members of a group that never had a replica here get no heartbeats until it has', () => {
  const { node, first, step } = nodeWith(1, membershipOf(2, 3, 4));
  first.leader = null;
  const tick = { type: 'group', group: 0, event: { type: 'tick' } } as const;
  assert.equal([step(tick, 0), node.view.leaderless], [[], 0]);
  first.membership = membershipOf(1, 2, 3);
  const sentTo = step(tick, 1).flatMap((effect) => (effect.type === 'send' ? [effect.to] : []));
  assert.equal([sentTo, node.view.leaderless], [[2, 3], 1]);
});

test('a stranger that may lead is answered as long as it is heard', () => {
  const { node, step } = nodeWith(1);
  const sentTo = (event: NodeEvent, nowMs: number) =>
    step(event, nowMs).flatMap((effect) => (effect.type === 'send' ? [effect.to] : []));
  assert.equal(sentTo({ type: 'tick' }, 0).sort(), [2, 3]);
  assert.equal(sentTo(heartbeat(5, 1), 60).sort(), [2, 3, 5]);
  assert.ok(node.view.hears(5));
  assert.equal(sentTo({ type: 'tick' }, 120).sort(), [2, 3, 5]);
  assert.equal(sentTo({ type: 'tick' }, 320).sort(), [2, 3]);
});

test('a node that one group has removed may lead another, and is answered', () => {
  const removed = [{ node: 5, incarnation: 2 }];
  const { node, step } = nodeWith(1, { ...membershipOf(1, 2, 3), removed });
  step(heartbeat(5, 1), 0);
  assert.not.ok(node.view.hears(5));
  const beat = { type: 'heartbeat', boot: 1, sequence: 1, echo: 0, heard: [], fit: true } as const;
  step(receive(beat, { from: { node: 5, incarnation: 2 } }), 1);
  assert.ok(node.view.hears(5));
});

test('heartbeats go to the nodes that share a group, as memberships change', () => {
  const { node, first, step } = nodeWith(1, membershipOf(1, 2));
  const receivers = (nowMs: number) =>
    step({ type: 'tick' }, nowMs).flatMap((effect) => (effect.type === 'send' ? [effect.to] : []));
  assert.equal(receivers(0), [2]);
  node.addGroup(7, (view) => new Scripted(view, membershipOf(1, 5, 6)));
  assert.equal(receivers(1).sort(), [2, 5, 6]);
  first.membership = membershipOf(1, 3);
  step({ type: 'group', group: 0, event: { type: 'durable', sequence: 1 } }, 2);
  assert.equal(receivers(100).sort(), [3, 5, 6]);
  node.removeGroup(7);
  assert.equal(receivers(200), [3]);
  node.removeGroup(0);
  assert.equal([receivers(300), node.wakeAtMs], [[], Number.POSITIVE_INFINITY]);
  assert.equal(step({ type: 'group', group: 0, event: { type: 'tick' } }, 301), []);
});

test('an observer sees every step of every group, and what came of it', () => {
  const seen: unknown[] = [];
  const observer: GroupObserver = {
    added: (group, replica) => seen.push(['added', group, replica.leader]),
    removed: (group) => seen.push(['removed', group]),
    stepped: (group, _replica, event, effects, nowMs) =>
      seen.push([group, event.type, effects.map(({ type }) => type), nowMs]),
  };
  const node = new PaxosNode<Scripted>({ self, boot: 1, timing, observer });
  const replica = node.addGroup(6, (view) => new Scripted(view, membershipOf(1, 2)));
  replica.next = [
    { type: 'commit', index: 4 },
    { type: 'send', to: 2, message: transfer(6) },
  ];
  node.step(receive(transfer(6)), 8, []);
  node.removeGroup(6);
  node.step(receive(transfer(6)), 9, []);
  assert.equal(seen, [
    ['added', 6, 2],
    [6, 'message', ['commit', 'send'], 8],
    ['removed', 6],
  ]);
});

test('a group has one replica on a node, and sends nothing to its own node', () => {
  const { node, first, step } = nodeWith(1);
  const isDefect = hasCode('THEMIS_ASSERTION');
  assert.throws(() => node.addGroup(0, (view) => new Scripted(view, membershipOf(1))), isDefect);
  first.next = [{ type: 'send', to: 1, message: transfer(0) }];
  assert.throws(() => step(receive(transfer(0)), 1), isDefect);
  assert.is(node.group(0), first);
});

test.run();
