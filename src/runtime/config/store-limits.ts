/** Bounds of one store: writes, transactions, log, snapshots and state. */
import { assert, GiB, KiB, MiB } from '../base/index.ts';
import { shareOfMemory } from './memory.ts';

/** Longest key, in bytes. Keys live in LevelDB's blocks and in the pending index. */
export const keyBytesMax = 16 * KiB;
/** Longest value that travels in the log, in bytes. */
export const valueBytesMax = 16 * MiB;
/** Values up to this size travel in the log; larger ones go to devices, unless options differ. */
export const inlineBytesMax = 64 * KiB;
/** Devices of a store that names none. */
export const defaultDevices = 6;
/** Most operations in one atomic batch. */
export const batchOperationsMax = 65_536;
/** Longest command (all operations of one atomic batch, encoded), in bytes. */
export const commandBytesMax = 17 * MiB;

/** The shared ring between the main loop, the log thread and the state thread. Power of two. */
export const ringBytes = 64 * MiB;
/** Only long records go beyond this many bytes of a ring, so the rest takes no memory. */
export const ringWindowBytes = shareOfMemory(1 / 16, { least: 8 * MiB, most: 1 * GiB });
/** A plain store's ring is this many windows. One window bounds what an open replays. */
export const plainRingWindows = 4;
/** Memory of writes that wait for room in the ring; further writes are refused. */
export const writersWaitingBytesMax = shareOfMemory(1 / 16, { least: 16 * MiB, most: 1 * GiB });
/** Overhead of a waiting write on top of its command: objects and promises. */
export const writerWaitingBytes = 512;
/** Operations that may be acknowledged but not yet applied. */
export const pendingOperationsMax = 1 << 20;

/** Memory for keys written while transactions are open. A transaction older than these retries. */
export const recentWritesBytesMax = 32 * MiB;
/** Keys and values that a transaction may write, in bytes. */
export const transactionBytesMax = 256 * MiB;
/** Longest time until a value expires, in milliseconds: 100 years. */
export const ttlMsMax = 100 * 365.25 * 24 * 60 * 60 * 1000;
/** Default timeout of one attempt of a transaction. */
export const transactionTimeoutMs = 10_000;
/** Default number of attempts. */
export const transactionAttemptsMax = 100;
/** Optimistic attempts of a transaction. Later attempts hold up other writes of their keys. */
export const optimisticAttemptsMax = 5;
/** Commits that outlasted expiries, recorded per shard. A transaction older than them runs again. */
export const expiredRangesMax = 1_024;
/** Bytes of large values that a watch delivers in one commit. */
export const watchCommitBytesMax = transactionBytesMax;
/** Replaced large values that a plain store keeps until a watch asks for values. */
export const unwatchedValueBytesMax = 64 * MiB;
/** Longest time for which one attempt blocks others. */
export const transactionTurnMs = 1_000;
/** Longest wait of a commit for the next transactions on its key, whose sync it shares. */
export const syncWaitMs = 10;
/** Concurrent transactions of one store; further ones wait in order. */
export const transactionsAtOnce = 1_024;
/** Transactions that may wait; further ones are refused. */
export const transactionsWaitingMax = 1 << 20;
/** Waiting updates of one key that share a commit. */
export const updatesOfCommitMax = 128;

