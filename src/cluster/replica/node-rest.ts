/**
 * Keeps the log of a node short while no reader needs its history, and brings the node to rest.
 *
 *   the node                                 its log keeps
 *   has had a reader, or pins a snapshot     `snapshotLogBytes`; see watch-history.ts
 *   takes writes, or misses a member         a share of its states, and `laggingLogBytesMin`
 *   is at rest, and hears every member       that share, in whole segments
 *
 * A leader keeps more for a member that is catching up (lagging-members.ts). A member that needs
 * older entries gets a copy. Without the addon a copy is expensive, so all the history stays.
 */
import { limits, type ValidatedOptions } from '../../runtime/config/index.ts';
import { type TimerHandle, within } from '../../runtime/io/index.ts';
import type { Log } from '../../storage/wal/index.ts';
import {
  type Backend,
  IdleCleanup,
  type LogReport,
  StateFlush,
  StoreRest,
  WatchHistory,
} from '../../store/core/index.ts';
import type { NodeDriver } from './driver/node-driver.ts';
import type { ShardHost } from './host/shard-host.ts';
import type { OpenReplica } from './shard/open-replica.ts';

export interface NodeRestDeps {
  readonly backend: Backend;
  readonly options: ValidatedOptions;
  readonly directory: string;
  readonly log: Log;
  readonly report: LogReport;
  readonly hosts: readonly ShardHost[];
}

/** A stop waits no longer for a rewritten journal: the disk may have filled up. */
const syncWaitMs = 1_000;

export class NodeRest {
  readonly history: WatchHistory;
  readonly #deps: NodeRestDeps;
  readonly #rest: StoreRest;
  #driver: NodeDriver | null = null;
  #cleanup: IdleCleanup | null = null;
  #flush: StateFlush | null = null;
  #checks: TimerHandle | null = null;
  /** The log's appended bytes at the last rest. */
  #restedBytes = Number.NEGATIVE_INFINITY;

  constructor(deps: NodeRestDeps) {
    const { log, options, report } = deps;
    this.#deps = deps;
    this.history = new WatchHistory(log, options, report.isWatched);
    this.#rest = new StoreRest({
      ...deps,
      firstSequence: report.tail.sequence,
      history: this.history,
      shards: () =>
        this.#replicas.map(({ state, checkpoint, store }) => {
          return { state, checkpoint, space: store.space };
        }),
      maySeal: () => this.#maySeal,
      replaceLog: (cleanUp) => this.#replaceLog(cleanUp),
      rested: () => this.#shortenHistory(),
    });
  }

  /** Call it before the node logs its first record. */
  start(driver: NodeDriver): void {
    const { backend, directory, log } = this.#deps;
    this.#driver = driver;
    this.#flush = new StateFlush({ backend, directory, log, shards: () => this.#replicas });
    this.#cleanup = new IdleCleanup({ backend, log, rest: this.#rest });
    if (this.history.isKept) return;
    this.#fitHistory();
    this.#checks = backend.timers.every(limits.linkingPollMs, () => this.#fitHistory());
  }

  close(): void {
    this.#cleanup?.close();
    this.#flush?.close();
    this.#checks?.cancel();
  }

  /**
   * Before an orderly stop: brings the node to rest. A log of more than `segmentsMax` full segments
   * is shortened in any case, because the next start would read them.
   */
  async beforeStop(driver: NodeDriver, segmentsMax: number): Promise<void> {
    const { backend, log } = this.#deps;
    await this.#rest.beforeClose();
    const { longSegments, pinnedBytes } = await log.status();
    if (longSegments <= segmentsMax) return;
    await this.#releaseJournals(driver, [...pinnedBytes.keys()], limits.linkingRebaseBytes);
    await within(backend.timers, syncWaitMs, this.#whenSynced(driver));
  }

  /** Rewrites the journals at the end of the log: after a snapshot, unless `bytes` suffice. */
  async #releaseJournals(driver: NodeDriver, groups: number[], bytes: number): Promise<void> {
    const release = async (group: number): Promise<void> => {
      if (!driver.isRunning || driver.rebase(group, bytes / groups.length)) return;
      await this.#deps.hosts[group]?.replica?.snapshots.linkNow();
      if (driver.isRunning) driver.rebase(group, limits.linkingRebaseBytes / groups.length);
    };
    await Promise.all(groups.map(release));
  }

  /** The old records are freed only once their replacement is durable. */
  #whenSynced(driver: NodeDriver): Promise<unknown> {
    return Promise.all(this.#deps.hosts.map(({ group }) => driver.whenSynced(group)));
  }

  get #replicas(): OpenReplica[] {
    return this.#deps.hosts.flatMap(({ replica }) => replica ?? []);
  }

  get #isPinned(): boolean {
    return this.#replicas.some(({ liveSnapshots }) => liveSnapshots > 0);
  }

  get #maySeal(): boolean {
    const driver = this.#driver;
    if (driver?.isRunning !== true || this.#isPinned) return false;
    return this.#replicas.every(({ group }) => {
      const members = driver.replica(group)?.membership.members ?? [];
      return members.every(
        (member) => member.node === driver.self.node || driver.hears(member.node),
      );
    });
  }

  async #replaceLog(cleanUp: () => Promise<number>): Promise<number> {
    const stateBytes = await cleanUp();
    const groups = this.#deps.hosts.map(({ group }) => group);
    if (!Number.isFinite(stateBytes) || this.#driver === null) return stateBytes;
    // More would end the pause.
    await this.#releaseJournals(this.#driver, groups, limits.pausedBytesMax / 4);
    await this.#whenSynced(this.#driver);
    return this.#stateBytes;
  }

  async #shortenHistory(): Promise<void> {
    if (this.history.isKept || !this.#maySeal) return;
    this.#restedBytes = this.#deps.log.appendedBytes;
    this.#fitHistory();
    await this.#deps.log.trimHistory();
  }

  get #stateBytes(): number {
    return this.#replicas.reduce((sum, { checkpoint }) => sum + (checkpoint.newest?.bytes ?? 0), 0);
  }

  #fitHistory(): void {
    const { laggingLogDivisor, laggingLogBytesMin, segmentFileBytes, pausedBytesMax } = limits;
    const segments = Math.floor(this.#stateBytes / laggingLogDivisor / segmentFileBytes);
    const isResting = this.#deps.log.appendedBytes - this.#restedBytes < pausedBytesMax;
    const bytes = segments * segmentFileBytes + (isResting ? 0 : laggingLogBytesMin);
    this.history.keepAtLeast(this.#isPinned ? Number.POSITIVE_INFINITY : bytes);
  }
}
