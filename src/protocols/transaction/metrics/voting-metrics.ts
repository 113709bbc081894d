/** Three-phase commits, counted by the leader of the first shard that they write. */
import type { MetricsArena } from '../../../runtime/telemetry/index.js';

export interface VotingMeter {
  /** The shard has received the commit, `seconds` after it prepared. */
  committed(seconds: number): void;
  aborted(): void;
  /** A shard takes over an abandoned transaction, before or after it logged an attempt. */
  takenOver(phase: 'prepare' | 'pre-commit'): void;
}

export function defineVotingMetrics(arena: MetricsArena, bounds: readonly number[]): VotingMeter {
  const count = (result: 'success' | 'failure') =>
    arena.counter(
      'themis_3pc_transactions_total',
      'Three-phase commits that all shards had prepared, by result.',
      { result },
    );
  const [successes, failures] = [count('success'), count('failure')];
  const seconds = arena.histogram(
    'themis_3pc_precommit_phase_duration_seconds',
    'Time from when a shard was prepared until a majority had logged the pre-commit.',
    bounds,
  );
  const timeoutsFor = (phase: 'prepare' | 'pre-commit') =>
    arena.counter(
      'themis_3pc_timeouts_total',
      'Times that a shard took over a transaction that nobody ended, by phase.',
      { phase },
    );
  const timeouts = {
    prepare: timeoutsFor('prepare'),
    'pre-commit': timeoutsFor('pre-commit'),
  };
  return {
    committed: (duration) => {
      successes.inc();
      seconds.observe(duration);
    },
    aborted: () => failures.inc(),
    takenOver: (phase) => timeouts[phase].inc(),
  };
}
