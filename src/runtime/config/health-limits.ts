/** Bounds of events, of the verdict and of the admin API. */
import { MiB } from '../base/index.ts';

/** Events that a node or an embedded store keeps. */
export const eventsKeptMax = 1_000;
/** Characters of an event's message, and of each of its details. */
export const eventTextMax = 500;
/** Equal events of different nodes within this time count as one. */
export const eventsAlikeMs = 5_000;
/** Background work that keeps failing records one event in this time. */
export const workFailedEventMs = 60_000;
/** Size at which a node's file of events is rewritten with the kept ones. */
export const eventFileBytes = 4 * MiB;
/** Pause between two writes of that file, so that a burst of events costs few syncs. */
export const eventFilePauseMs = 250;
/** How long a stopping node waits for the last write. */
export const eventFileCloseMs = 1_000;
/** Bytes of a key that an event shows. */
export const eventKeyBytesMax = 64;
/** Bytes of its key that are shown for a lost large value. */
export const lostKeyBytesMax = 256;
/** Lost values of a shard that events name, until all of them are repaired or deleted. */
export const lostKeysNamedMax = 20;

/** Interval at which a node collects the reports of the others; shorter until it is ready. */
export const healthPollMs = 1_000;
export const healthPollStartMs = 200;
/** Minimum of the shorter interval per shard, since reports grow with the number of replicas. */
export const healthPollShardMs = 4;
/** A node that does not report within this time counts as silent. */
export const reportWaitMs = 2_000;
/** Reports taken further apart than this may straddle an election, and are requested again. */
export const reportsApartMs = 250;
/** A shard may be between two leaders for so long, if a majority of its voters hear each other. */
export const leaderChangeMs = 2_000;
/** A shard whose waiting writes have seen no commit for so long counts as not writable. */
export const writeStallMs = 3_000;
/** A commit that is unfinished for so long is a finding. Shards end an abandoned one in seconds. */
export const stuckCommitMs = 30_000;
/** A replica has caught up when it has all that its leader had committed this long ago. */
export const caughtUpMs = 2_500;
/** A replica has fallen behind when it lacks an entry that was committed this long ago. */
export const behindMs = 5_000;
/** A lag of so many entries never counts: followers learn of commits with the next message. */
export const lagEntriesIgnored = 8;
/** The same for replicas that report no lag in time. */
export const lagEntriesOfUnmeasured = 1_000;
/** Confined sublevels whose space and calls a node tracks. */
export const applicationsMax = 100;
/** The puts of such a sublevel are refused once it holds this many times the room that is left. */
export const applicationRoomFactor = 8;
/** Room that does not count as left: the log and its reserves take it at the next few writes. */
export const applicationMarginBytes = 128 * MiB;
/** A smaller sublevel is never refused: it takes less than one file of the log. */
export const applicationBytesMin = 16 * MiB;
/** Verdicts are frequent enough for a writer of a quarter of this rate. */
export const applicationBytesPerMs = 1 * MiB;
/** The pause between two measurements of their space, as a multiple of the last one's duration. */
export const applicationPauseFactor = 20;
/** Problems that the sentence of a verdict names; its findings have all. */
export const problemsInSentenceMax = 3;

/** Longest body of a call to the admin API. */
export const adminBodyBytesMax = 4_096;
/** Timeout of a call to the admin API; shorter than the HTTP server's idle timeout. */
export const adminCallMs = 4_500;
/** Sagas in one answer. */
export const adminSagasMax = 1_000;
/** Seeks with which an operator's list searches sublevels for sagas; about one for each sublevel. */
export const sagaSearchStepsMax = 1_000;
/** Finished repair jobs that a node can still be asked about. */
export const adminJobsKeptMax = 100;
/** Refusals of unidentified callers that are audited in a minute; more could rotate the log. */
export const adminStrangersAuditedMax = 60;
