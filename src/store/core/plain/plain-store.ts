/**
 * A store without replicas. It adds to `Store` what routers and nodes do in a cluster: the writes
 * of callers, transactions, leases, watches, status, health and metrics.
 */

import { LeaseArbiter } from '../../../protocols/leases/index.ts';
import {
  localAttempts,
  ResultGroups,
  TransactionRunner,
  unfinishedOver,
} from '../../../protocols/transaction/index.ts';
import type { BackgroundScheduler } from '../../../runtime/background/index.ts';
import { codeOf, type KeyRange, type ThemisEvent } from '../../../runtime/base/index.ts';
import { limits, type ValidatedOptions } from '../../../runtime/config/index.ts';
import { type EventQuery, selectEvents } from '../../../runtime/events/index.ts';
import { diskTroubleText, whyNoThreads, within } from '../../../runtime/io/index.ts';
import {
  type CallMeter,
  type Measurements,
  type MonitoredStore,
  SloMonitor,
  type SloQuestion,
} from '../../../runtime/slo/index.ts';
import type { MetricsArena, Scrape } from '../../../runtime/telemetry/index.ts';
import { runsKey, versionFloorKey } from '../../../storage/state/index.ts';
import { type Log, spaceLevels } from '../../../storage/wal/index.ts';
import {
  ArchiveBinding,
  type DirectTables,
  ErasureWaits,
  type Health,
  type Obstacle,
  type PublicStore,
  type RecoveryReport,
  requireErased,
  type ServedLeaders,
  type StoreFiles,
  type StoreStatus,
} from '../../contract/index.ts';
import { caveatsOf, durabilityOf, inMemoryOnly, judge, WriteStall } from '../../health/index.ts';
import { createPins, type SnapshotPins } from '../../scans/index.ts';
import { logsOfOne, Watches } from '../../watch/index.ts';
import {
  CommandRunner,
  type Commands,
  type OrderedWrites,
  type StreamSource,
  type StreamTerms,
  transactCommand,
  type WriteHooks,
  type WriteOperation,
  writesOf,
} from '../../writes/index.ts';
import type { BlobLayer } from '../blobs/blob-layer.ts';
import { type StoreRedundancy, storeRedundancy } from '../blobs/store-redundancy.ts';
import { formerDevices } from '../erasure/device-erasure.ts';
import { eraseExpired } from '../erasure/expiry-erasure.ts';
import { eraseLog } from '../erasure/log-erasure.ts';
import { eraseState, lostKeys, repairedState } from '../erasure/state-erasure.ts';
import type { WatchHistory } from '../log/watch-history.ts';
import type { EngineMetrics } from '../metrics/metric-catalog.ts';
import { Metrics } from '../metrics/metrics.ts';
import { recordedClear } from '../shard/clear-entries.ts';
import { decideAtShard } from '../shard/shard-commands.ts';
import { Store, type StoreDeps } from '../shard/store.ts';
import type { StateAudit } from '../upkeep/state-audit.ts';
import type { StateRenewal } from '../upkeep/state-renewal.ts';
import { replacePlainLog, StoreRest } from '../upkeep/store-rest.ts';
import { ImmediateWriter } from './immediate-writer.ts';
import { plainLeader } from './plain-leader.ts';

export interface PlainStoreDeps extends StoreDeps {
  readonly options: ValidatedOptions;
  readonly blobs: BlobLayer;
  /** The storage of `log`, and its sync mode. */
  readonly wal: Log;
  readonly syncMode: string;
  readonly history: WatchHistory;
  /** The log's last segment at the open. */
  readonly firstSequence: number;
  readonly audit: StateAudit;
  readonly renewal: StateRenewal;
  readonly recovery: RecoveryReport;
  readonly arena: MetricsArena;
  readonly calls: CallMeter;
  /** Ends threads and releases files and locks, in order. */
  readonly shutDown: () => Promise<void>;
}

export class PlainStore extends Store implements PublicStore {
  readonly #deps: PlainStoreDeps;
  readonly #count: EngineMetrics['operations'];
  readonly #redundancy: StoreRedundancy;
  readonly measured: Metrics;
  readonly #stall = new WriteStall();
  readonly archive: ArchiveBinding;
  readonly blobs: BlobLayer;
  readonly calls: CallMeter;
  readonly pins: SnapshotPins;
  readonly sagaMeter: EngineMetrics['sagas'];
  readonly history: WatchHistory;
  readonly rest: StoreRest;
  readonly watches: Watches;
  readonly immediate: ImmediateWriter;
  readonly transactions: TransactionRunner;
  readonly commands: Commands;
  readonly servedLeaders: ServedLeaders;
  readonly arbitration: LeaseArbiter;
  readonly files: StoreFiles = this;
  /** A store with one shard leaves no transaction unfinished. */
  readonly unfinished = unfinishedOver(async () => new Map());

