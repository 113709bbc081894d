/** An explicit snapshot: reads at the version that was committed when it was taken. */
import { AbstractSnapshot } from 'abstract-level';
import { invalid } from '../../runtime/base/index.ts';
import type { PublicStore } from '../../store/contract/index.ts';
import type { SnapshotPin } from '../../store/scans/index.ts';
import { type CallbackScope, inheritedScope } from './callback-scopes.ts';
import { callerScope } from './calls-beside-tx.ts';

/** abstract-level's types leave out the constructor's options. */
const Snapshot: new (options: { owner: unknown }) => AbstractSnapshot = AbstractSnapshot;

/** An internal option of `snapshot` and `watch`: a module uses the result, and no program sees it. */
export const needsNoHistory = Symbol('needsNoHistory');

interface LevelSnapshotOptions {
  readonly owner: unknown;
  readonly [needsNoHistory]?: boolean;
}

export class ThemisSnapshot extends Snapshot {
  /**
   * In a plain store, reads see every write up to this version and none after it. With `replicas`
   * and `connect` it only numbers the snapshots. To watch from a snapshot, give the snapshot itself
   * to `since`.
   */
  readonly version: number;
  /** @internal The run of the callback that has taken it; its reads join that run while it lasts. */
  readonly takenBy: CallbackScope | null;
  /** @internal The callback in whose async context it was taken. */
  readonly inheritedFrom: CallbackScope | null;
  readonly #store: PublicStore;
  readonly #pin: SnapshotPin;

  constructor(options: LevelSnapshotOptions, store: PublicStore) {
    // Before `super`, because it may throw, and the superclass registers the snapshot for closing.
    const version = store.acquireSnapshot();
    super(options);
    this.#store = store;
    this.version = version;
    this.takenBy = callerScope(store.transactions);
    this.inheritedFrom = inheritedScope(store.transactions);
    this.#pin = store.pins.grant({ kind: 'snapshot' }, () => this.close());
    if (options[needsNoHistory] !== true) store.watches.history?.retain();
  }

  /** When it was taken, by the store's monotonic clock. */
  get sinceMs(): number {
    return this.#pin.sinceMs;
  }

  /** Called before each read. Throws THEMIS_SNAPSHOT_EXPIRED. */
  override ref(): void {
    this.#pin.check();
    super.ref();
  }

  /**
   * The version for reads of `store`. Throws THEMIS_CONFIG_INVALID for another database's, and
   * THEMIS_SNAPSHOT_EXPIRED.
   */
  versionIn(store: object): number {
    this.#pin.check();
    if (store === this.#store) return this.version;
    throw invalid('The snapshot is of another database, or from before a close; take a new one.');
  }

  async _close(): Promise<void> {
    this.#pin.close();
    this.#store.releaseSnapshot(this.version);
    await this.#store.pins.nextTurn();
  }
}

/** The option `snapshot`. Throws THEMIS_CONFIG_INVALID. */
export function checkedSnapshot(given: unknown): ThemisSnapshot | undefined {
  if (given === undefined || given === null) return undefined;
  if (given instanceof ThemisSnapshot) return given;
  throw invalid('snapshot is none; give one of db.snapshot().');
}

/** For a read that needs the snapshot only during its call. Throws LEVEL_SNAPSHOT_NOT_OPEN. */
export function openVersion(given: unknown, store: object): number | undefined {
  const snapshot = checkedSnapshot(given);
  snapshot?.ref();
  snapshot?.unref();
  return snapshot?.versionIn(store);
}

/** Makes a close of the snapshot wait for the work. Throws LEVEL_SNAPSHOT_NOT_OPEN. */
export function whileOpen<T>(
  snapshot: ThemisSnapshot | undefined,
  work: () => Promise<T>,
): Promise<T> {
  if (snapshot === undefined) return work();
  snapshot.ref();
  return Promise.try(work).finally(() => snapshot.unref());
}
