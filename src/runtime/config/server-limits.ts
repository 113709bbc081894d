/** Bounds of the process of a node: metrics, gRPC, certificates and the audit log. */
import { GiB, KiB, MiB } from '../base/index.ts';
import { shareOfMemory } from './memory.ts';
import { commandBytesMax } from './store-limits.ts';

/** Numbers that the metrics of one thread may take; a histogram takes one for each bound. */
export const metricSlotsMax = 4_096;
/** Shards whose consensus is counted by name; the others are counted together. */
export const measuredShardsMax = 16;
/** Connections that the metrics port serves at once. */
export const metricConnectionsMax = 128;
/** How long the metrics port waits for a slow client, in milliseconds. */
export const metricClientMs = 5_000;
/** Interval at which a node checks whether it is ready for clients. */
export const nodeWatchMs = 1_000;
/** That interval until the node is ready for the first time. */
export const nodeStartWatchMs = 100;
/** Consecutive rounds without readiness before gRPC's health says so; an election takes fewer. */
export const unreadyRounds = 3;
/**
 * Interval at which a gRPC watch without commits gets its position, if that has advanced, and at
 * which the leaders of its shards must answer.
 */
export const watchProgressMs = 5_000;
/** Poll interval and timeout of a draining node's wait for open calls. */
export const answersPollMs = 10;
export const answersWaitMs = 1_000;
/** How long an operator's call waits for a node that drains, in milliseconds. */
export const drainCallMs = 60_000;
/** How long it waits for a change of nodes or shards to be accepted, in milliseconds. */
export const changeCallMs = 15_000;
/** How long a node may take to close its files after it was drained, in milliseconds. */
export const nodeStopMs = 5_000;