  constructor(deps: PlainStoreDeps) {
    super(deps);
    const { backend, options, metrics, arena } = deps;
    const { clock, timers } = backend.callTiming ?? backend;
    this.#deps = deps;
    this.#count = metrics.operations;
    this.#redundancy = storeRedundancy(backend, options);
    this.archive = new ArchiveBinding(backend.events);
    this.blobs = deps.blobs;
    this.calls = deps.calls;
    this.pins = createPins({ ...backend, clock, timers }, options, metrics);
    this.sagaMeter = metrics.sagas;
    this.measured = new Metrics({
      archive: this.archive,
      arena,
      backend,
      monitor: this.#createMonitor(),
      sample: () => this.#sample(),
    });
    this.history = deps.history;
    this.rest = this.#createRest();
    this.watches = this.#createWatches();
    this.immediate = new ImmediateWriter({
      shard: () => this.transactionShard,
      committer: this.committer,
      order: this.order,
      inlineBytesMax: deps.inlineBytesMax,
      hasTurnOn: (operations) => this.transactions.queues.hasTurnOn(operations),
    });
    const attempts = localAttempts({ shardOf: () => 0, open: () => this.transactionShard });
    const { conflicted } = metrics.transactions.percolator;
    const groups = new ResultGroups(backend.endOfTurn);
    const { endOfTurn } = backend;
    const shard = () => this.transactionShard;
    const commit: ImmediateWriter['commit'] = (writes, ms) => this.immediate.commit(writes, ms);
    // A test's fake clock may advance within the tick, so there a callback needs its timer at once.
    const lean = backend.callTiming ? undefined : { clock, endOfTurn, shard, commit };
    const runner = { ...backend, clock, timers, attempts, conflicted, groups, lean };
    this.transactions = new TransactionRunner(runner);
    this.commands = new CommandRunner({
      order: this.order,
      atOnce: (command) => this.immediate.command(command),
      send: (steps, terms) => {
        // Only a transaction waits for the turn of another one.
        if (this.transactions.queues.hasTurnOn(writesOf(steps))) return null;
        return decideAtShard({ shardNow: shard, timers }, steps, terms);
      },
      transact: (command, steps) => transactCommand(this.transactions, command, steps),
    });
    this.servedLeaders = plainLeader({
      shard: this.transactionShard,
      takeTurn: attempts.takeTurn,
      queues: this.transactions.queues,
      calls: options.shared ? this.calls : null,
      conflicted,
    });
    this.arbitration = new LeaseArbiter({
      transactions: this.transactions,
      clock,
      timers,
      // Only in a shared folder do the holders of leases outlive this process.
      termOf: options.shared ? () => this.transactionShard.term() : null,
      floorRecordOf: () => this.get(versionFloorKey),
    });
  }

