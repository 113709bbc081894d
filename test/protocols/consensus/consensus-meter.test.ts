/** What steps of a replica count as. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ReplicationMeter } from '../../../src/cluster/replica/replication-meter.ts';
import { ballotOf } from '../../../src/protocols/consensus/ballot.ts';
import { defineConsensusMetrics } from '../../../src/protocols/consensus/consensus-metrics.ts';
import {
  blockOf,
  entryKinds,
  type GroupEffect,
  type GroupEvent,
  type GroupMessage,
  type GroupReplica,
  type GroupRole,
  logStart,
} from '../../../src/protocols/consensus/index.ts';
import { portableKernel } from '../../../src/runtime/kernel/index.ts';
import { MetricsArena } from '../../../src/runtime/telemetry/index.ts';

const ballot = ballotOf(9, 0, 1);
const draft = {
  kind: entryKinds.command,
  payload: new Uint8Array(4),
  client: 0,
  clientSequence: 0,
};

/** A replica as far as a meter looks at one. */
function replicaAt(commitIndex: number): GroupReplica & { nextIndex: number; role: GroupRole } {
  return {
    role: { kind: 'follower', leader: null },
    membership: { epoch: 1, members: [], removed: [] },
    leader: null,
    firstIndex: 1,
    nextIndex: commitIndex + 1,
    commitIndex,
    canPropose: true,
    wakeAtMs: Number.POSITIVE_INFINITY,
    step: () => undefined,
    checkInvariants: () => undefined,
    blocksBetween: () => [],
    storedBy: () => 0,
    nameAt: () => logStart,
  };
}

function meterOf(shards: readonly number[] = [4], commitIndex = 10) {
  const arena = new MetricsArena();
  const consensus = defineConsensusMetrics(arena, shards);
  const meter = new ReplicationMeter({ node: 1, consensus, elected: () => undefined });
  const replica = replicaAt(commitIndex);
  meter.added(4, replica);
  const step = (nowMs: number, event: GroupEvent, ...effects: GroupEffect[]) =>
    meter.stepped(4, replica, event, effects, nowMs);
  const read = (name: string, labels: Readonly<Record<string, string>> = {}) => {
    const { series } = arena.read(`themis_paxos_${name}`);
    const wanted = { shard_id: shards.includes(4) ? '4' : 'other', ...labels };
    const fits = (label: string) => (of: Readonly<Record<string, string>>) =>
      of[label] === wanted[label as keyof typeof wanted];
    const one = series.find((found) => Object.keys(wanted).every((l) => fits(l)(found.labels)));
    return one === undefined ? Number.NaN : one.counts.reduce((a, b) => a + b, one.value);
  };
  const results = (name: string, ...names: readonly string[]) =>
    names.map((result) => read(`${name}_total`, { result }));
  return { meter, replica, step, read, results };
}

const role = (to: GroupRole): GroupEffect => ({ type: 'role', role: to });
const tick: GroupEvent = { type: 'tick' };
const leader = { kind: 'leader', ballot, ready: false } as const;

function message(body: GroupMessage): GroupEvent {
  return { type: 'message', from: { node: 2, incarnation: 1 }, message: body };
}

const promise: GroupEvent = message({
  type: 'promise',
  group: 4,
  ballot,
  firstIndex: 1,
  lastBallot: 1,
  lastIndex: 10,
  commitIndex: 10,
  tailKnown: true,
  holes: [],
});
const nack = (promised: number) => message({ type: 'nack', group: 4, ballot, promised });

test('an election: its answers, its end, its time, and how long there was no leader', () => {
  const { step, read, results } = meterOf();
  step(1000, tick, role({ kind: 'candidate', ballot }));
  step(1010, promise);
  step(1020, nack(ballotOf(12, 0, 3)));
  step(1500, tick, role(leader));
  step(2000, tick, role({ ...leader, ready: true }));
  assert.equal(results('prepare', 'success', 'failure'), [1, 0]);
  assert.equal(results('promise', 'received', 'rejected'), [1, 1]);
  assert.is(read('prepare_latency_seconds'), 1 + 0.5);
  assert.is(read('convergence_time_seconds'), 1 + 1);
  assert.equal([read('round'), read('highest_proposal')], [9, ballotOf(12, 0, 3)]);
  step(3000, tick, role({ kind: 'follower', leader: 2 }));
  step(3100, tick, role({ kind: 'candidate', ballot: ballotOf(14, 0, 1) }));
  step(3300, tick, role({ kind: 'follower', leader: 3 }));
  assert.equal(results('prepare', 'success', 'failure'), [1, 1]);
  assert.is(Math.round(read('convergence_time_seconds') * 1000), 3200);
});

