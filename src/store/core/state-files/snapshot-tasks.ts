/**
 * The snapshots of a data folder, for compute threads. There are two kinds:
 *
 *   copy    all entries in one file (snapshot-file.ts): of a small state, for another node, and
 *           where there is no addon or no hard links
 *   links   the state's own tables (linked-snapshot.ts): of a large state
 */

import { restsOf, type ThreadThrottle } from '../../../runtime/background/index.ts';
import { codeOf, messageOf, ThemisError } from '../../../runtime/base/index.ts';
import { bodyOf } from '../../../runtime/codec/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { hardLinks, unlessRefused } from '../../../runtime/io/index.ts';
import {
  type DigestQuery,
  digestRange,
  type KeyValueStore,
  type KeyValueStores,
  rangePageCodec,
  readShardRecords,
  type WrittenSnapshot,
  writeLinkedSnapshot,
  writeStateSnapshot,
} from '../../../storage/state/index.ts';
import {
  bytesOfFiles,
  hasSoundParity,
  type LinkedSnapshot,
  linkedCorrupt,
  linkedPaths,
  parityName,
  partialLinkedPath,
  readLinked,
  removeLinked,
  type TableDeps,
  tableName,
  tablesIn,
} from '../../../storage/tables/index.ts';
import {
  type Identity,
  listSnapshots,
  prepareSnapshots,
  pruneSnapshots,
  type SnapshotSetAside,
  setSnapshotAside,
} from '../../../storage/wal/index.ts';

export type SnapshotKind = 'copy' | 'links';

export interface StoredSnapshot {
  readonly kind: SnapshotKind;
  readonly path: string;
  readonly index: number;
  readonly bytes: number;
}

export interface SnapshotSurvey {
  /** Newest first. Manifests are verified here, and contents when they are used. */
  readonly snapshots: readonly StoredSnapshot[];
  readonly setAside: readonly SnapshotSetAside[];
}

export interface SnapshotOwner {
  /** The data folder. */
  readonly directory: string;
  readonly identity: Identity;
}

/** Plain data, sent between threads. */
export interface StateRead extends SnapshotOwner {
  readonly statePath: string;
  /** The task sets its first word to 1 once later writes cannot change the result. */
  readonly begun?: Int32Array;
  /** Its first word is set to 1 when the store closes; a long task then throws THEMIS_CLOSED. */
  readonly stop?: Int32Array;
  /** Absent: the task does not rest. */
  readonly throttle?: ThreadThrottle;
}

export interface SnapshotOrder extends StateRead {
  readonly wallMs: number;
  /** Default: by the size of the state. */
  readonly kind?: SnapshotKind | undefined;
}

export type TakenSnapshot =
  | ({ readonly kind: 'copy' } & WrittenSnapshot)
  | { readonly kind: 'links'; readonly index: number; readonly bytes: number };

export interface SnapshotPruning extends SnapshotOwner {
  /** The newest snapshots of this kind stay, `kept` of them. */
  readonly kind: SnapshotKind;
  readonly kept: number;
}

export type SnapshotFolderDeps = Pick<TableDeps, 'fileSystem' | 'kernel'>;
export type StateReadDeps = TableDeps & { readonly stores: KeyValueStores };

/** Like `findSnapshots`, but first removes the partial snapshots that a crash has left. */
export function surveySnapshots(owner: SnapshotOwner, deps: SnapshotFolderDeps): SnapshotSurvey {
  prepareSnapshots(deps.fileSystem, owner.directory);
  deps.fileSystem.removeTree(partialLinkedPath(owner.directory));
  return findSnapshots(owner, deps);
}

/**
 * Lists the snapshots, and moves damaged ones aside. `full` verifies the whole file of a copy, and
 * the parity of a linked snapshot. Throws THEMIS_FORMAT_NEWER and THEMIS_FOLDER_FOREIGN.
 */
export function findSnapshots(
  { directory, identity }: SnapshotOwner,
  deps: SnapshotFolderDeps,
  verify: 'ends' | 'full' = 'ends',
): SnapshotSurvey {
  const { fileSystem, kernel } = deps;
  const copies = listSnapshots(fileSystem, directory, kernel, { verify, identity });
  const setAside = [...copies.setAside];
  const snapshots = copies.valid.map(({ path, manifest }): StoredSnapshot => {
    return { kind: 'copy', path, index: manifest.index, bytes: manifest.fileBytes };
  });
  for (const path of linkedPaths(fileSystem, directory)) {
    try {
      const { index, tables, groups } = readLinked(path, identity, deps);
      const damaged = groups.find(
        (group) => verify === 'full' && !hasSoundParity(path, group, deps),
      );
      if (damaged !== undefined) throw linkedCorrupt(path, parityName(damaged));
      snapshots.push({ kind: 'links', path, index, bytes: bytesOfFiles(tables) });
    } catch (error) {
      if (codeOf(error) !== 'THEMIS_SNAPSHOT_CORRUPT') throw error;
      setAside.push({ path: setSnapshotAside(fileSystem, directory, path), why: messageOf(error) });
    }
  }
  return { snapshots: snapshots.sort((a, b) => b.index - a.index), setAside };
}

