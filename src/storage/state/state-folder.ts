/**
 * Opens the folder of the applied state, or rebuilds it when it cannot be trusted: nothing in it is
 * the only copy of anything. A snapshot of the state and the log after it have it all.
 *
 * | found                                      | action                            |
 * |--------------------------------------------|-----------------------------------|
 * | no folder                                  | built                             |
 * | damage that an audit found                 | set aside, built                  |
 * | LevelDB cannot open it                     | set aside, built                  |
 * | no meta record (a build was interrupted)   | set aside, built                  |
 * | meta record damaged                        | set aside, built                  |
 * | older format                               | set aside, built                  |
 * | newer format                               | refused (THEMIS_FORMAT_NEWER)     |
 * | another cluster's, or another group's      | set aside, built                  |
 * | state older than the log reaches back      | set aside, built                  |
 * | state newer than the log                   | set aside, built                  |
 * | open in another process                    | refused (LEVEL_LOCKED)            |
 * | anything else                              | opened; its history is removed    |
 *
 * A build writes the meta record last, in a synced batch: until then the folder counts as
 * unfinished. One earlier folder is kept aside for inspection.
 */
import {
  bufferOf,
  compareBytes,
  isThemisError,
  messageOf,
  ThemisError,
} from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import type { Kernel } from '../../runtime/kernel/index.js';
import type { SnapshotEntry } from '../wal/index.js';
import { clearHistory } from './applier-history.js';
import type { KeyValueStore, KeyValueStores } from './key-value-store.js';
import { blobKey, expiryKey, groupKey, metaKey, toStoredKey } from './state-key.js';
import {
  currentHeaderBytes,
  decodeMeta,
  encodeBlobEntry,
  encodeCurrent,
  encodeMeta,
  expiringStateFormat,
  expiryAt,
  type StateMeta,
  stateFormat,
  storedValue,
  valueKinds,
} from './state-record.js';
import { BlobReference } from './stored-value.js';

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
  /** Puts the snapshot's tables into the state's folder, and rebuilds those that `damage` names. */
  restore(damage: string): void;
}

export interface StateFolderDeps {
  readonly stores: KeyValueStores;
  readonly path: string;
  readonly kernel: Kernel;
  readonly clusterId: Uint8Array;
  /** The replica's group, if the state belongs to a replica. */
  readonly group?: number | undefined;
  /** Another handle has created the folder; nothing was written to it. */
  readonly isNew?: boolean;
  /** Damage that an audit of the folder's files found, or null. */
  readonly damage: string | null;
  /** The log still has the records (logStart, logEnd]. A state outside that range is unusable. */
  readonly logStart: number;
  readonly logEnd: number;
  readonly source: RebuildSource;
  /** Entries written so far; called after each batch of a build. */
  readonly onProgress?: (entries: number) => void;
  /** Called with the reason before a state that cannot be used is set aside. */
  readonly onUnusable?: (why: string) => void;
}

export interface OpenedState {
  readonly store: KeyValueStore;
  readonly meta: StateMeta;
  /** Why the state was rebuilt, or null. */
  readonly rebuilt: string | null;
  /** It was rebuilt because it was damaged, not because it was missing, unfinished or old. */
  readonly wasDamaged: boolean;
}

type FolderVerdict =
  | { readonly kind: 'usable'; readonly store: KeyValueStore; readonly meta: StateMeta }
  | { readonly kind: 'absent' }
  | { readonly kind: 'unusable'; readonly why: string; readonly isDamaged: boolean };

const unfinished = 'it was left unfinished';

/**
 * Opens or builds the state. The log's records after `meta.appliedIndex` are then to be applied.
 * Throws LEVEL_LOCKED, THEMIS_FORMAT_NEWER, and the source's errors.
 */
export async function openState(deps: StateFolderDeps): Promise<OpenedState> {
  const found = await examine(deps);
  switch (found.kind) {
    case 'usable':
      return { store: found.store, meta: found.meta, rebuilt: null, wasDamaged: false };
    case 'absent':
      return build(deps, deps.source.index === 0 ? null : 'its folder was missing');
    case 'unusable':
      deps.onUnusable?.(found.why);
      setAside(deps);
      return { ...(await build(deps, found.why)), wasDamaged: found.isDamaged };
  }
}

/** The name under which a state that was replaced is kept. */
export function asidePath(path: string): string {
  return `${path}.broken`;
}

