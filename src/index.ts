/**
 * themis-engine: a durable key-value store with transactions, embedded or as a cluster. The public
 * API, by name.
 */
// TypeScript 6 and later load no @types by themselves.
/// <reference types="node" preserve="true" />

export { type ConnectOptions, connect } from './api/client/index.ts';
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
  type SnapshotStat,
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
  type ValueStat,
  type Watch,
  type WatchOptions,
  type WithoutValues,
  type WriteEncodings,
} from './api/database/index.ts';
export type {
  KeyOptions,
  KeyPart,
  LevelHooks,
  LevelOperations,
  OptionalBounds,
  PutStreamOptions,
  SignalOptions,
  SnapshotKeyOptions,
  StreamOptions,
  Sublevel,
  ThemisSnapshot,
  Tuple,
  TupleScanOptions,
  WriteConditions,
} from './api/level/index.ts';
export { startNode } from './api/server/index.ts';
export type {
  NodeCheck,
  NodeFailure,
  NodeOptions,
  NodePhase,
  NodeStatus,
  NodeStoreOptions,
  RunningNode,
} from './cluster/member/index.ts';
export type { ReplicaSummary } from './cluster/replica/index.ts';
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
} from './modules/collection/index.ts';
export type { CallFailure } from './network/frames/index.ts';
export type { MemberName } from './protocols/consensus/index.ts';
export type { Fence, Lease, LeaseStatus } from './protocols/leases/index.ts';
export type { NodeRecord, NodeState, ShardRecord } from './protocols/metadata/index.ts';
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
} from './protocols/saga/index.ts';
export type {
  Isolation,
  ProtocolName,
  TransactionListing,
  TransactionListOptions,
  TransactionOutcome,
  TransactionStatus,
} from './protocols/transaction/index.ts';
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
} from './runtime/base/index.ts';
export type {
  BalancerName,
  EncodingOption,
  MetricsRegistry,
  ThemisOptions,
} from './runtime/config/index.ts';
export type { EventQuery } from './runtime/events/index.ts';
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
} from './runtime/slo/index.ts';
export type { RepairJob, ShardHealthReport, ShardStatus } from './storage/blob/index.ts';
export type {
  BackupOptions,
  BackupProgress,
  BackupReport,
  LostKeyRange,
} from './store/backup/index.ts';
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
  ValueLayout,
} from './store/contract/index.ts';
export type { LeaseKind, OldestSnapshot } from './store/scans/index.ts';
export type { ByteSource, Lifetime } from './store/writes/index.ts';
