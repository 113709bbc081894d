/** Every bound of Themis, named once. Assertions check the relations that other code relies on. */
import { assert, GiB, KiB, MiB } from '../base/index.js';
import { shareOfMemory } from './memory.js';

export * from './call-limits.js';
export * from './cluster-value-limits.js';
export * from './saga-limits.js';
export * from './snapshot-limits.js';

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
/** The part of the ring that records of usual length use: all, except in small containers. */
export const ringWindowBytes = shareOfMemory(1 / 16, { least: 8 * MiB, most: 1 * GiB });
/** Memory of writes that wait for room in the ring; further writes are refused. */
export const writersWaitingBytesMax = shareOfMemory(1 / 16, { least: 16 * MiB, most: 1 * GiB });
/** Overhead of a waiting write on top of its command: objects and promises. */
export const writerWaitingBytes = 512;
/** Operations that may be acknowledged but not yet applied. */
export const pendingOperationsMax = 1 << 20;

/** Memory for keys written while transactions are open. A transaction older than these retries. */
export const recentWritesBytesMax = 32 * MiB;
/** Newest writes of a shard against which a client's range read is validated. */
export const checkedChangesMax = 65_536;
/** Keys and values that a transaction may write, in bytes. */
export const transactionBytesMax = 256 * MiB;
/** Longest time until a value expires, in milliseconds: 100 years. */
export const ttlMsMax = 100 * 365.25 * 24 * 60 * 60 * 1000;
/** Default timeout of one attempt of a transaction. */
export const transactionTimeoutMs = 10_000;
/** Default number of attempts. */
export const transactionAttemptsMax = 100;
/** Optimistic attempts of a transaction. Later attempts block the other writes of its shard. */
export const transactionAttemptsBeside = 5;
/** Longest time for which one attempt blocks others. */
export const transactionTurnMs = 1_000;
/** Concurrent transactions of one store; further ones wait in order. */
export const transactionsAtOnce = 1_024;
/** Transactions that may wait; further ones are refused. */
export const transactionsWaitingMax = 1 << 20;

/** Smallest unit that a disk writes atomically. */
export const sectorBytes = 512;
/** Alignment of every batch in the log; O_DIRECT needs it too. */
export const blockBytes = 4 * KiB;
/** Size of one log segment. */
export const segmentBytes = 64 * MiB;
/** Prepared segments that wait to be used. */
export const spareSegments = 2;
/** A batch is cut after this many bytes, unless one record alone is longer. */
export const batchBytesMax = 2 * MiB;
/** A batch is cut after this many records. */
export const batchRecordsMax = 8_192;
/** Space reserved for recovering from a full disk. */
export const ballastBytes = 16 * MiB;
/** How long buffered durability leaves writes unsynced, in milliseconds. */
export const bufferedSyncMs = 100;

/** Log bytes after which a snapshot of the state is taken (and the log truncated). */
export const snapshotLogBytes = 1 * GiB;
/** Bytes of one snapshot chunk before its checksum. */
export const snapshotChunkBytes = 1 * MiB;
/** Snapshots kept; the log reaches back to the oldest. */
export const snapshotsKept = 2;

/**
 * Applying may wait for a larger batch while fewer records than this are committed and unapplied.
 */
export const applyEagerRecords = 1_024;
/** The same in bytes: large values take longer to apply, and occupy the ring. */
export const applyEagerBytes = 256 * KiB;
export const applyLingerMs = 100;
/** Entries of one atomic batch into the applied state. */
export const applyOperationsMax = 4_096;
/** Bytes of one atomic batch into the applied state, unless one command alone is longer. */
export const applyBytesMax = shareOfMemory(1 / 256, { least: MiB, most: 4 * MiB });

/** Memory for the cache of values that were read. */
export const stateCacheBytes = shareOfMemory(1 / 16, { least: 8 * MiB, most: 64 * MiB });
/**
 * LevelDB's cache of blocks, one for all states of a process. Without the addon each has its own,
 * which stays almost empty: classic-level's LevelDB maps the first 1,000 tables into memory.
 */
