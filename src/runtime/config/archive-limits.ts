/** Bounds of the archive. */
import { GiB, KiB, MiB } from '../base/index.ts';
import { shareOfMemory } from './memory.ts';

/** Interval between two moments that can be restored. */
export const archiveCutMs = 1_000;
/** This long after a cut has begun, the next waits neither for its end nor for the timer. */
export const archiveOverdueCutMs = 2_500;
/** Cuts that run at a time. Each may read the writes of all running commits. */
export const archiveRunningCutsMax = 8;
/** An idle store extends the span of its archive this often at first, and at least that often. */
export const archiveIdleMs = 5_000;
export const archiveIdleMsMax = 120_000;
/** A longer interval with writes and without a moment is a gap. Clocks may differ by this much. */
export const archiveGapMs = 5_000;
/** Gaps that a span lists; beyond that the oldest two are joined. */
export const archiveGapsMax = 64;
/** Restores to earlier times that may follow each other without a new base. */
export const archiveSkipsMax = 16;
/** A restored store that runs this long writes a base of its own. */
export const archiveInheritedMs = 600_000;
/** Lag from which `health` reports the archive. */
export const archiveLagMsMax = 15_000;
/** With `restore: 'if-missing'`: the lag from which writes wait, and fail if the archive does. */
export const archivePauseMs = 10_000;
export const archiveRefuseMs = 60_000;
/** How long `open` waits for the archive, and how long if the store is empty. */
export const archiveOpenMs = 2_000;
export const archiveBlankOpenMs = 30_000;
/** How often a new cluster or a restore that waits for its archive checks again. */
export const archiveAwaitMs = 2_000;
/** The pause after a node's restore has failed; each attempt reads the whole restore point. */
export const archiveRestoreRetryMs = 30_000;
/** How long `close` waits for each answer, plus the time to send pending objects at this rate. */
export const archiveCloseMs = 5_000;
export const archiveCloseBytesPerMs = 64;
export const archiveRetentionSeconds = 7 * 24 * 3_600;
/** Age at which a base is renewed, unless half of the retention is less. */
export const archiveBaseMsMax = 24 * 3_600_000;
/** A base is also renewed after this many bytes of log, or four times its own if that is more. */
export const archiveBaseLogBytes = 1 * GiB;
/** Each large value in the archive is read again once in this time, a share after each base. */
export const archiveScrubMs = 7 * 24 * 3_600_000;
/** A scrub that has fewer bytes due continues with the next values, up to this. */
export const archiveScrubBytes = 1 * GiB;
/** How long a segment waits until the store has recorded its history. */
export const archiveRecordMs = 2_000;
/** Starts of chains that a store remembers, in case the first segment of one arrives late. */
export const archiveStartsKept = 16;
/** A writer whose next segment is this late has stopped: for a copy of its store, for a restore. */
export const archiveSilenceMs = 10_000;
export const archiveOverdueMs = 60_000;
/** Interval at which the writer checks its newest segment, and lists them if the log has grown. */
export const archiveLookMs = 10_000;
/** A full check of the chain waits one such interval for each this many names that it lists. */
export const archiveLookNames = 1_000;
/** The longest interval of full checks, and the interval of lists while the store is idle. */
export const archiveLookAllMsMax = 600_000;
/** Shortest interval at which the writer checks that a restore can choose a branch. */
export const archiveRivalsMs = 20_000;
/** Size at which an object is written. A longer command is not split. */
export const archiveObjectBytes = 4 * MiB;
/** Newest commands that a store without replicas keeps for its archive; the rest is read from disk. */
export const archiveTailBytes = 48 * MiB;
/** Shards whose logs the writer reads at the same time. */
export const archiveShardsAtOnce = 32;
/** Cuts that wait for the archive; beyond that some are dropped. */
export const archiveCutsMax = 4_096;
/** Bytes of transactions in doubt that waiting cuts hold before any cut is dropped. */
export const archiveCutBytes = 16 * MiB;
/** Most bytes of transactions in doubt that waiting cuts hold. */
export const archiveCutBytesMax = shareOfMemory(1 / 16, { least: 32 * MiB, most: 512 * MiB });
/** Waiting cuts that keep their snapshots, in a store with large values. */
export const archiveSnapshotsMax = 16;
/** Pages that the writer reads ahead, in all shards together. */
export const archiveAheadBytes = shareOfMemory(1 / 128, { least: 4 * MiB, most: 32 * MiB });
/** The lag from which writes are slowed; more if even the fastest round takes long. */
export const archiveTargetMs = 4_000;
export const archiveTargetMsMax = 7_000;
/** An archive without progress for this long has an outage, and slows no write. */
export const archiveStallMs = 8_000;
/** No process is slowed below this rate. */
export const archiveBytesPerSecondMin = 256 * KiB;
/** Smaller writes do not queue behind larger writes that wait for the archive. */
export const archiveLargeWriteBytes = 16 * KiB;
/** Bytes of large cross-shard commits that a node with an archive runs at a time. */
export const archiveCommitBytesMin = 1 * MiB;
export const archiveCommitBytesMax = 8 * MiB;
/** A cut that takes longer halves those bytes. */
export const archiveSlowCutMs = 500;
/** Memory in which a restore sorts the log; the rest goes to temporary files. */
export const archiveSortBytes = shareOfMemory(1 / 16, { least: 8 * MiB, most: 192 * MiB });
