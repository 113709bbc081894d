/**
 * wal: one write-ahead log per node. Records of many streams, batched, sealed and synced together.
 * Invariants: nothing is reported durable before its sync returned; any sync error ends the log;
 * damaged records are never treated as absent.
 * May import: base, config, io, telemetry, kernel, pool.
 */
export type { Damage } from './damage.ts';
export { checkIdentity, type Identity, identityBytes } from './identity.ts';
export { InlineCommit } from './inline-commit.ts';
export { Log } from './log.ts';
export type { LogDriver } from './log-driver.ts';
export { LogInlineDriver } from './log-inline-driver.ts';
export { LogLoop, type LogMeter } from './log-loop.ts';
export { LogReader, positionOf } from './log-reader.ts';
export type { LogRecord } from './log-record.ts';
export type { LogTail } from './log-tail.ts';
export { LogThread } from './log-thread.ts';
export { LogThreadDriver } from './log-thread-driver.ts';
export { LogWriter, type LogWriterStatus } from './log-writer.ts';
export { giveUpSegments, isSuperseded, missingText } from './missing-segments.ts';
export {
  createPreparationPool,
  makeBallast,
  mayStartThread,
  type PreparationPool,
  preparationThreads,
} from './preparation.ts';
export { readRecordHeader, recordHeaderBytes, recordKinds, writeRecordHeader } from './record.ts';
export { type RecoveredLog, recoverLog, requireSegments } from './recovery.ts';
export {
  isShortOfSpace,
  logDirectory,
  releaseReserve,
  spendReserve,
  withWholeReserve,
} from './reserve.ts';
export {
  logControlWords,
  logWords,
  RingReader,
  RingWriter,
  unitBytes,
  unitsBetween,
} from './ring.ts';
export { type LogIdentity, segmentName, segmentSequence, segmentSequences } from './segment.ts';
export { checkSegment } from './segment-check.ts';
export { segmentBytesOf } from './segment-files.ts';
export { historySequence, mayHaveRecordsUpTo } from './segment-history.ts';
export { serveLogs } from './serve-logs.ts';
export {
  adoptSnapshot,
  listSnapshots,
  prepareSnapshots,
  pruneSnapshots,
  type SnapshotSetAside,
  setSnapshotAside,
  snapshotPath,
} from './snapshot-folder.ts';
export { openSnapshot, type SnapshotEntry, verifySnapshot } from './snapshot-reader.ts';
export { SnapshotWriter } from './snapshot-writer.ts';
export { type SpaceLevel, shortestSegmentBytes, spaceLevels } from './space-plan.ts';
export { StateHash } from './state-hash.ts';
export {
  raiseInSuperblock,
  readSuperblock,
  type Superblock,
  storeLogEnd,
  superblockPath,
  superblockVersions,
  writeSuperblock,
} from './superblock.ts';
export type { SyncMode } from './sync-mode.ts';
export { TailLoan } from './tail-loan.ts';
