/** Bounds of clients and of their sessions over connections. */
import { assert, KiB, MiB } from '../base/index.ts';
import { transactionBytesMax } from './store-limits.ts';

/** Longest frame on a connection, in bytes. */
export const frameBytesMax = 1 * MiB;
/** Longer messages are sent in parts of this size. */
export const messagePartBytes = 256 * KiB;
/** Most pages of that size that a scan keeps in flight. */
export const scanWindowPages = 16;
/** Bytes of parts that may wait for the rest of their messages. */
export const messageInPartsBytesMax = transactionBytesMax + 32 * MiB;
/** Bytes of the answers whose parts a connection interleaves with those of its longest answer. */
export const interleavedBytesMax = 16 * MiB;
/** Watches of one client that wait at one shard. */
export const watchesMax = 1 << 20;
/** Calls of one connection that may wait for their answers. */
export const openCallsMax = 1 << 20;
/** Iterators, streams, snapshots and transactions that one connection may have open. */
export const openResourcesMax = 16_384;
/** A node slices the long calls of a connection for this long after a call of another client. */
export const contendedMs = 1_000;
/** Keys or entries that one slice reads: 0.1 to 0.2 ms of work. */
export const sliceKeys = 128;
/** Keys that one slice decodes, routes or encodes. */
export const sliceCopiedKeys = 512;
/** A slice has fewer keys if it would copy more than this. */
export const sliceBytes = 128 * KiB;
/** Calls of a connection that begin in one turn of the event loop, beside other clients. */
export const sliceCalls = 256;
/** After a wait of at least this for a turn, slices run for half of it without another turn. */
export const sliceBusyMs = 1;
/** Beside short calls of others, a long write and its rest last this many times its loop time. */
export const longWriteStretch = 5;
/** Longest delay of the answer to a long write. */
export const longWriteRestMsMax = 500;
/** Beside other clients, a commit runs in waves of this weight, or of one shard. */
export const sharedWaveBytes = 512 * KiB;
/** Longest wait of such a wave for the one before it. It is short, since the keys stay locked. */
export const sharedWaveMsMax = 10;
/** Chunks of a stream that may be in flight. */
export const streamWindowChunks = 8;
/** Once a node has taken a window of an upload, its chunks grow to this size. */
export const streamChunkBytesMax = 1 * MiB;
/** The widest window of a download. */
export const streamAheadBytesMax = 8 * MiB;
/** The windows of all downloads of one connection. */
export const streamPoolBytes = 32 * MiB;
/** A session without a call for this long is idle: it lets its process exit. */
export const clientIdleMs = 1_000;
/** Delay before a client that found a node unreachable refreshes its list of nodes. */
export const clientRefreshMs = 250;
/** A client that cannot reach a node for this long relays its calls through other nodes. */
export const relayAfterMs = 1_000;
/**
 * While relaying, a client probes the node directly. The pause is the time of failure divided by
 * this.
 */
export const probePauseDivisor = 8;
export const probePauseMsMax = 60_000;
/** A route whose connections fall silent is the last choice for this long. */
export const avoidedRouteMs = 60_000;
/** Connections that a command tries to a sole address, which may be a load balancer. */
export const balancedTriesMax = 3;
/** The same for a client or a command whose certificate is refused, which takes little time. */
export const refusedTriesMax = 9;
/** Untried routes that one attempt to connect takes beside the node's own address. */
export const detoursMax = 4;
/** Round trips until a new session's first answer: TCP, TLS, greeting, hello and call. */
export const sessionRoundTrips = 5;
/** How long `connect` waits for the leaders of shards before it returns without some. */
export const clientLeadersMs = 2_000;
/** Interval at which a client asks for the nodes of its cluster, whether or not a call failed. */
export const clientDescribeEveryMs = 60_000;
/** Longest time that a shard holds back answers for a cut, beyond the round trip between nodes. */
export const shardPauseMs = 50;
/** Upper bound of that pause, including the round trip. */
export const shardPauseMsMax = 1_000;
/** How long a leader records its writes after a scan, so that the next one needs one round trip. */
export const scanRecordedMs = 2_000;
/** After repeated failures, up to this many scans or joins skip their try in one round trip. */
export const skippedTriesMax = 15;
/** How often a client asks whether the nodes of its open scans and snapshots are draining. */
export const drainPollMs = 500;
/** Failed attempts in a row after which a scan or snapshot stays at a draining node. */
export const moveAttemptsMax = 40;
/** Memory of a client for the old entries of all its scans and snapshots that have moved. */
export const savedBytesMax = 64 * MiB;
/** Counted for each such key beside its bytes. It also bounds the keys that one tick sorts. */
export const savedKeyBytes = 1 * KiB;
/** How long open scans and snapshots wait for a node that gives no sign of life. */
export const silentReadMs = 30_000;
/** Longest time that a caller's writes wait for a scan or snapshot that it has begun before. */
export const readOrderMs = 5_000;
/** Longest time that a write of a locked key holds up the later writes of its session. */
export const lockedSessionMs = 20;
/** Bytes of a transaction's first shard that a node writes with the entry of its decision. */
export const decisionWritesBytesMax = 64 * KiB;
/**
 * Bytes of its first shard up to which a transaction commits in one round. That may log them
 * twice, and saves a block of the log of this size.
 */
