/** Values that lie on devices, as stores use them. */
import type { ThemisError } from '../../runtime/base/index.js';
import type { ByteRange, RepairJob, ShardHealthReport } from '../../storage/blob/index.js';
import type { BlobReference } from '../../storage/state/index.js';
import type { DeviceStatus, RepairRequest, ValueStat } from './status.js';

export interface BlobSource {
  /** False while the store certainly has no large values. */
  readonly inUse: boolean;
  /** True if large values are neither surveyed nor repaired. */
  readonly isReadOnly?: boolean;
  read(reference: BlobReference): Promise<Buffer>;
  readSync(reference: BlobReference): Buffer;
  /** The value in chunks, or a part of it. */
  readStream(reference: BlobReference, range: ByteRange): AsyncIterable<Buffer>;
  stat(reference: BlobReference): Promise<ValueStat>;
  readonly devices: readonly DeviceStatus[];
  /** Replaces `devices` where another process has the store. */
  askDevices?(): Promise<readonly DeviceStatus[]>;
  readonly reports: readonly ShardHealthReport[];
  /** The last failure to delete unreferenced blobs, or null. */
  readonly garbageFailure: ThemisError | null;
  repair(what: RepairRequest, onChange: (job: RepairJob) => void): Promise<RepairJob>;
  addDevice(path: string, isSpare: boolean): Promise<DeviceStatus>;
  replaceDevice(device: number, path: string): Promise<DeviceStatus>;
  removeDevice(device: number): Promise<void>;
  /** Called with the large values that no readable version references any more. */
  unreferenced(blobs: readonly BlobReference[]): void;
  /** Rejects waiting writes, acknowledges durable ones, and writes nothing afterwards. */
  close(): Promise<void>;
}
