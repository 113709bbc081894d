/**
 * Examines the folder of the applied state, and builds one from a source.
 *
 * | found                                      | verdict                           |
 * |--------------------------------------------|-----------------------------------|
 * | no folder                                  | absent                            |
 * | no meta record (a build was interrupted)   | unusable: empty                   |
 * | damage that an audit or a read found       | unusable: damaged                 |
 * | LevelDB finds a file corrupt or missing    | unusable: damaged                 |
 * | meta record damaged                        | unusable: damaged                 |
 * | an error of the device                     | unusable: unreadable              |
 * | older format                               | unusable: unfit                   |
 * | another cluster's, or another group's      | unusable: unfit                   |
 * | state older than the log reaches back      | unusable: unfit                   |
 * | newer format                               | refused (THEMIS_FORMAT_NEWER)     |
 * | open in another process                    | refused (LEVEL_LOCKED)            |
 * | any other failed call                      | refused (THEMIS_IO, or transient) |
 * | anything else                              | usable; its history is removed    |
 *
 * A build writes the meta record last, in a synced batch: until then the folder counts as
 * unfinished.
 */
import {
  compareBytes,
  faultHints,
  harmless,
  isThemisError,
  messageOf,
  ThemisError,
} from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import { isDeviceError, type StateDamage, stateDamage } from '../tables/index.ts';
import type { SnapshotEntry } from '../wal/index.ts';
import { addToLists } from './apply/derived-lists.ts';
import { clearHistory } from './apply/old-versions.ts';
import type { KeyValueStore, KeyValueStores } from './kv/key-value-store.ts';
import { groupKey, metaKey, toStoredKey } from './records/state-key.ts';
import {
  currentHeaderBytes,
  decodeMeta,
  doubtedStateFormat,
  encodeCurrent,
  encodeMeta,
  expiringStateFormat,
  expiryAt,
  type StateMeta,
  stateFormat,
} from './records/state-record.ts';

/** The source from which a state is built: a snapshot, or no entries (index 0). */
export type RebuildSource = CopiedSource | LinkedSource;

interface CopiedSource {
  /** The last record that the entries contain, and its ballot; the log continues after it. */
  readonly index: number;
  readonly ballot: number;
  /** In the order of their keys, each key once. */
  entries(): Iterable<SnapshotEntry> | AsyncIterable<SnapshotEntry>;
}

interface LinkedSource {
  readonly index: number;
  /** Puts the snapshot's tables into the folder, and verifies and rebuilds those of `numbers`. */
  restore(path: string, numbers: readonly number[]): void;
}

export interface StateFolderDeps {
  readonly stores: KeyValueStores;
  readonly path: string;
  readonly kernel: Kernel;
  readonly clusterId: Uint8Array;
  /** The replica's group, if the state belongs to a replica. */
  readonly group?: number | undefined;
  /** The log still has the records after this index. An older state is unusable. */
  readonly logStart: number;
  /** Called after each batch of a build; throwing aborts it. */
  readonly checkStop?: () => void;
}

export interface OpenedState {
  readonly store: KeyValueStore;
  readonly meta: StateMeta;
}

export type UnusableState = { readonly kind: 'unusable' } & (StateDamage | UnfitState);

interface UnfitState {
  readonly cause: 'empty' | 'unfit';
  readonly why: string;
  /** It is this store's and seems sound, but the log no longer continues it. */
  readonly isOutdated?: boolean;
}

export type FolderVerdict =
  ({ readonly kind: 'usable' } & OpenedState) | { readonly kind: 'absent' } | UnusableState;

const unfinished = 'it was left unfinished';

/** The name under which a state that was replaced is kept. */
export function asidePath(path: string): string {
  return `${path}.broken`;
}

/**
 * Opens the state if it is usable. The log's records after `meta.appliedIndex` are then to be
 * applied. Throws LEVEL_LOCKED and THEMIS_FORMAT_NEWER.
 */
export async function examineState(deps: StateFolderDeps): Promise<FolderVerdict> {
  if (!deps.stores.exists(deps.path)) return { kind: 'absent' };
  let store: KeyValueStore | undefined;
  try {
    store = await deps.stores.open(deps.path);
    const record = await store.get(metaKey);
    if (record === undefined) {
      await store.close();
      return { kind: 'unusable', cause: 'empty', why: unfinished };
    }
    const meta = decodeMeta(deps.kernel, record);
    const objection = objectionTo(meta, deps);
    const isOutdated = objection === null && meta.appliedIndex < deps.logStart;
    const why = isOutdated ? outdated(meta, deps) : (objection ?? (await claim(store, deps)));
    if (why !== null) {
      await store.close();
      return { kind: 'unusable', cause: 'unfit', why, isOutdated };
    }
    await clearHistory(store, deps.kernel);
    return { kind: 'usable', store, meta };
  } catch (error) {
    await store?.close();
    if (!isDeviceError(error) && !isThemisError(error, 'THEMIS_STATE_CORRUPT')) throw error;
    return { kind: 'unusable', ...stateDamage(messageOf(error), faultHints(error)) };
  }
}

