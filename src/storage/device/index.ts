/**
 * device: stores fragments of large values on devices, each a folder, ideally on its own drive.
 * Covers locating and writing them, and devices that fill, fail, vanish and are replaced.
 *
 * Invariants:
 * - A fragment is reported durable after its sync returned; a range that a failed write touched is
 *   not written again.
 * - Fragments describe themselves: the index in memory is rebuilt from the devices alone, and index
 *   files only make that faster.
 * - Bytes that a recycled volume held before never pass for a fragment of the new one.
 * - Compaction frees nothing whose copy was not read back and verified.
 * - Values are opaque here; the layers above decide which blobs are needed.
 *
 * fragment.ts, volume.ts, volume-index.ts, device-identity.ts and device-table.ts are the formats;
 * device-tasks.ts runs in threads; device-set.ts is the interface for the layers above. May import:
 * base, config, io, telemetry, kernel, pool.
 */

export type { DeviceView } from './device.js';
export {
  type DeviceGeneration,
  DeviceSet,
  type FragmentLocation,
  type FragmentMemory,
} from './device-set.js';
export { type DeviceRow, readTable, tableName } from './device-table.js';
export {
  type DeviceTasks,
  type DeviceThreads,
  deviceTaskDeps,
  runDeviceTask,
  runDeviceTaskOn,
} from './device-tasks.js';
export { SharedDeviceThreads } from './device-threads.js';
export { findFormerDevices } from './former-devices.js';
export {
  type FragmentHeader,
  type FragmentName,
  placeFragment,
  sealedFragment,
  sealFragment,
} from './fragment.js';
export {
  type FragmentRead,
  FragmentReader,
  type PlacedFragment,
  type VolumeExtent,
  type WrittenFragment,
} from './fragment-reader.js';
export { type ExpectedFragment, type FragmentFailure, judgeFragment } from './judge-fragment.js';
export { withLightOpen } from './light-open.js';
export { type OwnerFiles, readOwner, writeOwner } from './owner-record.js';
export { namesAnother, notOwner, takeOverCommand } from './owner-verdict.js';
export { recognizeFolder, whyNotOwn } from './recognition.js';
export { type TakeOverReport, takeOverDevices } from './take-over.js';
export { isSound, readTwin, writeTwin } from './twin-file.js';
export { volumesFolder } from './volume.js';
export { checkVolumes } from './volume-check.js';
