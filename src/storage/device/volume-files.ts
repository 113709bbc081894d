/**
 * The files of a device's volumes: made, listed, loaded, freed. Runs in a device thread.
 *
 * Invariants:
 * - A file has its full size and a synced header before it has the name of a volume. It takes room
 *   on the disk as it is filled.
 * - A volume with a second hard link belongs to a copy as well: it is never reopened or shortened.
 * - An index is never trusted over the volume: where it may be wrong, the volume is scanned.
 */
import { bufferOf, type FileRepair, isZero, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import {
  type FileHandle,
  type FileSystem,
  hasOtherName,
  readDamaged,
  replaceSmallFile,
  SystemError,
  withFile,
  writeWhole,
} from '../../runtime/io/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import { listedFragment } from './fragment-list.ts';
import { OpenVolumes } from './open-volumes.ts';
import type { Scratch } from './scratch.ts';
import {
  decodeVolumeHeader,
  encodeVolumeHeader,
  indexName,
  isLeftover,
  volumeDataOffset,
  volumeName,
  volumeNumber,
  volumesFolder,
} from './volume.ts';
import { decodeVolumeIndex, encodeVolumeIndex, type VolumeIndex } from './volume-index.ts';
import { headerAt, scanVolume } from './volume-scan.ts';

/** Identifies the device for all work in its folder. */
export interface DeviceLocation {
  readonly path: string;
  readonly clusterId: Uint8Array;
  readonly deviceId: Uint8Array;
  /** The kernel to load in a thread; undefined for the best. */
  readonly kernel: string | undefined;
}

export interface VolumeListing {
  /** Numbers of volumes, ascending. */
  readonly volumes: readonly number[];
  /** True if the `volumes` folder was missing and was recreated. */
  readonly isBare: boolean;
}

export interface LoadedVolume {
  readonly number: number;
  /** Size of the file. */
  readonly fileBytes: number;
  /** Where the next fragment would go. */
  readonly end: number;
  /** Nothing may be appended: it is full or shared, or the content after its end is unknown. */
  readonly isSealed: boolean;
  readonly source: 'index' | 'scan';
  /** Present if the index was missing or damaged. After any scan, the caller writes it again. */
  readonly repair?: FileRepair;
  /** See fragment-list.ts. */
  readonly rows: Uint32Array;
}

/** The fields of an index that depend on its volume. */
export type IndexContents = Pick<VolumeIndex, 'volume' | 'end' | 'isSealed' | 'rows'>;

export class VolumeFiles {
  readonly #fileSystem: FileSystem;
  readonly #kernel: Kernel;
  readonly #setting: DeviceLocation;
  readonly #folder: string;
  readonly #scratch: Scratch;

  /** `scratch`: memory for scans. */
  constructor(fileSystem: FileSystem, kernel: Kernel, setting: DeviceLocation, scratch: Scratch) {
    this.#scratch = scratch;
    this.#fileSystem = fileSystem;
    this.#kernel = kernel;
    this.#setting = setting;
    this.#folder = `${setting.path}/${volumesFolder}`;
  }

  /** Lists the volumes. Removes incomplete files, and spare volumes (volume.ts). */
  list(): VolumeListing {
    const isBare = this.#fileSystem.stat(this.#folder) === null;
    if (isBare) {
      this.#fileSystem.makeDirectory(this.#folder);
      this.#fileSystem.syncDirectory(this.#setting.path);
    }
    const names = this.#fileSystem.list(this.#folder);
    for (const name of names.filter(isLeftover)) this.#fileSystem.unlink(`${this.#folder}/${name}`);
    return { volumes: names.flatMap((name) => volumeNumber(name) ?? []), isBare };
  }

  /** Makes a volume; durable when it returns. Throws the system's errors, ENOSPC among them. */
  create(number: number, volumeBytes: number): void {
    const path = `${this.#pathOf(number)}.partial`;
    if (this.#fileSystem.stat(path) !== null) this.#fileSystem.unlink(path);
    const { clusterId, deviceId } = this.#setting;
    const header = { clusterId, deviceId, number, volumeBytes };
    const block = encodeVolumeHeader(this.#kernel, header);
    withFile(this.#fileSystem, path, { access: 'read-write', create: true }, (handle) => {
      handle.truncate(volumeBytes);
      writeWhole(handle, block, block.length, 0);
      handle.sync();
    });
    const named = this.#pathOf(number);
    // Never overwrites a volume, for instance when two paths lead to one folder.
    if (this.#fileSystem.stat(named) !== null) throw new SystemError('EEXIST', 'rename', named);
    this.#fileSystem.rename(path, named);
    this.#fileSystem.syncDirectory(this.#folder);
  }

  /**
   * Lists a volume's fragments, from its index if that can be trusted. Throws THEMIS_FOLDER_FOREIGN
   * for a volume of another cluster, THEMIS_FORMAT_NEWER, and the system's errors.
   */
  load(number: number): LoadedVolume {
    return withFile(this.#fileSystem, this.#pathOf(number), { access: 'read' }, (handle) => {
      this.#checkHeader(number, handle);
      const fileBytes = handle.size();
      const index = this.#readIndex(number);
      if (index !== null && this.#isTrusted(index, handle, fileBytes)) {
        if (mayOmitFragments(index)) return this.#scanned(number, fileBytes);
        const { end, rows } = index;
        const isSealed = index.isSealed || this.#isShared(number);
        return { number, fileBytes, end, isSealed, source: 'index', rows };
      }
      const path = this.#pathOf(number, indexName);
      // A volume has no index while it is being filled.
      const kind = this.#fileSystem.stat(path) === null ? 'crash' : 'device';
      const repair = { kind, path, what: 'it was rebuilt by a scan of its volume' } as const;
      return { ...this.#scanned(number, fileBytes), repair };
    });
  }

  writeIndex(index: IndexContents): void {
    const { clusterId, deviceId } = this.#setting;
    const bytes = encodeVolumeIndex(this.#kernel, {
      clusterId,
      deviceId,
      isComplete: true,
      ...index,
    });
    replaceSmallFile(this.#fileSystem, this.#pathOf(index.volume, indexName), bytes);
  }

  /** Restores the volume's full size and durably removes its index; call before appending again. */
  reopen(number: number, volumeBytes: number): void {
    this.#resize(number, volumeBytes);
    this.#removeIndex(number);
    this.#fileSystem.syncDirectory(this.#folder);
  }

  /** Removes the volume durably. */
  free(number: number): void {
    this.#removeIndex(number);
    // Truncate first: that frees the space even while readers have the file open.
    this.cut(number, 0);
    this.#fileSystem.unlink(this.#pathOf(number));
    this.#fileSystem.syncDirectory(this.#folder);
  }

  /** Frees the space after `end`; a crash may undo that. */
  cut(number: number, end: number): void {
    if (!this.#isShared(number)) this.#resize(number, end);
  }

  /**
   * Removes the hole after `end`, which tar and rsync would copy as zeros. Data after `end` stays,
   * since it may be a fragment that was unreadable. So does a file of another device at this path.
   */
  trim(number: number, end: number): void {
    const block = new Uint8Array(limits.blockBytes);
    const endsInHole = (handle: FileHandle): boolean => {
      if (!readDamaged(handle, block, block.length, end) || !isZero(block)) return false;
      if (!readDamaged(handle, block, block.length, 0)) return false;
      const decoded = decodeVolumeHeader(this.#kernel, block);
      if (decoded.kind !== 'valid') return false;
      return bufferOf(decoded.header.deviceId).equals(this.#setting.deviceId);
    };
    const path = this.#pathOf(number);
    if (withFile(this.#fileSystem, path, { access: 'read' }, endsInHole)) this.cut(number, end);
  }

  #isShared(number: number): boolean {
    return hasOtherName(this.#fileSystem, this.#pathOf(number));
  }

  #resize(number: number, bytes: number): void {
    withFile(this.#fileSystem, this.#pathOf(number), { access: 'read-write' }, (handle) => {
      handle.truncate(bytes);
    });
  }

  #removeIndex(number: number): void {
    const path = this.#pathOf(number, indexName);
    if (this.#fileSystem.stat(path) !== null) this.#fileSystem.unlink(path);
  }

  #checkHeader(number: number, handle: FileHandle): void {
    const block = new Uint8Array(limits.blockBytes);
    if (!readDamaged(handle, block, block.length, 0)) return;
    const decoded = decodeVolumeHeader(this.#kernel, block);
    const path = this.#pathOf(number);
    if (decoded.kind === 'newer') {
      const message = `${path} has format ${decoded.version}; open it with a newer Themis.`;
      throw new ThemisError('THEMIS_FORMAT_NEWER', message);
    }
    if (decoded.kind === 'bad') return;
    if (bufferOf(decoded.header.clusterId).equals(this.#setting.clusterId)) return;
    const message = `${path} belongs to another cluster; move it away.`;
    throw new ThemisError('THEMIS_FOLDER_FOREIGN', message);
  }

  /** Bypasses the cache, which slows long reads and gains nothing. */
  #scanned(number: number, fileBytes: number): LoadedVolume {
    const { clusterId } = this.#setting;
    const found = new OpenVolumes(this.#fileSystem).use(
      this.#pathOf(number),
      'check',
      ({ handle }) =>
        scanVolume({ handle, kernel: this.#kernel, clusterId, number, scratch: this.#scratch }),
    );
    return { number, fileBytes, isSealed: true, source: 'scan', ...found };
  }

  #readIndex(number: number): VolumeIndex | null {
    const path = this.#pathOf(number, indexName);
    const found = this.#fileSystem.stat(path);
    if (found?.kind !== 'file') return null;
    return withFile(this.#fileSystem, path, { access: 'read' }, (handle) => {
      const bytes = new Uint8Array(found.bytes);
      if (!readDamaged(handle, bytes, bytes.length, 0)) return null;
      const index = decodeVolumeIndex(this.#kernel, bytes);
      const own =
        index !== null &&
        index.volume === number &&
        bufferOf(index.deviceId).equals(this.#setting.deviceId) &&
        bufferOf(index.clusterId).equals(this.#setting.clusterId);
      return own ? index : null;
    });
  }

  /** False if the file is shorter than the index says, or a fragment follows the indexed end. */
  #isTrusted(index: VolumeIndex, handle: FileHandle, fileBytes: number): boolean {
    if (index.end > fileBytes || index.end < volumeDataOffset) return false;
    if (index.end === fileBytes) return true;
    const block = new Uint8Array(limits.blockBytes);
    if (!readDamaged(handle, block, block.length, index.end)) return false;
    const { clusterId } = this.#setting;
    return headerAt(block, 0, { kernel: this.#kernel, clusterId, number: index.volume }) === null;
  }

  #pathOf(number: number, nameOf = volumeName): string {
    return `${this.#folder}/${nameOf(number)}`;
  }
}

/**
 * Compaction deletes the fragments that an index omits, so only a scan may find a volume empty.
 * An incomplete index of an unsealed volume counts only if it lists the first fragment.
 */
function mayOmitFragments({ end, rows, isSealed, isComplete }: VolumeIndex): boolean {
  if (rows.length === 0) return end > volumeDataOffset;
  return !isComplete && !isSealed && listedFragment(rows, 0).offset > volumeDataOffset;
}
