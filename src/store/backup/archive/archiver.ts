/**
 * Runs the archive of a store or a node. The leader of the metadata shard writes it; the other
 * nodes are on standby and poll its lag. No user write ever waits for the archive.
 */

import { resolve } from 'node:path';
import {
  assert,
  type ErrorCode,
  isThemisError,
  messageOf,
  ThemisError,
} from '../../../runtime/base/index.js';
import {
  type ArchiveLocation,
  archiveLocationOf,
  limits,
  type ThemisOptions,
} from '../../../runtime/config/index.js';
import type { EventRecorder } from '../../../runtime/events/index.js';
import {
  holdProcess,
  type Runtime,
  type TimerHandle,
  wholePath,
  within,
} from '../../../runtime/io/index.js';
import { type Kernel, loadKernel } from '../../../runtime/kernel/index.js';
import type { MetricsArena } from '../../../runtime/telemetry/index.js';
import type { ArchiveStatus, RunningArchive } from '../../contract/index.js';
import { arenaText } from '../../core/index.js';
import { ArchiveMetrics } from './archive-metrics.js';
import {
  type ArchiveAccess,
  ArchiveObjects,
  accessTo,
  archiveAway,
  readSecret,
  replacedText,
} from './archive-objects.js';
import { ArchiveWriter } from './archive-writer.js';
import { type BaseName, listBases } from './bases.js';
import { type ChainBreak, findBreak } from './chain-watch.js';
import { requireOwner } from './ownership.js';
import { readHead } from './segments.js';
import type { ArchivedStore } from './store-cuts.js';

export type ArchiveOptions = Pick<
  ThemisOptions,
  'archive' | 'archiveKeyFile' | 'archiveRetentionSeconds' | 'kernel'
>;

export type ArchiverDeps = Omit<Runtime, 'hold'>;

/** The store or node whose archive it is. */
export interface ArchiveSubject {
  readonly events: EventRecorder;
  readonly store: () => ArchivedStore;
  /** The term in which this node leads the metadata shard; null while it does not lead. */
  readonly term: () => number | null;
}

/** Failures that no retry fixes. They are reported at once. */
const permanentCodes: readonly ErrorCode[] = [
  'THEMIS_ARCHIVE_CORRUPT',
  'THEMIS_ARCHIVE_FENCED',
  'THEMIS_ARCHIVE_FOREIGN',
  'THEMIS_ARCHIVE_KEY',
  'THEMIS_FORMAT_NEWER',
];
/** Standby poll interval, and maximum retry delay, in ticks. */
const [standbyTicks, retryTicksMax] = [5, 3];
/** How long aborted work may take to release the store, in milliseconds. */
const unwindMs = 500;

