/**
 * The thirteen `themis_paxos_*` instruments, all with the label `shard_id`. Shards beyond
 * `limits.measuredShardsMax` share the label value `other`. It has no gauges, since the shards
 * would overwrite each other's values.
 */
import { limits } from '../../runtime/config/index.ts';
import {
  type Histogram,
  logLinearBounds,
  type MetricsArena,
} from '../../runtime/telemetry/index.ts';
import type { GroupRole } from './group-effect.ts';

/** The label `role`, and the gauge's value while a replica has it. */
const roles = [
  { kind: 'leader', label: 'LEADER', value: 3 },
  { kind: 'candidate', label: 'PROPOSER', value: 2 },
  { kind: 'follower', label: 'ACCEPTOR', value: 1 },
  { kind: 'learner', label: 'LEARNER', value: 0.5 },
] as const;

export type PaxosInstruments = Readonly<ReturnType<typeof defineInstruments>>;

/** Instruments of the shards by number, and of all others. */
export interface ConsensusMetrics {
  readonly shards: ReadonlyMap<number, PaxosInstruments>;
  readonly other: PaxosInstruments;
}

const seconds = logLinearBounds(0.0001, 10);

export function defineConsensusMetrics(
  arena: MetricsArena,
  shards: readonly number[],
): ConsensusMetrics {
  const named = shards.slice(0, limits.measuredShardsMax);
  const instruments = named.map((shard) => {
    const labels = { shard_id: String(shard) };
    return [shard, defineInstruments(arena, labels, defineGauges(arena, labels))] as const;
  });
  const other = defineInstruments(arena, { shard_id: 'other' }, null);
  return { shards: new Map(instruments), other };
}

type ShardLabels = { readonly shard_id: string };
type PaxosGauges = ReturnType<typeof defineGauges>;

function defineGauges(arena: MetricsArena, labels: ShardLabels) {
  const help = 'Role of this replica: leader 3, proposer 2, acceptor 1, learner 0.5.';
  const roleGauges = roles.map((role) => {
    const gauge = arena.gauge('themis_paxos_role', help, { ...labels, role: role.label });
    return { ...role, gauge };
  });
  return {
    /** Sets the value of the present role; 0 for the others. */
    showRole: (present: GroupRole): void => {
      for (const { kind, value, gauge } of roleGauges) gauge.set(kind === present.kind ? value : 0);
    },
    round: arena.gauge('themis_paxos_round', 'Epoch of the ballot in force.', labels),
    highestProposal: arena.gauge(
      'themis_paxos_highest_proposal',
      'Highest ballot that was seen.',
      labels,
    ),
    committedSlot: arena.gauge(
      'themis_paxos_committed_slot',
      'Last slot that is known to be committed.',
      labels,
    ),
  };
}

function defineInstruments(arena: MetricsArena, labels: ShardLabels, gauges: PaxosGauges | null) {
  const counters = <Result extends string>(name: string, help: string, results: Result[]) =>
    arena.counters(`themis_paxos_${name}_total`, help, ['result', results], labels);
  const results = (name: string, help: string) => counters(name, help, ['success', 'failure']);
  const histogram = (name: string, help: string): Histogram =>
    arena.histogram(`themis_paxos_${name}_seconds`, help, seconds, labels);
  const promised = 'Answers to a candidate: promises, and refusals of its ballot.';
  return {
    gauges,
    prepare: results('prepare', 'Elections that this replica stood in, by how they ended.'),
    prepareSeconds: histogram('prepare_latency', 'Time of phase one of elections that were won.'),
    promises: counters('promise', promised, ['received', 'rejected']),
    accept: results('accept', 'Answers of followers to what a leader sent them.'),
    acceptSeconds: histogram('accept_latency', 'Time from journalling a block to its commit.'),
    learned: arena.counter(
      'themis_paxos_learn_total',
      'Entries that were learned to be committed from a leader.',
      labels,
    ),
    proposals: results('proposals', 'Commands proposed here, by whether they were committed.'),
    proposalSeconds: histogram('proposal_duration', 'Time from proposing commands to commit.'),
    convergenceSeconds: histogram(
      'convergence_time',
      'Time without a leader that this replica knows to be able to work.',
    ),
  };
}
