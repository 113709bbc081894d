/** The public status of a saga. */

import { ThemisError } from '../../runtime/base/index.ts';
import { isCalled } from './protocol.ts';
import type { SagaDatabase } from './saga-database.ts';
import {
  decodeRecord,
  isSagaRecord,
  newRecord,
  noRunner,
  openPrefix,
  type SagaRecord,
  type SagaState,
  unreadableText,
} from './saga-record.ts';
import { RestoredError } from './step-failure.ts';

export interface SagaStatus {
  readonly id: string;
  readonly name: string;
  /** `parked`: it cannot continue until it is resumed; see `error`. */
  readonly state: SagaState['kind'];
  /** The current step, or the step at which the saga is parked; null once it has ended. */
  readonly step: string | null;
  /** Failed calls of the current step's function. */
  readonly failures: number;
  /** Why the saga is parked, or why it began to compensate. */
  readonly error: string | null;
  /** The `code` of that error, if it has one. */
  readonly errorCode: string | number | null;
  readonly input: unknown;
  /** Results by step name. */
  readonly results: Readonly<Record<string, unknown>>;
  /** Start time, in milliseconds since 1970. */
  readonly begunMs: number;
}

/** Stands for junk under the key of a saga, which must not hide the other sagas. */
function unreadable(id: string): SagaRecord {
  return {
    ...newRecord({ id, name: '?', input: null, steps: [], runner: noRunner, begunMs: 0 }),
    state: { kind: 'parked', direction: 'running', step: 0, error: unreadableText },
  };
}

/** The unfinished sagas, up to `limit`. */
export async function openSagas(
  database: Pick<SagaDatabase<never>, 'list'>,
  limit = Number.POSITIVE_INFINITY,
): Promise<SagaStatus[]> {
  const found: SagaStatus[] = [];
  for await (const [rest, bytes] of database.list(openPrefix)) {
    const record = isSagaRecord(bytes) ? decodeRecord(bytes) : unreadable(rest.slice(1, -1));
    if (found.push(statusOf(record)) >= limit) break;
  }
  return found;
}

export function statusOf(record: SagaRecord): SagaStatus {
  const { id, name, state, steps, input, results, begunMs } = record;
  const { error, thrown } = state.kind === 'parked' ? state : record;
  return {
    id,
    name,
    state: state.kind,
    step: 'step' in state ? (steps[state.step] ?? null) : null,
    failures: isCalled(state) ? state.failures : 0,
    error,
    errorCode: thrown?.code ?? null,
    input,
    results,
    begunMs,
  };
}

/**
 * The error for the caller of a saga that was compensated or is parked. `caught` is the step's own
 * error; without it, the cause is restored from the record.
 */
export function errorOf(record: SagaRecord, caught: unknown): ThemisError {
  const { id, name, state } = record;
  const { error, thrown } = state.kind === 'parked' ? state : record;
  const cause = caught ?? new RestoredError(error ?? '', thrown ?? { name: 'Error' });
  if (state.kind !== 'parked') {
    const message = `Saga ${id} (${name}) was compensated, because a step failed: ${error}`;
    return new ThemisError('THEMIS_SAGA_COMPENSATED', message, cause);
  }
  const why = error?.replace(/\.$/, '');
  return new ThemisError(
    'THEMIS_SAGA_PARKED',
    `Saga ${id} (${name}) cannot go on: ${why}. Remove the cause, then resume it with ` +
      'themis saga resume, or db.sagas.resume.',
    cause,
  );
}
