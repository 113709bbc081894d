/**
 * contract: the parts common to every form of store: interfaces, operations, cursors, status.
 * Invariants: no file here opens a folder, a thread or a connection.
 */

export { ArchiveBinding, type ArchiveStatus, type RunningArchive } from './archive-status.js';
export type { BlobSource } from './blob-source.js';
export { BoundedMerge } from './bounded-merge.js';
export { caveatsOf, inMemoryOnly, neverSurveyed } from './caveats.js';
export type {
  ChangeFeed,
  ChangeFollower,
  FeedPosition,
  FollowedPage,
  SpanEdit,
} from './change-feed.js';
export {
  type ChangePage,
  ChangePageBuilder,
  changesGone,
  changesIn,
  commitsOf,
  isChangeOf,
  isOfTerritory,
  type PackedPage,
  PageCommands,
  packPage,
  putsLarge,
  unpackPage,
} from './change-page.js';
export type { ChangeStream } from './change-stream.js';
export type {
  CommitOutcome,
  Cut,
  NodeCoordinator,
  ShardCut,
  TransactionCommit,
} from './coordinator.js';
export type {
  FragmentNode,
  RepairFence,
  SealedBytes,
  SealedRoom,
  ServedFragments,
} from './fragment-node.js';
export { differenceText } from './health/difference-text.js';
export { durabilityOf } from './health/durability.js';
export { judge, verdictCodes } from './health/judge.js';
export { withoutNode } from './health/without-node.js';
export { capitalized, counted, groupName, named } from './health/words.js';
export type {
  Activity,
  ClusterReport,
  GroupHealth,
  Health,
  NodeHealth,
  PlacedShard,
  ReplicaHealth,
  ReportedNode,
} from './health-report.js';
export type { Latch, Latches } from './latches.js';
export { noDevices } from './no-devices.js';
export { closeRange, mergedCursor, openRanges } from './node-ranges.js';
export type { NodeAnswer, NodeReport, SplitReport } from './node-report.js';
export { orInline } from './or-inline.js';
export { OrderedWrites, type WriteHooks } from './ordered-writes.js';
export { PinnedCursor } from './pinned-cursor.js';
export {
  type EncodedValue,
  type OpenStore,
  type PublicStore,
  type RemoteClock,
  type StoreUse,
  skipLostVersions,
  writeVersionFloor,
} from './public-store.js';
export type { LeaderTransaction, TrackedValues } from './remote-transactions.js';
export { RemoteTransactions } from './remote-transactions.js';
export {
  nothingRepaired,
  type RepairPosition,
  type RepairStep,
  type RepairStepReport,
  repairStart,
  repairSteps,
} from './repair-step.js';
export type {
  ComparisonRequest,
  ReplicaDifference,
  ShardComparison,
} from './replica-comparison.js';
export { RestoreFences } from './restore-fences.js';
export {
  decodeRestore,
  type RestoreRecord,
  refuseHalfRestored,
  restoreFenceKey,
  restoreKey,
  restoreRunning,
  type UnfinishedRestore,
  unfinishedRestore,
} from './restore-record.js';
export { PageQueue, ScanMemory } from './scan-memory.js';
export { committing, foreignCause, notLeader } from './shard-errors.js';
export type {
  OpenedRange,
  OpenedRanges,
  PausedShard,
  PendingVersion,
  RangeRequest,
  RangesRequest,
  ReadPoint,
  ReplicaPromise,
  ScanPoint,
  SessionWrite,
  ShardService,
  SlotMoves,
  SlotPage,
  WriteSessionPosition,
} from './shard-service.js';
export {
  createPins,
  type LeaseKind,
  type OldestSnapshot,
  type PinHolder,
  pinKinds,
  pinnedChunks,
  SnapshotPin,
  SnapshotPins,
} from './snapshot-pins.js';
export { SpanIndex } from './span-index.js';
export type {
  DeviceStatus,
  GroupStatus,
  RecoveryReport,
  RepairRequest,
  ReplicaStatus,
  StateRebuildReport,
  StoreStatus,
  ValueStat,
} from './status.js';
export { type AuditProgress, sumOfAudits } from './status.js';
export { HoldingCursor, ListCursor, WaitingCursor } from './store-cursor.js';
export type { KeyTotals, StoreContents, StoreSpace } from './store-space.js';
export { type SourceOptions, type StreamExpiry, StreamSource } from './stream-source.js';
export type { RawChange } from './subscription.js';
export {
  checkTtl,
  expiryOf,
  isTime,
  type Lifetime,
  stoppedClock,
} from './time-to-live.js';
export { lostBeforeWrite, type ValueChunks, type ValueService } from './value-service.js';
export { type BlobSink, type ValueStream, ValueWriter, type WrittenValue } from './value-writer.js';
export { positionInvalid, readPosition, shardSplit, type Versions } from './watch-position.js';
export {
  logsOfOne,
  type StartVersions,
  type WatchedLogs,
  type WatchStart,
} from './watched-logs.js';
export { type StoreWatches, Watches, type WatchSince } from './watches.js';
export {
  checkedBytes,
  checkKey,
  checkPieceBytes,
  checkValueBytes,
  copyOf,
  inFittingBatches,
  keysOf,
  notFound,
  payloadBytes,
  sizeOf,
  tooLarge,
  type WriteOperation,
  type WriteSize,
} from './write-operation.js';
