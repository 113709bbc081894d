/**
 * Runs the archive of a store or a node, by the table in archive-states.ts. The leader of the
 * metadata shard writes it; the other nodes take its lag from that node's reports. User writes
 * are slowed to the rate of a working archive. A failing archive stops them only in an embedded
 * store with `restore: 'if-missing'`.
 */

import {
  assert,
  harmless,
  invalid,
  isThemisError,
  messageOf,
  ThemisError,
} from '../../../runtime/base/index.ts';
import {
  type ArchiveLocation,
  archiveLocationOf,
  limits,
  type ThemisOptions,
} from '../../../runtime/config/index.ts';
import type { EventRecorder } from '../../../runtime/events/index.ts';
import { isWithin, pause, type TimerHandle, wholePath, within } from '../../../runtime/io/index.ts';
import { loadKernel } from '../../../runtime/kernel/index.ts';
import { folderOnThread } from '../../../runtime/pool/index.ts';
import type { MetricsArena } from '../../../runtime/telemetry/index.ts';
import { isReserved } from '../../../storage/state/index.ts';
import type {
  ArchiveProgress,
  ArchiveStatus,
  DataStore,
  NodeReport,
  RunningArchive,
} from '../../contract/index.ts';
import { ArchiveNote } from '../../core/index.ts';
import type { Latch, WriteOrder } from '../../writes/index.ts';
import { Pace } from '../pace.ts';
import { ArchiveMetrics } from './archive-metrics.ts';
import {
  type AccessDeps,
  ArchiveObjects,
  accessTo,
  archiveAway,
  readSecret,
  replacedText,
} from './archive-objects.ts';
import { openArchive, type RestorePoint, restorePointAt } from './archive-reader.ts';
import { type ArchiveState, isLasting, ruleIn, stateAfterFailure } from './archive-states.ts';
import { ArchiveWriter, type RoundKind } from './archive-writer.ts';
import { Backpressure } from './backpressure.ts';
import type { ChainBreak } from './holes.ts';
import { RivalWatch } from './rival-watch.ts';
import type { ArchiveSegment } from './segments.ts';
import { timeText } from './spans.ts';
import { decideStart, findingOf, inspectArchive, type StoreCondition } from './start-table.ts';
import { isBlank } from './store-checksums.ts';
import type { ArchivedStore } from './store-cuts.ts';
import { AskedProgress } from './writer-progress.ts';

export type ArchiveOptions = Pick<
  ThemisOptions,
  | 'archive'
  | 'archiveKeyFile'
  | 'archiveRetentionSeconds'
  | 'kernel'
  | 'restore'
  | 'snapshotLogBytes'
>;

/** The store or node whose archive it is. */
export interface ArchiveSubject {
  readonly events: EventRecorder;
  readonly store: () => ArchivedStore;
  /** The term in which this node leads the metadata shard; null while it does not lead. */
  readonly term: () => number | null;
  /** At a node: calls `progress` at the node that writes the archive. */
  readonly askWriter?: () => Promise<ArchiveProgress | null>;
  /** At a node: false while a node of the previous release may come to write the archive. */
  readonly isUpgraded?: () => boolean;
}

type KnownTimes = Pick<ArchiveStatus, 'earliestMs' | 'archivedMs' | 'baseMs'>;

/** How long aborted work may take to release the store, in milliseconds. */
const unwindMs = 500;
/** How often `close` checks that the archive makes progress, in milliseconds. */
const progressMs = 500;

/**
 * Invariants: at most one round runs at a time, and there is a writer exactly while the state is
 * not shown as `standby`. Times are monotonic, except those of `#known`.
 */