export const blockCacheBytes = shareOfMemory(1 / 64, { least: 8 * MiB, most: 64 * MiB });
/** Size of a page of scanned records: a retained value pins up to this much memory. */
export const rangePageBytes = 8 * KiB;
/** Initial size of the record cache. */
export const recordCacheBytesMin = 64 * KiB;
/** LevelDB's memtable: applied state that is not yet in a table. */
export const stateWriteBufferBytes = shareOfMemory(1 / 128, { least: MiB, most: 8 * MiB });
/** Size of one of LevelDB's tables. */
export const stateFileBytes = 16 * MiB;
/** Bytes that an iterator of the state fetches in one thread hop. */
export const stateFetchBytes = 64 * KiB;
/** Gets of one tick that share a thread hop; more are spread over several threads. */
export const readBatchKeysMax = 256;
/** Nodes that the pending index starts with; it doubles up to pendingOperationsMax. */
export const pendingOperationsMin = 1 << 12;
/** History records that one step of pruning examines, between two batches. */
export const pruneRecordsMax = 1_024;

/** Largest slab of memory for coding. Offsets in it are 32-bit. */
export const slabBytesMax = 1 * GiB;
/** Shards of one stripe, data and parity: elements of GF(2^8). */
export const shardsMax = 256;
/** Prepared reconstructions that a coder keeps. */
export const codingPlansMax = 256;
/** Their coefficients, one for each shard read and each one written. */
export const codingCoefficientsMax = 65_536;

/** Devices that one store has at once, spares included. */
export const devicesMax = 255;
/** Bytes of a fragment that one checksum covers. */
export const fragmentBlockBytes = 64 * KiB;
/** Longest data of one fragment, in bytes; its checksums fit its header block. */
export const fragmentBytesMax = 16 * MiB;
/** Fragments on all devices together; each takes 40 bytes of memory. */
export const fragmentsMax = 1 << 26;
/** Initial capacity of the fragment index; it doubles up to fragmentsMax. */
export const fragmentsMin = 1 << 10;
/** Size of one volume file. */
export const volumeBytes = 256 * MiB;
/** Space on a device reserved for compaction: several of its steps. Less on small disks. */
export const deviceReserveBytes = 32 * MiB;
/** Bytes of fragments written by one call, unless one fragment alone is longer. */
export const groupBytesMax = 8 * MiB;
/** Fragments written by one call; vectored writes take at most 1,024 buffers. */
export const groupFragmentsMax = 512;
/** Bytes that compaction copies and verifies in one step, unless one fragment alone is longer. */
export const compactionStepBytes = 4 * MiB;
/** Bytes of adjoining fragments that are read at once to check them, unless one alone has more. */
export const checkedBytesMax = 2 * MiB;
/** Volume files that one thread keeps open. */
export const openVolumesMax = 64;
/** Failed reads since a device was opened after which it counts as failed. */
export const deviceReadErrorsMax = 32;
/** Blobs that may wait to be repaired; more are found again by the next survey. */
export const repairQueueMax = 65_536;
/** Damaged fragments that are tracked until they are rebuilt. */
export const damagedFragmentsMax = 65_536;
/** Delay before a failed repair of a blob is retried; doubles with each further attempt. */
export const repairRetryMs = 60_000;
/** How often that delay doubles at most. */
export const repairRetryDoublings = 6;
/** Concurrent repairs, memory permitting: small values share one sync. */
export const concurrentRepairsMax = 256;
/** Stripes of one blob that are repaired (memory permitting) or read back concurrently. */
export const stripesAtOnce = 8;
/** Interval between surveys, which compare the index with the fragments that must exist. */
export const surveyIntervalMs = 300_000;
/** Bytes of values, or of fragments read back, for one task of repair, unless one has more. */
export const repairTaskBytes = 4 * MiB;
/** Interval at which queued repairs are polled. */
export const repairPollMs = 30_000;
/** Blobs that are surveyed in one step. */
export const surveyBatch = 100;
/** Bytes a second that the scrub reads from all devices together, at least. */
export const scrubBytesPerSecond = 10 * MiB;
/** Longest duration of a scrub pass, whatever the amount of data. */
export const scrubPassMs = 13 * 24 * 3_600_000;
/** Factor by which the scrub speeds up in a pass that found damage. */
export const scrubHaste = 4;
/** Interval at which the scrub saves its position. */
export const scrubNoteMs = 10_000;
/** Pause between two scrub passes. */
export const scrubPauseMs = 24 * 3_600_000;
/** How long a device may be unavailable before a spare replaces it. */
export const spareGraceMs = 30_000;
/** Index entries checked for surplus copies in one tick. */
export const surplusStepEntries = 1_024;
/**
 * Longest time that repair yields to foreground work before each stripe. On two cores, the 99th
 * percentile of 1 MiB reads and writes grows by up to half during repair.
 */
