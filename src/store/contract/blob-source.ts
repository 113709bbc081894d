/** Values that lie on devices, as backups and operators use them. */
import type { ByteRange, RepairJob, RepairRequest } from '../../storage/blob/index.ts';
import type { BlobReference } from '../../storage/state/index.ts';
import type { DeviceStatus } from './status.ts';

export interface BlobSource {
  /** False while the store certainly has no large values. */
  readonly inUse: boolean;
  /** The value in chunks, or a part of it. */
  readStream(reference: BlobReference, range: ByteRange): AsyncIterable<Buffer>;
  readonly devices: readonly DeviceStatus[];
  /** Replaces `devices` where another process has the store. */
  askDevices?(): Promise<readonly DeviceStatus[]>;
  repair(what: RepairRequest, onChange: (job: RepairJob) => void): Promise<RepairJob>;
  addDevice(path: string, isSpare: boolean): Promise<DeviceStatus>;
  replaceDevice(device: number, path: string): Promise<DeviceStatus>;
  removeDevice(device: number): Promise<void>;
}
