/** Bounds of open snapshots, iterators and streams. */

/** Explicit snapshots and iterators that may be open at once. */
export const liveSnapshotsMax = 4_096;
/** The same at a shard of a node. Every node admits its own clients, whose cuts pin all shards. */
export const nodeLiveSnapshotsMax = 16 * liveSnapshotsMax;
/**
 * Age at which those of a node's clients expire: a day is enough for a backup through `connect`,
 * and leaked ones do not stay forever.
 */
export const nodeSnapshotSeconds = 24 * 3_600;
/** Interval at which their ages are checked. */
export const pinPollMs = 1_000;
