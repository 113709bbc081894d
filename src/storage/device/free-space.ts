/**
 * Decides whether a device has room for more. Runs in a device thread.
 *
 * Part of the space is kept free for compaction, which needs room before it makes some. btrfs
 * accounts for writes and frees only at its next commit, up to half a minute late. So a device
 * forces a commit before its uncounted writes could use up the free space, which is rare while
 * there is much.
 */
import { codeOf } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { FileSystem, Space } from '../../runtime/io/index.ts';
import { volumesFolder } from './volume.ts';

/** Fraction of a small disk that is kept free. */
const reservePart = 0.05;
/** Assumed maximum of devices that fill one file system, each as fast as this one. */
const writersMax = 16;
const markName = 'commit.partial';

export interface DeviceRoom {
  readonly freeBytes: number;
  /** True if a full device has enough room to accept fragments again. */
  readonly hasRoom: boolean;
}

export class FreeSpace {
  readonly #fileSystem: FileSystem;
  /** Bytes requested per device since its last `#commit`. */
  readonly #uncounted = new Map<string, number>();

  constructor(fileSystem: FileSystem) {
    this.#fileSystem = fileSystem;
  }

  /**
   * True if `bytes` can be written without using the space reserved for compaction. Without that
   * reserve, a device full of half-empty volumes could never be compacted.
   */
  takes(device: string, bytes: number): boolean {
    const space = this.#spaceOf(device);
    const uncounted = (this.#uncounted.get(device) ?? 0) + bytes;
    this.#uncounted.set(device, uncounted);
    if (!space.copiesOnWrite) return leftOf(space) >= bytes;
    if (leftOf(space) >= uncounted * writersMax) return true;
    return leftOf(this.#counted(device)) >= bytes;
  }

  room(device: string): DeviceRoom {
    return roomOf(this.#spaceOf(device));
  }

  /** The room after something was freed. */
  roomAfterFree(device: string): DeviceRoom {
    const space = this.#spaceOf(device);
    const room = roomOf(space);
    return room.hasRoom || !space.copiesOnWrite ? room : roomOf(this.#counted(device));
  }

  #spaceOf(device: string): Space {
    return this.#fileSystem.space(`${device}/${volumesFolder}`);
  }

  #counted(device: string): Space {
    try {
      this.#commit(device);
      this.#uncounted.delete(device);
    } catch (error) {
      // A full disk may refuse even this; its figures from before the commit are used then.
      if (codeOf(error) !== 'ENOSPC') throw error;
    }
    return this.#spaceOf(device);
  }

  /** Forces a btrfs commit by moving a file out of a folder and syncing that folder. */
  #commit(device: string): void {
    const mark = `${device}/${markName}`;
    const moved = `${device}/${volumesFolder}/${markName}`;
    if (this.#fileSystem.stat(mark) !== null) this.#fileSystem.unlink(mark);
    this.#fileSystem.open(mark, { access: 'read-write', create: true }).close();
    this.#fileSystem.rename(mark, moved);
    this.#fileSystem.syncDirectory(device);
    this.#fileSystem.unlink(moved);
  }
}

function leftOf({ freeBytes, totalBytes }: Space): number {
  return freeBytes - reserveOf(totalBytes);
}

function roomOf({ freeBytes, totalBytes }: Space): DeviceRoom {
  return { freeBytes, hasRoom: freeBytes >= 2 * reserveOf(totalBytes) };
}

function reserveOf(totalBytes: number): number {
  return Math.min(limits.deviceReserveBytes, totalBytes * reservePart);
}