/** Longest message of a gRPC call: a batch of the longest command, with its framing. */
export const rpcMessageBytesMax = commandBytesMax + 1 * MiB;
/** Connections of clients that a node serves at once, if it has the file descriptors. */
export const rpcConnectionsMax = 16_384;
/** Further connections, which are kept for other nodes and for operators. */
export const rpcReserveMax = 4_096;
/** Connections that the socket in the folder of a store serves at once. */
export const folderConnectionsMax = 1_024;
/** File descriptors that a small node needs for its threads, its files and the links it makes. */
export const ownDescriptorsMin = 192;
/** With this many file descriptors, no bound on connections is lowered. */
export const descriptorsAmple = 65_536;
/** How long the handshake of TLS may take, and the first bytes after it, in milliseconds. */
export const rpcHandshakeMs = 10_000;
/** Time for a client to read the last answers of a connection that ends, in milliseconds. */
export const rpcEndMs = 1_000;
/** A connection without traffic is probed by the system after this time, in milliseconds. */
export const rpcTcpKeepaliveMs = 30_000;
/** Calls that one connection may have open at once. */
export const rpcStreamsMax = 4_096;
/** Open calls of the clients of a node, idle sessions included. */
export const rpcCallsMax = 32_768;
/** The reserve of a shared resource, for clients that hold little, is its limit divided by this. */
export const reserveDivisor = 16;
/** How long health names the client that held most of a resource when some was refused. */
export const shortageFindingMs = 60_000;
/** Health names the client that holds most of a resource once a call has waited this long for it. */
export const waitFindingMs = 5_000;
/** Memory for the stripes of large values that the clients of a node read. */
export const readBuffersBytesMax = shareOfMemory(1 / 16, { least: 64 * MiB, most: 1 * GiB });
/** Stripes that a node fetches at once for its clients: about what `blobReadMemoryBytes` holds. */
export const stripeReadsMax = 24;
/** A reader that requests nothing for this long loses its stripes if another read needs memory. */
export const pausedReadMs = 500;
/** Retry delay that the refusal of a shared resource suggests. */
export const rpcRetryAfterMs = 100;
/** Memory for messages that have not arrived whole, on all connections of a node. */
export const rpcPartialBytesMax = shareOfMemory(1 / 16, { least: 64 * MiB, most: 1 * GiB });
/** Longest idempotency key of a gRPC write, in bytes. */
export const idempotencyKeyBytesMax = 128;
/** How long a write with such a key is recognized. */
export const idempotencyMs = 10 * 60_000;
/** Failed calls that are reported in one second. */
export const rpcFailuresReportedMax = 10;
/** The same refusal of a certificate, or of connections, is reported once in so many milliseconds. */
export const rpcRefusalReportMs = 60_000;
/** Upper bound on the deadline of a unary call. */
export const rpcTimeoutMs = 60_000;
/** Interval at which calls are checked for expired deadlines. */
export const rpcDeadlineCheckMs = 50;
/** Bytes queued on one stream before its sender has to wait. */
export const rpcWaitingBytesMax = 4 * MiB;
/** The same for a scan or watch over gRPC, of which a connection may have thousands. */
export const rpcListWaitingBytesMax = 512 * KiB;
/** Flow-control window of one stream of HTTP/2. */
export const rpcWindowBytes = 4 * MiB;
/** Flow-control window of a connection. */
export const rpcConnectionWindowBytes = 16 * MiB;
/** Longest headers of a call, in bytes. */
export const rpcHeaderBytesMax = 32 * KiB;
/** Unread answers of one gRPC connection beyond which its new calls are refused. */
export const rpcUnreadBytesMax = 256 * MiB;
/** A gRPC call has stalled if at least `rpcStalledBytesMin` of its answers stay unread this long. */
export const rpcStalledMs = 1_000;
/** Longer than the answer of any write, whose outcome a reset would hide. */
export const rpcStalledBytesMin = 64 * KiB;
/** Least memory that a read reserves: an eighth of the longest value in the log of a cluster. */
export const answerGuessBytes = 128 * KiB;
/** Copies of the values that a node holds while it gathers them from the shards' leaders. */
export const gatheredCopies = 4;
/** Memory for the reads of several keys that a node's replicas have at their tables. */
export const manyReadsBytesMax = shareOfMemory(1 / 16, { least: 64 * MiB, most: 128 * MiB });
/** Memory for the answers that a node makes and sends. */
export const rpcAnswerBytesMax = shareOfMemory(1 / 32, { least: 32 * MiB, most: 512 * MiB });
/** Unread answers of the stalled sessions and gRPC calls of a node. */
export const rpcStalledBytesMax = shareOfMemory(1 / 8, { least: 128 * MiB, most: 1 * GiB });
/** Connections without a call that a client keeps to one node. */
export const rpcIdleMax = 4;
/** How long a stopping node waits for calls in flight, in milliseconds. */
export const rpcFinishMs = 3_000;
/**
 * Interval between a client's pings. It drops a connection that has received nothing since the
 * previous ping.
 */
export const rpcKeepaliveMs = 2_000;
/** The interval on a connection without a call; well below `callerIdleMs`. */
export const rpcIdleBeatMs = 30_000;
/** Timeout of each step of an attempt to connect; the client then tries again. */
export const rpcConnectMs = 4_000;
/** The steps of a connection are timed in this unit. */
export const rpcStepUnitMs = 100;
/** Pause before a lost connection is made again, in milliseconds. */
export const rpcReconnectMs = 100;
/** That pause doubles up to this while one end refuses the other's certificate. */
export const rpcRefusedPauseMsMax = 2_000;