export const repairYieldMs = 5;
/** Concurrent repairs, and stripes started per yield, while the foreground is busy. */
export const repairsBesideMax = 4;
/** Concurrent jobs of the repair engine. */
export const repairJobsMax = 64;
/** Finished jobs whose status the repair engine keeps. */
export const repairJobsKept = 1_000;
/** Interval between checks of devices. */
export const deviceWatchMs = 1_000;

/** Concurrent tasks that read unapplied keys from the log after a start. */
export const logReadTasksMax = 4;
/** A call is refused if this many keys already wait for such a task. Its own keys do not count. */
export const logReadsWaitingMax = 65_536;

/** Compute tasks that may wait for a thread. */
export const computeQueueMax = 256;

/** Key prefixes with a redundancy of their own. */
export const redundancyRulesMax = 256;
/** Bytes of a value in one stripe, the unit of coding. */
export const blobStripeBytes = 4 * MiB;
/** Memory that a stripe takes with its parity and headers. */
export const blobSlotBytesMax = 16 * MiB;
/** Memory for stripes on their way to devices, unless the options say otherwise. */
export const blobMemoryBytes = shareOfMemory(1 / 16, { least: 32 * MiB, most: 64 * MiB });
/** Longest value. Its manifest must also fit manifestBytesMax. */
export const blobBytesMax = 256 * GiB;
/** Longest manifest; it travels in the log like a small value. */
export const manifestBytesMax = 8 * MiB;
/** Stripes in flight for one reader or writer of a stream. */
export const blobStreamStripes = 3;
/** Streams that may be written at once; each buffers up to one stripe. */
export const blobStreamsMax = 32;
/** Streams that may wait until another one ends; each holds up to `inlineBytesMax` and a chunk. */
export const blobStreamsWaitingMax = 4_096;
/**
 * Closing a store waits for earlier writes, but gives up on a stream or a log that makes no
 * progress for this long.
 */
export const closeStalledMs = 5_000;
/** Longest value, or range, that is read in one piece; longer ones are streamed. */
export const blobReadBytesMax = 1 * GiB;
/** Memory that values are read into before they are copied out. */
export const blobReadMemoryBytes = 32 * MiB;
/** Reads that may wait for a thread before new ones are refused. */
export const blobReadsWaitingMax = 4_096;
/** Bytes that are read in one task, unless one read alone is longer. */
export const blobReadBatchBytes = 2 * MiB;
/** Large values of one `getMany` that are read at once. */
export const getManyBlobsAtOnce = 64;
/** Bytes after which a batch of direct reads is cut, unless one stripe is longer. */
export const blobDirectBatchBytes = 512 * KiB;
/** A direct read that takes this long is taken to be waiting for a slow device. */
export const blobDirectMs = 100;
/** Volume files that direct reads keep open. */
export const directVolumesMax = 256;
/** Attempts to read a value whose fragments keep moving, before it counts as lost. */
export const blobReadAttempts = 4;
/** Index entries that garbage collection examines in one tick. */
export const garbageStepEntries = 16_384;
/**
 * Bytes of values encoded in one task, unless one stripe alone has more. Kept small so that
 * encoding and writing overlap; otherwise threads and devices wait for each other.
 */
export const blobEncodeBytes = 1 * MiB;
/** How long a write that is already durable enough waits for a slow device. */
export const blobGraceMs = 1_000;
/** How long a write may take before unresponsive devices count as failed. */
export const blobWriteMs = 30_000;
/** Shortest delay before a read is hedged. */
export const blobHedgeMsMin = 10;

