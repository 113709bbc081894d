/** Bounds of clusters: messages, membership, journals and elections. */
import { assert, KiB, MiB } from '../base/index.ts';
import { batchBytesMax, commandBytesMax, snapshotChunkBytes } from './store-limits.ts';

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
/** How long an empty node without peers listens for gossip before it creates a cluster. */
export const claimMs = 2_000;
/** Peers that a node asks per gossip round, on average. The metadata leader gossips with all. */
export const peersOfRoundMax = 8;
/** Rounds of gossip without a change after which a healthy node is calm, and skips rounds. */
export const calmAfterRounds = 10;
/** A calm node gossips once in this many rounds, and whenever its journals have grown. */
export const calmGossipRounds = 5;
/** A calm node collects reports and checks the directory once in this many rounds. */
export const calmDutyRounds = 15;
/** Consecutive rounds with writes that end the calm; one probe touches two at most. */
export const loadRounds = 3;
/** A node whose event loop works this share of the time, for this long, spreads its leaders. */
export const spreadFromPercent = 90;
export const spreadAfterMs = 30_000;
/** They are gathered again when the loops of a shard's voters add up to less, for this long. */
export const gatherBelowPercent = 60;
export const gatherAfterMs = 60_000;
/** Longest pause of a node's placement of leaders after failed transfers, in milliseconds. */
export const transferPauseMsMax = 60_000;
/** How long a call about the cluster's nodes may take, in milliseconds. */
export const metadataCallMs = 2_000;
/** How long a node checks for an unfinished restore before it leaves that to a new client. */
export const welcomeMs = 250;
/** How long a starting node waits for another process with the same identity to exit. */
export const duplicateNodeWaitMs = 6_000;
/** By default a node that is unreachable for longer is lost: its replicas are rebuilt elsewhere. */
export const nodeLostMs = 15 * 60_000;
/** Nodes of a cluster in one process. */
export const nodesOfClusterMax = 5;
/** Replicas of a shard in a cluster of nodes: by default, and the other choice. */
export const replicasDefault = 3;
export const replicasMax = 5;
/** Highest number of a node: ballots have eight bits for it. */
export const nodeNumberMax = 255;
/** Shards of a cluster of nodes, without the metadata shard. Every node has a journal of each. */
export const shardsOfClusterMax = 1_024;
/** Shards of an embedded cluster, whose one process holds every replica. */
export const embeddedShardsMax = 64;
/** The highest shard that a split makes: each takes a range of versions (version-floor.ts). */
export const splitShardsMax = 64;
/** How long an operation waits for a shard to have a leader, in milliseconds. */
export const leaderWaitMs = 10_000;
/** How long `open` with replicas waits for the end of transactions that a crash has left open. */
export const settleAtOpenMs = 3_000;
/** Packets that may be queued for one node; further ones are dropped. */
export const transportPacketsMax = 4_096;
/** The same in bytes. */
export const transportBytesMax = 64 * MiB;
/** Journal bytes that may wait for room in the log's ring before a node stops taking input. */
export const journalWaitingBytesMax = 64 * MiB;
/** A node whose log has not completed a write for this long is unfit to lead. */
export const logStallMs = 1_000;
/** While its waits for the log are shorter, a leader polls the log when a follower answers. */
export const polledWaitMsMax = 10;
/** A node whose event loop stalled for this long is unfit to lead. */
export const loopStallMs = 1_000;
/** How long a node stays unfit after a stall. */
export const unfitMs = 1_000;
/** Interval at which a node checks which groups pin old segments of its log. */
export const pinnedPollMs = 1_000;
/** That interval at a node whose snapshots are hard links. */
export const linkingPollMs = 250;
/** The replicas of a group take their linked snapshots in turns of this length. */
export const linkingTurnMs = 3 * linkingPollMs;
/** Such a node keeps one full segment for each this many of its groups, beside the current one. */
export const groupsPerSegment = 16;
/** Such a node rewrites at most this many bytes of its journals to free a segment. */
export const linkingRebaseBytes = 1 * MiB;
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
/** How long after its last heartbeat a node counts as reachable, on a host without delays. */
export const heartbeatTimeoutMs = 250;
/** Delays raise that timeout, `logStallMs` and `loopStallMs` up to this. */
export const adaptiveTimeoutMsMax = 4_000;
/**
 * A gap between heartbeats that outlasted the timeout raises it up to this; a longer gap is an
 * outage. Also the greatest margin that the timeout keeps above the other gaps.
 */
export const expiredTimeoutMsMax = 900;
/** An adaptive timeout rises to this multiple of a delay, and by this factor at most at once. */
export const timeoutMargin = 3;
export const timeoutGrowthMax = 4;
/** It halves after this long without such a delay; the longer time follows a needless expiry. */
export const timeoutRetainMs = 30_000;
export const timeoutBackoffRetainMs = 5 * 60_000;
/** A write of this many bytes, or a batch of this many operations, may stall the event loop. */
export const longWriteBytes = 128 * KiB;
export const longWriteOperations = 2_048;
/** A commit refers to its prepared writes from this many bytes on, and repeats fewer. */
export const referencedBytesMin = 1 * KiB;
/** Leaderships that a node loses within this time count as one loss. */
export const sameLossMs = 1_000;
/** This many unplanned losses within this time are a finding, until `lossFindingMs` after the last. */
export const frequentLosses = 4;
export const frequentLossesMs = 15 * 60_000;
export const lossFindingMs = 60_000;
/**
 * Heartbeat interval and timeout of a resting node: its groups are idle, and its peers are stable.
 */