/** The meta record, or its problem. */
export async function readStateMeta(
  store: KeyValueStore,
  kernel: Kernel,
): Promise<StateMeta | string> {
  try {
    const record = await store.get(metaKey);
    return record === undefined ? unfinished : decodeMeta(kernel, record);
  } catch (error) {
    if (isThemisError(error, 'THEMIS_STATE_CORRUPT')) return error.message;
    throw error;
  }
}

function objectionTo(meta: StateMeta, deps: StateFolderDeps): string | null {
  if (meta.format > doubtedStateFormat) {
    throw new ThemisError(
      'THEMIS_FORMAT_NEWER',
      `The state in ${deps.path} has format ${meta.format}, this Themis knows ` +
        `${doubtedStateFormat}; upgrade Themis to open it.`,
    );
  }
  if (meta.format < stateFormat) return `its format ${meta.format} is older than ${stateFormat}`;
  if (compareBytes(meta.clusterId, deps.clusterId) !== 0) return "it is another cluster's";
  return null;
}

function outdated({ appliedIndex }: StateMeta, { logStart }: StateFolderDeps): string {
  return `it ends at ${appliedIndex}, and the log starts after ${logStart}`;
}

/** Marks an unmarked state with its group. Returns why the state is unusable, or null. */
async function claim(store: KeyValueStore, { group }: StateFolderDeps): Promise<string | null> {
  if (group === undefined) return null;
  const own = Buffer.from(String(group));
  const found = await store.get(groupKey);
  if (found !== undefined) return own.equals(found) ? null : "it is another group's";
  const batch = store.batch();
  batch.put(groupKey, own);
  await store.write(batch, { sync: false });
  return null;
}

/**
 * Builds a state in a folder that is absent or empty. `suspects` are the numbers of tables that may
 * be damaged. Throws the source's errors.
 */
export async function buildState(
  source: RebuildSource,
  deps: StateFolderDeps,
  suspects: readonly number[] = [],
): Promise<OpenedState> {
  if ('restore' in source) return restore(source, deps, suspects);
  const store = await deps.stores.open(deps.path);
  try {
    await claim(store, deps);
    const format = await fill(store, source, deps);
    const { index: appliedIndex, ballot: appliedBallot } = source;
    const meta = { format, clusterId: deps.clusterId, appliedIndex, appliedBallot };
    await writeStateMeta(store, deps.kernel, meta);
    return { store, meta };
  } catch (error) {
    await store.close();
    throw error;
  }
}

export function writeStateMeta(store: KeyValueStore, kernel: Kernel, meta: StateMeta) {
  const batch = store.batch();
  batch.put(metaKey, encodeMeta(kernel, meta));
  return store.write(batch, { sync: true });
}

/** Throws THEMIS_SNAPSHOT_CORRUPT if the snapshot's tables are no usable state. */
async function restore(
  source: LinkedSource,
  deps: StateFolderDeps,
  suspects: readonly number[],
): Promise<OpenedState> {
  source.restore(deps.path, suspects);
  const found = await examineState(deps);
  if (found.kind === 'usable') return found;
  const why = found.kind === 'unusable' ? found.why : 'it has no tables';
  // The open may have found damage in another table, which the next attempt rebuilds.
  const damage = 'tables' in found ? found : null;
  const more = (damage?.tables ?? []).filter((number) => !suspects.includes(number));
  if (more.length > 0) return restore(source, deps, [...suspects, ...more]);
  const message = `The snapshot of ${source.index} cannot be used: ${why}`;
  const hints = damage?.cause === 'unreadable' ? { errno: 'EIO' } : {};
  throw new ThemisError('THEMIS_SNAPSHOT_CORRUPT', message, undefined, hints);
}

/**
 * Writes the source's entries; while one batch is written the next one fills. Returns the format
 * that these entries require.
 */
async function fill(
  store: KeyValueStore,
  source: CopiedSource,
  deps: StateFolderDeps,
): Promise<number> {
  const { kernel, checkStop } = deps;
  let [filling, other] = [store.batch(), store.batch()];
  let written: Promise<void> = Promise.resolve();
  let operations = 0;
  let bytes = 0;
  let format: number = stateFormat;
  const send = async (): Promise<void> => {
    await written;
    checkStop?.();
    written = store.write(filling, { sync: false });
    written.catch(harmless('the next `await written` throws it'));
    [filling, other] = [other, filling];
    filling.clear();
    operations = 0;
    bytes = 0;
  };
  for await (const { key, value, version, kind } of source.entries()) {
    filling.put(toStoredKey(key), encodeCurrent(kernel, key, version, value, kind));
    addToLists(filling, kernel, { key, value, kind });
    if (expiryAt(kind, value, 0) !== 0) format = expiringStateFormat;
    operations++;
    bytes += key.length + value.length + currentHeaderBytes;
    if (operations >= limits.applyOperationsMax || bytes >= limits.applyBytesMax) await send();
  }
  if (operations > 0) await send();
  await written;
  checkStop?.();
  return format;
}