/** Longest message between nodes, in bytes. */
export const messageBytesMax = 20 * MiB;
/** Messages that one packet between nodes may carry. */
export const packetMessagesMax = 65_536;
/** Ranges of unknown slots that a promise lists; it reports all later slots as unknown. */
export const promiseHolesMax = 4_096;
/** Blocks of entries in one answer to a fetch. */
export const fetchBlocksMax = 1_024;
/** Longest description of the cluster in a node's folder. */
export const nodeFileBytesMax = 1 * MiB;
/** Gossip interval while a node starts. */
export const startGossipMs = 100;
/** Gossip interval afterwards. */
export const gossipMs = 1_000;
/** How long a call about the cluster's nodes may take, in milliseconds. */
export const metadataCallMs = 2_000;
/** How long a starting node waits for another process with the same identity to exit. */
export const twinWaitMs = 2_000;
/** A node that is unreachable for longer counts as lost: its replicas are rebuilt elsewhere. */
export const nodeLostMs = 15 * 60_000;
/** Nodes of a cluster in one process, and founding nodes of a cluster of processes. */
export const nodesOfClusterMax = 5;
/** Shards of a cluster, without the metadata shard: every node reserves resources for each. */
export const shardsOfClusterMax = 64;
/** How long an operation waits for a shard to have a leader, in milliseconds. */
export const leaderWaitMs = 10_000;
/** Packets that may be queued for one node; further ones are dropped. */
export const transportPacketsMax = 4_096;
/** The same in bytes. */
export const transportBytesMax = 64 * MiB;
/** Journal bytes that may wait for room in the log's ring before a node stops taking input. */
export const journalWaitingBytesMax = 64 * MiB;
/** A node whose log has not completed a write for this long is unfit to lead. */
export const logStallMs = 1_000;
/** A node whose event loop stalled for this long is unfit to lead. */
export const loopStallMs = 1_000;
/** How long a node stays unfit after a stall. */
export const unfitMs = 1_000;
/** Interval at which a node checks which groups pin old segments of its log. */
export const pinnedLooksMs = 1_000;
/** Removed members that a membership records. */
export const removedMembersMax = 4_096;
/** Client sessions that a group keeps; the least recently used one is evicted. */
export const sessionsMax = 4_096;
/** Writes of one session; its numbers have 32 bits. */
export const sessionWritesMax = 2 ** 31;
/** Bytes of a group's sessions, encoded. */
export const sessionsBytesMax = 32 + 32 * sessionsMax;
/**
 * Log bytes of a node within which each of its groups takes a snapshot, one after another. At
 * start, the node reads the entries that a state lacks from the log into memory.
 */
export const groupsSnapshotLogBytes = 256 * MiB;
/** Bytes of entries that a group keeps in memory for members that lag behind. */
export const groupEntriesBytesMax = 64 * MiB;
/** Interval between heartbeats, in which a node reports the peers that it receives from. */
export const heartbeatMs = 50;
/** How long after its last heartbeat a node counts as reachable. */
export const heartbeatTimeoutMs = 250;

/** Slots that keys are hashed to; a shard owns a set of them. */
export const slots = 4_096;

/** A replica without a leader tries to lead after a random delay between these, in milliseconds. */
export const electionMinMs = 50;
export const electionMaxMs = 400;
/** Groups of a node that may be without a leader at once before their elections are spread out. */
export const electionsAtOnce = 32;
/** Failed elections after which the election timeout backs off. */
export const usualElections = 3;
/** The timeout doubles with each further failure, at most this many times. */
export const patienceDoublingsMax = 3;
/** Extra delay before a restarted replica's first election: a leader may still contact it. */
export const firstElectionMs = 300;
/** A candidate that has not become leader by then gives up, in milliseconds. */
export const phaseOneMs = 500;
/** Delay before an unanswered message to a member is resent. */
export const acceptRetryMs = 300;
/** A leader steps down after this long without answers from a quorum. */
export const quorumLossMs = 500;
/** Longest delay before the leader notifies followers of a commit. */
export const commitNoticeMs = 10;
/** A transfer of leadership that takes longer is given up, in milliseconds. */
export const transferMs = 2_000;
/** Bytes of entries of one accept, or of one answer to a fetch, unless one block is longer. */
export const acceptBytesMax = 1 * MiB;
/** Accepts with entries that may be in flight to one member, and their bytes. */
export const windowBlocksMax = 64;
export const windowBytesMax = 16 * MiB;
/** Entries that a learner may lack when it becomes a voter. */
export const caughtUpEntries = 1_024;

