/**
 * Copies a snapshot of a store into a folder that `open` reads. The copy is a store of its own: it
 * is written, closed, reopened and verified before it gets its name. The next call continues an
 * interrupted copy.
 */
import { isThemisError, ThemisError } from '../base/index.js';
import { ByteRate } from '../blob/index.js';
import { type ThemisOptions, validateOptions } from '../config/index.js';
import {
  type Clock,
  type FileSystem,
  holdProcess,
  pause,
  systemFailure,
  type Timers,
} from '../io/index.js';
import {
  type ChangePlace,
  commitsOf,
  type OpenStore,
  type PublicStore,
  type SnapshotLease,
} from '../shard/index.js';
import { BackupPlace, workFolderOf } from './backup-place.js';
import { backupName, CopiedValues } from './copied-values.js';
import { digestOf, Mirror, type MirrorProgress } from './mirror.js';

export interface BackupOptions {
  /** Most bytes read per second. Default: unlimited. */
  readonly bytesPerSecond?: number;
  readonly signal?: AbortSignal;
  readonly onProgress?: (progress: BackupProgress) => void;
}

/** `check`: a backup is read before it is restored. `verify`: the copy is read again. */
export interface BackupProgress extends MirrorProgress {
  readonly phase: 'check' | 'copy' | 'verify';
}

/** Result of a backup. `written` and `deleted` count the differences to the earlier one. */
export interface BackupReport extends MirrorProgress {
  readonly folder: string;
  readonly durationMs: number;
}

export interface BackupPorts {
  readonly openStore: OpenStore;
  readonly fileSystem: FileSystem;
  readonly clock: Clock;
  readonly timers: Timers;
}

export interface BackupSource {
  readonly store: PublicStore;
  readonly location: string;
}

export interface BackupTarget {
  readonly folder: string;
  readonly options: ThemisOptions;
  /** A restored store replaces nothing, and is no backup. */
  readonly isRestored: boolean;
}

/** How often a copy restarts at another node of a cluster, and the delay in milliseconds. */
const copiesMax = 5;
const retryMs = 500;

/**
 * Copies the source into the folder of the target. When a node of a cluster stops, its snapshots
 * are lost; the copy then continues from a snapshot at the next leader.
 */
export async function backUp(
  ports: BackupPorts,
  source: BackupSource,
  target: BackupTarget,
  options: BackupOptions,
): Promise<BackupReport> {
  const { clock, timers } = ports;
  const beganMs = clock.monotonicMs();
  for (let copies = 1; ; copies++) {
    try {
      const progress = await copyOnce(ports, source, target, options);
      return { ...progress, folder: target.folder, durationMs: clock.monotonicMs() - beganMs };
    } catch (error) {
      if (copies === copiesMax || !isThemisError(error, 'THEMIS_UNAVAILABLE')) throw error;
      const release = holdProcess();
      await pause(timers, retryMs);
      release();
    }
  }
}

async function copyOnce(
  ports: BackupPorts,
  source: BackupSource,
  target: BackupTarget,
  options: BackupOptions,
): Promise<MirrorProgress> {
  const pace = new Pace(ports, options);
  const { fileSystem } = ports;
  const { folder, isRestored } = target;
  const held = new HeldSource(source.store);
  let place: BackupPlace | null = null;
  try {
    const replaces = !isRestored;
    place = await BackupPlace.take({ fileSystem, source: source.location, folder, replaces });
    const copy = new Copy(ports, place.store, target, pace);
    const progress = await copy.write(source.store, held.version);
    held.release();
    await copy.verify(progress);
    if (isRestored) fileSystem.unlink(`${place.store}/${backupName}`);
    await place.finish();
    return progress;
  } catch (error) {
    const failure = systemFailure(`The copy to ${folder}`, error);
    throw fileSystem.stat(workFolderOf(folder)) === null ? failure : unfinished(failure, folder);
  } finally {
    held.release();
    pace.end();
    await place?.release();
  }
}

/** The snapshot that is copied. */
class HeldSource {
  readonly version: number;
  readonly #store: PublicStore;
  readonly #lease: SnapshotLease;

  constructor(store: PublicStore) {
    this.#store = store;
    this.version = store.acquireForBackup?.() ?? store.acquireSnapshot();
    this.#lease = store.leases.grant({ kind: 'backup' }, async () => undefined);
  }

  /** Call once, after the last read. */
  release(): void {
    if (this.#lease.close()) this.#store.releaseSnapshot(this.version);
  }
}

/** The store that is being written. */
class Copy {
  readonly #ports: BackupPorts;
  readonly #folder: string;
  readonly #target: BackupTarget;
  readonly #pace: Pace;
  #digest = '';

  constructor(ports: BackupPorts, folder: string, target: BackupTarget, pace: Pace) {
    this.#ports = ports;
    this.#folder = folder;
    this.#target = target;
    this.#pace = pace;
  }

