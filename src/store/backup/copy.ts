/** The store that a backup or a restore writes in its work folder, and then verifies. */
import { isThemisError, ThemisError } from '../../runtime/base/index.ts';
import { limits, type ThemisOptions, validateOptions } from '../../runtime/config/index.ts';
import {
  type BackgroundFiles,
  type FileSystem,
  spaceOf,
  stateSpaceOf,
  type Timing,
} from '../../runtime/io/index.ts';
import { type Kernel, loadKernel } from '../../runtime/kernel/index.ts';
import {
  type BlobReference,
  belongsToData,
  EntryDigest,
  floorAbove,
  versionFloorKey,
} from '../../storage/state/index.ts';
import { type OpenStore, type PublicStore, writeVersionFloor } from '../contract/index.ts';
import { givingUp } from '../core/index.ts';
import { commitsOf, type FeedPosition } from '../watch/index.ts';
import { diskBytesOf } from './backup-size.ts';
import type { WriteBatch } from './batch-writer.ts';
import { CopiedValues } from './copied-values.ts';
import type { BackupEntry } from './entry-reader.ts';
import { type Lineage, lineageWrite } from './lineage.ts';
import { isCopyOf, Mirror, type Removal, readBack } from './mirror.ts';
import { keyText, Omissions } from './omissions.ts';
import type { BackupOptions, MirrorProgress, Pace } from './pace.ts';
import {
  type BeforeFinish,
  dataRange,
  type RestoreSource,
  reportRange,
  sourceOfStore,
  withoutLost,
  withoutLostRanges,
} from './restore-source.ts';
import { TableWriter } from './table-writer.ts';

export interface BackupPorts extends Timing {
  readonly openStore: OpenStore;
  readonly fileSystem: FileSystem;
  /** For syncs, which take long on the busy disk of a copy. */
  readonly files: BackgroundFiles;
}

export interface BackupTarget {
  readonly folder: string;
  readonly options: ThemisOptions;
  readonly beforeFinish?: BeforeFinish | undefined;
}

export interface CopyContents {
  /** False for a restore, which needs an empty folder and leaves no `backup` file in it. */
  readonly isBackup: boolean;
  /** Whether an earlier backup may have the last copy of a lost key. */
  readonly replacesBackup: boolean;
  readonly lineage: Lineage;
  readonly onLost?: BackupOptions['onLost'];
  /** The rewrite of a copy keeps its floor. */
  readonly floor?: Uint8Array;
}

export interface WrittenCopy {
  readonly counts: MirrorProgress;
  readonly removedBytes: number;
  readonly floor: Uint8Array;
  readonly copied: CopiedValues;
}

export class Copy {
  readonly #ports: BackupPorts;
  readonly #folder: string;
  readonly #target: BackupTarget;
  readonly #pace: Pace;
  readonly #kernel: Kernel;
  readonly #digest: EntryDigest;
  #copied: CopiedValues | null = null;

  constructor(ports: BackupPorts, folder: string, target: BackupTarget, pace: Pace) {
    this.#ports = ports;
    this.#folder = folder;
    this.#target = target;
    this.#pace = pace;
    this.#kernel = loadKernel({ force: validateOptions(folder, target.options).kernel }).kernel;
    this.#digest = new EntryDigest(this.#kernel);
  }