/** Numbers that the metrics of one thread may take; a histogram takes one for each bound. */
export const metricSlotsMax = 4_096;
/** Shards whose consensus is counted by name; the others are counted together. */
export const measuredShardsMax = 16;
/** Connections that the metrics port serves at once. */
export const metricConnectionsMax = 32;
/** How long the metrics port waits for a slow client, in milliseconds. */
export const metricClientMs = 5_000;
/** Interval at which a node checks whether it is ready for clients. */
export const nodeWatchMs = 1_000;
/** Poll interval and timeout of a draining node's wait for open calls. */
export const answersLookMs = 10;
export const answersWaitMs = 1_000;
/** How long an operator's call waits for a node that drains, in milliseconds. */
export const drainCallMs = 60_000;
/** How long a node may take to close its files after it was drained, in milliseconds. */
export const nodeStopMs = 5_000;

/** Longest message of a gRPC call: a batch of the longest command, with its framing. */
export const rpcMessageBytesMax = commandBytesMax + 1 * MiB;
/** Connections that a node serves at once. */
export const rpcConnectionsMax = 16_384;
/** How long the handshake of TLS may take, in milliseconds. */
export const rpcHandshakeMs = 10_000;
/** Time for a client to read the last answers of a connection that ends, in milliseconds. */
export const rpcEndMs = 1_000;
/** A connection without traffic is probed by the system after this time, in milliseconds. */
export const rpcTcpKeepaliveMs = 30_000;
/** Calls that one connection may have open at once. */
export const rpcStreamsMax = 4_096;
/** Open calls of a node, idle sessions included; further ones are refused. */
export const rpcCallsMax = 32_768;
/** Retry delay that such a refusal suggests. */
export const rpcRetryAfterMs = 100;
/** Memory for messages that have not arrived whole, on all connections of a node. */
export const rpcPartialBytesMax = shareOfMemory(1 / 16, { least: 64 * MiB, most: 1 * GiB });
/** Failed calls that are reported in one second. */
export const rpcFailuresReportedMax = 10;
/** Upper bound on the deadline of a unary call. */
export const rpcTimeoutMs = 60_000;
/** Interval at which calls are checked for expired deadlines. */
export const rpcDeadlineCheckMs = 50;
/** Bytes queued on one stream before its sender has to wait. */
export const rpcWaitingBytesMax = 4 * MiB;
/** Flow-control window of one stream. */
export const rpcWindowBytes = 4 * MiB;
/** Flow-control window of a connection. */
export const rpcConnectionWindowBytes = 16 * MiB;
/** Longest headers of a call, in bytes. */
export const rpcHeaderBytesMax = 32 * KiB;
/** By how many a connection's cancelled calls may outnumber its completed ones. */
export const rpcResetsMax = 1_000;
/**
 * Interval between a client's pings. It drops a connection that has received nothing since the
 * previous ping.
 */
export const rpcKeepaliveMs = 2_000;
/** Timeout of an attempt to connect; the client then tries again. */
export const rpcConnectMs = 4_000;
/** Pause before a lost connection is made again, in milliseconds. */
export const rpcReconnectMs = 100;