export class Archiver implements RunningArchive {
  readonly backpressure: Backpressure;
  readonly rivals: RivalWatch;
  readonly #asked: AskedProgress;
  readonly #deps: AccessDeps;
  readonly #folder: string;
  readonly #options: ArchiveOptions;
  /** Null if the archive's objects are injected. */
  readonly #note: ArchiveNote | null;
  readonly #access: ReturnType<typeof accessTo>;
  readonly #stop = new AbortController();
  readonly #metrics = new ArchiveMetrics();
  #state: ArchiveState = { name: 'starting' };
  #subject: ArchiveSubject | null = null;
  #archive: ArchiveObjects | null = null;
  #writer: ArchiveWriter | null = null;
  #timer: TimerHandle | null = null;
  #running: Promise<void> | null = null;
  #waitTicks = 0;
  /** Calls of `flush` and `close` that wait for the running round. No backlog round precedes them. */
  #flushes = 0;
  #isLagging = false;
  /** Up to when all writes can be restored; null while that is unknown. */
  #safeMs: number | null = null;
  /** The segment that ends with the moment of `#safeMs`; null once the archive may have lost it. */
  #safeHead: ArchiveSegment | null = null;
  /** Null unless the disk may be gone at the next start: writes must then wait for the archive. */
  #order: WriteOrder | null = null;
  #writePause: Latch | undefined;
  /** Why the newest writes cannot be restored. A new base clears it. */
  #break: ChainBreak | null = null;
  /** When this process became the writer, or went on standby. */
  #startedMs: number;
  #known: KnownTimes = { earliestMs: null, archivedMs: null, baseMs: null };
  /** From the newest reports of the nodes. `unwrittenMs` is the first without a writer. */
  #cluster = { hasProblem: false, unwrittenMs: Infinity, reportedMs: 0 };

