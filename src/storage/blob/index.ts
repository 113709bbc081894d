/**
 * blob: large values on devices.
 *
 *   writing   blob-store -> blob-writes -> blob-writer -> stripe-encoder, stripe-write
 *   reading   blob-store -> blob-reader -> piece-plan, thread-reads -> read-triage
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
 *   (except in readSync). It encodes only short stripes. One message to a thread carries many.
 * - Memory is bounded by the slabs, the pools of streams, and the callers' buffers.
 *
 * May import: base, config, io, telemetry, kernel, pool, device, state.
 */

export type { BlobNames } from './blob-generation.ts';
export { type BlobExtent, BlobPins } from './blob-pins.ts';
export type { BlobDevices, WriteDevices } from './blob-ports.ts';
export { type ByteRange, partsOfRange, readInChunks } from './blob-read-stream.ts';
export { BlobReader, type ReaderDeps } from './blob-reader.ts';
export { BlobStore } from './blob-store.ts';
export {
  type BlobCompute,
  type BlobMessage,
  type BlobReply,
  type BlobTasks,
  inlineCompute,
  isBlobMessage,
  runBlobTask,
} from './blob-tasks.ts';
export { abortedStream, type BlobWriteStream } from './blob-write-stream.ts';
export type { BlobDraft } from './blob-writer.ts';
export { BlobWrites } from './blob-writes.ts';
export { DeviceRepair } from './device-repair.ts';
export type {
  CatalogValue,
  FragmentCopy,
  FragmentHosts,
  LocatedValue,
  PlaceZones,
} from './fragment-hosts.ts';
export { chunksOfKey, namingKey, namingWrittenKey, quotedKey, valueOfKey } from './lost-value.ts';
export { decodeManifest, digestOf, lengthOf, type Manifest, nonceBytes } from './manifest.ts';
export { readFrames } from './read-frames.ts';
export { isSamePlace } from './read-triage.ts';
export {
  type Code,
  codeOfRedundancy,
  type DurableCode,
  durableCode,
  RedundancyRules,
} from './redundancy.ts';
export { type JobProgress, type RepairJob, RepairJobs, type RepairRequest } from './repair-jobs.ts';
export {
  defineRepairMetrics,
  type RepairCounts,
  type RepairMetrics,
  repairCountsOf,
  shardId,
  showRedundancy,
} from './repair-metrics.ts';
export {
  ReplacedValues,
  replacedBytesMax,
  type SizedExtent,
  type SizedValue,
  sizedExtent,
} from './replaced-values.ts';
export { Scrub, type ScrubStep } from './scrub.ts';
export {
  type ShardHealthReport,
  type ShardStatus,
  sumOfReports,
} from './shard-health-report.ts';
export { ShardRepair } from './shard-repair.ts';
export { SharedSlab } from './shared-slab.ts';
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
} from './stripe-layout.ts';
export { TaskContext } from './task-context.ts';
export { asThemisError } from './task-error.ts';
export { UploadBuffer, type UploadDeps } from './upload-buffer.ts';
