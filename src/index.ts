/**
 * themis-engine: an embedded storage engine that loses nothing it acknowledged and serves nothing
 * corrupt. The public API, by name.
 */
// TypeScript 6 and later load no @types by themselves.
/// <reference types="node" preserve="true" />
export { type ErrorCode, ThemisError } from './base/index.js';
export type { RepairJob, ShardHealthReport } from './blob/index.js';
export { type ConnectOptions, connect } from './client/index.js';
export type { NodeFailure, NodeOptions, NodeStatus, RunningNode } from './cluster/index.js';
export type { ThemisOptions } from './config/index.js';
export {
  type LeaseOptions,
  open,
  type RepairOptions,
  type RestoreOptions,
  type RestoreReport,
  restore,
  type SublevelMethods,
  type SublevelOf,
  Themis,
  type Transaction,
  type TransactionBatch,
  type TransactionOptions,
  type ValueEntry,
} from './engine/index.js';
export type { EventLevel, EventQuery, ThemisEvent } from './events/index.js';
export type { Lease, LeaseStatus } from './fencing/index.js';
export type {
  PutStreamOptions,
  SignalOptions,
  StreamOptions,
  ThemisSnapshot,
  WriteConditions,
} from './level/index.js';
export type { BackupOptions, BackupProgress, BackupReport } from './recovery/index.js';
export type {
  CompensationContext,
  SagaContext,
  SagaDefinition,
  SagaStatus,
  SagaStep,
} from './saga/index.js';
export { startNode } from './server/index.js';
export type {
  Activity,
  DeviceStatus,
  GroupHealth,
  Health,
  NodeHealth,
  RecoveryReport,
  ReplicaHealth,
  StoreContents,
  StoreStatus,
  ValueStat,
} from './shard/index.js';
export type {
  CapacityReport,
  SloReport,
  StatedLoad,
  UsageHistory,
  UsagePoint,
} from './slo/index.js';
export type {
  TransactionListing,
  TransactionListOptions,
  TransactionOutcome,
  TransactionStatus,
} from './transaction/index.js';