  /** Starts the objectives, and opens the port if there is one. Throws THEMIS_PORT_UNAVAILABLE. */
  listen(): Promise<void> {
    this.measured.monitor.start();
    return this.measured.listen(this.#deps.options, () => this.committer.failure?.message ?? null);
  }

  get background(): BackgroundScheduler {
    return this.#deps.backend.background;
  }

  get order(): OrderedWrites {
    return this.writer.order;
  }

  put(key: Uint8Array, value: Uint8Array, hooks?: WriteHooks): Promise<void> {
    this.#count.put.inc();
    try {
      return this.writer.put(key, value, hooks);
    } catch (error) {
      throw this.counted(error);
    }
  }

  delete(key: Uint8Array, hooks?: WriteHooks): Promise<void> {
    this.#count.delete.inc();
    try {
      return this.writer.write([{ type: 'del', key }], hooks);
    } catch (error) {
      throw this.counted(error);
    }
  }

  write(operations: readonly WriteOperation[], hooks?: WriteHooks): Promise<void> {
    this.#count.batch.inc();
    try {
      return this.writer.write(operations, hooks);
    } catch (error) {
      throw this.counted(error);
    }
  }

  putStream(key: Uint8Array, source: StreamSource, terms?: StreamTerms): Promise<void> {
    this.#count.put.inc();
    return this.writer.putStream(key, source, terms, this);
  }

  /**
   * Deletes up to `limit` keys that a range has at the call, in bounded batches. Readers can
   * see a part of them. Later writes are kept. See unfinished-clears.ts.
   */
  clear(range: KeyRange, limit: number, version?: number, beforeSend?: () => void): Promise<void> {
    this.#count.clear.inc();
    return this.order.clear({ range, limit, snapshot: version, beforeSend }, (marked) => {
      const clear = async (): Promise<number> => {
        const marking = this.mark();
        // The committer keeps later writes after the mark. A limit must not count their keys.
        if (limit === Number.POSITIVE_INFINITY) marked();
        const markedAt = await marking;
        const cursor = this.cursor(range, version ?? this.committedIndex);
        if (limit !== Number.POSITIVE_INFINITY) marked();
        return this.clears.clear({ range, cursor, upTo: markedAt, limit }, version);
      };
      const cleared = recordedClear(this.#deps.backend, { shard: null, what: range }, clear);
      return cleared.then(() => undefined);
    });
  }

  /** Pins the committed version, since `getSync` cannot wait for a later one. */
  acquireSnapshot(): number {
    return this.acquireSnapshotAt(this.committedIndex);
  }

  takeSnapshot(): Promise<void> {
    return this.#awaitUpkeep(this.#takeSnapshot());
  }

  erase(): Promise<void> {
    return this.#awaitUpkeep(this.#erase());
  }

  dropHistory(): Promise<void> {
    return this.#awaitUpkeep(this.#dropHistory());
  }

  async directTables(): Promise<DirectTables | undefined> {
    const { state, inlineBytesMax } = this.#deps;
    const version = this.committedIndex;
    await state.client.unlessStalled(state.client.whenApplied(version));
    const { tables } = state.store;
    if (tables === undefined) return undefined;
    const { load, checkRecords, middleKey } = tables;
    return { load, checkRecords, middleKey, version, inlineBytesMax };
  }

  async #awaitUpkeep(work: Promise<void>): Promise<void> {
    const { state, metrics } = this.#deps;
    await state.client.unlessStalled(work).catch((error: unknown) => {
      // Counted as an error, but not against the service level objectives.
      metrics.countError(codeOf(error) ?? 'other');
      throw error;
    });
  }

  keepReplacedValues(): void {
    this.blobs.isWatched = true;
  }

  /** Truncates the log up to the oldest snapshot that is kept, and drops the history for watches. */
  async #takeSnapshot(): Promise<void> {
    const { wal, checkpoint } = this.#deps;
    // The log reaches back to the older of two copies. Two copies of one state need no log at all.
    if (checkpoint.newest?.kind === 'copy' && checkpoint.index === this.committedIndex) {
      const { bytesInUse } = await wal.usage();
      if (bytesInUse > limits.segmentFileBytes) return this.#dropHistory();
    }
    await checkpoint.take();
    await wal.dropHistory();
  }

  async #erase(): Promise<void> {
    const { backend, checkpoint } = this.#deps;
    const { conditions } = checkpoint;
    const waits = new ErasureWaits(backend);
    const hasLostKeys = () => conditions.plan.action === 'salvage';
    const afterFailure = async (error: unknown): Promise<Obstacle[]> => {
      if (conditions.plan.mayTrim) throw error;
      // The advice depends on the outcome of the rebuild.
      await waits.until('replica', () => conditions.plan.action !== 'rebuild');
      return [hasLostKeys() ? lostKeys : repairedState];
    };
    requireErased(hasLostKeys() ? [lostKeys] : await this.#eraseFiles(waits).catch(afterFailure));
  }

