/**
 * The data that outlives a process: the files of all nodes, and the states, whose files LevelDB
 * would have.
 */
import type { ThemisError } from '../../../src/runtime/base/index.ts';
import { type RandomStream, SystemError } from '../../../src/runtime/io/index.ts';
import { toStoredKey } from '../../../src/storage/state/records/state-key.ts';
import { absolute } from '../../../src/store/core/index.ts';
import {
  type CrashChoice,
  FaultyFileSystem,
  type FileCall,
  MemoryFileSystem,
  MemoryStores,
} from '../../doubles/index.ts';

/** On Windows it has a drive, as every path that the engine has made absolute. */
export const location = absolute('/cluster');
const filler = '/filler';
/** Room for everything that a cluster keeps, several times, whatever its shards are split into. */
const diskBytes = 128 * 1024 * 1024;

export class EngineDisk {
  readonly files: MemoryFileSystem;
  readonly stores: MemoryStores;
  /** Folders of states that fail until `mendState`. */
  readonly #failing: Set<string>;
  /** Folders on a drive of their own that has no space left. */
  readonly #fullDrives: Set<string>;

  constructor(
    files = new MemoryFileSystem({ capacityBytes: diskBytes }),
    stores = new MemoryStores(),
    failing: ReadonlySet<string> = new Set(),
    fullDrives: ReadonlySet<string> = new Set(),
  ) {
    this.files = files;
    this.stores = stores;
    this.#failing = new Set(failing);
    this.#fullDrives = new Set(fullDrives);
  }

  /** The disk after a kill or a power cut. */
  crashed(how: 'killed' | 'power', random: RandomStream): EngineDisk {
    const choice: CrashChoice = how === 'killed' ? 'keep-all' : { random };
    return new EngineDisk(
      this.files.crash(choice),
      this.stores.crashed((_path, unsynced) => {
        return how === 'killed' ? unsynced : random.below(unsynced + 1);
      }),
      this.#failing,
      this.#fullDrives,
    );
  }

  /** LevelDB can write nothing to a state any more; `opens`: a new handle can. */
  failState(path: string, error: ThemisError, opens: boolean): void {
    if (!this.stores.exists(path)) return;
    this.#failing.add(path);
    this.stores.failWrites(path, error);
    if (!opens) this.stores.refuse(path, error);
  }

  mendState(path: string): void {
    if (!this.#failing.delete(path) || !this.stores.exists(path)) return;
    this.stores.failWrites(path, null);
    this.stores.refuse(path, null);
  }

  /** Damages what a state has under a key, unnoticed; returns whether it has something. */
  damageRecord(path: string, key: string): boolean {
    if (!this.stores.exists(path)) return false;
    return this.stores.damage(path, toStoredKey(Buffer.from(key)), (record) => {
      record[record.length - 1] = (record.at(-1) ?? 0) ^ 1;
      return record;
    });
  }

  /** No file below `path` can grow. `space` does not show it, as with a quota. */
  fillDrive(path: string): void {
    this.#fullDrives.add(path);
  }

  emptyDrive(path: string): void {
    this.#fullDrives.delete(path);
  }

  /** Everything has space and can be written again. */
  mend(): void {
    this.unfill();
    this.#fullDrives.clear();
    for (const path of this.#failing) this.mendState(path);
  }

  /** The files as a process sees them; states go where their folders go. */
  mounted(): FaultyFileSystem {
    const { files, stores } = this;
    return new FaultyFileSystem(files, {
      onCall: (call, phase) => {
        const { operation, path, target } = call;
        if (phase === 'before') this.#checkDrive(call);
        else if (operation === 'rename' && target !== undefined) stores.moveBelow(path, target);
        else if (operation === 'removeTree') stores.removeBelow(path);
      },
    });
  }

  #checkDrive({ operation, path, write }: FileCall): void {
    if (write === undefined || this.#fullDrives.size === 0) return;
    const isFull = [...this.#fullDrives].some((drive) => path.startsWith(`${drive}/`));
    const end = write.position + write.bytes.length;
    if (isFull && end > (this.files.stat(path)?.bytes ?? 0)) {
      throw new SystemError('ENOSPC', operation, path);
    }
  }

  /** Somebody else takes the space, up to a rest. */
  fill(restBytes: number): void {
    if (this.files.stat(filler) !== null) return;
    const file = this.files.open(filler, { access: 'read-write', create: true });
    file.truncate(Math.max(0, this.files.space('/').freeBytes - restBytes));
    file.close();
  }

  unfill(): void {
    if (this.files.stat(filler) === null) return;
    this.files.unlink(filler);
    this.files.syncDirectory('/');
  }

  remove(path: string): void {
    if (this.files.stat(path) !== null) this.files.removeTree(path);
    this.stores.removeBelow(path);
    this.files.syncDirectory(parentOf(path));
  }

  /** A folder becomes what it is on another disk. */
  putBack(path: string, older: EngineDisk): void {
    this.remove(path);
    copyTree(older.files, this.files, path);
    this.files.syncDirectory(parentOf(path));
    this.stores.putBackBelow(path, older.stores);
    // A state that failed then fails again, until it is mended.
    for (const state of older.#failing) if (state.startsWith(`${path}/`)) this.#failing.add(state);
  }
}

function parentOf(path: string): string {
  return path.slice(0, path.lastIndexOf('/')) || '/';
}

function copyTree(source: MemoryFileSystem, target: MemoryFileSystem, path: string): void {
  const found = source.stat(path);
  if (found === null) return;
  if (found.kind !== 'directory') {
    const file = target.open(path, { access: 'read-write', create: true });
    const bytes = source.bytesOf(path);
    file.truncate(bytes.length);
    file.write(bytes, 0, bytes.length, 0);
    file.sync();
    file.close();
    return;
  }
  target.makeDirectory(path);
  for (const name of source.list(path)) copyTree(source, target, `${path}/${name}`);
  target.syncDirectory(path);
}