  /**
   * For the store or node in `folder`; null without an archive. Throws THEMIS_CONFIG_INVALID, and
   * THEMIS_ARCHIVE_KEY or _FOREIGN if the archive answers in time.
   */
  static async of(
    folder: string,
    options: ArchiveOptions,
    deps: AccessDeps,
  ): Promise<Archiver | null> {
    const place = placeOf(folder, options);
    if (place === null) return null;
    const secret = await readSecret(options.archiveKeyFile);
    const archiver = new Archiver(folder, place, secret, options, deps);
    const found = ArchiveObjects.find(archiver.#access).catch((error: unknown) => {
      if (isLasting(error) && !isThemisError(error, 'THEMIS_ARCHIVE_CORRUPT')) throw error;
    });
    await archiver.#within(limits.archiveOpenMs / 2, found);
    return archiver;
  }

  private constructor(
    folder: string,
    place: ArchiveLocation,
    secret: Buffer | null,
    options: ArchiveOptions,
    deps: AccessDeps,
  ) {
    this.#deps = deps;
    this.#folder = folder;
    this.#options = options;
    this.#note = deps.objects === undefined ? new ArchiveNote(folder) : null;
    this.backpressure = new Backpressure(deps, options.snapshotLogBytes ?? limits.snapshotLogBytes);
    this.rivals = new RivalWatch(deps.clock);
    this.#asked = new AskedProgress(deps.clock);
    this.#access = accessTo(place, secret, deps, this.#stop.signal, folderOnThread);
    this.#startedMs = deps.clock.monotonicMs();
  }

  start(subject: ArchiveSubject): void {
    if (this.#stop.signal.aborted) return;
    this.#subject = subject;
    this.#lead(subject, subject.term());
    this.#timer = this.#deps.timers.every(limits.archiveCutMs, () => this.#tick(subject));
    this.#tick(subject);
  }

  /** Reads the archive, and decides by start-table.ts. `storeId` is null without a store. */
  async decide(store: StoreCondition, storeId: string | null) {
    const { name, error } = this.#state;
    const found = await inspectArchive(this.#access, storeId ?? '', this.#deps.clock.wallMs()).then(
      (archive) => (archive === 'own' && name === 'fenced' ? findingOf(error) : { archive }),
      findingOf,
    );
    return decideStart(store, found, this.#options.restore === 'if-missing');
  }

  /** Lets `fill` copy the newest moment into a store, which takes the archive over. */
  async restore(fill: (point: RestorePoint, pace: Pace) => Promise<unknown>) {
    const wait = (ms: number) => pause(this.#deps.timers, ms);
    const choice = { atMs: null, range: null, readsOnce: true, takesOver: true, wait };
    const pace = new Pace(this.#deps, { signal: this.#stop.signal });
    const reading = { keyFile: this.#options.archiveKeyFile, signal: this.#stop.signal };
    const own = await this.#open();
    // A folder is read without its thread, whose copies take memory that small containers lack.
    const archive = own.isFolder ? await openArchive(own.location, reading) : own;
    const point = await restorePointAt(archive, choice);
    try {
      await point.source.requireWhole?.({});
      await fill(point, pace);
      return point;
    } finally {
      pace.end();
      await point.close();
    }
  }

  /** Starts for an embedded store. Throws if start-table.ts refuses it, or its first base fails. */
  async startFor(store: DataStore, events: EventRecorder): Promise<void> {
    if (this.#options.restore === 'if-missing') this.#order = store.order;
    store.order.throttle = this.backpressure.throttle;
    store.order.beforeWrite = () => this.#writer?.cuts.beforeWrite(this.#cutAside);
    const subject = { events, store: () => store, term: () => 0 };
    if (await isBlank(store)) {
      if (await this.#within(limits.archiveBlankOpenMs, this.#begin(subject))) return;
      const why = `an empty store opens only if it answers. ${this.#cause()}`;
      throw this.#state.error ?? archiveAway(this.#access.location, why);
    }
    this.start(subject);
    await this.#within(limits.archiveOpenMs / 2, this.#running);
    const { action, cause } = decideStart('used', findingOf(this.#state.error));
    if (action === 'refuse') throw cause;
  }

  /** Takes the reports of all nodes that answer, this node's included. */
  observe(reports: readonly Pick<NodeReport, 'archive' | 'phase' | 'version'>[]): void {
    if (this.#subject === null) return;
    const reportedMs = this.#deps.clock.monotonicMs();
    const writer = reports
      .flatMap(({ archive, phase }) => (phase === 'starting' ? [] : (archive ?? [])))
      .find(({ state }) => state !== 'standby');
    this.#cluster = {
      hasProblem: (writer?.problem ?? null) !== null,
      unwrittenMs: writer ? Infinity : Math.min(this.#cluster.unwrittenMs, reportedMs),
      reportedMs,
    };
    if (this.#writer !== null || writer === undefined) return;
    const { earliestMs, archivedMs, baseMs, lagMs } = writer;
    const isFirst = this.#known.archivedMs === null && archivedMs !== null;
    // Nodes may reach one archive by several paths. A node with a note may be moving to another.
    if (isFirst && writer.location === this.#access.location) void this.#remember();
    else if (isFirst && (!this.#note?.read() || this.#note.isCopied())) void this.#remember(true);
    this.#known = { earliestMs, archivedMs, baseMs };
    this.#safeMs = archivedMs === null ? null : reportedMs - lagMs;
  }

  status(): ArchiveStatus {
    const { location } = this.#access;
    const lagMs = this.#msSince(this.#safeMs ?? this.#startedMs);
    const problem = this.#writer === null ? this.#standbyProblem() : this.#problem(lagMs);
    return { location, state: ruleIn(this.#state).shown, lagMs, ...this.#known, problem };
  }

  metrics(): MetricsArena {
    const status = this.status();
    // Without a restorable time the lag is infinite, or it would hide the lag of other nodes.
    const lagMs = this.#safeMs === null ? Number.POSITIVE_INFINITY : status.lagMs;
    const { bytesPerMs } = this.backpressure.throttle;
    return this.#metrics.sampled({ ...status, lagMs }, this.#deps.clock.wallMs(), bytesPerMs);
  }

  /** Null unless this process writes the archive, and slower writes would lower its lag. */
  progress(): ArchiveProgress | null {
    if (this.#writer === null || ruleIn(this.#state).slows !== true) return null;
    const { progress, cuts } = this.#writer;
    return progress.sample(this.#access.objects.answered, cuts.durationMs);
  }

  get pausesWrites(): boolean {
    return this.#writePause !== undefined;
  }

  /** The background job that runs: see BaseKeeper. */
  get job(): Promise<void> | null {
    return this.#writer?.keeper.running ?? null;
  }

  /** See RunningArchive. */
  async flush(): Promise<void> {
    await this.#within(limits.archiveCloseMs, this.#shipLast('flush'));
  }

  /** Before a node gives up its leadership: `flush`, and the next writer ships the rest. */
  async handOver(): Promise<void> {
    const calledMs = this.#deps.clock.monotonicMs();
    await this.flush();
    if (!this.#hasShipped(calledMs)) await this.#leaveCuts();
  }

  #hasShipped(calledMs: number): boolean {
    return this.#state.name === 'shipping' && (this.#safeMs ?? -1) >= calledMs;
  }

  async #leaveCuts(): Promise<void> {
    if (!ruleIn(this.#state).ships || this.#stop.signal.aborted) return;
    const left = this.#writer?.handOver().catch(harmless('the next writer reports the gap'));
    await this.#within(limits.archiveRecordMs, left ?? null);
  }

  /** See RunningArchive. */
  async close(): Promise<ThemisError | null> {
    this.#timer?.cancel();
    this.backpressure.end();
    const calledMs = this.#deps.clock.monotonicMs();
    await this.#whileProgressing(this.#shipLast('close'));
    const isShipped = this.#hasShipped(calledMs);
    if (!isShipped) await this.#leaveCuts();
    const isIncomplete = !isShipped && this.#writer !== null && !this.#stop.signal.aborted;
    const lacks = `The store closes, and its archive ${this.#access.location} may lack writes`;
    const error = this.#unshipped(`${lacks}, so keep its folder.`);
    if (isIncomplete) this.#subject?.events.record('warn', 'archive incomplete', error.message);
    await this.abort();
    if (!isIncomplete) return null;
    const compared =
      this.#safeHead && this.#writer?.histories?.hasWritesAfter(this.#safeHead.header.shards);
    const hasWrites = await compared?.catch(harmless('an unreadable log counts as unshipped'));
    return hasWrites === false ? null : error;
  }

  /** Stops without shipping. */
  async abort(): Promise<void> {
    this.#timer?.cancel();
    this.#stop.abort();
    this.backpressure.end();
    this.#writer?.close();
    this.#writePause?.refuseWaiters(this.#unshipped('Nothing was written: the store closes.'));
    this.#writePause?.release();
    await this.#within(unwindMs, Promise.all([this.#running, this.job, this.rivals.running]));
  }

  /** Starts for an empty store. Returns whether the archive has its first base, and is its own. */
  async #begin(subject: ArchiveSubject): Promise<boolean> {
    const requireBegin = async (): Promise<void> => {
      const { action, cause } = await this.decide('empty', subject.store().watches.storeId);
      if (action !== 'begin') throw cause;
    };
    const isShipping = (): boolean => this.#state.name === 'shipping';
    await requireBegin();
    this.start(subject);
    await this.#running;
    await this.job;
    // Until a segment follows the base, another empty store may take the archive.
    if (isShipping() && this.#writer?.head?.header.unused) await this.#shipLast('flush');
    if (!isShipping()) await requireBegin();
    return isShipping();
  }

  /** Waits for `work` until no request has succeeded for longer than the running uploads need. */
  async #whileProgressing(work: Promise<void>): Promise<void> {
    const requests = this.#access.objects;
    let [answered, quietMs] = [requests.answered, 0];
    while (await this.#within(progressMs, work, () => true)) {
      quietMs = answered < requests.answered ? 0 : quietMs + progressMs;
      answered = requests.answered;
      const uploadMs = requests.pendingBytes / limits.archiveCloseBytesPerMs;
      if (quietMs >= limits.archiveCloseMs + uploadMs) return;
    }
  }

  #problem(lagMs: number): string | null {
    const { name, error } = this.#state;
    if (isLasting(error)) return messageOf(error);
    if (this.#break !== null) {
      const lost = `The archive ${this.#access.location} cannot restore its newest restore points`;
      return `${lost} until it has a new base: ${this.#break.why}. ${this.#cause()}`;
    }
    if (this.#isLate()) {
      const bound = this.#safeMs === null ? 'at least ' : '';
      return `The archive lags by ${bound}${Math.floor(lagMs / 1_000)} s. ${this.#cause()}`;
    }
    const isAway = name === 'failing' && isThemisError(error, 'THEMIS_ARCHIVE_UNAVAILABLE');
    const keeper = this.#writer?.keeper;
    if (isAway) return messageOf(error);
    return keeper?.problem ?? keeper?.lacking.problem ?? this.rivals.problem;
  }

  /** The writer reports the problems of the archive, once for the cluster. */
  #standbyProblem(): string | null {
    const { hasProblem, unwrittenMs, reportedMs } = this.#cluster;
    if (reportedMs - unwrittenMs > limits.archiveLagMsMax) {
      return 'No node that answers writes the archive. Check that the metadata shard has a leader, with --archive.';
    }
    return this.#state.name === 'unfit' && !hasProblem ? messageOf(this.#state.error) : null;
  }

  #cause(): string {
    const { error } = this.#state;
    if (error !== undefined) return messageOf(error);
    // Without a head, the writer has not read the archive yet.
    const base = this.#writer?.head && !this.#writer.hasBase ? 'It has no base yet. ' : '';
    return this.#writer?.keeper.problem ?? base + this.#awaited();
  }

  #awaited(): string {
    const { oldest } = this.#access.objects;
    return oldest === null ? 'It waits for the store.' : `It is ${oldest}, without an answer yet.`;
  }

  #msSince(monotonicMs: number): number {
    return Math.max(0, Math.floor(this.#deps.clock.monotonicMs() - monotonicMs));
  }

  /** Time before the start is excluded: all nodes may have been down. */
  #isLate(limitMs = limits.archiveLagMsMax): boolean {
    return this.#msSince(Math.max(this.#safeMs ?? 0, this.#startedMs)) > limitMs;
  }

  #unshipped(what: string): ThemisError {
    const code = this.#state.name === 'fenced' ? 'FENCED' : 'UNAVAILABLE';
    return new ThemisError(`THEMIS_ARCHIVE_${code}`, `${what} ${this.#cause()}`);
  }

  /** Bounds the writes that the loss of the disk takes with it. Records of Themis pass. */
  #pauseWrites(): void {
    if (!this.#isLate(limits.archivePauseMs)) {
      this.#writePause?.release();
      this.#writePause = undefined;
      return;
    }
    this.#writePause ??= this.#order?.pause((key) => !isReserved(key), this.#deps.keepAlive);
    const failure = this.#state.error ?? this.#writer?.keeper.problem;
    if (!isLasting(failure) && !(failure && this.#isLate(limits.archiveRefuseMs))) return;
    this.#writePause?.refuseWaiters(
      this.#unshipped('Nothing was written: the archive takes no writes.'),
    );
  }

  #slowWrites({ askWriter }: ArchiveSubject): void {
    const asks = this.#writer === null && askWriter !== undefined && this.backpressure.isLoaded;
    this.backpressure.update(asks ? this.#asked.sample(askWriter) : this.progress());
  }

  #watchRivals({ events }: ArchiveSubject): void {
    const head = this.#state.name === 'shipping' ? this.#writer?.head : null;
    if (head && this.#archive !== null) this.rivals.checkIfDue(this.#archive, head, events);
  }

  #tick(subject: ArchiveSubject): void {
    const term = subject.term();
    // The round of a standby may hang in an outage, while a new writer must take its cuts.
    const mayChange = this.#running === null || this.#writer === null;
    if (mayChange && term !== (this.#writer?.term ?? null)) this.#lead(subject, term);
    this.#recordLag(subject);
    this.#pauseWrites();
    this.#slowWrites(subject);
    this.#watchRivals(subject);
    if (this.#running === null && this.#waitTicks-- <= 0) this.#run(subject, 'tick');
    else this.#cutAside();
  }

  readonly #cutAside = (): void => {
    if (ruleIn(this.#state).ships && !this.#stop.signal.aborted) this.#writer?.cutAside();
  };

  #lead(subject: ArchiveSubject, term: number | null): void {
    this.#writer?.close();
    this.#writer = term === null ? null : this.#writerFor(subject, term);
    this.#state = { name: term === null ? 'standby' : 'starting' };
    this.#startedMs = this.#deps.clock.monotonicMs();
    this.#break = null;
    this.#waitTicks = 0;
  }

  #run(subject: ArchiveSubject, kind: RoundKind): void {
    assert(this.#running === null, 'one round runs at a time');
    const writer = this.#writer;
    const ended = (enter: () => void): void => {
      this.#running = null;
      // Ignore the result of a deposed leader: its write fails on the next leader's segment.
      if (this.#stop.signal.aborted || subject.term() !== (writer?.term ?? null)) return;
      if (writer !== this.#writer) return;
      enter();
      this.#waitTicks = ruleIn(this.#state).ticks - 1;
      const mayGoOn = this.#state.error === undefined && kind !== 'close' && this.#flushes === 0;
      if (mayGoOn && writer?.hasBacklog) this.#run(subject, 'backlog');
    };
    const work = writer?.round(kind) ?? ArchiveObjects.find(this.#access).then(() => 0);
    this.#running = work.then(
      (cutMs) => ended(() => this.#succeeded(writer, cutMs)),
      (error: unknown) => ended(() => this.#failed(subject, error)),
    );
  }

  async #remember(isAssumed?: true): Promise<void> {
    const { location } = this.#access;
    if (this.#note?.confirms(location)) return;
    await this.#note?.write(location, isAssumed).catch(harmless('the next start writes the note'));
  }

  #succeeded(writer: ArchiveWriter | null, cutMs: number): void {
    this.#state = { name: writer === null ? 'standby' : 'starting' };
    const head = writer?.head ?? null;
    const shipped = (): void => {
      if (writer !== this.#writer || !writer?.hasBase || this.#state.error !== undefined) return;
      this.#state = { name: 'shipping' };
      this.#break = null;
      this.#safeMs = Math.max(this.#safeMs ?? cutMs, cutMs);
      this.#safeHead = head;
      this.#known = { ...writer.keeper.times, archivedMs: writer.head?.header.timeMs ?? null };
    };
    if (writer?.hasBase) shipped();
    else void this.job?.then(shipped);
  }

  /** `#safeHead` stays: a full segment may have commands beyond its last moment. */
  #advanced(cutMs: number): void {
    const writer = this.#writer;
    if (!writer?.hasBase || this.#subject?.term() !== writer.term) return;
    const head = this.#safeHead;
    this.#succeeded(writer, cutMs);
    this.#safeHead = head;
  }

  #failed({ events }: ArchiveSubject, error: unknown): void {
    const before = this.#state;
    this.#state = stateAfterFailure(before, error, this.#archive !== null);
    if (this.#state.name === 'refused') this.#safeHead = null;
    if (before.name !== 'fenced') this.#metrics.failures.inc();
    const { event } = ruleIn(this.#state);
    if (event && before.name !== this.#state.name) events.record(...event, messageOf(error));
  }

  #broken(found: ChainBreak): void {
    const { clock } = this.#deps;
    const { wholeMs } = found;
    if (this.#state.name === 'shipping') this.#state = { name: 'starting' };
    this.#break = found;
    this.#safeHead = null;
    this.#safeMs = wholeMs === null ? null : clock.monotonicMs() - (clock.wallMs() - wholeMs);
    this.#known = { ...this.#known, archivedMs: wholeMs };
  }

  #writerFor(subject: ArchiveSubject, term: number): ArchiveWriter {
    const { store, events } = subject;
    const { kernel, archiveRetentionSeconds: seconds } = this.#options;
    let isTested = false;
    return new ArchiveWriter({
      clock: this.#deps.clock,
      kernel: loadKernel({ force: kernel }).kernel,
      events,
      store: store(),
      folder: this.#folder,
      term,
      leads: () => subject.term() === term,
      signal: this.#stop.signal,
      retentionMs: seconds === undefined ? null : seconds * 1_000,
      isReplaceable: this.#options.restore === 'if-missing',
      isCopied: () => this.#note?.isCopied() === true,
      attached: () => this.#remember(),
      shipped: (bytes) => this.#metrics.shippedBytes.add(bytes),
      advanced: (cutMs) => this.#advanced(cutMs),
      broken: (found) => this.#broken(found),
      gap: (why) => {
        this.#metrics.gaps.inc();
        events.record('warn', 'archive gap', `The archive continues from a new base: ${why}.`);
      },
      skipped: ({ fromMs, toMs }) => {
        this.#metrics.gaps.inc();
        const times = `after ${timeText(fromMs)} and before ${timeText(toMs)}`;
        const message = `The archive has no restore point ${times}. Later ones have those writes.`;
        events.record('warn', 'archive gap', message, { fromMs, toMs });
      },
      cutTaken: () => {
        // The round that ships a restored store is long, and must not show the outdated failure.
        if (!isThemisError(this.#state.error, 'THEMIS_RESTORE_UNFINISHED')) return;
        this.#state = { name: 'starting' };
      },
      open: async () => {
        const archive = await this.#open();
        if (!isTested) await archive.requireConditionalWrites();
        isTested = true;
        return archive;
      },
    });
  }

  /** Creates the archive on first use only: where it has been, its drive may just be unmounted. */
  async #open(): Promise<ArchiveObjects> {
    const { location } = this.#access;
    const isNew = this.#archive === null && !this.#note?.mayName(location);
    const format = this.#subject?.isUpgraded?.() === false ? 2 : 3;
    const found = await (isNew
      ? ArchiveObjects.findOrCreate(this.#access, format)
      : ArchiveObjects.find(this.#access));
    this.#archive ??= found;
    if (found !== null && found.id === this.#archive?.id) return this.#archive;
    this.#safeHead = null;
    const anew = `To begin a new archive there, delete ${this.#note?.path} and restart`;
    const why = found === null ? `it has disappeared; mount its drive. ${anew}` : replacedText;
    throw archiveAway(location, why);
  }

  #recordLag({ events }: ArchiveSubject): void {
    const isLagging = this.#isLate();
    if (isLagging === this.#isLagging || !ruleIn(this.#state).ships) return;
    // A new term begins without lag, but has not caught up before it ships.
    if (!isLagging && this.#state.name !== 'shipping') return;
    this.#isLagging = isLagging;
    const { lagMs, problem } = this.status();
    if (isLagging) events.record('warn', 'archive lagging', problem ?? '', { lagMs });
    else events.record('info', 'archive caught up', 'The archive has caught up.');
  }

  #shipLast(kind: RoundKind): Promise<void> {
    this.#flushes++;
    return this.#runLast(kind).finally(() => this.#flushes--);
  }

  async #runLast(kind: RoundKind): Promise<void> {
    while (this.#running !== null && this.#writer !== null) await this.#running;
    const [subject, writer] = [this.#subject, this.#writer];
    if (subject === null || writer === null) return;
    // A store that has yielded to an idle copy may have been written to since.
    const ships = ruleIn(this.#state).ships || (kind === 'close' && this.#state.name === 'fenced');
    if (!ships || this.#stop.signal.aborted) return;
    if (kind === 'close' && writer.isJobOverdue) await this.#shipLast('flush').then(() => this.job);
    // Another flush may have begun meanwhile.
    while (this.#running !== null) await this.#running;
    this.#run(subject, kind);
    await this.#running;
    await writer.looking;
    if (writer.isBroken) return this.#shipLast(kind);
    if (!writer.hasBase || (kind === 'close' && writer.isJobOverdue)) await this.job;
  }

  async #within<T, Late = undefined>(ms: number, work: Promise<T> | null, late?: () => Late) {
    if (work === null) return undefined;
    return within(this.#deps.timers, ms, work, late).finally(this.#deps.keepAlive());
  }
}

function placeOf(folder: string, options: ArchiveOptions): ArchiveLocation | null {
  if (options.archive === undefined) {
    if (options.restore === 'if-missing') throw invalid('restore is given without archive.');
    if ((options.archiveKeyFile ?? options.archiveRetentionSeconds) === undefined) return null;
    throw invalid('archiveKeyFile or archiveRetentionSeconds is given without archive.');
  }
  const place = archiveLocationOf(options.archive);
  const isNested = (own: string) => isWithin(own, place.location) || isWithin(place.location, own);
  if (place.kind !== 'folder' || ![wholePath(folder), folder].some(isNested)) return place;
  throw invalid(`archive is ${place.location}; give a place apart from the store, ${folder}.`);
}