  /** docs/internals/ERASURE.md has the steps, by kind of file. */
  async #eraseFiles(waits: ErasureWaits): Promise<Obstacle[]> {
    const { backend, wal: log, state, checkpoint, blobs } = this.#deps;
    const { setting: folder, path } = state;
    const inExpiries = await eraseExpired({ backend, state, expiries: this.expiries, waits });
    const inState = await eraseState({ backend, state, checkpoint, waits }, await this.mark());
    const release = () => this.#replaceLog();
    const inLog = await eraseLog({ backend, log, folder, waits, release });
    const isSound = await checkpoint.alone(async () => {
      // A rebuild may have brought back the tables of an older snapshot.
      if (state.path !== path || checkpoint.conditions.plan.action !== 'serve') return false;
      await backend.compute('remove-set-aside', folder);
      return true;
    });
    const inFiles = [inExpiries, inState, inLog, isSound ? null : repairedState];
    const inDevices = await blobs.erase(waits);
    const inFormer = await formerDevices(backend, folder, () => blobs.devices);
    return [...inFiles.flatMap((one) => one ?? []), ...inDevices, ...inFormer];
  }

  async #dropHistory(): Promise<void> {
    const { wal } = this.#deps;
    await wal.sealSegment();
    await this.#replaceLog();
    await wal.dropHistory();
    await this.blobs.dropReplaced();
  }

  /** Replaces all snapshots, and the sealed segments, by one new snapshot. */
  async #replaceLog(): Promise<void> {
    const { state, checkpoint } = this.#deps;
    // This record stays: from an empty log, an open could not tell that records are missing.
    await state.client.whenApplied(await this.mark());
    // The tables decide the kind of snapshot.
    await state.store.tables?.flush();
    await checkpoint.take(undefined, 1);
    await this.archive.running?.flush();
  }

  status(): StoreStatus {
    const { options, backend, wal, state, checkpoint, recovery, renewal } = this.#deps;
    return {
      location: options.location,
      kernel: { name: backend.kernel.kernel.name, reason: backend.kernel.reason },
      durability: options.durability,
      syncMode: this.#deps.syncMode,
      ...this.#redundancy,
      committedIndex: this.committedIndex,
      appliedIndex: state.client.appliedIndex,
      pendingOperations: this.committer.pending.size,
      openWriters: this.committer.openWriters,
      ringUsedBytes: wal.usedBytes,
      ringBytes: wal.memory.length,
      liveSnapshots: state.liveSnapshots.count,
      oldestSnapshot: this.pins.oldest,
      snapshotIndex: checkpoint.index,
      stateRebuilds: renewal.rebuilds + (recovery.rebuilt === null ? 0 : 1),
      lastRebuild: renewal.lastRebuild ?? recovery.rebuilt,
      recovery,
      ...this.archive.fields,
    };
  }

  /** Samples the conditions that no callback reports. Call it every `healthPollMs`. */
  poll(): { readonly isStalled: boolean } {
    const { audit, backend } = this.#deps;
    audit.recordReadRepairs();
    const nowMs = backend.clock.monotonicMs();
    return {
      isStalled: this.#stall.sample(this.committedIndex, this.committer.awaitsCommit, nowMs),
    };
  }

  health(): Health {
    const { backend, wal, state, checkpoint, audit, blobs } = this.#deps;
    const { failure } = this;
    const findings: string[] = [];
    if (failure !== null) findings.push(failure.message);
    const { isVolatile = false } = backend;
    const threads = isVolatile ? null : whyNoThreads();
    if (threads !== null) findings.push(threads);
    const { interruption } = state.client;
    if (interruption !== null) findings.push(interruption.message);
    const snapshot = checkpoint.failure;
    if (snapshot !== null) findings.push(`The last snapshot failed: ${snapshot.message}`);
    const isFull = wal.spaceLevel > spaceLevels.ok;
    if (isFull)
      findings.push('The drive is full, and puts are refused. Delete entries, or free space.');
    const { isStalled } = this.poll();
    if (isStalled) findings.push('Writes wait, and none commits. Check the drive.');
    const { lastRebuild, recovery, kernel } = this.status();
    if (lastRebuild)
      findings.push(`The state was rebuilt: ${lastRebuild.why.replace(/\.?$/, '.')}`);
    findings.push(...audit.findings, ...recovery.damages, ...this.archive.findings);
    blobs.startSurvey();
    const { devices, reports: values, garbageFailure } = blobs;
    if (garbageFailure !== null) {
      findings.push(`Deleted values still take space on the devices: ${garbageFailure.message}`);
    }
    const caveats = isVolatile ? [inMemoryOnly] : caveatsOf(kernel.name, 'This store');
    caveats.push(...blobs.caveats);
    const { trouble } = backend.disk;
    const list = trouble?.state === 'hung' ? findings : caveats;
    if (trouble !== null) list.push(`This store: ${diskTroubleText(trouble)}.`);
    const takesNoWrites = failure !== null || isFull || isStalled || this.archive.pausesWrites;
    const isFailed = takesNoWrites || checkpoint.conditions.plan.verdict === 'failed';
    return judge({
      kind: 'single',
      isFailed,
      hasLostKeys: checkpoint.conditions.plan.action === 'salvage',
      ...(trouble?.state === 'slow' && { slowDisk: diskTroubleText(trouble) }),
      findings,
      caveats,
      devices,
      values,
      audit: audit.progress,
    });
  }

  metrics(): Promise<string> {
    return this.measured.metricsText();
  }

  scrape(): Promise<Scrape> {
    return this.measured.scrape();
  }

  observe(question: SloQuestion): Promise<Measurements> {
    return this.measured.monitor.observe(question);
  }

  async events(query: EventQuery): Promise<ThemisEvent[]> {
    return selectEvents(this.#deps.backend.events.all, query);
  }

  /** Settles proposed writes and releases the folder. Unapplied records stay in the log. */
  async close(): Promise<void> {
    const { audit, backend, wal, shutDown } = this.#deps;
    if (!backend.isVolatile) await this.expiries.finish(backend.timers);
    if (this.archive.running !== null) {
      // The archive's last cut must have the writes that are still on their way to the log.
      await this.writer.close();
      await within(backend.timers, limits.closeStalledMs, this.committer.answered());
    }
    const unshipped = this.archive.running && (await this.archive.running.close());
    audit.close();
    if (!backend.isVolatile && this.failure === null) await this.rest.beforeClose();
    this.watches.close();
    this.arbitration.close();
    this.transactions.close();
    this.transactionShard.recorded.stop();
    await this.stop();
    try {
      // Writes the proposed records, as far as there is space.
      await wal.close();
      await this.committer.answered();
    } finally {
      await shutDown();
    }
    if (unshipped !== null) throw unshipped;
  }

  #sample(): void {
    const { backend, metrics, wal, state, cache } = this.#deps;
    metrics.ringUsedBytes.set(wal.usedBytes);
    metrics.pendingOperations.set(this.committer.pending.size);
    metrics.cacheBytes.set(cache.bytes);
    metrics.showPins(this.pins);
    metrics.computeQueued.set(backend.computeQueued());
    metrics.applyLagOperations.set(this.committedIndex - state.client.appliedIndex);
    metrics.expiryLagSeconds.set(this.expiries.lagMs / 1000);
    this.blobs.sample();
    metrics.showHealth(this.health());
  }

  /** A plain store has one shard, number 1, which works unless its log or state has failed. */
  #createMonitor(): SloMonitor {
    const { calls, options, backend, arena } = this.#deps;
    const { clock, timers, host } = backend;
    // A closing store has not failed; its last measurement runs during the close.
    const works = () => (this.committer.failure?.code ?? 'THEMIS_CLOSED') === 'THEMIS_CLOSED';
    const store: MonitoredStore = {
      node: 0,
      isOneShard: true,
      calls,
      states: () => new Map([[1, works()]]),
      lags: () => new Map(),
      syncs: () => arena.totals('themis_log_sync_seconds'),
      durability: () => durabilityOf(this.health()),
    };
    const { slo: objectives, location: directory, readOnly } = options;
    const saves = readOnly ? 'none' : 'used';
    return new SloMonitor({ store, objectives, directory, saves, clock, timers, host });
  }

  #createRest(): StoreRest {
    const { wal: log, options, state, checkpoint } = this.#deps;
    return new StoreRest({
      ...this.#deps,
      log,
      directory: options.location,
      shards: () => [{ state, checkpoint, space: this.space }],
      maySeal: () => !options.readOnly,
      replaceLog: (cleanUp) => replacePlainLog(checkpoint, () => this.mark(), cleanUp),
    });
  }

  #createWatches(): Watches {
    const { backend, state } = this.#deps;
    return new Watches(
      logsOfOne({
        storeId: Buffer.from(state.setting.identity.clusterId).toString('hex'),
        timers: backend.timers,
        keepAlive: () => backend.keepAlive(),
        feed: async () => this.feed,
        records: {
          get: async (key) => (key === runsKey && this.committer.runsRecord) || this.getRecord(key),
          put: async (key, value) => this.writer.write([{ type: 'put', key, value }]),
        },
        versionAt: (snapshot) => snapshot ?? this.committedIndex,
      }),
      this,
    );
  }
}
