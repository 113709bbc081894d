/** The catalog, devices and pins that repair depends on. */
import type { DeviceSet, DeviceView } from '../device/index.js';
import type { BlobEntry } from '../state/index.js';
import type { BlobPins } from './blob-pins.js';
import type { BlobDevices } from './blob-ports.js';

/** The blobs that readable values reference. */
export interface BlobListing {
  /** Up to `count` blobs after `after`, in ascending order. */
  list(after: number, count: number): Promise<readonly BlobEntry[]>;
}

export type RepairDeviceView = Pick<
  DeviceView,
  'number' | 'path' | 'role' | 'state' | 'why' | 'isWritable' | 'liveBytes'
>;

/** See DeviceSet. */
export interface RepairDevices
  extends Pick<BlobDevices, 'append' | 'locate' | 'readPlace' | 'forgetFragment'>,
    Pick<DeviceSet, 'places' | 'reportReadFailure' | 'reportDamage' | 'reportHealed'>,
    Pick<DeviceSet, 'beginRebuild' | 'endRebuild' | 'setRole' | 'removeDevice'> {
  readonly devices: readonly RepairDeviceView[];
  remakeDevice(device: number): Promise<RepairDeviceView | null>;
}

/** A pin delays the deletion of a blob. */
export type RepairBlobs = Pick<BlobPins, 'pin' | 'unpin'>;
