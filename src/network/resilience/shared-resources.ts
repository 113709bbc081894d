/**
 * The resources that the clients of a node share, one row each. client-shares.ts enforces the rows
 * at the node that a client calls, also through a relay. The bounds further inside, of a shard or
 * an arbiter, lie at or above `limit + reserve`, so a client meets its row first.
 *
 * These resources have no row, because they have other bounds:
 *
 *   granted turns, pauses   end by a timer within a second
 *   prepared parts          count as `writes` during their call; the sweep aborts abandoned parts
 *   tracked reads           share a record of recent writes; a transaction that outlives it retries
 *   write sessions          a new session evicts the least recently used, whose client reopens it
 *   outcomes of commits     are kept for lost answers; the oldest then read as unknown
 *   memory of scans         each connection may always read one page: see scan-memory.ts
 *   disk space              is measured, not taken: see store/health/application-health.ts
 *   staged values           take disk space only, until they expire
 *   long messages           of a session are bounded for each connection
 */
import type { ErrorCode, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';

export interface SharedResource {
  /** The unit, in the plural, for messages. */
  readonly what: string;
  /** Any client may take units up to this total, so a lone client gets all of them. */
  readonly limit: number;
  /** Further units, for clients that hold less than is left of them. */
  readonly reserve: number;
  /** The code of a refusal. */
  readonly code: ErrorCode;
  /** Present if a client waits in place of a refusal: its most waiting calls. */
  readonly waitingMax?: number;
  /** Replaces `limits.waitFindingMs`. */
  readonly waitFindingMs?: number;
}

/** Units that a client has taken. */
export interface ShareHolding {
  /** 0 after the release. */
  amount: number;
  /** Set by a holder that can give the units up. It must make later uses fail with the error. */
  revoke: ((error: ThemisError) => void) | null;
  /** Idempotent. */
  readonly release: () => void;
}

type Bounds = Pick<SharedResource, 'limit' | 'reserve' | 'waitFindingMs'>;

/** The reserve comes on top of the limit. */
function above(limit: number): Bounds {
  return { limit, reserve: Math.floor(limit / limits.reserveDivisor) };
}

/** The reserve is a part of a bound that cannot be exceeded. */
export function within(bound: number, divisor: number = limits.reserveDivisor): Bounds {
  const reserve = Math.floor(bound / divisor);
  return { limit: bound - reserve, reserve };
}

const code = 'THEMIS_OVERLOADED';

export const sharedResources = {
  /** Includes relays, at both nodes. The limit of open files may lower it. */
  connections: {
    what: 'connections',
    ...within(limits.rpcConnectionsMax),
    code: 'THEMIS_UNAVAILABLE',
  },
  /** Sessions, and the calls, scans and watches of gRPC. */
  calls: { what: 'open calls', ...above(limits.rpcCallsMax), code },
  unfinishedMessages: {
    what: 'bytes of unfinished messages',
    ...within(limits.rpcPartialBytesMax, 8),
    code,
  },
  /** Single calls of gRPC, which wait in the write sessions of the node's router. */
  requests: { what: 'bytes of gRPC requests', ...within(limits.writersWaitingBytesMax), code },
  /** Reads, watches and gRPC scans, from before an answer is made until it is sent or stalls. */
  answers: {
    what: 'bytes of answers',
    ...within(limits.rpcAnswerBytesMax, 8),
    code,
    waitingMax: limits.rpcCallsMax,
  },
  /** Of sessions and gRPC calls whose client has stopped reading. The node ends them. */
  unreadAnswers: {
    what: 'bytes of unread answers',
    ...within(limits.rpcStalledBytesMax, 8),
    code,
  },
  /** Holds, pauses, cuts and the scans of gRPC. The node takes them back. */
  snapshots: {
    what: 'snapshots',
    ...above(limits.liveSnapshotsMax),
    code: 'THEMIS_SNAPSHOT_LIMIT',
  },
  /** The node takes them back. */
  cursors: { what: 'iterators', ...above(limits.openResourcesMax), code: 'THEMIS_SNAPSHOT_LIMIT' },
  /** Each shard: unanswered writes, commits, prepares and requests for turns. */
  writes: { what: 'bytes of unanswered writes', ...above(limits.writersWaitingBytesMax), code },
  /** Each shard. */
  watches: { what: 'watches', ...above(limits.watchesMax), code },
  leases: { what: 'leases', ...within(limits.leasesActiveMax), code },
  /** Each lease. */
  leaseWaiters: { what: 'requests for one lease', ...within(limits.leaseWaitersMax), code },
  writtenStreams: {
    what: 'large values being written',
    ...above(limits.writtenStreamsMax),
    code,
    waitingMax: limits.writtenStreamsMax,
  },
  readStreams: { what: 'large values being read', ...above(limits.openResourcesMax), code },
  /** Stripes in memory. A paused reader gives them up: see striped-value.ts. */
  readBuffers: {
    what: 'bytes of large values being read',
    ...within(limits.readBuffersBytesMax, 8),
    code,
    // `readStreams` bounds the waiting reads.
    waitingMax: Number.POSITIVE_INFINITY,
  },
  /** Keeps the queue for the node's decoding memory short, which serves in the order of arrival. */
  stripeReads: {
    what: 'reads of stripes',
    ...within(limits.stripeReadsMax, 6),
    code,
    waitingMax: Number.POSITIVE_INFINITY,
  },
  /** Each shard, for reads and for writes. A LoadLimit sets the limit during an overload. */
  load: { what: 'queued calls of a shard', limit: Number.POSITIVE_INFINITY, reserve: 0, code },
} as const satisfies Record<string, SharedResource>;

export type ResourceName = keyof typeof sharedResources;

/** Replaces the bounds of some rows. */
export type ResourceBounds = Partial<Record<ResourceName, Bounds>>;
