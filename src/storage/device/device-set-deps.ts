/** The dependencies and settings of a DeviceSet. */

import type { FileRepairListener } from '../../runtime/base/index.ts';
import type { DiskMeter, FileSystem, Runtime } from '../../runtime/io/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import type { Owner } from './device-identity.ts';
import type { LockFolder } from './device-locks.ts';
import type { DeviceThreads } from './device-tasks.ts';

export type DeviceUser =
  /** Does not open with a device of another copy. */
  | 'store'
  /** Starts with such a device failed, since its cluster decides which copy and blobs count. */
  | 'node';

export interface DeviceSetDeps extends Owner, Omit<Runtime, 'keepAlive'> {
  readonly user: DeviceUser;
  /** Gets the writes of fragments. Absent in tools. */
  readonly disk?: DiskMeter;
  /** For the small files that are read at an open. */
  readonly fileSystem: FileSystem;
  /** The data folder; it exists. Holds the table of devices. */
  readonly directory: string;
  /** Folders of the active devices; each may be missing if its parent exists. */
  readonly paths: readonly string[] | null;
  /** Folders of a store whose `paths` are null and that has no devices yet. */
  readonly defaultPaths: readonly string[];
  readonly spares: readonly string[];
  /** See DeviceTable. */
  readonly redundancy: string;
  readonly kernel: Kernel;
  /** The kernel that device threads load; undefined for the best. */
  readonly kernelName: string | undefined;
  readonly threads: DeviceThreads;
  readonly repaired?: FileRepairListener;
  /** For devices outside the data folder, which is locked as a whole. */
  readonly lockFolder: LockFolder;
  /** Size of a volume file; a multiple of 4 KiB. Default limits.volumeBytes. */
  readonly volumeBytes?: number;
  /** Nothing is written: no compaction runs and no volume is freed. Default false. */
  readonly isReadOnly?: boolean;
  /** Uses the devices of a newer copy that is out of sight, and keeps its blobs. Default false. */
  readonly acceptLoss?: boolean;
}