/** How often the files of certificates are read again, in milliseconds. */
export const certificatePollMs = 5_000;
/** Longest file of certificates, keys or identities. */
export const certificateFileBytesMax = 1 * MiB;
/** A server puts its peer's certificate into a session ticket, which has less than 64 KiB. */
export const certificateBytesMax = 63 * KiB;
/** Longest file of revoked certificates: 800,000 serial numbers of 40 digits. */
export const revokedFileBytesMax = 32 * MiB;
/** The part of that file that is parsed in one tick of the event loop. */
export const revokedSliceBytes = 64 * KiB;
/** Certificates of clients, and addresses of nodes, for which a TLS session can be resumed. */
export const resumedPeersMax = 1_024;
/** Certificates in one file. */
export const certificatesInFileMax = 16;
/** The warning before a certificate expires begins within these bounds, if it is valid that long. */
export const certificateWarningMsMin = 7 * 24 * 60 * 60 * 1000;
export const certificateWarningMsMax = 30 * 24 * 60 * 60 * 1000;
/** Certificates of clients for which a node remembers that it has warned. */
export const warnedCertificatesMax = 4_096;
/** Size at which the audit log is rotated. */
export const auditFileBytes = 16 * MiB;
/** Rotated files that are kept. */
export const auditFilesKept = 4;
/** Entries that may wait for the disk. */
export const auditEntriesWaitingMax = 10_000;
/** Refusals of one caller and call that get a line each within `auditRefusalsMs`. */
export const auditRefusalsMax = 10;
export const auditRefusalsMs = 60_000;
/** Pairs of caller and call whose refusals are counted at a time. */
export const auditRefusedPairsMax = 4_096;
/** Characters of one text in an entry. */
export const auditTextMax = 1_000;
/** Shortest and longest window of objectives. */
export const sloWindowSecondsMin = 60;
export const sloWindowSecondsMax = 30 * 86_400;
/** A probe that takes longer has failed, in milliseconds. */
export const sloProbeMs = 3_000;
/** Working shards that a round probes in rotation, beside the first. */
export const sloRotatedShards = 3;
/** A calm node probes the rotated shards once in this many rounds. */
export const sloCalmRotationRounds = 6;
/** Most suspect shards that a round probes: more would add load to a cluster in trouble. */
export const sloDoubtedShardsMax = 64;
/**
 * Pause between a client's reports of abandoned calls, and the most calls of a kind in a report.
 */
export const sloGivenUpMs = 1_000;
export const sloGivenUpCallsMax = 100_000_000;
/**
 * How long a client's close, or its query of objectives, waits for such a report, in milliseconds.
 */
export const sloGivenUpWaitMs = 200;
/** Slow calls that a process keeps, and how many of them may be from one `slowCallSpanMs`. */
export const slowCallsMax = 100;
export const slowCallsOfSpanMax = 4;
export const slowCallSpanMs = 5_000;
/** Keys, and clients, whose calls a process counts at a time, and how many of them it reports. */
export const busiestCountedMax = 512;
export const busiestListedMax = 20;
/** Their counts cover one to two such periods. */
export const busiestPeriodMs = 30_000;
/** Samples below which a key or client is not reported: one sample may stand for 251 calls. */
export const busiestSamplesMin = 3;
/** The beginning of a key that is counted and shown. */
export const sampledKeyBytesMax = 128;
/** Period of the timer that measures the event loop's delay, and how long it outlasts a call. */
export const loopWatchMs = 20;
export const loopWatchLingerMs = 2_000;
/** Above this rate of syncs the timer runs without calls, too. Probes alone stay below it. */
export const loopWatchSyncsPerSecond = 10;
/** Interval of saving the windows and of measuring the folder: a crash loses so much history. */
export const sloSaveMs = 60_000;
/** Growth after which the file of the windows is compacted, and the longest one that is read. */
export const sloFileBytes = 4 * MiB;
export const sloFileBytesMax = 128 * MiB;
/** A sudden difference between the wall clock and the monotonic one that is reported. */
export const sloClockStepMs = 2_000;
/** How long a first or thorough measurement of the disk is awaited; below `reportWaitMs`. */
export const sloDiskWaitMs = 1_000;
/** How long a later measurement of the disk is awaited. */
export const sloScrapeWaitMs = 10;