/** Invariant: at most one round of the writer, or one poll of a standby, runs at a time. */
export class Archiver implements RunningArchive {
  readonly #deps: ArchiverDeps & { readonly kernel: Kernel };
  readonly #access: ArchiveAccess;
  readonly #retentionMs: number;
  readonly #stop: AbortController;
  readonly #metrics = new ArchiveMetrics();
  #subject: ArchiveSubject | null = null;
  #archive: ArchiveObjects | null = null;
  #writer: ArchiveWriter | null = null;
  #timer: TimerHandle | null = null;
  #running: Promise<void> | null = null;
  #waitTicks = 0;
  #failure: { readonly error: unknown; readonly count: number } | null = null;
  #isLagging = false;
  /** Wall time up to which all writes can be restored; null before the first poll or round. */
  #safeMs: number | null = null;
  /** Why the newest writes cannot be restored. A new base clears it. */
  #break: ChainBreak | null = null;
  /** Standby only: the newest chain whose predecessor was checked for gaps. */
  #checkedChain = 0;
  #startedMs: number;
  #known: { archivedMs: number | null; bases: readonly BaseName[] } = {
    archivedMs: null,
    bases: [],
  };

  /**
   * For the store or node in `folder`; null without an archive. Throws THEMIS_CONFIG_INVALID, and
   * THEMIS_ARCHIVE_KEY or _FOREIGN if the archive answers in time.
   */
  static async of(
    folder: string,
    options: ArchiveOptions,
    deps: ArchiverDeps,
  ): Promise<Archiver | null> {
    const place = placeOf(folder, options);
    if (place === null) return null;
    const secret = await readSecret(options.archiveKeyFile);
    const stop = new AbortController();
    const random = deps.random.stream('archive');
    const access = accessTo(place, secret, { timers: deps.timers, random, signal: stop.signal });
    const seconds = options.archiveRetentionSeconds ?? limits.archiveRetentionSeconds;
    const { kernel } = loadKernel({ force: options.kernel });
    const archiver = new Archiver({ ...deps, kernel }, access, seconds * 1_000, stop);
    const found = ArchiveObjects.find(access).catch((error: unknown) => {
      if (isPermanent(error) && !isThemisError(error, 'THEMIS_ARCHIVE_CORRUPT')) throw error;
    });
    await archiver.#within(limits.archiveOpenMs / 2, found);
    return archiver;
  }

  private constructor(
    deps: ArchiverDeps & { readonly kernel: Kernel },
    access: ArchiveAccess,
    retentionMs: number,
    stop: AbortController,
  ) {
    this.#deps = deps;
    this.#access = access;
    this.#retentionMs = retentionMs;
    this.#stop = stop;
    this.#startedMs = deps.clock.wallMs();
  }

  start(subject: ArchiveSubject): void {
    if (this.#stop.signal.aborted) return;
    this.#subject = subject;
    this.#startedMs = this.#deps.clock.wallMs();
    this.#timer = this.#deps.timers.every(limits.archiveCutMs, () => this.#tick(subject));
    this.#tick(subject);
  }

  /** Waits briefly for the first round. Throws if the archive belongs to another store. */
  async whenBegun(): Promise<void> {
    await this.#within(limits.archiveOpenMs / 2, this.#running);
    const error = this.#failure?.error;
    if (isThemisError(error, 'THEMIS_ARCHIVE_FOREIGN')) throw error;
  }

  status(): ArchiveStatus {
    const { location } = this.#access;
    const { archivedMs, bases } = this.#known;
    const error = this.#failure?.error;
    const lagMs = this.#msSince(this.#safeMs ?? this.#startedMs);
    const times = { earliestMs: bases[0]?.timeMs ?? null, baseMs: bases.at(-1)?.timeMs ?? null };
    let problem = this.#writer?.keeper.problem ?? null;
    // One failure may be a leader change. Before any success it may be a wrong location.
    const isRepeated = (this.#failure?.count ?? 0) > 1 || this.#archive === null;
    if (isThemisError(error, 'THEMIS_ARCHIVE_UNAVAILABLE') && isRepeated) problem = error.message;
    if (isPermanent(error)) problem = messageOf(error);
    else if (this.#break !== null) {
      const lost = `The archive ${location} cannot restore its newest moments until it has a new base`;
      const why = error === undefined ? problem : messageOf(error);
      problem = `${lost}: ${this.#break.why}. ${why ?? ''}`.trim();
    } else if (this.#isLate() && this.#subject !== null) {
      const why = error === undefined ? (problem ?? this.#whyLagging()) : messageOf(error);
      const bound = this.#safeMs === null ? 'at least ' : '';
      problem = `The archive lags by ${bound}${Math.floor(lagMs / 1_000)} s. ${why}`;
    }
    problem ??= this.#writer?.keeper.lacking.problem ?? this.#whyAhead();
    return { location, state: this.#state(), lagMs, archivedMs, ...times, problem };
  }

  metricsText(): Promise<string> {
    return arenaText(this.metrics());
  }

  metrics(): MetricsArena {
    const status = this.status();
    // Without a restorable time the lag is infinite, or it would hide the lag of other nodes.
    const lagMs = this.#safeMs === null ? Number.POSITIVE_INFINITY : status.lagMs;
    return this.#metrics.sampled({ ...status, lagMs }, this.#deps.clock.wallMs());
  }

  /** The background job that runs: see BaseKeeper. */
  get job(): Promise<void> | null {
    return this.#writer?.keeper.running ?? null;
  }

  /** Ships the newest writes, for `archiveCloseMs` at most. */
  flush(): Promise<void> {
    return this.#within(limits.archiveCloseMs, this.#shipLast());
  }

  async close(): Promise<void> {
    this.#timer?.cancel();
    await this.flush();
    await this.abort();
  }

  /** Stops without shipping. */
  abort(): Promise<void> {
    this.#timer?.cancel();
    this.#stop.abort();
    return this.#within(unwindMs, Promise.all([this.#running, this.job]));
  }

  #state(): ArchiveStatus['state'] {
    const error = this.#failure?.error;
    if (isThemisError(error, 'THEMIS_ARCHIVE_FENCED')) return 'fenced';
    if (error !== undefined) return 'failing';
    if (this.#writer === null) return this.#subject === null ? 'starting' : 'standby';
    return this.#writer.hasBase ? 'shipping' : 'starting';
  }

  #msSince(wallMs: number): number {
    return Math.max(0, Math.floor(this.#deps.clock.wallMs() - wallMs));
  }

  /**
   * Whether the lag exceeds its limit. Time before the start is excluded: all nodes may have been
   * down.
   */
  #isLate(): boolean {
    return this.#msSince(Math.max(this.#safeMs ?? 0, this.#startedMs)) > limits.archiveLagMsMax;
  }

  /** Archive timestamps are monotonic, so a clock that ran ahead leaves them in the future. */
  #whyAhead(): string | null {
    const aheadMs = (this.#known.archivedMs ?? 0) - this.#deps.clock.wallMs();
    if (aheadMs <= limits.archiveLagMsMax) return null;
    return (
      `The archive's times are ${Math.floor(aheadMs / 1_000)} s ahead of this clock, so --at ` +
      'finds earlier states than it names. Correct the clock; if it is right, wait or begin ' +
      'another archive.'
    );
  }

  #whyLagging(): string {
    if (this.#writer === null) {
      return 'The leader of the metadata shard writes it: see its health, and that it has --archive.';
    }
    return this.#writer.hasBase ? 'It is slow or does not answer.' : 'It has no base yet.';
  }

  #tick(subject: ArchiveSubject): void {
    const term = subject.term();
    if (this.#running === null && term !== (this.#writer?.term ?? null)) {
      this.#writer = term === null ? null : this.#writerFor(subject, term);
      this.#failure = null;
      this.#waitTicks = 0;
    }
    this.#recordLag(subject);
    if (this.#running === null && this.#waitTicks-- <= 0) this.#run(subject, false);
    else if (this.#state() !== 'fenced') this.#writer?.cutAside();
  }

  #run(subject: ArchiveSubject, isLast: boolean): void {
    assert(this.#running === null, 'one round runs at a time');
    const writer = this.#writer;
    const work = writer === null ? this.#poll(subject) : this.#write(writer, isLast);
    this.#running = work.then(
      () => this.#ended(subject, null),
      (error: unknown) => this.#ended(subject, { error, count: (this.#failure?.count ?? 0) + 1 }),
    );
  }

  #ended(
    { events, term }: ArchiveSubject,
    failure: { error: unknown; count: number } | null,
  ): void {
    this.#running = null;
    // Ignore the result of a deposed leader: its write fails on the next leader's segment.
    if (this.#stop.signal.aborted || term() !== (this.#writer?.term ?? null)) return;
    const wasFenced = this.#state() === 'fenced';
    this.#failure = failure;
    const retryTicks = Math.min(retryTicksMax, failure?.count ?? 1);
    const onlyPolls = this.#writer === null || this.#state() === 'fenced';
    this.#waitTicks = (onlyPolls ? standbyTicks : retryTicks) - 1;
    if (failure === null || wasFenced) return;
    this.#metrics.failures.inc();
    const message = messageOf(failure.error);
    if (this.#state() === 'fenced') events.record('error', 'archive fenced', message);
    else if (failure.count === 2) events.record('warn', 'archive failing', message);
  }

  async #write(writer: ArchiveWriter, isLast: boolean): Promise<void> {
    const timeMs = await writer.round(isLast);
    const noted = (): void => {
      if (writer !== this.#writer || !writer.hasBase) return;
      this.#break = null;
      this.#safeMs = Math.max(this.#safeMs ?? 0, timeMs);
      this.#known = { archivedMs: writer.head?.header.timeMs ?? null, bases: writer.keeper.bases };
    };
    if (writer.hasBase) noted();
    else void writer.keeper.running?.then(noted);
  }

  async #poll({ store }: ArchiveSubject): Promise<void> {
    const archive = await ArchiveObjects.find(this.#access);
    const head = archive === null ? null : await readHead(archive);
    if (archive === null || head === null) return;
    requireOwner(archive.location, head, store().watches.storeId ?? '');
    this.#archive ??= archive;
    const bases = await listBases(archive);
    const [base, { chain }] = [bases.at(-1), head.header];
    if ((base?.segment ?? 0) < chain) return this.#checkBefore(archive, base, chain);
    this.#break = null;
    this.#known = { archivedMs: head.header.timeMs, bases };
    this.#safeMs = Math.max(this.#safeMs ?? 0, head.header.timeMs);
  }

  /**
   * Checks the chain before `chain` for gaps, since a gap may be why the writer began a new one.
   */
  async #checkBefore(archive: ArchiveObjects, base: BaseName | undefined, chain: number) {
    if (this.#safeMs === null || this.#checkedChain === chain) return;
    const { found } =
      base === undefined
        ? { found: { why: 'its bases are missing', wholeMs: null } }
        : await findBreak(archive, base, chain - 1);
    this.#checkedChain = chain;
    if (found !== null) this.#broken(found);
  }

  #broken(found: ChainBreak): void {
    this.#break = found;
    this.#safeMs = found.wholeMs;
    this.#known = { ...this.#known, archivedMs: found.wholeMs };
  }

  #writerFor(subject: ArchiveSubject, term: number): ArchiveWriter {
    const { store, events } = subject;
    let isTested = false;
    return new ArchiveWriter({
      clock: this.#deps.clock,
      kernel: this.#deps.kernel,
      events,
      store: store(),
      term,
      leads: () => subject.term() === term,
      signal: this.#stop.signal,
      retentionMs: this.#retentionMs,
      shipped: (bytes) => this.#metrics.shippedBytes.add(bytes),
      broken: (found) => this.#broken(found),
      gap: (why) => {
        this.#metrics.gaps.inc();
        events.record('warn', 'archive gap', `The archive continues from a new base: ${why}.`);
      },
      open: async () => {
        const archive = await this.#open();
        if (!isTested) await archive.requireConditionalWrites();
        isTested = true;
        return archive;
      },
    });
  }

  /**
   * Creates the archive on first use only. If it disappears later, its drive may just be unmounted.
   */
  async #open(): Promise<ArchiveObjects> {
    if (this.#archive === null) {
      this.#archive = await ArchiveObjects.findOrCreate(this.#access);
      return this.#archive;
    }
    const found = await ArchiveObjects.find(this.#access);
    if (found?.id === this.#archive.id) return this.#archive;
    const why = found === null ? 'it has disappeared; a restart begins a new one' : replacedText;
    throw archiveAway(this.#access.location, why);
  }

  #recordLag({ events }: ArchiveSubject): void {
    const { lagMs, problem, state } = this.status();
    const isLagging = this.#isLate();
    if (isLagging === this.#isLagging || state === 'fenced') return;
    this.#isLagging = isLagging;
    if (isLagging) events.record('warn', 'archive lagging', problem ?? '', { lagMs });
    else events.record('info', 'archive caught up', 'The archive has caught up.');
  }

  async #shipLast(): Promise<void> {
    while (this.#running !== null && this.#writer !== null) await this.#running;
    const [subject, writer] = [this.#subject, this.#writer];
    if (subject === null || writer === null) return;
    if (isPermanent(this.#failure?.error) || this.#stop.signal.aborted) return;
    this.#run(subject, true);
    await this.#running;
    await writer.looking;
    if (writer.isBroken) return this.#shipLast();
    if (!writer.hasBase) await writer.keeper.running;
  }

  async #within(ms: number, work: Promise<unknown> | null): Promise<void> {
    if (work !== null) await within(this.#deps.timers, ms, work).finally(holdProcess());
  }
}

function isPermanent(error: unknown): boolean {
  return isThemisError(error) && permanentCodes.includes(error.code);
}

function placeOf(folder: string, options: ArchiveOptions): ArchiveLocation | null {
  const invalid = (message: string) => new ThemisError('THEMIS_CONFIG_INVALID', message);
  if (options.archive === undefined) {
    if ((options.archiveKeyFile ?? options.archiveRetentionSeconds) === undefined) return null;
    throw invalid('archiveKeyFile or archiveRetentionSeconds is given without archive.');
  }
  const place = archiveLocationOf(options.archive);
  const [own, other] = [`${wholePath(folder)}/`, `${place.location}/`];
  const isNested = [own, `${resolve(folder)}/`].some(
    (one) => one.startsWith(other) || other.startsWith(one),
  );
  if (!isNested) return place;
  throw invalid(`archive is ${place.location}; give a place apart from the store, ${folder}.`);
}