export const restingHeartbeatMs = 250;
export const restingTimeoutMs = 500;
/** A node does not rest for this long after its view of the others has changed. */
export const restAfterMs = 1_000;

/** Slots that keys are hashed to; a shard owns a set of them. */
export const slots = 4_096;

/** States that a starting node opens side by side, so that their syncs overlap. */
export const statesOpenedAtOnce = 4;

/** A replica without a leader tries to lead after a random delay between these, in milliseconds. */
export const electionMinMs = 50;
export const electionMaxMs = 400;
/** Groups of a node that may be without a leader at once before their elections are spread out. */
export const electionsAtOnce = 32;
/** Failed elections after which the election timeout backs off. */
export const usualElections = 3;
/** The timeout doubles with each further failure, at most this many times. */
export const electionBackoffDoublingsMax = 3;
/** Extra delay before a restarted replica's first election: a leader may still contact it. */
export const firstElectionMs = 300;
/** A candidate that has not become leader by then aborts, in milliseconds. */
export const phaseOneMs = 500;
/** Delay before an unanswered message to a member is resent. */
export const acceptRetryMs = 300;
/** A leader steps down after this long without answers from a quorum. */
export const quorumLossMs = 500;
/** Longest wait of a transaction's last entries for the node's next round, in milliseconds. */
export const roundWaitMs = 5;
/** Longest delay before the leader notifies followers of a commit. */
export const commitNoticeMs = 50;
/** A transfer of leadership that takes longer is aborted, in milliseconds. */
export const transferMs = 2_000;
/** Bytes of entries of one accept, or of one answer to a fetch, unless one block is longer. */
export const acceptBytesMax = 1 * MiB;
/** Accepts with entries that may be in flight to one member, and their bytes. */
export const windowBlocksMax = 64;
export const windowBytesMax = 16 * MiB;
/** Entries that a learner may lack when it becomes a voter. */
export const caughtUpEntries = 1_024;
/** Without a reader, a node's log keeps its states' size over this number, for members that lag. */
export const laggingLogDivisor = 8;
/** Under writes it keeps this much more, in which clients also find the outcome of a commit. */
export const laggingLogBytesMin = 64 * MiB;
/** While a member catches up, the log's history grows by this multiple of the shard's size. */
export const retainedLogPerStateByte = 2;
/** Failed reads of a member's entries from the disk, after which it gets a copy instead. */
export const storedReadTriesMax = 5;
/** Interval at which a leader checks its lagging members. */
export const copyCheckMs = 500;
/** A copy or a catch-up that comes no closer to its end for this long is stalled. */
export const copyStalledSeconds = 30;
/** More copies in a row for one member are a finding. */
export const copyAttemptsUsual = 2;
/** How long an interrupted copy can be resumed. */
export const copyKeptMs = nodeLostMs;
/** A copy that has lost its sender keeps its tables from this share on, after this wait at most. */
export const copyKeptPercentMin = 20;
export const copySenderWaitMs = 15_000;
/** A node sends tables at this rate at most, unless it is idle. */
export const copyBytesPerSecond = 64 * MiB;

/** A salvaged state joins neighbouring ranges in doubt beyond this number. */
export const doubtedRangesMax = 4_096;
/** Replicas compare a damaged range in chunks, each of which ends at the first of these limits. */
export const rangeChunkRecords = 8;
export const rangeChunkBytes = 4 * KiB;
/** The records that one query for a range covers, and that its answer carries. */
export const repairPageBytes = 1 * MiB;
export const rangePageWaitMs = 10_000;
/** How often a busy peer is asked for a page, and the pause before the next attempt. */
export const rangePageAttemptsMax = 5;
export const rangeRetryMs = 100;
/** A damaged replica waits this long for its peers, before it leads with ranges in doubt. */
export const rangePatienceMs = 5_000;
/** After that, the longest pause between two surveys of the peers. Also the wait for an answer. */
export const rangeSurveyMsMax = 2_000;
/** A replica's linked snapshot has a second copy of this many bytes of the shard's own records. */
export const shardRecordsBytesMax = 256 * KiB;
/** A replica keeps the damaged files that it has set aside for this long after it is whole. */
export const asideKeptMs = 24 * 3_600_000;
export const asideCheckMs = 60_000;

assert(commandBytesMax + batchBytesMax <= messageBytesMax, 'a message holds a command');
assert(messageBytesMax <= transportBytesMax, 'a queue holds a message');
assert(snapshotChunkBytes * 2 <= messageBytesMax, 'a message holds a part of a snapshot');
assert(restingTimeoutMs + electionMaxMs < 1_000, 'an idle leader is replaced within a second');
assert(
  adaptiveTimeoutMsMax + restingTimeoutMs + gossipMs < duplicateNodeWaitMs,
  'a restart outlasts the time for which the others still hear the ended process',
);
assert(heartbeatMs * 3 <= heartbeatTimeoutMs, 'one lost heartbeat parts nobody');
