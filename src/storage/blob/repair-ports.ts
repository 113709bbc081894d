/** The catalog, devices and pins that repair depends on. */
import type { DeviceRole, DeviceView, FragmentLocation, FragmentName } from '../device/index.js';
import type { BlobEntry } from '../state/index.js';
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
  extends Pick<BlobDevices, 'append' | 'locate' | 'readPlace' | 'forgetFragment'> {
  readonly devices: readonly RepairDeviceView[];
  places(name: FragmentName): FragmentLocation[];
  reportReadFailure(device: number, code: string, why: string): void;
  reportDamage(device: number, why: string): void;
  reportHealed(device: number): void;
  beginRebuild(device: number, why: string): void;
  endRebuild(device: number): void;
  setRole(device: number, role: DeviceRole): void;
  remakeDevice(device: number): Promise<RepairDeviceView | null>;
  removeDevice(device: number): Promise<void>;
}

/** A pin delays the deletion of a blob. */
export interface RepairBlobs {
  pin(blob: number): void;
  unpin(blob: number): void;
}