async function examine(deps: StateFolderDeps): Promise<FolderVerdict> {
  if (deps.isNew === true || !deps.stores.exists(deps.path)) return { kind: 'absent' };
  if (deps.damage !== null) return { kind: 'unusable', why: deps.damage, isDamaged: true };
  let store: KeyValueStore;
  try {
    store = await deps.stores.open(deps.path);
  } catch (error) {
    if (!isThemisError(error, 'THEMIS_STATE_CORRUPT')) throw error;
    return { kind: 'unusable', why: messageOf(error), isDamaged: true };
  }
  try {
    const meta = await readStateMeta(store, deps.kernel);
    const why =
      typeof meta === 'string' ? meta : (objectionTo(meta, deps) ?? (await claim(store, deps)));
    if (why === null && typeof meta !== 'string') {
      await clearHistory(store, deps.kernel);
      return { kind: 'usable', store, meta };
    }
    await store.close();
    const isDamaged = typeof meta === 'string' && meta !== unfinished;
    return { kind: 'unusable', why: why ?? 'its meta record is missing', isDamaged };
  } catch (error) {
    await store.close();
    if (!isThemisError(error, 'THEMIS_STATE_CORRUPT')) throw error;
    return { kind: 'unusable', why: messageOf(error), isDamaged: true };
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
  if (meta.format > expiringStateFormat) {
    throw new ThemisError(
      'THEMIS_FORMAT_NEWER',
      `The state in ${deps.path} has format ${meta.format}, this Themis knows ` +
        `${expiringStateFormat}; upgrade Themis to open it.`,
    );
  }
  if (meta.format < stateFormat) return `its format ${meta.format} is older than ${stateFormat}`;
  if (compareBytes(meta.clusterId, deps.clusterId) !== 0) return "it is another cluster's";
  if (meta.appliedIndex < deps.logStart) {
    return `it ends at ${meta.appliedIndex}, and the log starts after ${deps.logStart}`;
  }
  if (meta.appliedIndex > deps.logEnd) {
    return `it ends at ${meta.appliedIndex}, after the log's end at ${deps.logEnd}`;
  }
  return null;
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

function setAside({ stores, path }: StateFolderDeps): void {
  stores.remove(asidePath(path));
  stores.rename(path, asidePath(path));
}

async function build(deps: StateFolderDeps, rebuilt: string | null): Promise<OpenedState> {
  const { source, clusterId } = deps;
  if ('restore' in source) return { ...(await restore(source, deps)), rebuilt, wasDamaged: false };
  const store = await deps.stores.open(deps.path);
  try {
    await claim(store, deps);
    const format = await fill(store, source, deps);
    const { index: appliedIndex, ballot: appliedBallot } = source;
    const meta = { format, clusterId, appliedIndex, appliedBallot };
    const batch = store.batch();
    batch.put(metaKey, encodeMeta(deps.kernel, meta));
    await store.write(batch, { sync: true });
    return { store, meta, rebuilt, wasDamaged: false };
  } catch (error) {
    await store.close();
    throw error;
  }
}

/** Throws THEMIS_SNAPSHOT_CORRUPT if the snapshot's tables are no usable state. */
async function restore(
  source: LinkedSource,
  deps: StateFolderDeps,
): Promise<Pick<OpenedState, 'store' | 'meta'>> {
  let damage = deps.damage ?? '';
  for (;;) {
    source.restore(damage);
    const found = await examine({ ...deps, isNew: false, damage: null });
    if (found.kind === 'usable') return found;
    const why = found.kind === 'unusable' ? found.why : 'it has no tables';
    if (damage.includes(why)) {
      const message = `The snapshot of ${source.index} cannot be used: ${why}`;
      throw new ThemisError('THEMIS_SNAPSHOT_CORRUPT', message);
    }
    // The open found damage in another table, which the next attempt rebuilds.
    damage += why;
  }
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
  const { kernel, onProgress } = deps;
  let [filling, other] = [store.batch(), store.batch()];
  let written: Promise<void> = Promise.resolve();
  let operations = 0;
  let bytes = 0;
  let total = 0;
  let format: number = stateFormat;
  const send = async (): Promise<void> => {
    await written;
    onProgress?.(total);
    written = store.write(filling, { sync: false });
    written.catch(() => undefined); // Its rejection is taken up by the next `await written`.
    [filling, other] = [other, filling];
    filling.clear();
    operations = 0;
    bytes = 0;
  };
  for await (const { key, value, version, kind } of source.entries()) {
    filling.put(toStoredKey(key), encodeCurrent(kernel, key, version, value, kind));
    const stored = kind === valueKinds.inline ? null : storedValue(kind, bufferOf(value));
    if (stored instanceof BlobReference) {
      const { blob, manifest } = stored;
      filling.put(blobKey(blob), encodeBlobEntry(kernel, blob, key, manifest));
    }
    const expiresMs = expiryAt(kind, value, 0);
    if (expiresMs !== 0) {
      filling.put(expiryKey(expiresMs, key), new Uint8Array(0));
      format = expiringStateFormat;
    }
    operations++;
    total++;
    bytes += key.length + value.length + currentHeaderBytes;
    if (operations >= limits.applyOperationsMax || bytes >= limits.applyBytesMax) await send();
  }
  if (operations > 0) await send();
  await written;
  onProgress?.(total);
  return format;
}
