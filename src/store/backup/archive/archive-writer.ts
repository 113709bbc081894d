/** Writes a store's archive. A writer lives for one `open`, or one term of the metadata leader. */

import { randomUUID } from 'node:crypto';
import { harmless, isThemisError, must } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { Kernel } from '../../../runtime/kernel/index.ts';
import {
  floorOf,
  floorSetMs,
  unlessDamaged,
  versionFloorKey,
} from '../../../storage/state/index.ts';
import { newestRuns } from '../lineage.ts';
import { type ArchiveObjects, archiveAway, archiveCorrupt, mainBranch } from './archive-objects.ts';
import { BaseKeeper } from './base-keeper.ts';
import { listBases } from './bases.ts';
import { type BranchRecord, childName, readBranchRecord, recordBranch } from './branches.ts';
import { CutQueue } from './cut-queue.ts';
import { type ChainBreak, ChainWatch } from './holes.ts';
import type { JobDeps } from './lacking-values.ts';
import { fenced, isAbandoned, requireOwner } from './ownership.ts';
import { RunningCuts } from './running-cuts.ts';
import {
  type ArchiveHeader,
  type ArchiveSegment,
  type BaseName,
  floorIn,
  readHead,
  segmentName,
} from './segments.ts';
import { Shipper } from './shipper.ts';
import { isBlank, type Standing, StoreChecksums } from './store-checksums.ts';
import { type ArchivedStore, type CutVersions, type HeldCut, logsOf } from './store-cuts.ts';
import { gapsSince, type TimeSpan } from './timeline.ts';
import { WaitingCuts } from './waiting-cuts.ts';
import { OwnProgress } from './writer-progress.ts';

export interface ArchiveWriterDeps extends JobDeps {
  readonly store: ArchivedStore;
  readonly folder: string;
  readonly kernel: Kernel;
  readonly term: number;
  /** Whether this process still leads in that term. */
  readonly leads: () => boolean;
  /** Null leaves the archive's retention as it is. */
  readonly retentionMs: number | null;
  /** With `restore: 'if-missing'`: a store that a restore has replaced begins no branch. */
  readonly isReplaceable: boolean;
  /** Whether the folder is known to be a copy, or moved. That ends with `attached`. */
  readonly isCopied: () => boolean;
  readonly open: () => Promise<ArchiveObjects>;
  /** Called once the archive has proved to be this store's, before the writer adds to it. */
  readonly attached: () => Promise<void>;
  /** Called, with the reason, when the archive has missed changes. */
  readonly gap: (why: string) => void;
  /** Called when the archive has every change, but no moment in these times. */
  readonly skipped: (times: TimeSpan) => void;
  /** Called after each cut, which proves that no restore is filling the store. */
  readonly cutTaken: () => void;
  /** Called within a long round, with the monotonic time of a cut that has become durable. */
  readonly advanced: (cutMs: number) => void;
  /** Called when data that was shipped turns out to be missing from the archive. */
  readonly broken: (found: ChainBreak) => void;
}

/**
 *   tick     takes a cut; may end without a segment
 *   backlog  the same, but needs no new cut if it can ship the queued cuts
 *   flush    takes a cut, and writes a segment
 *   close    the same; the writer adds no more afterwards
 */
export type RoundKind = 'tick' | 'backlog' | 'flush' | 'close';

interface ArchiveLink {
  readonly archive: ArchiveObjects;
  readonly shipper: Shipper;
  /**
   * When `shipper.head` was last seen to be the newest segment. Once retention has removed a
   * segment, its number is free again and no longer fences this writer.
   */
  seenMs: number;
  /** A check of the chain has failed, so the next round attaches again. */
  isDoubted?: boolean;
}

/** The branch that a store leaves, and how the store compares with it. */
interface ParentBranch {
  readonly archive: ArchiveObjects;
  readonly head: ArchiveSegment;
  readonly standing: Standing | 'diverges';
}

