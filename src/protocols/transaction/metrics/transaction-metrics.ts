/**
 * Metrics of cross-shard transactions, counted by the leader of each one's home shard. Transaction
 * names are unbounded, so they are not labels.
 */
import { logLinearBounds, type MetricsArena } from '../../../runtime/telemetry/index.js';
import { definePercolatorMetrics, type PercolatorMeter } from './percolator-metrics.js';
import { defineVotingMetrics, type VotingMeter } from './voting-metrics.js';

/** `refused`: a key was locked or had changed. `abandoned`: its coordinator was gone or too slow. */
export type AbortReason = 'refused' | 'abandoned';

export interface TransactionMeter {
  /** Change in the number of transactions with locks or a record here. */
  active(change: number): void;
  /** Change in the number of transactions and reads that wait for locks. */
  blocked(change: number): void;
  /** The home shard has logged the commit, `seconds` after it locked its keys. */
  committed(seconds: number): void;
  /** All shards have applied their writes, `seconds` after the commit. */
  written(seconds: number): void;
  aborted(reason: AbortReason): void;
  /** A shard has logged its part. */
  answered(phase: 'prepare' | 'commit', seconds: number): void;
  readonly voting: VotingMeter;
  readonly percolator: PercolatorMeter;
}

export function defineTransactionMetrics(arena: MetricsArena): TransactionMeter {
  const bounds = logLinearBounds(0.0001, 10);
  const count = (result: 'success' | 'failure') =>
    arena.counter(
      'themis_2pc_transactions_total',
      'Commits over several shards; one that was refused may have run again.',
      { result },
    );
  const [successes, failures] = [count('success'), count('failure')];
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
    arena.counter('themis_2pc_aborts_total', 'Commits that were given up, by reason.', { reason });
  const aborts = { refused: abortsFor('refused'), abandoned: abortsFor('abandoned') };
  const latencyOf = (phase: 'prepare' | 'commit') =>
    arena.histogram(
      'themis_2pc_participant_response_latency_seconds',
      'Time that one shard took to log its part.',
      bounds,
      { phase },
    );
  const latencies = { prepare: latencyOf('prepare'), commit: latencyOf('commit') };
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
    'Transactions that a shard gave up because nobody ended them.',
    { type: '2pc' },
  );
  return {
    active: (change) => active.add(change),
    blocked: (change) => blocked.add(change),
    committed: (seconds) => {
      successes.inc();
      prepareSeconds.observe(seconds);
    },
    written: (seconds) => commitSeconds.observe(seconds),
    aborted: (reason) => {
      failures.inc();
      aborts[reason].inc();
      if (reason === 'abandoned') timeouts.inc();
    },
    answered: (phase, seconds) => latencies[phase].observe(seconds),
    voting: defineVotingMetrics(arena, bounds),
    percolator: definePercolatorMetrics(arena, bounds),
  };
}
