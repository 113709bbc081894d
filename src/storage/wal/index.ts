/**
 * wal: one write-ahead log per node. Records of many streams, batched, sealed and synced together.
 * Invariants: nothing is reported durable before its sync returned; any sync error ends the log;
 * damaged records are never treated as absent.
 * May import: base, config, io, telemetry, kernel, pool.
 */
export type { Damage } from './damage.js';
export { checkIdentity, type Identity, identityBytes } from './identity.js';
export { InlineCommit } from './inline-commit.js';
export { Log } from './log.js';
export type { LogDriver } from './log-driver.js';
export { LogInlineDriver } from './log-inline-driver.js';
export { LogLoop, type LogMeter } from './log-loop.js';
export { LogReader, positionOf } from './log-reader.js';
export type { LogRecord } from './log-record.js';
export type { LogTail } from './log-tail.js';
export { LogThread } from './log-thread.js';
export { LogThreadDriver } from './log-thread-driver.js';
export { LogWriter, type LogWriterStatus } from './log-writer.js';
export { giveUpSegments, isSuperseded, missingText } from './missing-segments.js';
export {
  createPreparationPool,
  makeBallast,
  mayStartThread,
  type PreparationPool,
  preparationThreads,
} from './preparation.js';
export { readRecordHeader, recordHeaderBytes, recordKinds, writeRecordHeader } from './record.js';
export { type RecoveredLog, recoverLog, requireSegments } from './recovery.js';
export {
  isShortOfSpace,
  logDirectory,
  releaseReserve,
  spendReserve,
  withWholeReserve,
} from './reserve.js';
export {
  logControlWords,
  logWords,
  RingReader,
  RingWriter,
  unitBytes,
  unitsBetween,
} from './ring.js';
export { type LogIdentity, segmentName, segmentSequence, segmentSequences } from './segment.js';
export { checkSegment } from './segment-check.js';
export { segmentBytesOf } from './segment-files.js';
export { historySequence, mayHaveRecordsUpTo } from './segment-history.js';
export { serveLogs } from './serve-logs.js';
export {
  adoptSnapshot,
  listSnapshots,
  prepareSnapshots,
  pruneSnapshots,
  type SnapshotSetAside,
  setSnapshotAside,
  snapshotPath,
} from './snapshot-folder.js';
export { openSnapshot, type SnapshotEntry, verifySnapshot } from './snapshot-reader.js';
export { SnapshotWriter } from './snapshot-writer.js';
export { type SpaceLevel, shortestSegmentBytes, spaceLevels } from './space-plan.js';
export { StateHash } from './state-hash.js';
export {
  raiseInSuperblock,
  readSuperblock,
  type Superblock,
  storeLogEnd,
  superblockPath,
  superblockVersions,
  writeSuperblock,
} from './superblock.js';
export type { SyncMode } from './sync-mode.js';
export { TailLoan } from './tail-loan.js';
