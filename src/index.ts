/**
 * themis-engine: a durable key-value store with transactions, embedded or as a cluster. The public
 * API, by name.
 */
// TypeScript 6 and later load no @types by themselves.
/// <reference types="node" preserve="true" />

export { type ConnectOptions, connect } from './api/client/index.js';
export {
  type Change,
  type CheckedOperations,
  type Commit,
  type CommitIncrement,
  type CommitKeyOperation,
  type CommitOperation,
  type CommitOptions,
  type CommitResult,
  type CommitTarget,
  type CompactOptions,
  type CountOptions,
  type EntryOptions,
  type IncrementOptions,
  type LeaseList,
  type LeaseOptions,
  type MemoryOptions,
  type NestedSublevels,
  type OperationFor,
  open,
  openMemory,
  type ProgressOptions,
  type RangeOptions,
  type RepairOptions,
  type RestoreOptions,
  type RestoreReport,
  restore,
  type SagaList,
  type SublevelMethods,
  type SublevelOf,
  type SublevelWatchOptions,
  type Transaction,
  type Transactional,
  type TransactionBatch,
  type TransactionList,
  type TransactionOptions,
  type TransactionWriteOptions,
  type UpdateOptions,
  type ValueEntry,
  type Watch,
  type WatchOptions,
  type WithoutValues,
  type WriteEncodings,
} from './api/database/index.js';
export type {
  KeyOptions,
  KeyPart,
  LevelHooks,
  LevelOperations,
  OptionalBounds,
  PutStreamOptions,
  SignalOptions,
  StreamOptions,
  Sublevel,
  ThemisSnapshot,
  Tuple,
  TupleScanOptions,
  WriteConditions,
} from './api/level/index.js';
export { startNode } from './api/server/index.js';
export type {
  NodeCheck,
  NodeFailure,
  NodeOptions,
  NodePhase,
  NodeStatus,
  NodeStoreOptions,
  RunningNode,
} from './cluster/member/index.js';
export type { ReplicaSummary } from './cluster/replica/index.js';
export {
  type Collection,
  type CollectionCalls,
  type CollectionIndex,
  type CollectionOptions,
  type CollectionWatchOptions,
  type ComputedFields,
  type IndexDefinition,
  type IndexProgress,
  type KeyFields,
  type KeyPartType,
  type Migration,
  type MigrationProgress,
  type PageOptions,
  type PartsOf,
  type QueryBounds,
  type QueryOptions,
  type QueryPage,
  type RecordEntry,
  type RecordOperation,
  type RecordQueries,
  type RecordWriteOptions,
  type StandardSchema,
  Themis,
  typed,
  type WithComputed,
  type WithoutComputed,
} from './modules/collection/index.js';
export type { CallFailure } from './network/frames/index.js';
export type { MemberName } from './protocols/consensus/index.js';
export type { Fence, Lease, LeaseStatus } from './protocols/leases/index.js';
export type { NodeRecord, NodeState, ShardRecord } from './protocols/metadata/index.js';
export type {
  CompensationContext,
  Direction,
  Json,
  SagaContext,
  SagaDefinition,
  SagaState,
  SagaStatus,
  SagaStep,
  StepTransactionOptions,
  ThrownError,
} from './protocols/saga/index.js';
export type {
  Isolation,
  ProtocolName,
  TransactionListing,
  TransactionListOptions,
  TransactionOutcome,
  TransactionStatus,
} from './protocols/transaction/index.js';
export {
  type CommitRefusal,
  type ErasureCause,
  type ErasureHold,
  type ErrorCode,
  type ErrorHints,
  type EventDetails,
  type EventLevel,
  ThemisError,
  type ThemisEvent,
} from './runtime/base/index.js';
export type {
  BalancerName,
  EncodingOption,
  MetricsRegistry,
  ThemisOptions,
} from './runtime/config/index.js';
export type { EventQuery } from './runtime/events/index.js';
export type {
  AvailabilitySlo,
  BurnRate,
  BurnWindow,
  BusyClient,
  BusyKey,
  CallKind,
  CallPhases,
  CapacityLimit,
  CapacityPlan,
  CapacityReport,
  ConsistencySlo,
  LatencySlo,
  NodeCapacity,
  NodeUsage,
  SloOptions,
  SloReport,
  SloWarning,
  SlowCall,
  StatedLoad,
  TrafficReport,
  UsageHistory,
  UsageOptions,
  UsagePoint,
} from './runtime/slo/index.js';
export type { RepairJob, ShardHealthReport, ShardStatus } from './storage/blob/index.js';
export type {
  BackupOptions,
  BackupProgress,
  BackupReport,
  LostKeyRange,
} from './store/backup/index.js';
export type {
  Activity,
  ApplicationHealth,
  ArchiveStatus,
  AuditProgress,
  CriticalZone,
  DeviceStatus,
  GroupHealth,
  GroupStatus,
  Health,
  NodeHealth,
  RecoveryReport,
  ReplicaHealth,
  ReplicaStatus,
  StateRebuildReport,
  StoreContents,
  StoreStatus,
  ValueStat,
} from './store/contract/index.js';
export type { LeaseKind, OldestSnapshot } from './store/scans/index.js';
export type { Lifetime } from './store/writes/index.js';
