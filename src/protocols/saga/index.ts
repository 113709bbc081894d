/**
 * saga: steps with compensations, for work that no single transaction can do.
 *
 *   definition   the steps that users register, and the context of their functions
 *   protocol     the next state of a saga, as a function of its record and an event
 *   coordinator  calls the functions of one saga, and records their results
 *   sagas        all sagas of a database: begins, resumes and lists them
 *
 * Invariants:
 * - A saga's record names a function before that function is called.
 * - A process without the record's current fencing token (`turn`) changes nothing.
 * - A saga stays open until it is completed or compensated.
 *
 * May import: base, codec, config, io, telemetry.
 */
export type {
  CompensationContext,
  Json,
  SagaContext,
  SagaDefinition,
  SagaStep,
  StepTransactionOptions,
} from './definition.ts';
export { addSagaCounts, ReportedSagas } from './saga-counts.ts';
export type { SagaDatabase, SagaRecords } from './saga-database.ts';
export { defineSagaMetrics, type SagaMeter, silentSagaMeter } from './saga-metrics.ts';
export {
  type Direction,
  isSagaRecord,
  openPrefix,
  type SagaState,
  type ThrownError,
} from './saga-record.ts';
export { openSagas, type SagaStatus } from './saga-status.ts';
export { Sagas } from './sagas.ts';
