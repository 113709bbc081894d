/** The parts of the devices, the catalog and the pins that blobs and their repair use. */
import type { DeviceSet, DeviceView } from '../device/index.ts';
import type { BlobEntry } from '../state/index.ts';
import type { BlobPins } from './blob-pins.ts';

export interface BlobDeviceView
  extends Pick<DeviceView, 'number' | 'path' | 'role' | 'state' | 'isWritable' | 'isFull'> {
  /** The device may be unresponsive; writes avoid it while enough others are usable. */
  readonly isDoubtful?: boolean;
  /** The zone of a node; local devices have none. */
  readonly zone?: string | undefined;
}

export interface BlobDevices
  extends Pick<
      DeviceSet,
      'startGeneration' | 'append' | 'canWithdraw' | 'locate' | 'readPlace' | 'visit'
    >,
    Pick<DeviceSet, 'forgetBlob' | 'forgetFragment' | 'reportReadFailure'> {
  readonly devices: readonly BlobDeviceView[];
}

export type WriteDevices = Pick<
  BlobDevices,
  'devices' | 'append' | 'canWithdraw' | 'locate' | 'forgetBlob'
> & {
  /** A stripe that is durable enough does not wait for such a device. */
  readonly isLagging?: (device: number) => boolean;
};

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
