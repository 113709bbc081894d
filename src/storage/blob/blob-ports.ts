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
  extends Pick<DeviceSet, 'startGeneration' | 'append' | 'locate' | 'readPlace' | 'visit'>,
    Pick<DeviceSet, 'forgetBlob' | 'forgetFragment' | 'reportFault' | 'reportReadFailure'> {
  readonly devices: readonly BlobDeviceView[];
}

export interface WriteDevices
  extends Pick<BlobDevices, 'devices' | 'locate' | 'forgetBlob' | 'reportFault'> {
  /** Whether an append leaves its memory alone once `isWanted` is false. */
  readonly canWithdraw?: boolean;
  append(...append: [...Parameters<DeviceSet['append']>, isWanted?: () => boolean]): void;
}