/** Smallest unit that a disk writes atomically. */
export const sectorBytes = 512;
/** Alignment of every batch in the log; O_DIRECT needs it too. */
export const blockBytes = 4 * KiB;
/** The unit of log positions, and the bound of a segment and so of a batch. */
export const segmentBytes = 64 * MiB;
/** Size of a segment's file, unless one batch needs more. An open reads the last file whole. */
export const segmentFileBytes = 16 * MiB;
/** An open verifies a log whole while its sealed segments have no more than this. */
export const verifiedLogBytesMax = 4 * MiB;
/** The smallest segment that holds the longest command; smaller ones lower that limit. */
export const fullSegmentBytes = commandBytesMax + 64 * KiB;
/** Prepared segments that wait to be used. */
export const spareSegments = 2;
/** A batch is cut after this many bytes, unless one record alone is longer. */
export const batchBytesMax = 2 * MiB;
/** A batch is cut after this many records. */
export const batchRecordsMax = 8_192;
/** A plain store's ballot rises by a random step of at most this, so that its copies differ. */
export const ballotStepMax = 2 ** 20;
/** Opens with writes that a store remembers. Their record fits the smallest segment. */
export const runsMax = 2_048;
/** Space reserved for recovering from a full disk. */
export const ballastBytes = 16 * MiB;
/** Least space that a node keeps in a file, for its next start and for its journals. */
export const nodeReserveBytes = 16 * MiB;
/** The same for each replica of an embedded store, until its log has grown. */
export const replicaReserveBytes = 2 * MiB;
/** Part of it that each failed reopening of a state frees, as long as another one is left. */
export const reserveStepBytes = 2 * MiB;
/** Journals get all of a node's reserve but one of this many parts. */
export const nodeReserveParts = 16;
/** Longest journal that is written again to free a segment, while the disk has no free space. */
export const dryRebaseBytesMax = 16 * KiB;
/** Interval at which a full disk is checked for room, in milliseconds. */
export const fullDiskCheckMs = 250;
/** How long buffered durability leaves writes unsynced, in milliseconds. */
export const bufferedSyncMs = 100;

/** Log that is kept for watches, and the most between two snapshots. */
export const snapshotLogBytes = 1 * GiB;
/** The same in a store in memory. */
export const volatileLogBytes = 32 * MiB;
/** A file of fragments in memory. Small, because only compaction frees deleted values. */
export const volatileVolumeBytes = 8 * MiB;
/** Bytes of one snapshot chunk before its checksum. */
export const snapshotChunkBytes = 1 * MiB;
/** Copied snapshots that are kept; the log reaches back to the oldest. */
export const snapshotsKept = 2;
/** A failed snapshot is tried again at the first commit after a pause, which doubles each time. */
export const snapshotRetryMsMin = 5_000;
export const snapshotRetryMsMax = 3_600_000;
/**
 * A state whose tables have more bytes is large: its snapshots are links to the tables instead of
 * copies, and it is audited in the background instead of at the open. Tables compress up to
 * 21-fold, and a copy costs time and memory for the bytes before that.
 */
export const smallStateBytesMax = 2 * MiB;
/** An open that reads no more of segments, MANIFEST and LevelDB's logs runs on the event loop. */
export const lightOpenBytesMax = 4 * MiB;
/** Its state is applied there too, until the records since the open have more bytes than this. */
export const lightApplyBytesMax = 256 * KiB;
/** The log between two snapshots: the state's size divided by this, within two bounds. */
export const snapshotIntervalsPerState = 16;
export const snapshotIntervalBytesMin = 64 * MiB;
export const snapshotIntervalBytesMax = 256 * MiB;
/**
 * Linked snapshots while as much is logged as the state has; this overrides the bound above and
 * `snapshotLogBytes`. Each links every table, so the links per logged byte stay constant.
 */
export const linkedSnapshotsPerStateMax = 64;
/**
 * A plain store also renews its linked snapshot when compactions have replaced this part of the
 * state, and at least `replacedBytesMin`: the snapshot keeps those tables on disk.
 */
export const replacedPartsPerState = 16;
export const replacedBytesMin = 16 * MiB;
/** Writes have paused when fewer bytes of records than `pausedBytesMax` come in this time. */
export const pauseMs = 10_000;
export const pausedBytesMax = 64 * KiB;
/** New writes are flushed once this long has passed without another; see state-flush.ts. */
export const flushCheckMs = 2_000;
/** Least time between two such flushes. Each adds a table, which compactions must merge. */
export const flushIntervalMsMin = 10_000;
/** Writes that never pause are flushed after this long. */
export const flushDelayMsMax = 30_000;
/** Tables of a linked snapshot that share one file of parity. */
export const groupTablesMax = 16;
/** Delay of the first step of the audit after an open. A short-lived process takes none. */
export const auditDelayMs = 2_000;

