/** Bounds of calls to other processes: retries, breakers, overload, discovery. */
import { KiB, MiB } from '../base/index.ts';

/** Retries of a read that any of several nodes can answer. */
export const retriesMax = 3;
/** Upper bound of the random delay before the first retry; doubles with each further one. */
export const retryDelayMs = 100;
/** Upper bound of that delay after doubling. */
export const retryDelayMsMax = 10_000;
/** A client's budget for retries and hedges, in percent of its calls. */
export const retryPercent = 10;
/** Retries and hedges allowed on top of that budget. */
export const retryReserve = 10;
/** The budget's sliding window, and the number of slots that it is counted in. */
export const retryWindowMs = 10_000;
export const retryWindowSlots = 10;
/** Read latencies from which the hedge delay is computed. */
export const latencyWindow = 256;
/** The hedge delay until there are samples. */
export const firstHedgeMs = 1_000;
/** Failures of a peer within `breakerWindowMs` that open its breaker. */
export const breakerFailures = 5;
export const breakerWindowMs = 60_000;
/** How long a breaker stays open; the shorter time applies if a call has no other peer. */
export const breakerOpenMs = 30_000;
export const breakerLastResortMs = 250;
/** Successes that close a half-open breaker. */
export const breakerSuccesses = 2;
/** A timeout shorter than this does not count as a failure of the peer. */
export const breakerTimeoutMsMin = 1_000;
/** Breakers of a client that are not closed, or have recorded failures. */
export const breakersMax = 1_024;
/** Upper bound of the first pause before a call goes to a leader again; doubles with each. */
export const leaderRetryMs = 2;
/** Upper bound of that pause after doubling. */
export const leaderRetryMsMax = 250;
/** Upper bound of that pause for a retry beyond the budget. */
export const unbudgetedRetryMs = 1_000;
/** Times that a session is attached without any answer to its writes before they fail. */
export const fruitlessAttachmentsMax = 32;
/** An attachment whose connection fell silent has taken seconds, and counts as this many. */
export const silentAttachmentWeight = 6;
/** A leader that answers nothing for this long, and for four usual answers, is suspected. */
export const leaderSilenceMs = 100;
/** About the time until a silent leader is replaced, on a host without delays. */
export const leaderElectionMs = 1_000;
/** For this long a suspected leader's replicas are polled at the interval `leaderSilenceMs`. */
export const leaderPollMs = 2_000;
/** Longest interval at which the replicas are polled afterwards. */
export const leaderSilenceMsMax = 1_600;
/** Interval at which a leader is pinged while only watches and waiters for leases call it. */
export const leaderPingMs = 1_000;
/** Interval in which the calls to a shard are counted. */
export const loadIntervalMs = 100;
/** A shard's queue counts as long when calls wait this long, plus two usual answer times. */
export const overloadWaitMs = 250;
/** A long queue is overloaded when it keeps growing for this long. */
export const overloadAfterMs = 500;
/** An overloaded queue is then kept to this wait, plus two usual answers. */
export const overloadedWaitMs = 10;
/** Upper bound of that wait, for shards whose calls wait long under ordinary load. */
export const overloadedWaitMsMax = 45;
/** Calls that an overloaded queue always takes. */
export const overloadedCallsMin = 32;
/**
 * A node sheds load only while this many clients wait at a shard. Fewer clients limit themselves.
 */
export const overloadClientsMin = 8;
/** A client with more open calls than this at a shard is not refused; each KiB counts as a call. */
export const burstCalls = 1_024;
/** An overload is over after this long without a refusal. */
export const overloadEndsMs = 1_000;
/** Upper bound of the option `timeoutMs`. */
export const callTimeoutMsMax = 2 ** 31 - 1;
/** Penalty that a failed call adds to a peer's latency. */
export const failureCostMs = 1_000;
/** Half-life of a peer's latency estimate while it gets no calls. */
export const latencyHalfLifeMs = 1_000;

/** Endpoints that a client takes from its discovery; it ignores further ones. */
export const endpointsMax = 100;
/** Longest file of endpoints, in bytes. */
export const endpointsFileBytesMax = 64 * KiB;
/** Longest line of a JSON answer over HTTP, in characters. */
export const jsonLineMax = 4 * MiB;
/** Interval between lookups of endpoints. */
export const discoveryMs = 30_000;
/** Shortest interval between lookups while endpoints change. */
export const discoveryMsMin = 1_000;
/** Timeout of a lookup. One in etcd with TLS and a user takes six round trips. */
export const discoveryTimeoutMs = 10_000;
/** Timeout of a call by which a node lists itself in etcd. */
export const announceCallMs = 5_000;
/** How long a member of etcd may take before the next one is asked as well. */
export const etcdMemberMs = 750;
/** How long a node waits for the name that it listens on to resolve. */
export const hostWaitMs = 60_000;
/** How long etcd still lists a node that has exited. */
export const announcementSeconds = 30;
/** How long a client waits for nodes that are starting or bootstrapping their cluster. */
export const clientOpenMs = 30_000;