/** The linked snapshots whose lists can be read, newest first. */
export function linkedSnapshots(owner: SnapshotOwner, deps: SnapshotFolderDeps): LinkedSnapshot[] {
  return linkedPaths(deps.fileSystem, owner.directory).flatMap((path) => {
    const read = () => readLinked(path, owner.identity, deps);
    return unlessRefused(read, 'THEMIS_SNAPSHOT_CORRUPT') ?? [];
  });
}

/** Bytes of the tables that the newest linked snapshot has, and the state no longer. */
export function replacedTableBytes(read: StateRead, deps: SnapshotFolderDeps): number {
  const live = new Set(deps.fileSystem.list(read.statePath));
  const tables = linkedSnapshots(read, deps)[0]?.tables ?? [];
  return bytesOfFiles(tables.filter((table) => !live.has(tableName(table))));
}

export function pruneAll(pruning: SnapshotPruning, deps: SnapshotFolderDeps): void {
  const { directory, identity, kind, kept } = pruning;
  const { fileSystem, kernel } = deps;
  const { valid } = listSnapshots(fileSystem, directory, kernel, { verify: 'ends', identity });
  pruneSnapshots(fileSystem, directory, valid, kind === 'copy' ? kept : 0);
  for (const path of linkedPaths(fileSystem, directory).slice(kind === 'links' ? kept : 0)) {
    removeLinked(fileSystem, directory, path);
  }
}

export function takeSnapshot(order: SnapshotOrder, deps: StateReadDeps): Promise<TakenSnapshot> {
  return readingState(order, deps, async (store, hooks) => {
    const { tables } = store;
    if (tables !== undefined && (order.kind ?? kindFor(order.statePath, deps)) === 'links') {
      // A replica needs no parity, because other nodes can restore it.
      const hasParity = order.identity.group === undefined;
      const linking = {
        ...order,
        ...deps,
        tables,
        links: hardLinks,
        hasParity,
        shardRecords: hasParity ? undefined : () => encodeShardRecords(store, deps),
        check: hooks.check,
      };
      const linked = await writeLinkedSnapshot(linking);
      if (linked !== null) return { kind: 'links', ...linked };
    }
    const { check } = hooks;
    return { kind: 'copy', ...(await writeStateSnapshot({ ...order, ...deps, store, check })) };
  });
}

async function encodeShardRecords(store: KeyValueStore, { kernel }: StateReadDeps) {
  const page = await readShardRecords(store, kernel);
  return bodyOf((writer) => rangePageCodec.write(writer, page)).toString('base64');
}

export function takeDigest(read: StateRead & DigestQuery, deps: StateReadDeps) {
  return readingState(read, deps, (store, hooks) =>
    digestRange(read, { ...deps, store, ...hooks }),
  );
}

function kindFor(statePath: string, { fileSystem, kernel }: SnapshotFolderDeps): SnapshotKind {
  const tables = tablesIn(fileSystem, statePath, kernel)?.live;
  // Undefined while LevelDB replaces its MANIFEST, which happens only in a large state.
  return tables !== undefined && bytesOfFiles(tables) <= limits.smallStateBytesMax
    ? 'copy'
    : 'links';
}

export async function readingState<T>(
  { statePath, begun, stop, throttle }: Omit<StateRead, keyof SnapshotOwner>,
  { stores }: StateReadDeps,
  read: (store: KeyValueStore, hooks: { begun(): void; check(): void }) => Promise<T>,
): Promise<T> {
  const store = await stores.open(statePath);
  const rest = restsOf(throttle);
  try {
    return await read(store, {
      begun: () => void (begun && Atomics.store(begun, 0, 1)),
      check: () => {
        rest();
        checkStop(stop);
      },
    });
  } finally {
    await store.close();
  }
}

export function checkStop(stop: Int32Array | undefined): void {
  if (stop === undefined || Atomics.load(stop, 0) === 0) return;
  throw new ThemisError('THEMIS_CLOSED', 'The database is closing; the work was aborted.');
}