/** Most ids in `#followed`. */
const followedMax = 16;
const endIsLost = 'the newest segments of its log are missing';

/**
 * Invariants:
 * - The caller runs one round at a time.
 * - `#queue` is in the order in which the cuts were taken.
 * - Any failure drops `#link`, so the next round starts from the archive's real head.
 */
export class ArchiveWriter {
  keeper: BaseKeeper;
  readonly cuts: RunningCuts;
  readonly progress: OwnProgress;
  readonly term: number;
  /** The check for missing objects, which runs concurrently with the rounds. */
  looking: Promise<void> | null = null;
  histories: StoreChecksums | null = null;
  #branch = mainBranch;
  #watch: ChainWatch;
  readonly #deps: ArchiveWriterDeps;
  readonly #id = randomUUID();
  /** Of idle cuts only the last stays. */
  readonly #queue = new CutQueue();
  readonly #waiting: WaitingCuts;
  #link: ArchiveLink | null = null;
  /** A job of the first or last round. Unless `close` waits for it, short processes finish none. */
  #overdueJob: Promise<void> | null | undefined;
  /** Whether a gap was reported since this writer's last segment. */
  #isLossReported = false;
  /** The head up to which skipped times are reported, by this writer or an earlier one. */
  #reported: ArchiveHeader | undefined;
  /** A former owner takes no abandoned archive back, or two empty stores would take turns. */
  #hasWritten = false;
  /** A chain that the store's logs cannot continue, or that has lost an object. */
  #brokenChain: number | null = null;
  /** The ids of other writers whose segments this writer has appended to. */
  #followed: string[] = [];
  /** The writer of the segment before this writer's first. */
  #predecessor: string | undefined;
  /** The newest segment of a copy that this writer yields to, and when it was first seen. */
  #awaited: { readonly number: number; readonly sinceMs: number } | null = null;
  /** The monotonic times of the last cut, and of the last one with changes. */
  #cutMs: number;
  #changedMs: number;
  #isClosed = false;
  /**
   * Whether a round holds its snapshot. That slows writes, so it starts with the first large value.
   */
  #keepsSnapshot = false;

  constructor(deps: ArchiveWriterDeps) {
    this.#deps = deps;
    this.term = deps.term;
    this.keeper = new BaseKeeper(deps);
    const taken = (cut: CutVersions): void => {
      this.#queue.add(cut);
      deps.cutTaken();
    };
    this.cuts = new RunningCuts({ store: deps.store, clock: deps.clock, taken });
    this.progress = new OwnProgress(deps.clock);
    this.#watch = new ChainWatch(deps.clock);
    this.#waiting = new WaitingCuts(() => logsOf(deps.store), deps.clock);
    this.#cutMs = this.#changedMs = deps.clock.monotonicMs();
  }

  get head(): ArchiveSegment | null {
    return this.#link?.shipper.head ?? null;
  }

  /** Whether the current chain has a base, without which it cannot be restored. */
  get hasBase(): boolean {
    return (
      this.#link !== null && !this.isBroken && this.keeper.routeTo(this.#link.shipper) !== null
    );
  }

  get isJobOverdue(): boolean {
    return this.keeper.running !== null && this.keeper.running === this.#overdueJob;
  }

  /** Whether its next round begins a new chain. */
  get isBroken(): boolean {
    return this.#link?.shipper.chain === this.#brokenChain;
  }

  /**
   * Queues a cut for a later round, so that each second stays restorable while the archive is slow.
   */
  cutAside(): void {
    if (!this.cuts.mayBegin || this.#link?.shipper.isBegun === false) return;
    this.cuts.begin().then((held) => {
      if (held === null) return;
      // Without a link the archive fails, and snapshots would hold on to replaced values for long.
      const hasLarge =
        this.#link !== null && (this.#keepsSnapshot || this.#link.shipper.hasMetLarge);
      if (hasLarge && !this.#isClosed) {
        this.#queue.keepSnapshot(held);
      }
      held.release();
    }, harmless('the next round reports why there is no cut'));
  }

  /** Whether cuts were queued during the last round. */
  get hasBacklog(): boolean {
    return this.#backlog.length > 0;
  }

  get #backlog(): CutVersions[] {
    return this.#queue.cuts.filter(({ takenMs }) => takenMs > this.#cutMs);
  }