/** Least pause between two searches for ranges that are dense with deletions. */
export const deletionPauseMs = 10_000;

/** The pause grows so that searches which free nothing read no more than this on average. */
export const deletionProbeBytesPerSecond = 1 * MiB;

/** A clear that reaches a leader later than this after its mark may have to read each key twice. */
export const clearFollowsMarkMs = 200;
/** How often a shard looks for clears that have lost their caller, while it has any record of one. */
export const clearTakeoverMs = 1_000;
/** A backup waits this long for a point in time at which no clear is half done. */
export const backupClearWaitMs = 60_000;
/** While the deletion of expired values lags by more, it sets the pace of writes with a TTL. */
export const expiryLagMs = 2_000;
/** Longest wait of a close for its share of the deletion of expired values. */
export const closeSweepMs = 1_000;
/** Longest wait of a close for the snapshot that replaces its log. */
export const closeRestMs = 750;
/** Files that one step of the audit looks at, however short they are. Snapshots wait for a step. */
export const auditStepFilesMax = 64;
/** Delay before a failed rebuild of a state is tried again; it doubles up to the maximum. */
export const repairRetryMsMin = 1_000;
export const repairRetryMsMax = 3_600_000;
/** How long writes wait for a disk that fails the reads of a rebuild, before they fail for good. */
export const deviceErrorWaitMs = 30_000;

/**
 * Applying may wait for a larger batch while fewer records than this are committed and unapplied.
 */
export const applyEagerRecords = 1_024;
/** The same in bytes: large values take longer to apply, and occupy the ring. */
export const applyEagerBytes = 256 * KiB;
export const applyLingerMs = 100;
/** Writers wait while the state needs longer than this for the writes that it has not applied. */
export const applyLagMs = 500;
/** They never wait for fewer bytes than this, which keep both the log and the state at work. */
export const applyLagBytesMin = 4 * MiB;
/** Entries of one atomic batch into the applied state. */
export const applyOperationsMax = 4_096;
/**
 * Bytes of one atomic batch into the applied state, unless one command alone is longer. A paced
 * writer waits for one at a time.
 */
export const applyBytesMax = 1 * MiB;

/** Memory for the caches of values and blocks, in a store with replicas. */
export const stateCacheBytes = shareOfMemory(1 / 16, { least: 8 * MiB, most: 64 * MiB });
/** The same for all plain stores of a process together, except those with `cacheBytes`. */
export const plainCacheBytes = shareOfMemory(1 / 32, { least: stateCacheBytes, most: 1024 * MiB });
/**
 * The blocks that LevelDB's threads have read last, for all states of a process. The reader of the
 * event loop takes them from there. Without the addon each state has such a cache, which stays
 * almost empty: classic-level's LevelDB maps the first 1,000 tables into memory.
 */
export const blockCacheBytes = 8 * MiB;
/**
 * The cached parts of the tables' indexes and filters, for all states of a process. They are about
 * a hundredth of the data; a get reads the part that is not cached (native/leveldb/index_tree.h).
 */
