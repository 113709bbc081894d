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

export type { DeviceView } from './device.ts';
export {
  type DeviceGeneration,
  DeviceSet,
  type FragmentLocation,
  type FragmentMemory,
} from './device-set.ts';
export { type DeviceRow, readTable, tableName } from './device-table.ts';
export {
  type DeviceTasks,
  type DeviceThreads,
  deviceTaskDeps,
  runDeviceTask,
  runDeviceTaskOn,
} from './device-tasks.ts';
export { SharedDeviceThreads } from './device-threads.ts';
export { findFormerDevices } from './former-devices.ts';
export {
  type FragmentHeader,
  type FragmentName,
  placeFragment,
  sealedFragment,
  sealFragment,
} from './fragment.ts';
export {
  type FragmentRead,
  FragmentReader,
  type PlacedFragment,
  type VolumeExtent,
  type WrittenFragment,
} from './fragment-reader.ts';
export { type ExpectedFragment, type FragmentFailure, judgeFragment } from './judge-fragment.ts';
export { withLightOpen } from './light-open.ts';
export { type OwnerFiles, readOwner, writeOwner } from './owner-record.ts';
export { namesAnother, notOwner, takeOverCommand } from './owner-verdict.ts';
export { recognizeFolder, whyNotOwn } from './recognition.ts';
export { type TakeOverReport, takeOverDevices } from './take-over.ts';
export { isSound, readTwin, writeTwin } from './twin-file.ts';
export { volumesFolder } from './volume.ts';
export { checkVolumes } from './volume-check.ts';
