/** Percolator commits, counted by the leaders of the shards that they write. */
import type { MetricsArena } from '../../../runtime/telemetry/index.js';

export interface PercolatorMeter {
  /** Change in the number of keys logged for unfinished transactions. */
  intents(change: number): void;
  /** A shard has logged its part, `seconds` after it locked the keys. */
  staged(seconds: number): void;
  /** A shard has released the locks of a staged part. */
  released(): void;
  /** The home shard has committed or aborted its part. */
  ended(isCommitted: boolean): void;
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

export function definePercolatorMetrics(
  arena: MetricsArena,
  bounds: readonly number[],
): PercolatorMeter {
  const count = (result: 'success' | 'failure') =>
    arena.counter(
      'themis_percolator_transactions_total',
      'Percolator commits over several shards whose first shard had logged its part, by result.',
      { result },
    );
  const [successes, failures] = [count('success'), count('failure')];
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
    ended: (isCommitted) => (isCommitted ? successes : failures).inc(),
    conflicted: defineConflicts(arena),
  };
}