  write(source: PublicStore, version: number): Promise<MirrorProgress> {
    return this.#opened(async (target, copied) => {
      await this.#refuseOthersWrites(target, copied);
      copied.complete(null);
      const { pace, onProgress } = this.#pace.in('copy');
      const isCluster = this.#target.options.replicas !== undefined;
      const parts = { source, version, target, isCluster, copied, pace, onProgress };
      const mirror = new Mirror(parts);
      this.#digest = await mirror.run();
      return mirror.progress;
    });
  }

  /** Reads every byte of the copy: small values against the digest, large ones by a scrub. */
  verify(written: MirrorProgress): Promise<void> {
    return this.#opened(async (target, copied) => {
      const { pace, onProgress } = this.#pace.in('verify');
      const report = (entries: number, bytes: number) => onProgress({ ...written, entries, bytes });
      const digest = await digestOf({ target, copied, pace }, report);
      if (digest !== this.#digest) {
        const message = 'What was written to the copy is not what is read from it. Check the disk.';
        throw new ThemisError('THEMIS_STATE_CORRUPT', message);
      }
      await scrubLarge(target);
      copied.complete((await target.status()).committedIndex);
    });
  }

  /** An earlier backup may have been opened and written to since. */
  async #refuseOthersWrites(target: PublicStore, { completeAt }: CopiedValues): Promise<void> {
    if (completeAt === null || !(await isWritten(target, completeAt))) return;
    const advice = 'Choose another folder, or remove it if that is not needed.';
    const message = `${this.#target.folder} was written to after it was backed up to. ${advice}`;
    throw new ThemisError('THEMIS_FOLDER_INVALID', message);
  }

  async #opened<T>(work: (store: PublicStore, copied: CopiedValues) => Promise<T>): Promise<T> {
    const { openStore, fileSystem } = this.#ports;
    const given = { ...this.#target.options, createIfMissing: true, errorIfExists: false };
    const store = await openStore(validateOptions(this.#folder, given), { keepsExpired: true });
    try {
      return await work(store, CopiedValues.open(fileSystem, this.#folder));
    } finally {
      await store.close();
    }
  }
}

/** Whether anything but deletions of expired values was written after this version. */
async function isWritten(store: PublicStore, version: number): Promise<boolean> {
  const feed = await store.changes({});
  let place: ChangePlace = { after: version, position: null };
  try {
    while (place.after < feed.version) {
      const page = await feed.read(place, {});
      for (const { changes } of commitsOf(page)) {
        if (changes.some(({ kind }) => kind !== 'expire')) return true;
      }
      place = { after: page.upTo, position: page.position };
    }
    return false;
  } catch (error) {
    // The log was truncated, so there were many writes.
    if (isThemisError(error, 'THEMIS_REVISION_COMPACTED')) return true;
    throw error;
  }
}

/** Throws when a large value is lost; repairs those that are only degraded. */
async function scrubLarge(store: PublicStore): Promise<void> {
  if (!store.blobs.inUse) return;
  const { success, errorMessage } = await store.blobs.repair({ kind: 'scrub' }, () => undefined);
  if (success) return;
  throw new ThemisError('THEMIS_BLOB_LOST', `Large values cannot be read back: ${errorMessage}`);
}

/** Limits the rate of the work, and aborts it on the caller's signal. */
export class Pace {
  readonly #options: BackupOptions;
  readonly #rate: ByteRate;
  readonly #release = () => this.#rate.release();

  /** Throws THEMIS_CONFIG_INVALID. */
  constructor({ clock, timers }: BackupPorts, options: BackupOptions) {
    const { bytesPerSecond, signal } = options;
    if (bytesPerSecond !== undefined && !(bytesPerSecond > 0)) {
      const message = `bytesPerSecond is ${bytesPerSecond}; it must be a number above 0.`;
      throw new ThemisError('THEMIS_CONFIG_INVALID', message);
    }
    this.#options = options;
    this.#rate = new ByteRate(clock, timers);
    signal?.addEventListener('abort', this.#release);
  }

  in(phase: BackupProgress['phase']) {
    const { bytesPerSecond = Number.POSITIVE_INFINITY, signal, onProgress } = this.#options;
    return {
      pace: async (bytes: number) => {
        await this.#rate.take(bytes, bytesPerSecond);
        if (signal?.aborted !== true) return;
        throw new ThemisError('THEMIS_ABORTED', 'The copy was aborted.', signal.reason);
      },
      onProgress: (progress: MirrorProgress) => onProgress?.({ ...progress, phase }),
    };
  }

  end(): void {
    this.#options.signal?.removeEventListener('abort', this.#release);
  }
}

/** Adds to an error how the copy can be continued. */
function unfinished(error: unknown, folder: string): unknown {
  if (!isThemisError(error) || error.code === 'THEMIS_FOLDER_INVALID') return error;
  const next = `The next call goes on from here; to give up, remove ${workFolderOf(folder)}.`;
  return new ThemisError(error.code, `${error.message} ${next}`, error);
}
