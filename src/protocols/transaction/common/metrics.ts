/**
 * Metrics of cross-shard transactions, counted by the leader of each one's home shard. Transaction
 * names are unbounded, so they are not labels.
 */
import { logLinearBounds, type MetricsArena } from '../../../runtime/telemetry/index.ts';

/** `refused`: a key was locked or had changed. `abandoned`: its coordinator was gone or too slow. */
export type AbortReason = 'refused' | 'abandoned';

export type TransactionMeter = Readonly<ReturnType<typeof defineTransactionMetrics>>;

const byResult = ['result', ['success', 'failure']] as const;

export function defineTransactionMetrics(arena: MetricsArena) {
  const bounds = logLinearBounds(0.0001, 10);
  const { success, failure } = arena.counters(
    'themis_2pc_transactions_total',
    'Commits over several shards; one that was refused may have run again.',
    byResult,
  );
  const prepareSeconds = arena.histogram(
    'themis_2pc_prepare_phase_duration_seconds',
    'Time until all shards of a transaction have locked its keys.',
    bounds,
  );
  const commitSeconds = arena.histogram(
    'themis_2pc_commit_phase_duration_seconds',
    'Time from then until all of them have written.',
    bounds,
  );
  const abortsFor = (reason: AbortReason) =>
    arena.counter('themis_2pc_aborts_total', 'Commits that were aborted, by reason.', { reason });
  const aborts = { refused: abortsFor('refused'), abandoned: abortsFor('abandoned') };
  const latencies = defineLatencies(arena, bounds);
  const active = arena.gauge(
    'themis_active_transactions',
    'Transactions over several shards that are committing.',
  );
  const blocked = arena.gauge(
    'themis_blocked_transactions',
    'Transactions and reads that wait for the locks of others.',
  );
  const timeouts = arena.counter(
    'themis_transaction_timeouts_total',
    'Transactions that a shard aborted because nobody ended them.',
    { type: '2pc' },
  );
  const committed = (seconds: number): void => {
    success.inc();
    prepareSeconds.observe(seconds);
  };
  const aborted = (reason: AbortReason): void => {
    failure.inc();
    aborts[reason].inc();
    if (reason === 'abandoned') timeouts.inc();
  };
  const oneRound: StagingMeter = {
    intents: () => undefined,
    staged: (seconds) => latencies.prepare.observe(seconds),
    released: () => undefined,
    ended: (isCommitted, seconds) => (isCommitted ? committed(seconds) : aborted('refused')),
  };
  return {
    /** Change in the number of transactions with locks or a record here. */
    active: (change: number) => active.add(change),
    /** Change in the number of transactions and reads that wait for locks. */
    blocked: (change: number) => blocked.add(change),
    /** The home shard has logged the commit, `seconds` after it locked its keys. */
    committed,
    /** All shards have applied their writes, `seconds` after the commit. */
    written: (seconds: number) => commitSeconds.observe(seconds),
    aborted,
    /** A shard has logged its part. */
    answered: (phase: 'prepare' | 'commit', seconds: number) => latencies[phase].observe(seconds),
    voting: defineVotingMetrics(arena, bounds),
    percolator: definePercolatorMetrics(arena, bounds),
    /** For staged parts of the default protocol, which count as two-phase commits. */
    oneRound,
  };
}

function defineLatencies(arena: MetricsArena, bounds: readonly number[]) {
  const latencyOf = (phase: 'prepare' | 'commit') =>
    arena.histogram(
      'themis_2pc_participant_response_latency_seconds',
      'Time that one shard took to log its part.',
      bounds,
      { phase },
    );
  return { prepare: latencyOf('prepare'), commit: latencyOf('commit') };
}

/** Three-phase commits, counted by the leader of the first shard that they write. */
function defineVotingMetrics(arena: MetricsArena, bounds: readonly number[]) {
  const { success, failure } = arena.counters(
    'themis_3pc_transactions_total',
    'Three-phase commits that all shards had prepared, by result.',
    byResult,
  );
  const seconds = arena.histogram(
    'themis_3pc_precommit_phase_duration_seconds',
    'Time from when a shard was prepared until a majority had logged the pre-commit.',
    bounds,
  );
  const timeouts = arena.counters(
    'themis_3pc_timeouts_total',
    'Times that a shard took over a transaction that nobody ended, by phase.',
    ['phase', ['prepare', 'pre-commit']],
  );
  return {
    /** The shard has received the commit, `duration` seconds after it prepared. */
    committed: (duration: number) => {
      success.inc();
      seconds.observe(duration);
    },
    aborted: () => failure.inc(),
    /** A shard takes over an abandoned transaction, before or after it logged an attempt. */
    takenOver: (phase: 'prepare' | 'pre-commit') => timeouts[phase].inc(),
  };
}

/** Commits in one round, counted by the leaders of the shards that they write. */
export interface StagingMeter {
  /** Change in the number of keys logged for unfinished transactions. */
  intents(change: number): void;
  /** A shard has logged its part, `seconds` after it locked the keys. */
  staged(seconds: number): void;
  /** A shard has released the locks of a staged part. */
  released(): void;
  /** The home shard has committed or aborted its part, `seconds` after it locked the keys. */
  ended(isCommitted: boolean, seconds: number): void;
}

export interface PercolatorMeter extends StagingMeter {
  /** An attempt has met a conflict. */
  readonly conflicted: () => void;
}

/** Counts conflicts in the process where the callback runs. */
export function defineConflicts(arena: MetricsArena): () => void {
  const conflicts = arena.counter(
    'themis_percolator_conflicts_total',
    'Attempts of percolator transactions that other writes or a lost leader ended.',
  );
  return () => conflicts.inc();
}

function definePercolatorMetrics(arena: MetricsArena, bounds: readonly number[]): PercolatorMeter {
  const { success, failure } = arena.counters(
    'themis_percolator_transactions_total',
    'Percolator commits over several shards whose first shard had logged its part, by result.',
    byResult,
  );
  const seconds = arena.histogram(
    'themis_percolator_lock_acquisition_latency_seconds',
    'Time that a shard took to make the locks of a transaction durable.',
    bounds,
  );
  const releases = arena.counter(
    'themis_percolator_lock_releases_total',
    'Times that a shard released the durable locks of a transaction.',
  );
  const intents = arena.gauge(
    'themis_percolator_write_intents',
    'Keys with a durable lock whose transaction has not ended.',
  );
  return {
    intents: (change) => intents.add(change),
    staged: (duration) => seconds.observe(duration),
    released: () => releases.inc(),
    ended: (isCommitted) => (isCommitted ? success : failure).inc(),
    conflicted: defineConflicts(arena),
  };
}
