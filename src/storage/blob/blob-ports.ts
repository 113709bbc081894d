/** The part of DeviceSet that blobs use. */
import type { DeviceSet, DeviceView } from '../device/index.js';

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
>;