export const oneRoundBytesMax = 4 * KiB;
/** In the weight of a commit, each key that it reads or writes counts as this many more bytes. */
export const keyWeightBytes = 256;
/** A heavier commit over several shards runs in waves of this weight, or of one shard. */
export const commitWaveBytes = 4 * MiB;
/** Longest wait of a wave for the one before it. */
export const commitWaveMsMax = 2_000;
/** Shards wait for a long commit as long as it takes at this rate. */
export const commitBytesPerSecondMin = 4 * MiB;
/** Longest extra time that shards wait for a long commit. */
export const commitGraceMsMax = 120_000;
/** Default of `maxStalenessMs` for reads at the nearest replica. */
export const staleReadMs = 1_000;
/** Upper bound of `maxStalenessMs`. */
export const staleReadMsMax = 3_600_000;
/** How long such a read waits for a replica before it asks the leader. */
export const nearReadMs = 2_000;
/** A node reads a range with fewer entries, and at most these bytes per shard, without a cursor. */
export const shortRangeEntriesMax = 128;
export const shortRangeBytesMax = 64 * KiB;
/** How long a read waits for its witnesses after the leader's answer. */
export const witnessLateMs = 3;
/** How long a follower that has failed as a witness is not asked again. */
export const witnessRestMs = 10_000;
/** Most reads of a shard between two choices of its witnesses. */
export const witnessRaceReadsMax = 1_024;
/** How long a client waits for a node to describe the cluster. */
export const clientDescribeMs = 10_000;
/** How long `connect` waits for a silent member to confirm that it is of the same cluster. */
export const listedNodeMs = 250;
/** Bytes of unread answers after which a caller's further calls are not served. */
export const answersWaitingBytesMax = 16 * MiB;
/** Reads of several keys that a connection runs at once, until their answers show their length. */
export const readWindowSlots = 8;
/** How long such a read keeps its slot without an answer, while others wait. */
export const readSlotMs = 10;
/** Interval at which a connection loses the slots that it does not use. */
export const readWindowMs = 1_000;
/** How long a store waits for a calling process that neither reads nor writes. */
export const callerIdleMs = 60_000;
/** How long that process waits for the store's owner to accept calls. */
export const ownerListenMs = 500;
/** How long that process waits for the answer to its first call. */
export const ownerAnswerMs = 10_000;
/**
 * How long a command or a shared handle waits for the owner of a folder to respond. The owner does
 * not respond while it opens or closes the store.
 */
export const folderWaitMs = 20_000;
/** How long `open` waits for a process that has the folder and does not answer. */
export const silentHolderWaitMs = 3_000;
/** If the owner is a command younger than this, callers wait for it to exit: most do by then. */
export const ownerCommandMs = 10_000;
/** Longest pause between two attempts to own or to call a shared folder. */
export const sharedRetryMsMax = 50;
/** How often a shared handle asks for the version. It bounds the log that a takeover searches. */
export const sharedVersionMs = 500;
/** How long the owner of a shared folder stays after an erasure, until handles have a new version. */
export const sharedAfterErasureMs = 4 * sharedVersionMs;
/** How long the closing owner of a shared folder serves the scans and streams of other handles. */
export const sharedLeaveMs = 300_000;
/** How long it withholds new pins, at first and at most, and how often it checks the old pins. */
export const sharedGateMs = 500;
export const sharedGateMsMax = 8_000;
export const sharedPollMs = 5;
/** Intervals of `sharedVersionMs` with calls of another handle before an idle owner hands over. */
export const sharedReports = 3;
export const sharedReportsMax = 120;
/** How often a count begins, if its owner or node keeps ending. */
export const countTriesMax = 5;

assert(messagePartBytes * 2 <= frameBytesMax, 'a frame holds a part and what waits with it');

/** A client samples the nodes' clock again, in the background, when it uses a sample this old. */
export const clockSampleMs = 10_000;
/** Writes with a time to live wait for a new sample when the last one is this old. */
export const clockTrustMs = 600_000;
/** Longest wait of those writes for a new sample. */
export const clockWaitMs = 2_000;
/** A step of the client's clock, or a sampling call, of more than this triggers a new sample. */
export const clockErrorMs = 100;