  /** Resolves with the differences, and with the most disk space that its removals can free. */
  write(whole: RestoreSource, plan: CopyContents): Promise<WrittenCopy> {
    return this.#opened(async (target, copied) => {
      await this.#refuseOthersWrites(target, copied);
      const inherited = await whole.omissions();
      const omissions = inherited ?? new Omissions();
      const source = withoutAnyLost(whole, plan.onLost, omissions, { target, copied });
      const mayBeLost = (key: Uint8Array) => inherited === null || omissions.mayInclude(key);
      await copied.begin();
      const own = { record: await target.get(versionFloorKey), splits: false };
      const original = await source.floorRecord();
      const floor = plan.floor ?? floorAbove(original, own, this.#ports.clock.wallMs());
      await writeVersionFloor(target, floor);
      const counts = { entries: 0, bytes: 0, written: 0, deleted: 0 };
      const writeBatch: WriteBatch = (operations) => target.write(operations);
      const requireSpace = () => this.#requireSpace();
      const tables = await target.files?.directTables();
      const { replicas, inlineBytesMax = limits.inlineBytesMax } = this.#target.options;
      let removedBytes = 0;
      const beforeRemoval = (entry: BackupEntry, how: Removal): Promise<void> | null => {
        if (plan.replacesBackup && how === 'deleted' && mayBeLost(entry[0]))
          throw lastCopy(this.#target.folder, entry[0]);
        const isFirst = removedBytes === 0;
        removedBytes += diskBytesOf(this.#kernel, entry, tables === undefined);
        return isFirst ? copied.voidLiveBytes() : null;
      };
      await new Mirror({
        source,
        target,
        range: dataRange,
        counts,
        ...this.#pace.in('copy'),
        wholeBytesMax: replicas === undefined ? inlineBytesMax : limits.valueBytesMax,
        copy: { copied, digest: this.#digest },
        beforeRemoval,
        writeBatch,
        tables: tables && new TableWriter({ tables, writeBatch, requireSpace }),
      }).run();
      copied.keepConfirmed();
      await writeBatch([lineageWrite(plan.lineage)]);
      if (plan.isBackup) await writeBatch([omissions.write]);
      // An interrupted call may have written tables, too.
      const mayLogLackEntries = tables !== undefined || own.record !== undefined;
      if (plan.isBackup || mayLogLackEntries) await target.files?.dropHistory();
      return { counts, removedBytes, floor, copied };
    });
  }

  /** Reads the copy, which must be complete. */
  read<T>(work: (source: RestoreSource) => Promise<T>): Promise<T> {
    return this.#opened((store) => work(sourceOfStore(store, this.#folder)));
  }

  /**
   * Reads every byte of the copy: small values against the digest, large ones by a scrub.
   * Resolves with its committed index.
   */
  verify(written: MirrorProgress): Promise<number> {
    return this.#opened(async (target, copied) => {
      const { pace, onProgress } = this.#pace.in('verify');
      const progress = { ...written, entries: 0, bytes: 0 };
      const digest = new EntryDigest(this.#kernel);
      await readBack({ target, copied }, digest, ({ entries, bytes }) => {
        progress.entries += entries;
        progress.bytes += bytes;
        onProgress(progress);
        return pace(bytes);
      });
      if (!digest.equals(this.#digest)) {
        const message = 'What was written to the copy is not what is read from it. Check the disk.';
        throw new ThemisError('THEMIS_STATE_CORRUPT', message);
      }
      await scrubLarge(target);
      await this.#target.beforeFinish?.(target);
      return (await target.status()).committedIndex;
    });
  }

  /** Keeps the space that compactions need: the source may be on the same disk. */
  #requireSpace(): void {
    const space = spaceOf(this.#ports.fileSystem, this.#folder);
    if (space === null || space.freeBytes >= stateSpaceOf(space)) return;
    throw new ThemisError('THEMIS_DISK_FULL', diskIsFull(this.#target.folder));
  }

  /** Refuses to replace an earlier backup that a program has opened and written to. */
  async #refuseOthersWrites(target: PublicStore, { completeAt }: CopiedValues): Promise<void> {
    if (completeAt === null || !(await isWritten(target, completeAt))) return;
    const { folder } = this.#target;
    const message =
      `${folder} was written to after it was backed up to. Choose another folder: those writes ` +
      `may exist only there. This call has begun a copy; ${givingUp(folder, 'to free its space')}.`;
    throw new ThemisError('THEMIS_FOLDER_INVALID', message);
  }

  async #opened<T>(work: (store: PublicStore, copied: CopiedValues) => Promise<T>): Promise<T> {
    const { openStore, files } = this.#ports;
    const given = { ...this.#target.options, createIfMissing: true, errorIfExists: false };
    const use = { keepsExpired: true, writesCopy: true };
    const store = await openStore(validateOptions(this.#folder, given), use).catch((error) => {
      throw asDamagedTarget(error, this.#target.folder);
    });
    try {
      this.#copied ??= await CopiedValues.open(files, this.#folder);
      return await work(store, this.#copied);
    } finally {
      await store.close();
    }
  }
}

/** With `onLost`, leaves out lost ranges, and lost large values of which there is no copy yet. */
function withoutAnyLost(
  whole: RestoreSource,
  onLost: BackupOptions['onLost'],
  omissions: Omissions,
  copy: { readonly target: PublicStore; readonly copied: CopiedValues },
): RestoreSource {
  if (onLost === undefined) return whole;
  const isCopied = async (key: Uint8Array, value: BlobReference): Promise<boolean> => {
    const cursor = copy.target.iterate({ gte: key, lte: key });
    const [entry] = await cursor.nextv(1).finally(() => cursor.close());
    return isCopyOf(value, entry?.[1], copy);
  };
  const sound = withoutLostRanges(whole, (lost) => {
    omissions.addRange(lost);
    reportRange(onLost, lost);
  });
  const leaveOut = (key: Buffer): void => {
    omissions.addKey(key);
    onLost(key);
  };
  return withoutLost(sound, leaveOut, isCopied);
}

function lastCopy(folder: string, key: Uint8Array): ThemisError {
  const message =
    `${folder} has the key ${keyText(key)}, which the source may have lost. Keep that backup, ` +
    `and choose a new folder. This call has begun a copy; ` +
    `${givingUp(folder, 'to free its space')}.`;
  return new ThemisError('THEMIS_FOLDER_INVALID', message);
}

/** Whether user data was written after this version. Deletions by expiry do not count. */
async function isWritten(store: PublicStore, version: number): Promise<boolean> {
  const feed = await store.changes({});
  let place: FeedPosition = { after: version, position: null };
  try {
    while (place.after < feed.version) {
      const page = await feed.read(place, {});
      for (const { changes } of commitsOf(page)) {
        if (changes.some(({ kind, key }) => kind !== 'expire' && belongsToData(key))) return true;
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

const damageCodes: readonly string[] = [
  'THEMIS_SUPERBLOCK_CORRUPT',
  'THEMIS_LOG_CORRUPT',
  'THEMIS_LOG_UNKNOWN',
  'THEMIS_SNAPSHOT_CORRUPT',
  'THEMIS_STATE_CORRUPT',
];

/** The advice for a damaged store would be taken to mean the source. */
function asDamagedTarget(error: unknown, folder: string): unknown {
  if (!isThemisError(error) || !damageCodes.includes(error.code)) return error;
  const message =
    `The copy at ${folder} is damaged (${error.code}); the source needs no repair. Check that ` +
    `disk, and choose a new folder; ${givingUp(folder, 'to free the space of this attempt')}.`;
  return new ThemisError('THEMIS_FOLDER_INVALID', message);
}

export function diskIsFull(folder: string): string {
  return `The disk of ${folder} is full; make room on it.`;
}
