/** Metrics of sagas. Labels are outcomes only, because names of sagas and steps are unbounded. */
import { logLinearBounds, type MetricsArena } from '../../runtime/telemetry/index.ts';
import type { Direction } from './saga-record.ts';

export interface SagaMeter {
  /** A function returned, or failed. */
  called(direction: Direction, isDone: boolean): void;
  /** `seconds` since the saga began. */
  stopped(kind: 'completed' | 'compensated' | 'parked', seconds: number): void;
}

export function defineSagaMetrics(arena: MetricsArena): SagaMeter {
  const calls = ['result', ['success', 'failure']] as const;
  const steps = arena.counters('themis_saga_steps_total', 'Calls of steps of sagas.', calls);
  const compensations = arena.counters(
    'themis_saga_compensations_total',
    'Calls of compensations of sagas.',
    calls,
  );
  const sagas = arena.counters(
    'themis_saga_transactions_total',
    'Sagas that completed (success), were compensated (failure), or wait for an operator (parked).',
    ['result', ['success', 'failure', 'parked']],
  );
  const duration = arena.histogram(
    'themis_saga_duration_seconds',
    'Time from the begin of a saga until it was completed or compensated.',
    logLinearBounds(0.001, 1000),
  );
  const resultOf = { completed: 'success', compensated: 'failure', parked: 'parked' } as const;
  return {
    called: (direction, isDone) => {
      const family = direction === 'running' ? steps : compensations;
      family[isDone ? 'success' : 'failure'].inc();
    },
    stopped: (kind, seconds) => {
      sagas[resultOf[kind]].inc();
      if (kind !== 'parked') duration.observe(seconds);
    },
  };
}

/** Counts nothing; for a store whose metrics are kept by another process. */
export const silentSagaMeter: SagaMeter = { called: () => undefined, stopped: () => undefined };
