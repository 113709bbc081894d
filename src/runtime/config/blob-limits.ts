/** Bounds of large values: coding, devices, repair, scrub and streams. */
import { assert, GiB, KiB, MiB } from '../base/index.ts';
import { shareOfMemory } from './memory.ts';
import { blockBytes, valueBytesMax } from './store-limits.ts';

/** Largest slab of memory for coding. Offsets in it are 32-bit. */
export const slabBytesMax = 1 * GiB;
/** Shards of one stripe, data and parity: elements of GF(2^8). */
export const shardsMax = 256;
/** Prepared reconstructions that a coder keeps. */
export const codingPlansMax = 256;
/** Coefficients of those plans in all: shards read times shards written. */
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
/** The same for devices of one drive: it writes one task while callers prepare the next. */
export const sharedGroupBytesMax = 1536 * KiB;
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
/** Damaged stripes that the next open reads again before its first survey. */
export const notedStripesMax = 128;
/** Delay before a failed repair of a blob is retried; doubles with each further attempt. */
export const repairRetryMs = 60_000;
/** How often that delay doubles at most. */
export const repairRetryDoublings = 6;
/** Concurrent repairs, memory permitting: small values share one sync. */
export const concurrentRepairsMax = 256;
/**
 * Stripes of one blob that are repaired (memory permitting) or read back concurrently, and stripes
 * in one step of a requested scrub.
 */
export const stripesAtOnce = 8;
/** Interval between surveys, which compare the index with the fragments that must exist. */
export const surveyIntervalMs = 300_000;
/** Bytes of values, or of fragments read back, in a task of repair or scrub, unless one has more. */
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
export const scrubSpeedup = 4;
/** Interval at which the scrub saves its position. */
export const scrubSaveMs = 10_000;
/** Pause between two scrub passes. */
export const scrubPauseMs = 24 * 3_600_000;
/** How long a device may be unavailable before a spare replaces it. */
export const spareGraceMs = 30_000;
/** Concurrent jobs of the repair engine. */
export const repairJobsMax = 64;
/** Interval between checks of devices. */
export const deviceWatchMs = 1_000;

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
/** Memory of a process for the unwritten bytes of uploads; further bytes wait in temporary files. */
export const uploadMemoryBytes = shareOfMemory(1 / 32, { least: 16 * MiB, most: 64 * MiB });
/** Bytes that an upload reads back from its temporary file at once, unless they go to the slab. */
export const uploadPieceBytes = 64 * KiB;
/** Large values that a node receives at once, and that each client may have waiting beyond those. */
export const writtenStreamsMax = 4_096;
/**
 * Closing a store waits for earlier writes, but gives up on a stream or a log that makes no
 * progress for this long.
 */
export const closeStalledMs = 5_000;
/** Longest value, or range, that is read in one piece; longer ones are streamed. */
export const blobReadBytesMax = 1 * GiB;
/** Memory in which a node joins the fragments that it has fetched. */
export const blobReadMemoryBytes = 32 * MiB;
/** Reads that may wait for a thread before new ones are refused. */
export const blobReadsWaitingMax = 4_096;
/** Bytes that are read in one task, unless one read alone is longer. */
export const blobReadBatchBytes = 2 * MiB;
/** Large values of one `getMany` that are read at once. */
export const getManyBlobsAtOnce = 64;
/** Bytes that the addon reads in one task, unless one piece alone is longer. */
export const blobAddonBatchBytes = 1 * MiB;
/** A task of the addon that takes this long is taken to be waiting for a slow device. */
export const blobAddonMs = 100;
/** Volume files that the addon keeps open for one store. */
export const addonVolumesMax = 256;
/** Bytes that one read copies on the event loop, in about 0.3 ms. */
export const loopReadBytes = 1.25 * MiB;
/** Longest chunk of a download from devices. */
export const downloadChunkBytesMax = 1 * MiB;
/** Memory for the chunks of a store's downloads, beyond two blocks for each. */
export const downloadPoolBytes = 48 * MiB;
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

assert(2 * fragmentBytesMax <= volumeBytes, 'a volume holds more than one fragment');
assert(fragmentBlockBytes % blockBytes === 0, 'blocks of fragments are whole blocks');
assert(codingCoefficientsMax >= (shardsMax / 2) ** 2, 'the widest reconstruction is kept');
assert(shardsMax * 2 * blockBytes <= blobSlotBytesMax, 'the widest stripe has a slot');
assert(blobSlotBytesMax * 2 <= blobReadMemoryBytes, 'a read and its hedge have memory');
assert(
  getManyBlobsAtOnce * blobStreamStripes * 4 <= blobReadsWaitingMax,
  'one getMany is never refused for itself, and leaves room for others',
);
assert(blobSlotBytesMax * 2 <= blobMemoryBytes, 'two stripes are under way, whatever their width');
assert(blobStripeBytes <= fragmentBytesMax, 'one fragment holds a stripe');
assert(manifestBytesMax <= valueBytesMax, 'a manifest fits a command');