/** Longest frame on a connection, in bytes. */
export const frameBytesMax = 1 * MiB;
/** Longer messages are sent in parts of this size. */
export const messagePartBytes = 256 * KiB;
/** Bytes of parts that may wait for the rest of their messages. */
export const messageInPartsBytesMax = transactionBytesMax + 32 * MiB;
/** Calls of one connection that may wait for their answers. */
export const openCallsMax = 1 << 20;
/** Iterators, streams, snapshots and transactions that one connection may have open. */
export const openResourcesMax = 16_384;
/** Chunks of a stream that may be in flight. */
export const streamWindowChunks = 8;
/** A client that makes no call for this long closes its connections. */
export const clientIdleMs = 1_000;
/** Delay before a client that found a node unreachable refreshes its list of nodes. */
export const clientRefreshMs = 250;
/** A client that cannot reach a node for this long relays its calls through other nodes. */
export const relayAfterMs = 1_000;
/** How long it relays before it tries the node directly again. */
export const relayLastsMs = 60_000;
/** Longest time that a shard holds back answers while a client takes versions of several shards. */
export const shardPauseMs = 500;
/** Default of `maxStalenessMs` for reads at the nearest replica. */
export const staleReadMs = 1_000;
/** Upper bound of `maxStalenessMs`. */
export const staleReadMsMax = 3_600_000;
/** How long such a read waits for a replica before it asks the leader. */
export const nearReadMs = 2_000;
/** How long a client waits for a node to describe the cluster. */
export const clientDescribeMs = 10_000;
/** Bytes of unread answers after which a caller's further calls are not served. */
export const answersWaitingBytesMax = 16 * MiB;
/** How long a store waits for a calling process that neither reads nor writes. */
export const callerIdleMs = 60_000;
/** How long that process waits for the store's owner to accept calls. */
export const ownerListenMs = 500;
/** How long it waits for the answer to its first call. */
export const ownerAnswerMs = 10_000;
/**
 * How long a command waits for the owner of a folder to respond. The owner does not respond while
 * it opens or closes the store.
 */
export const folderWaitMs = 20_000;
/** If the owner is a command younger than this, callers wait for it to exit: most do by then. */
export const ownerCommandMs = 10_000;

/** How often the files of certificates are read again, in milliseconds. */
export const certificatePollMs = 5_000;
/** Longest file of certificates, keys or revoked serial numbers. */
export const certificateFileBytesMax = 1 * MiB;
/** Certificates in one file. */
export const certificatesInFileMax = 16;
/** Health warns this long before a certificate expires. */
export const certificateWarningMs = 7 * 24 * 60 * 60 * 1000;
/** Size at which the audit log is rotated. */
export const auditFileBytes = 16 * MiB;
/** Rotated files that are kept. */
export const auditFilesKept = 4;
/** Entries that may wait for the disk. */
export const auditEntriesWaitingMax = 10_000;
/** Characters of one text in an entry. */
export const auditTextMax = 1_000;

assert(valueBytesMax + keyBytesMax + 64 * KiB <= commandBytesMax, 'a value fits a command');
assert(commandBytesMax * 3 <= ringBytes, 'the ring holds a command wherever it wraps');
assert(commandBytesMax + batchBytesMax + 64 * KiB <= segmentBytes, 'a command fits a segment');
assert(2 * fragmentBytesMax <= volumeBytes, 'a volume holds more than one fragment');
assert(fragmentBlockBytes % blockBytes === 0, 'blocks of fragments are whole blocks');
assert(segmentBytes % blockBytes === 0, 'segments are whole blocks');
assert(blockBytes % sectorBytes === 0, 'blocks are whole sectors');
assert(codingCoefficientsMax >= (shardsMax / 2) ** 2, 'the widest reconstruction is kept');
assert(shardsMax * 2 * blockBytes <= blobSlotBytesMax, 'the widest stripe has a slot');
assert(blobSlotBytesMax * 2 <= blobReadMemoryBytes, 'a read and its hedge have memory');
assert(
  getManyBlobsAtOnce * blobStreamStripes * 4 <= blobReadsWaitingMax,
  'one getMany is never refused for itself, and leaves room for others',
);
assert(blobSlotBytesMax * 2 <= blobMemoryBytes, 'two stripes are under way, whatever their width');
assert(blobStripeBytes <= fragmentBytesMax, 'one fragment holds a stripe');
assert(commandBytesMax + batchBytesMax <= messageBytesMax, 'a message holds a command');
assert(messageBytesMax <= transportBytesMax, 'a queue holds a message');
assert(snapshotChunkBytes * 2 <= messageBytesMax, 'a message holds a part of a snapshot');
assert(heartbeatMs * 3 <= heartbeatTimeoutMs, 'one lost heartbeat parts nobody');
assert(manifestBytesMax <= valueBytesMax, 'a manifest fits a command');
assert(messagePartBytes * 2 <= frameBytesMax, 'a frame holds a part and what waits with it');