export const indexCacheBytes = shareOfMemory(1 / 32, { least: 8 * MiB, most: 256 * MiB });
/** Files that one LevelDB keeps open. All but ten are tables. */
export const stateOpenFiles = 1_000;
/** Size of a page of scanned records: a retained value pins up to this much memory. */
export const rangePageBytes = 8 * KiB;
/** Scanned values that are decoded at once: a retained string pins up to this much memory. */
export const pageTextBytes = 4 * KiB;
/** After this many entries, a scan no longer leaves its blocks in the cache. */
export const cachedScanEntriesMax = 1_000;
/** Entries that a count reads at a time, where it must read them. */
export const skippedEntriesMax = 4_096;
/** Entries of a query that is answered within one tick. */
export const tickEntriesMax = 1_024;
/** Pending operations that one read adds to the overlay. With more, it takes a snapshot. */
export const overlayStepOperationsMax = 512;
/** The same for the bytes of all pending operations. */
export const overlayBytesMax = 512 * KiB;
/** Steps of a command that is decided within one tick. A longer one is a transaction. */
export const commandStepsMax = 512;
/** Steps of the commands that share one transaction over shards. */
export const mergedStepsMax = 2_048;
/** Reads, and writes, of a lean attempt. It searches its writes linearly. */
export const leanKeysMax = 512;
export const leanBytesMax = MiB;
/** Pending writes that a cursor with a snapshot copies at a time. */
export const pendingWindowWritesMin = 32;
export const pendingWindowWritesMax = 1_024;
/** Cursors without a snapshot. The next commit takes one for each. */
export const unheldCursorsMax = 128;
/** Initial size of the record cache. */
export const recordCacheBytesMin = 64 * KiB;
/** LevelDB's memtable: applied state that is not yet in a table. */
export const stateWriteBufferBytes = shareOfMemory(1 / 128, { least: MiB, most: 8 * MiB });
/** Size of one of LevelDB's tables. */
export const stateFileBytes = 16 * MiB;
/** The tables of a plain store grow with its state from this size, and so does each parity file. */
export const groupedFileBytesMin = 2 * MiB;
/** Entries that a copy hands to the thread that writes its tables. It holds two such chunks. */
export const tableChunkBytes = 1 * MiB;
/** Records that a thread verifies between two looks at a copy's signal and rate. */
export const recordCheckBytes = 2 * MiB;
/** Bytes that an iterator of the state fetches in one thread hop. */
export const stateFetchBytes = 64 * KiB;
/** A long scan fetches an eighth of the bytes that it has read so far, up to this. */
export const stateFetchBytesMax = 256 * KiB;
/** A cursor that merges others ends its page with the entry that reaches this size. */
export const mergedPageBytes = MiB;
/** Keys that one call reads at a node. More would delay its heartbeats. */
export const readKeysMax = 4_096;
/** Keys of one such call that a replica reads from its tables at once. */
export const readPartKeys = 32;
/** Gets of one tick that share a thread hop; more are spread over several threads. */
export const readBatchKeysMax = 256;
/** Nodes that the pending index starts with; it doubles up to pendingOperationsMax. */
export const pendingOperationsMin = 1 << 8;
/** History records that one step of pruning examines, between two batches. */
export const pruneRecordsMax = 1_024;
/** Memory for the keys whose history is pruned directly, without a pass over all of it. */
export const pinnedKeysBytesMax = 256 * KiB;

/** Concurrent tasks that read unapplied keys from the log after a start. */
export const logReadTasksMax = 4;
/** A call is refused if this many keys already wait for such a task. Its own keys do not count. */
export const logReadsWaitingMax = 65_536;

/** Compute tasks that may wait for a thread. */
export const computeQueueMax = 256;

assert(valueBytesMax + keyBytesMax + 64 * KiB <= commandBytesMax, 'a value fits a command');
assert(commandBytesMax * 3 <= ringBytes, 'the ring holds a command wherever it wraps');
assert(commandBytesMax + batchBytesMax + 64 * KiB <= segmentBytes, 'a command fits a segment');
assert(segmentBytes % blockBytes === 0, 'segments are whole blocks');
assert(blockBytes % sectorBytes === 0, 'blocks are whole sectors');
/** Three-phase transactions whose end a leader remembers for coordinators that did not end them. */
export const recentVerdictsMax = 1_024;

/** An erasure waits this long for a reader, a transaction, or a node that does not serve. */
export const erasureShortWaitMs = 5_000;
/** It waits this long for a replica that catches up, and for the log to free its segments. */
export const erasureLongWaitMs = 30_000;
/** Bytes of keys and values that one task of an erasure verifies. */
export const erasureStepBytes = 8 * MiB;
/** Compactions may disturb that task this often in a row. */
export const erasureReadTriesMax = 20;
/** Entries of the expiry list that an erasure checks between two batches of writes. */
export const erasureStepExpiries = 500;
