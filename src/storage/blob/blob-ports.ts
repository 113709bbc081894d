/** The part of DeviceSet that blobs use. */
import type {
  DeviceGeneration,
  DeviceSet,
  DeviceView,
  FragmentLocation,
  FragmentName,
  FragmentSpot,
  VolumeExtent,
} from '../device/index.js';

export interface BlobDeviceView
  extends Pick<DeviceView, 'number' | 'path' | 'role' | 'state' | 'isWritable' | 'isFull'> {
  /** The device may be unresponsive; writes avoid it while enough others are usable. */
  readonly isDoubtful?: boolean;
  /** The zone of a node; local devices have none. */
  readonly zone?: string | undefined;
}

/** See DeviceSet. */
export interface BlobDevices {
  readonly devices: readonly BlobDeviceView[];
  startGeneration(knownBlobMax: number): Promise<DeviceGeneration>;
  append: DeviceSet['append'];
  locate(blob: number, stripe: number, number: number): FragmentLocation | null;
  readPlace(place: FragmentLocation): VolumeExtent;
  forgetBlob(blob: number, stripes: number, width: number): void;
  forgetFragment(name: FragmentName, place: FragmentSpot): boolean;
  visit(
    cursor: number,
    entries: number,
    visit: (name: FragmentName, place: FragmentLocation) => void,
  ): number | null;
  reportFault(device: number, error: unknown): void;
  reportReadFailure(device: number, code: string, why: string): void;
}

export type WriteDevices = Pick<
  BlobDevices,
  'devices' | 'append' | 'locate' | 'forgetBlob' | 'reportFault'
>;