test('one role shows its value, the others zero', () => {
  const { step, read } = meterOf();
  const roles = () =>
    ['LEADER', 'PROPOSER', 'ACCEPTOR', 'LEARNER'].map((name) => read('role', { role: name }));
  assert.equal(roles(), [0, 0, 1, 0]);
  step(1, tick, role({ kind: 'candidate', ballot }));
  assert.equal(roles(), [0, 2, 0, 0]);
  step(2, tick, role(leader));
  assert.equal(roles(), [3, 0, 0, 0]);
  step(3, tick, role({ kind: 'learner', leader: null }));
  assert.equal(roles(), [0, 0, 0, 0.5]);
});

test('a leader: proposals, their time, blocks, answers of followers', () => {
  const { replica, step, read, results } = meterOf();
  step(0, tick, role(leader));
  const append = (sequence: number, nowMs: number) => {
    replica.nextIndex += 2;
    const previous = { ...logStart, index: replica.nextIndex - 3 };
    const block = blockOf(previous, ballot, [draft, draft], portableKernel);
    const record = { type: 'accept', block, commitIndex: 10, endKnown: true } as const;
    const event: GroupEvent = { type: 'propose', drafts: [draft, draft] };
    step(nowMs, event, { type: 'append', sequence, record });
  };
  append(1, 1000);
  append(2, 1100);
  step(
    1200,
    message({ type: 'accepted', group: 4, ballot, durableIndex: 14, commitIndex: 10, round: 1 }),
  );
  step(1300, tick, { type: 'commit', index: 13 });
  assert.equal(results('proposals', 'success', 'failure'), [3, 0]);
  assert.is(read('proposal_duration_seconds'), 1 + 0.3);
  assert.is(read('accept_latency_seconds'), 1 + 0.3);
  assert.is(read('committed_slot'), 13);
  const refused = { type: 'refused', group: 4, ballot, round: 1, commitIndex: 1, lastIndex: 1 };
  step(1400, message(refused as GroupMessage));
  step(1401, nack(ballot + 1));
  assert.equal(results('accept', 'success', 'failure'), [1, 2]);
  step(1500, tick, { type: 'proposalsLost', fromIndex: 11 }, role({ kind: 'follower', leader: 2 }));
  assert.equal(results('proposals', 'success', 'failure'), [3, 1]);
  step(1600, tick, { type: 'commit', index: 14 });
  assert.equal(results('proposals', 'success', 'failure'), [3, 1]);
  assert.is(read('learn_total'), 1);
});

test('a follower learns by entries and enters the round of its leader', () => {
  const { step, read } = meterOf();
  const accept = message({
    type: 'accept',
    group: 4,
    ballot,
    previousIndex: 0,
    previousBallot: 0,
    previousChain: 0,
    block: null,
    commitIndex: 12,
    round: 1,
  });
  step(5, accept, { type: 'commit', index: 12 });
  step(6, tick, { type: 'commit', index: 500 });
  assert.equal([read('learn_total'), read('committed_slot'), read('round')], [490, 500, 9]);
});

test('shards beyond the bound are counted together, those that are gone not at all', () => {
  const { meter, step, read } = meterOf([1, 2]);
  step(6, tick, { type: 'commit', index: 12 });
  assert.is(read('learn_total'), 2);
  assert.ok(Number.isNaN(read('committed_slot')));
  meter.removed(4);
  step(7, tick, { type: 'commit', index: 20 });
  assert.is(read('learn_total'), 2);
});

test('what is timed at once is bounded', () => {
  const { replica, step, read } = meterOf();
  step(0, tick, role(leader));
  for (let i = 0; i < 3000; i++) {
    replica.nextIndex++;
    step(1, { type: 'propose', drafts: [draft] });
  }
  step(1, tick, { type: 'commit', index: 3010 });
  assert.is(read('proposal_duration_seconds'), 1024);
});

test.run();