  close(): void {
    this.#isClosed = true;
    this.#queue.releaseSnapshots();
  }

  /** Takes a last cut, and leaves all unshipped cuts to the next writer. */
  async handOver(): Promise<void> {
    await this.#inherit();
    (await this.cuts.next()).release();
    await this.#waiting.store(this.#queue.cuts);
  }

  async #inherit(): Promise<void> {
    this.#queue.inherit(await this.#waiting.take(), this.#deps.clock.monotonicMs());
  }

  /** Ships everything up to a cut, and returns its monotonic time. */
  async round(kind: RoundKind): Promise<number> {
    const beganMs = this.#deps.clock.monotonicMs();
    try {
      if (this.#link !== null && !(await this.#isCurrent(this.#link, kind))) this.#link = null;
      this.#link ??= await this.#attach();
      this.#reportSkipped();
      await this.#ship(this.#link, kind).finally(() => this.#reportSkipped());
      await this.#waiting.shippedUpTo(this.head?.header.timeMs ?? 0);
      if (kind === 'close') await this.looking;
      this.#checkIfDue(this.#link, kind);
      if (kind === 'close') await this.#finishCheck(this.#link);
      if (kind === 'tick') this.progress.roundTook(this.#deps.clock.monotonicMs() - beganMs);
      return this.#cutMs;
    } catch (error) {
      const chain = this.#link?.shipper.chain ?? null;
      this.#link = null;
      this.#queue.releaseSnapshots();
      if (!isThemisError(error, 'THEMIS_REVISION_COMPACTED') || chain === this.#brokenChain) {
        throw error;
      }
      this.#brokenChain = chain;
      this.#deps.gap(
        'the log was truncated before it was shipped (snapshotLogBytes, or a full disk)',
      );
      return this.round(kind);
    }
  }

  /** Reads the gaps from durable headers, as `themis archive status` does. */
  #reportSkipped(): void {
    const before = this.#reported;
    const header = this.head?.header;
    this.#reported = header;
    if (before === undefined || before.chain !== header?.chain) return;
    for (const times of gapsSince(before, header)) this.#deps.skipped(times);
  }

  /** No later round follows up on a failed check, so this one throws if the archive is gone. */
  async #finishCheck(link: ArchiveLink): Promise<void> {
    await this.looking;
    if (link.isDoubted === true) await this.#deps.open();
  }

  /** Always at the close: afterwards, the folder that could fill a hole may be gone. */
  #checkIfDue(link: ArchiveLink, kind: RoundKind): void {
    const { head, chain } = link.shipper;
    const route = this.hasBase ? this.keeper.routeTo(link.shipper) : null;
    if (this.looking !== null || !head || !route) return;
    if (kind !== 'close' && !this.#watch.isDue(route, head)) return;
    const ended = (found: ChainBreak | null): void => {
      this.looking = null;
      // If there is a newer base, retention may have removed the missing object.
      if (found === null || this.keeper.routeTo(link.shipper)?.base.segment !== route.base.segment)
        return;
      if (this.#deps.leads()) this.#break(chain, found);
    };
    this.looking = this.#watch.look(link.archive, route, head).then(ended, () => {
      this.looking = null;
      // The next round attaches again, and reports the failure if it persists.
      link.isDoubted = true;
    });
  }

  #break(chain: number, found: ChainBreak): void {
    if (chain === this.#brokenChain) return;
    this.#brokenChain = chain;
    this.keeper.hurry();
    this.#deps.broken(found);
    this.#deps.gap(found.why);
  }

  async #isCurrent(link: ArchiveLink, kind: RoundKind): Promise<boolean> {
    if (this.isBroken || link.isDoubted === true) return false;
    const nowMs = this.#deps.clock.monotonicMs();
    const { head } = link.shipper;
    const isRecent = kind !== 'close' && nowMs - link.seenMs < limits.archiveLookMs;
    if (head === null || isRecent) return true;
    link.seenMs = nowMs;
    const has = (number: number) => link.archive.store.has(segmentName(number));
    return (await has(head.number)) && !(await has(head.number + 1));
  }

  async #attach(): Promise<ArchiveLink> {
    const { store, kernel, term, open, clock, shipped } = this.#deps;
    const logs = logsOf(store);
    const owner = must(logs.storeId, 'a store in this process has an id');
    const main = await open();
    const record = await readBranchRecord(logs, main);
    const archive = main.branch(record?.branch ?? mainBranch);
    if (archive.name !== this.#branch) await this.#enter(archive.name);
    const job = this.keeper.running;
    const bases = await listBases(archive);
    this.histories ??= new StoreChecksums(logs, kernel, archive.id, term);
    const { histories } = this;
    await Promise.all([histories.load(), this.#inherit()]);
    let head = await readHead(archive);
    const base = bases.at(-1);
    const isEndLost = base !== undefined && base.segment > (head?.number ?? 0);
    const mayTake = !this.#hasWritten && !isEndLost;
    const owned =
      head !== null && mayTake && isAbandoned(head, owner, clock.wallMs()) ? null : head;
    if (record === null && !histories.hadBase) await requireOwner(archive, owned, owner);
    const standing = owned === null ? 'lacks' : await this.#standing(archive, owned, histories);
    const isCopied = owned !== null && !this.#hasWritten && this.#deps.isCopied();
    if (standing === 'diverges' || (isCopied && !(await isBlank(store)))) {
      const parent = { archive, head: must(owned, 'it was compared'), standing };
      await this.#branchOff(parent, histories, record);
      return this.#attach();
    }
    await this.#deps.attached();
    const author = { owner, folder: this.#deps.folder, writer: this.#id, term };
    // A job that was running may have ended with a base that the list lacks.
    if (job === null) await this.keeper.load(archive, bases, head);
    if (isEndLost) {
      if (head === null && !histories.isKnown) throw archiveCorrupt(archive.location, endIsLost);
      head = standInFor(base, head, author);
      this.#break(head.header.chain, { why: endIsLost, wholeMs: null });
    } else this.#reportLosses(head, standing, histories);
    const last = head?.header;
    const continues = standing === 'continues' && last?.chain !== this.#brokenChain;
    const sharesWrites = standing !== 'lacks';
    this.#queue.keep(({ timeMs }) => continues && timeMs > (last?.timeMs ?? 0));
    const { lacking } = this.keeper;
    const retentionMs = this.#deps.retentionMs ?? retentionIn(last ?? record, bases);
    const deps = { archive, logs, lacking, histories, sharesWrites, author, retentionMs, shipped };
    const advanced = (cut: CutVersions): void => {
      this.#dequeueUpTo(cut, true);
      this.#deps.advanced(cut.takenMs);
    };
    const runs = newestRuns(await unlessDamaged(Promise.resolve(store.watches.runRecords?.({}))));
    const shipper = new Shipper(
      { ...deps, record, runs, advanced, hasBase: () => this.hasBase },
      head,
      continues,
    );
    if (retentionMs < (last?.retentionMs ?? 0)) {
      const [from, to] = [last?.retentionMs ?? 0, retentionMs].map((ms) => Math.ceil(ms / 1_000));
      const message = `archiveRetentionSeconds shortens the retention from ${from} s to ${to} s.`;
      this.#deps.events.record('warn', 'archive retention shortened', message);
    }
    // An archive that has lost its newest segments reuses chain numbers.
    if (shipper.chain === this.#brokenChain) this.#brokenChain = null;
    return { archive, shipper, seenMs: clock.monotonicMs() };
  }

  /**
   * Reports the losses that need no new chain: later rounds ship the log again, or write the base.
   */
  #reportLosses(head: ArchiveSegment | null, standing: Standing, histories: StoreChecksums): void {
    const { keeper } = this;
    const hasBase = head !== null && keeper.routeTo(head.header) !== null;
    const isCut = histories.isPast(head?.number ?? 0);
    const continues = standing === 'continues' && head?.header.chain !== this.#brokenChain;
    const lacksBase = continues && !hasBase && keeper.running === null && keeper.problem === null;
    if (!isCut && !lacksBase) return;
    const why = isCut ? endIsLost : 'its log has no base';
    this.#deps.broken({ why, wholeMs: hasBase ? head.header.timeMs : null });
    if (this.#isLossReported || !(lacksBase || head === null)) return;
    this.#isLossReported = true;
    this.#deps.gap(why);
  }

  /**
   * Compares the store with the head of its branch. `diverges`: the branch has the history of
   * another store or copy, which must not be replaced. Throws THEMIS_ARCHIVE_FENCED.
   */
  async #standing(
    archive: ArchiveObjects,
    head: ArchiveSegment,
    histories: StoreChecksums,
  ): Promise<Standing | 'diverges'> {
    const { store, term, leads, gap, isReplaceable } = this.#deps;
    const last = head.header;
    if (last.fenced.includes(logsOf(store).storeId ?? '')) {
      if (!isReplaceable) return 'diverges';
      const advice = 'Stop this store, or start it without restore to archive it in a branch';
      throw fenced(archive, `was restored into the store ${last.owner}. ${advice}`);
    }
    if (last.shards.length === 0) return 'lacks';
    const isOwn = last.writer === this.#id;
    if (isOwn && last.chain === this.#brokenChain) return 'lacks';
    const standing = await histories.standingAt(head);
    // A higher term alone proves nothing: a copy counts its own elections.
    if (last.term > term && !leads()) {
      throw archiveAway(archive.location, 'the next leader writes to it');
    }
    if (standing === 'continues') return standing;
    if (standing === 'lacks' && !isOwn) return 'diverges';
    if (standing === 'equal' && !isOwn && this.#yieldsTo(head)) {
      const advice = 'Stop one of the two. This store archives again from its next write on';
      throw fenced(archive, `is written by a running copy with the same writes. ${advice}`);
    }
    if (last.chain !== this.#brokenChain) {
      const lost = 'the store has lost writes that the archive has';
      gap(standing === 'lacks' ? lost : 'the log of this store does not continue its last entries');
    }
    this.#brokenChain = last.chain;
    return standing;
  }

  /** Records a new branch in the store. */
  async #branchOff(
    { archive: parent, head, standing }: ParentBranch,
    histories: StoreChecksums,
    record: BranchRecord | null,
  ): Promise<void> {
    const { store, events } = this.#deps;
    const logs = logsOf(store);
    if (await isBlank(store)) throw fenced(parent, 'has writes that this empty store lacks');
    // Only a recovery that accepts a loss raises the version floor of a store. If the branch has
    // grown since, the recovery was that of a copy.
    const floor = await store.get(versionFloorKey);
    const isRecovered =
      floorOf(floor) > floorIn(head.header) && head.header.timeMs <= floorSetMs(floor);
    // A copy with every write may be the moved store. The parent's next segment disproves that.
    const isCopy = !isRecovered && standing !== 'diverges';
    const replaces = isRecovered || isCopy ? { [parent.name]: head.fingerprint } : undefined;
    // A store that a later writer has displaced is not the copy, even if it has written nothing.
    const isElder = this.#hasWritten && head.header.writer !== this.#predecessor;
    const points = isElder
      ? undefined
      : ((await histories.shippedPoints(parent)) ?? record?.points);
    const { timeMs, retentionMs, fork } = head.header;
    const origin = { replaces, inherited: { ...fork?.inherited, ...fork?.replaces }, isCopy };
    const branch = childName(parent, logs, head);
    await recordBranch(logs, parent, { branch, ...origin, points, timeMs, retentionMs });
    const message =
      `The archive ${parent.location} has a history that this store does not continue, as after ` +
      `a copy, a move or a rollback. The store archives in the new branch ${branch}.`;
    events.record('warn', 'archive branched', message, { branch });
  }

  /** Drops all state of the former branch. */
  async #enter(branch: string): Promise<void> {
    await Promise.all([this.keeper.running, this.looking]);
    this.#branch = branch;
    this.keeper = new BaseKeeper(this.#deps);
    this.#watch = new ChainWatch(this.#deps.clock);
    this.histories = this.#brokenChain = null;
    this.#reported = this.#overdueJob = undefined;
  }

  /**
   * Whether to yield to the head's writer. Two idle copies of a store would otherwise take the
   * archive from each other forever, so the copy that took it back keeps it until it falls silent.
   */
  #yieldsTo({ number, header }: ArchiveSegment): boolean {
    if (!this.#followed.includes(header.writer)) return false;
    const nowMs = this.#deps.clock.monotonicMs();
    if (this.#awaited?.number !== number) this.#awaited = { number, sinceMs: nowMs };
    const { dueMs = limits.archiveIdleMs } = header;
    return nowMs - this.#awaited.sinceMs < dueMs + limits.archiveSilenceMs;
  }

  async #ship(link: ArchiveLink, kind: RoundKind): Promise<void> {
    const { archive, shipper } = link;
    const { keeper } = this;
    const due = keeper.due(shipper.isBegun ? shipper.head : null, this.#changedMs < this.#cutMs);
    const isOwed = !this.hasBase || (kind === 'close' && due === 'expiry');
    const job = isRoutine(kind) || isOwed ? due : null;
    if (kind === 'backlog' && job === null && (await this.#shipBacklog(shipper))) return;
    const held = await this.cuts.next();
    const { cut } = held;
    const kept = job !== null || this.#keepsSnapshot || this.#queue.cuts.length > 2 ? held : null;
    if (kept === null) held.release();
    try {
      const isMoment = await this.#add(shipper, cut, kept);
      this.#keepsSnapshot ||= shipper.hasMetLarge;
      if (!isMoment && kept === null && this.#keepsSnapshot) return await this.#ship(link, kind);
      if (!isMoment) throw archiveAway(archive.location, 'it is ahead of this node');
      const written = await this.#endAt(shipper, cut, kind, job !== null);
      if (job !== null && written !== null) keeper.begin(job, archive, held.share(), written);
      if (this.#overdueJob === undefined || (isOwed && job !== null))
        this.#overdueJob = keeper.running;
    } finally {
      kept?.release();
    }
  }

  /** Returns false if that needs a new cut, whose snapshot may have the missing large values. */
  async #shipBacklog(shipper: Shipper): Promise<boolean> {
    const cuts = this.#backlog;
    const last = cuts.at(-1);
    if (last === undefined || !shipper.isBegun) return false;
    for (const cut of cuts) if (!(await this.#addQueued(shipper, cut, null))) return false;
    await this.#endAt(shipper, last, 'backlog', false);
    return true;
  }

  /** Ends a round whose newest moment is `cut`. Returns the segment, if one was due. */
  async #endAt(shipper: Shipper, cut: CutVersions, kind: RoundKind, isForced: boolean) {
    this.#cutMs = cut.takenMs;
    if (shipper.hasChanges) this.#changedMs = cut.takenMs;
    const written = await this.#flushIfDue(shipper, kind, isForced);
    this.#dequeueUpTo(cut, written !== null);
    return written;
  }

  #dequeueUpTo(last: CutVersions, isDurable: boolean): void {
    const end = this.#queue.cuts.indexOf(last) + (isDurable ? 1 : 0);
    // The queue may have dropped `last` meanwhile.
    this.#queue.keep(({ takenMs }, at) => at >= end && takenMs >= last.takenMs);
    this.progress.shippedMs = last.takenMs;
  }

  async #addQueued(shipper: Shipper, cut: CutVersions, later: HeldCut | null): Promise<boolean> {
    const own = this.#queue.takeSnapshot(cut);
    try {
      return await shipper.add(cut, own ?? later);
    } finally {
      own?.release();
    }
  }

  /** Ships the queued cuts and `cut`. Returns whether `cut` became a restorable moment. */
  async #add(shipper: Shipper, cut: CutVersions, held: HeldCut | null): Promise<boolean> {
    if (!shipper.isBegun) {
      const isNew = shipper.head === null || shipper.head.header.unused !== undefined;
      await shipper.begin(cut, isNew && (await isBlank(this.#deps.store)));
      return true;
    }
    const { cuts } = this.#queue;
    for (const earlier of cuts.slice(0, Math.max(0, cuts.indexOf(cut)))) {
      await this.#addQueued(shipper, earlier, held);
    }
    return shipper.add(cut, held);
  }

  /** The segments of an idle store are a quarter of its idle time apart, within bounds. */
  async #flushIfDue(shipper: Shipper, kind: RoundKind, isForced: boolean) {
    const { archiveIdleMs, archiveIdleMsMax } = limits;
    const { chain, line } = shipper;
    const last = shipper.head?.header;
    const idleMs = this.#cutMs - this.#changedMs;
    const dueMs = Math.max(archiveIdleMs, Math.min(Math.round(idleMs / 4), archiveIdleMsMax));
    shipper.check = this.keeper.checkOf(line?.span?.segment ?? chain) ?? shipper.check;
    const isOwn = last?.writer === this.#id && last.chain === chain && last.moments.length > 0;
    const isSame = isOwn && last.check === shipper.check && last.span === line?.span;
    const isRecent = isSame && (line?.timeMs ?? 0) - last.timeMs < Math.min(dueMs, last.dueMs ?? 0);
    const isDue = isForced || shipper.hasChanges || (last?.unused === 'opening' && this.hasBase);
    if (isRoutine(kind) && !isDue && isRecent) return null;
    const written = await shipper.flush(kind === 'close' ? 0 : dueMs);
    if (last !== undefined && last.writer !== this.#id && !this.#followed.includes(last.writer)) {
      this.#followed = [...this.#followed, last.writer].slice(-followedMax);
    }
    if (!this.#hasWritten) this.#predecessor = last?.writer;
    this.#isLossReported = false;
    this.#hasWritten = true;
    return written;
  }
}

function isRoutine(kind: RoundKind): boolean {
  return kind === 'tick' || kind === 'backlog';
}

/** Without a recorded retention: the writer removes the first base once the second is past it. */
function retentionIn(last: Partial<ArchiveHeader> | null, bases: readonly BaseName[]): number {
  const keptMs = (last?.timeMs ?? 0) - (bases[1]?.timeMs ?? Infinity);
  return last?.retentionMs ?? Math.max(limits.archiveRetentionSeconds * 1_000, keptMs);
}

/** A placeholder for the lost segment of a base, so that its number is not reused. */
function standInFor(
  { segment, timeMs }: BaseName,
  head: ArchiveSegment | null,
  author: Pick<ArchiveHeader, 'owner' | 'writer' | 'term'>,
): ArchiveSegment {
  const header = {
    fenced: [],
    floor: null,
    previous: '',
    ...head?.header,
    ...author,
    chain: segment,
    timeMs,
    chainBytes: 0,
    moments: [],
    shards: [],
    check: null,
    unused: undefined,
  };
  return { number: segment, header, fingerprint: '' };
}
