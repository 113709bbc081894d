/**
 * blob: large values on devices.
 *
 *   writing   blob-store -> blob-writes -> blob-writer -> stripe-encoder, stripe-write
 *   reading   blob-store -> direct-reader, blob-reader, sync-reader -> piece-plan, read-triage
 *   repair    shard-repair -> repair-queue, blob-repair -> stripe-plan, fragment-hosts
 *             device-repair -> shard-repair, device-fragment-hosts, scrub, hot-spare
 *   threads   blob-tasks -> encode-stripes, read-pieces, rebuild-stripes, scrub-stripe
 *
 * Invariants:
 * - A value is acknowledged only when data + spare fragments of every stripe are durable. A failed
 *   write leaves nothing.
 * - Every returned byte was verified, or computed from verified bytes. Digests come from the
 *   manifest, never from the fragment alone.
 * - The main thread copies a value once into a slab and once out of one, and never waits for a disk
 *   or for coding (except in readSync). One message to a thread carries many stripes.
 * - Memory is bounded by the slabs, a few stripes for each stream, and the callers' buffers.
 *
 * May import: base, config, io, telemetry, kernel, pool, device, state.
 */

export type { BlobNames } from './blob-generation.js';
export { type BlobExtent, BlobPins } from './blob-pins.js';
export type { BlobDevices, WriteDevices } from './blob-ports.js';
export { type ByteRange, partsOfRange, readInChunks } from './blob-read-stream.js';
export { BlobStore } from './blob-store.js';
export {
  type BlobCompute,
  type BlobMessage,
  type BlobReply,
  type BlobTasks,
  inlineCompute,
  isBlobMessage,
  runBlobTask,
} from './blob-tasks.js';
export type { BlobWriteStream } from './blob-write-stream.js';
export type { BlobDraft } from './blob-writer.js';
export { BlobWrites } from './blob-writes.js';
export { DeviceRepair } from './device-repair.js';
export type {
  CatalogValue,
  FragmentCopy,
  FragmentHosts,
  LocatedValue,
  PlaceZones,
} from './fragment-hosts.js';
export { chunksOfKey, namingKey, namingWrittenKey, quotedKey, valueOfKey } from './lost-value.js';
export { decodeManifest, digestOf, lengthOf, type Manifest, nonceBytes } from './manifest.js';
export { readFrames } from './read-frames.js';
export { isSamePlace } from './read-triage.js';
export {
  type Code,
  codeOfRedundancy,
  type DurableCode,
  durableCode,
  RedundancyRules,
} from './redundancy.js';
export { type JobProgress, type RepairJob, RepairJobs, type RepairRequest } from './repair-jobs.js';
export {
  defineRepairMetrics,
  type RepairCounts,
  type RepairMetrics,
  repairCountsOf,
  shardId,
  showRedundancy,
} from './repair-metrics.js';
export {
  ReplacedValues,
  replacedBytesMax,
  type SizedExtent,
  type SizedValue,
  sizedExtent,
} from './replaced-values.js';
export { Scrub, type ScrubStep } from './scrub.js';
export {
  type ShardHealthReport,
  type ShardStatus,
  sumOfReports,
} from './shard-health-report.js';
export { ShardRepair } from './shard-repair.js';
export { SharedSlab } from './shared-slab.js';
export { abortedStream } from './stream-limiter.js';
export {
  deviceBytes,
  fragmentLength,
  fragmentStride,
  type StripeRange,
  slotBytes,
  storedBytes,
  strideOf,
  stripeCount,
  stripeLength,
} from './stripe-layout.js';
export { SyncReader } from './sync-reader.js';
export { TaskContext } from './task-context.js';
export { asThemisError } from './task-error.js';
