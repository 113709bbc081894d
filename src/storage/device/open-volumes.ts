/**
 * Volume files that a thread keeps open. Opening one for every group or read would cost a third of
 * a small one; the descriptors are few, and the least recently used goes first.
 *
 * A descriptor may outlive the name of its file: a volume was freed, a device replaced. Writers
 * check the name afterwards; readers verify the fragment's identity.
 */
import { limits } from '../../runtime/config/index.ts';
import { type FileHandle, type FileSystem, unlessRefused } from '../../runtime/io/index.ts';

/**
 *   read    through the page cache
 *   check   bypasses it, so that the disk is checked; opened each time, so that the name is too
 *   write   bypasses it, durable when the write returns
 */
type VolumeUse = 'read' | 'check' | 'write';

export interface OpenVolume {
  readonly handle: FileHandle;
  /** False if the file system lacks O_DIRECT: writes then need a sync, and buffers no alignment. */
  readonly isDirect: boolean;
}

export class OpenVolumes {
  readonly #fileSystem: FileSystem;
  readonly #max: number;
  /** Least recently used first. */
  readonly #open = new Map<string, OpenVolume>();

  constructor(fileSystem: FileSystem, max: number = limits.openVolumesMax) {
    this.#fileSystem = fileSystem;
    this.#max = max;
  }

  /** Runs `work` on the file. If it fails, the descriptor is not reused. */
  use<T>(path: string, use: VolumeUse, work: (volume: OpenVolume) => T): T {
    const key = `${use} ${path}`;
    const volume = this.#open.get(key) ?? this.#openFile(path, use);
    this.#open.delete(key);
    this.#open.set(key, volume);
    try {
      return work(volume);
    } catch (error) {
      this.#close(key);
      throw error;
    } finally {
      if (use === 'check') this.#close(key);
      this.#shrink();
    }
  }

  has(path: string, use: VolumeUse): boolean {
    return this.#open.has(`${use} ${path}`);
  }

  /** Closes all descriptors of the file. */
  forget(path: string): void {
    for (const use of ['read', 'write']) this.#close(`${use} ${path}`);
  }

  close(): void {
    for (const key of [...this.#open.keys()]) this.#close(key);
  }

  #openFile(path: string, use: VolumeUse): OpenVolume {
    const access = use === 'write' ? 'read-write' : 'read';
    const openDirect = () => this.#fileSystem.open(path, { access, sync: 'direct' });
    const direct = use === 'read' ? null : unlessRefused(openDirect, 'EINVAL');
    return { handle: direct ?? this.#fileSystem.open(path, { access }), isDirect: direct !== null };
  }

  #shrink(): void {
    for (const key of this.#open.keys()) {
      if (this.#open.size <= this.#max) return;
      this.#close(key);
    }
  }

  #close(key: string): void {
    const volume = this.#open.get(key);
    this.#open.delete(key);
    // Ignores system errors: writes were already durable, reads were verified, and the descriptor
    // is released anyway. A failing disk reports an error at its next read or write.
    unlessRefused(() => volume?.handle.close());
  }
}
