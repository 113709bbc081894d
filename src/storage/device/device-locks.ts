/**
 * The locks of devices. Two engines that write to one device destroy each other's data, and a
 * copied data folder names the devices of the original, so an engine locks the folder of each
 * device that it uses. The data folder's lock covers the devices inside it.
 *
 * A lock belongs to the folder that existed when it was taken. A folder that vanished and returned
 * may be a different one, so its lock is released and taken again.
 *
 * A folder that cannot be locked at all (its file system is full, read-only, or does not support
 * locks) is used unlocked, so that its data stays available.
 */
import { isThemisError, must, ThemisError } from '../../runtime/base/index.ts';

/** Locks an existing folder for this engine. Throws LEVEL_LOCKED and THEMIS_IO. */
export type LockFolder = (path: string) => Promise<UnlockFolder>;
export type UnlockFolder = () => Promise<void>;

export class DeviceLocks {
  readonly #lockFolder: LockFolder;
  readonly #directory: string;
  /** Keyed by device number. */
  readonly #held = new Map<number, UnlockFolder>();
  /** Keyed by path: locks on folders whose devices have no number yet. */
  readonly #early = new Map<string, UnlockFolder>();
  readonly #underWay = new Set<Promise<unknown>>();
  #isClosed = false;

  constructor({ lockFolder, directory }: { lockFolder: LockFolder; directory: string }) {
    this.#lockFolder = lockFolder;
    this.#directory = directory;
  }

  /** Locks folders before their devices are recognized. Throws LEVEL_LOCKED. */
  async takeEarly(paths: readonly string[]): Promise<void> {
    const takes = paths.map((path) => this.#take(path, (unlock) => this.#early.set(path, unlock)));
    for (const refusal of await Promise.all(takes)) if (refusal !== null) throw refusal;
  }

  /** Assigns an early lock to its device. */
  adopt(device: number, path: string): void {
    if (!this.#early.has(path)) return;
    this.#held.set(device, must(this.#early.get(path), 'the lock of the path'));
    this.#early.delete(path);
  }

  /** Locks the folder of a device; null, or LEVEL_LOCKED or THEMIS_CLOSED. */
  take(device: number, path: string): Promise<ThemisError | null> {
    return this.#take(path, (unlock) => this.#held.set(device, unlock));
  }

  /** Takes and releases the lock: null when the folder is free, else LEVEL_LOCKED. */
  async probe(path: string): Promise<ThemisError | null> {
    const unlocks: UnlockFolder[] = [];
    const refusal = await this.#take(path, (unlock) => unlocks.push(unlock));
    for (const unlock of unlocks) await unlock();
    return refusal;
  }

  /** Unlocks the folder of a device, if it is locked. */
  async release(device: number): Promise<void> {
    const unlock = this.#held.get(device);
    this.#held.delete(device);
    await unlock?.();
  }

  /** Releases all locks and refuses new ones. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all(this.#underWay);
    const unlocks = [...this.#held.values(), ...this.#early.values()];
    this.#held.clear();
    this.#early.clear();
    await Promise.all(unlocks.map((unlock) => unlock()));
  }

  #take(path: string, keep: (unlock: UnlockFolder) => void): Promise<ThemisError | null> {
    if (path.startsWith(`${this.#directory}/`)) return Promise.resolve(null);
    const taking = this.#takeNow(path, keep).finally(() => this.#underWay.delete(taking));
    this.#underWay.add(taking);
    return taking;
  }

  async #takeNow(path: string, keep: (unlock: UnlockFolder) => void): Promise<ThemisError | null> {
    if (this.#isClosed) return new ThemisError('THEMIS_CLOSED', `The device ${path} is closed.`);
    try {
      keep(await this.#lockFolder(path));
      return null;
    } catch (error) {
      if (isThemisError(error, 'LEVEL_LOCKED')) return inUse(path);
      if (isThemisError(error, 'THEMIS_IO')) return null;
      throw error;
    }
  }
}

function inUse(path: string): ThemisError {
  return new ThemisError(
    'LEVEL_LOCKED',
    `The device ${path} is in use, by another process or by another handle of this one. Close it ` +
      'there first; a copy of a store needs devices of its own, copied to other folders.',
  );
}
