/**
 * themis-engine: an embedded storage engine that loses nothing it acknowledged and serves nothing
 * corrupt. The public API, by name.
 */
// TypeScript 6 and later load no @types by themselves.
/// <reference types="node" preserve="true" />

export { type ConnectOptions, connect } from './api/client/index.js';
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
} from './api/database/index.js';
export type {
  PutStreamOptions,
  SignalOptions,
  StreamOptions,
  ThemisSnapshot,
  WriteConditions,
} from './api/level/index.js';
export { startNode } from './api/server/index.js';
export type { NodeFailure, NodeOptions, NodeStatus, RunningNode } from './cluster/member/index.js';
export type { Lease, LeaseStatus } from './protocols/leases/index.js';
export type {
  CompensationContext,
  SagaContext,
  SagaDefinition,
  SagaStatus,
  SagaStep,
} from './protocols/saga/index.js';
export type {
  TransactionListing,
  TransactionListOptions,
  TransactionOutcome,
  TransactionStatus,
} from './protocols/transaction/index.js';
export { type ErrorCode, ThemisError } from './runtime/base/index.js';
export type { ThemisOptions } from './runtime/config/index.js';
export type { EventLevel, EventQuery, ThemisEvent } from './runtime/events/index.js';
export type {
  BusyClient,
  BusyKey,
  CallPhases,
  CapacityReport,
  NodeUsage,
  SloReport,
  SlowCall,
  StatedLoad,
  TrafficReport,
  UsageHistory,
  UsagePoint,
} from './runtime/slo/index.js';
export type { RepairJob, ShardHealthReport } from './storage/blob/index.js';
export type { BackupOptions, BackupProgress, BackupReport } from './store/backup/index.js';
export type {
  Activity,
  AuditProgress,
  DeviceStatus,
  GroupHealth,
  Health,
  NodeHealth,
  RecoveryReport,
  ReplicaHealth,
  StoreContents,
  StoreStatus,
  ValueStat,
} from './store/contract/index.js';
