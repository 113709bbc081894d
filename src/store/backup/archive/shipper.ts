/**
 * Appends the changes between cuts to one chain. After any failure the writer discards its shipper,
 * and the next shipper continues from the archive's newest moment. The commands after that moment
 * are then archived twice, which does not change any later state.
 */

import {
  type CommandOperation,
  nameOf,
  readCommand,
} from '../../../protocols/transaction/index.ts';
import {
  assert,
  bufferOf,
  eachInParallel,
  must,
  ThemisError,
} from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { putsLarge, type WatchedLogs } from '../../watch/index.ts';
import { type ArchiveObjects, archiveAway } from './archive-objects.ts';
import type { BranchRecord } from './branches.ts';
import type { LackingValues } from './lacking-values.ts';
import { largeAtOnce, referenceOf } from './large-values.ts';
import { type ChecksumPoint, changesData, originPoint } from './log-checksums.ts';
import { ReusedBytes } from './reused-bytes.ts';
import {
  type ArchiveHeader,
  type ArchiveSegment,
  appendSegment,
  type ShardProgress,
  type StateCheck,
} from './segments.ts';
import { commandOf, commandsIn } from './sorted-runs.ts';
import type { StoreChecksums } from './store-checksums.ts';
import { type CutVersions, type HeldCut, ShardLogReader } from './store-cuts.ts';
import { advanced, beginsSpan, type NextMoment, stallStartMs, type Timeline } from './timeline.ts';

export interface ShipperDeps {
  readonly archive: ArchiveObjects;
  readonly logs: WatchedLogs;
  readonly lacking: LackingValues;
  readonly histories: StoreChecksums;
  /** Whether the logs have the writes of the archive. */
  readonly sharesWrites: boolean;
  /** Whether the chain has a base by now. */
  readonly hasBase: () => boolean;
  readonly author: Pick<ArchiveHeader, 'owner' | 'folder' | 'writer' | 'term'>;
  readonly retentionMs: number;
  readonly runs: ArchiveHeader['runs'];
  /** Null if the store has never left the branch `main`. */
  readonly record: BranchRecord | null;
  /** Called for each object that is durable. */
  readonly shipped: (bytes: number) => void;
  /** Called when a full segment has made the moment of this cut durable, during `add`. */
  readonly advanced: (cut: CutVersions) => void;
}

interface ShippedShard {
  readonly reader: ShardLogReader;
  marked: number | null;
}

/**
 * Invariants: a segment has moments of one span only, and every large value of a moment is
 * archived, or noted as lacking, before the moment is marked.
 */
export class Shipper {
  head: ArchiveSegment | null;
  readonly chain: number;
  readonly origin: ArchiveHeader['origin'];
  /** Up to the newest moment, which may not be durable yet; null in a new archive. */
  line: Timeline | null;
  /** The state hash for the header of the next segment. */
  check: StateCheck | null;
  /** Whether the log had a large value. Shipping one needs the snapshot of a cut. */
  hasMetLarge = false;
  readonly #deps: ShipperDeps;
  readonly #shards = new Map<number, ShippedShard>();
  /** Keys whose large value is still to be copied to the archive, with their logged operation. */
  readonly #large = new Map<string, CommandOperation>();
  /** A key of `#large` whose value was overwritten before it could be copied. */
  #lostLarge: string | null = null;
  /** The cut of the newest moment, if this shipper has marked it. */
  #marked: CutVersions | null = null;
  #floor: string | null;
  #unused: ArchiveHeader['unused'];
  #fork: ArchiveHeader['fork'];
  #runs: ArchiveHeader['runs'];
  readonly #commands = new ReusedBytes();
  readonly #sealed = new ReusedBytes();
  #moments: { timeMs: number; end: number }[] = [];

  /** Continues the chain of `head`, or else begins a new one after it. */
  constructor(deps: ShipperDeps, head: ArchiveSegment | null, continues: boolean) {
    const continued = continues ? head?.header : undefined;
    this.#deps = deps;
    this.#runs = deps.runs;
    this.head = head;
    this.chain = continued?.chain ?? (head?.number ?? 0) + 1;
    this.origin = continued?.origin;
    const { span, gaps } = continued ?? {};
    // A new branch continues the times of its parent, so that a step of the clock shows.
    const timeMs = (head?.header ?? deps.record)?.timeMs;
    this.line = timeMs === undefined ? null : { timeMs, ageMs: head?.header.ageMs, span, gaps };
    this.check = continued?.check ?? null;
    this.#unused = continued?.unused;
    this.#fork = head?.header.fork;
    this.#floor = head?.header.floor ?? null;
    for (const { group, marked, history } of continued?.shards ?? []) {
      if (marked !== null) this.#addShard(group, marked, history).marked = marked;
    }
  }

  get isBegun(): boolean {
    return this.#shards.size > 0;
  }

  get hasChanges(): boolean {
    return this.#commands.length > 0;
  }

  /** The first moment of a new chain. It has no commands: only a base gives its state. */
  async begin(cut: CutVersions, isUnused: boolean): Promise<void> {
    const { histories, sharesWrites, record } = this.#deps;
    if (record !== null) {
      const { replaces = {}, inherited, isCopy } = this.#fork ?? record;
      const { rolledBackToMs, points } = record;
      const isUntouched = points !== undefined && !(await histories.hasWritesAfter(points));
      this.#fork = { replaces, inherited, isCopy, rolledBackToMs, isUntouched };
    }
    if (isUnused) this.#unused = 'opening';
    const starts = Array.from(cut.versions, async ([group, version]) => {
      return [group, await histories.startAt(group, version, sharesWrites)] as const;
    });
    for (const [group, start] of await Promise.all(starts)) {
      this.#addShard(group, start.upTo, start).marked = start.upTo;
    }
    await this.#mark(cut);
  }

  /**
   * Adds the changes up to a cut. `held` is a snapshot of this cut or a later one. Returns false if
   * the cut cannot be a moment: the archive is past it, or `held` lacks one of its large values.
   */
  async add(cut: CutVersions, held: HeldCut | null): Promise<boolean> {
    if (cut === this.#marked) return true;
    if (this.#isPast(cut)) return false;
    const steps: { reader: ShardLogReader; version: number }[] = [];
    for (const [group, version] of cut.versions) {
      const { reader } = this.#shards.get(group) ?? (await this.#addSplit(group));
      steps.push({ reader, version });
    }
    // Read one after the other, the shards' round trips would add up to a lag of many seconds.
    // The cuts of those seconds exist only in this process, so its end would leave a gap.
    await eachInParallel(steps, limits.archiveShardsAtOnce, (step) =>
      step.reader.load(step.version),
    );
    for (const { reader, version } of steps) {
      for (let span = await reader.next(version); span !== null;) {
        await this.#append(span.memory, span.mayHaveLarge);
        span = await reader.next(version);
      }
    }
    if (cut.later.length > 0) await this.#append(commandOf(cut.later), true);
    if (this.#large.size > 0 && (held === null || !(await this.#shipLarge(cut, held)))) {
      return false;
    }
    await this.#mark(cut);
    return true;
  }

  /** Writes a segment. Throws THEMIS_ARCHIVE_UNAVAILABLE if another writer has taken its number. */
  async flush(dueMs: number = limits.archiveIdleMs): Promise<ArchiveSegment> {
    const { archive, author, histories, hasBase, retentionMs, shipped } = this.#deps;
    const { head, chain, origin, check } = this;
    const floor = this.#floor;
    const before = head?.header.chain === chain ? head.header.chainBytes : 0;
    // The store may serve once it has recorded its base, so the archive must say so first.
    const isOpen = hasBase() && head?.header.unused !== 'opening';
    if (this.hasChanges) this.#unused = undefined;
    else if (this.#unused !== undefined && hasBase()) this.#unused = 'open';
    const header = {
      ...author,
      ...must(this.line, 'a chain begins with a moment'),
      fork: this.#fork,
      runs: this.#runs,
      fenced: head?.header.fenced ?? [],
      chain,
      origin,
      retentionMs,
      dueMs,
      check,
      floor,
      restored: head?.header.restored,
      moments: this.#moments,
      shards: this.#progress(),
      unused: this.#unused,
      chainBytes: before + this.#commands.length,
    };
    const isStart = head?.header.chain !== chain;
    const recorded = histories.record(head?.number ?? 0, header.shards, {
      isStart,
      hasBase: isOpen,
    });
    const written = await appendSegment(archive, head, header, [this.#commands.bytes], {
      room: this.#sealed,
      notBefore: recorded,
    });
    if (written === null) throw archiveAway(archive.location, 'another writer has added to it');
    this.head = written;
    this.#runs = undefined;
    histories.shipped(written);
    shipped(this.#commands.length);
    this.#commands.clear();
    this.#sealed.clear();
    this.#moments = [];
    return written;
  }

  #progress(): ShardProgress[] {
    const own = Array.from(this.#shards, ([group, { reader, marked }]) => {
      return { group, marked, history: reader.history.point };
    });
    return [...own, ...this.#archived.filter(({ group }) => !this.#shards.has(group))];
  }

  get #archived(): readonly ShardProgress[] {
    return this.head?.header.chain === this.chain ? this.head.header.shards : [];
  }

  #isPast({ versions, takenMs }: CutVersions): boolean {
    if (takenMs < (this.#marked?.takenMs ?? takenMs)) return true;
    return this.#progress().some(
      ({ group, history }) => (versions.get(group) ?? -1) < history.upTo,
    );
  }

  async #mark(cut: CutVersions): Promise<void> {
    assert(this.#large.size === 0, 'a moment has no large value left to ship');
    const { timeMs, takenMs, later } = cut;
    const line = this.line ?? { timeMs: timeMs - 1 };
    const isMeasured = this.#marked !== null && this.#marked.isInherited !== true;
    const elapsedMs = isMeasured ? takenMs - (this.#marked?.takenMs ?? 0) : Infinity;
    const isFirst = beginsSpan(line, { timeMs, elapsedMs });
    if (isFirst) {
      if (this.#moments.length > 0) await this.flush();
      this.check = null;
    }
    const shards = [...this.#shards.values()];
    const isWritten = ({ reader, marked }: ShippedShard): boolean => {
      return reader.history.point.written > (marked ?? -1);
    };
    const hasWrites = later.length > 0 || shards.some(isWritten);
    if (hasWrites) this.#fork &&= { ...this.#fork, isUntouched: false };
    const stallMs = hasWrites && !isFirst ? stallStartMs(line, cut) : null;
    if (stallMs === null) this.#addMoment(line, { timeMs, elapsedMs, hasWrites });
    else {
      const stalledMs = timeMs - stallMs;
      const start = { timeMs: stallMs, elapsedMs: elapsedMs - stalledMs, hasWrites };
      const before = this.#addMoment(line, start);
      this.#addMoment(before, { timeMs, elapsedMs: stalledMs, hasWrites: false });
    }
    for (const shard of shards) shard.marked = shard.reader.version;
    this.#marked = cut;
    this.#floor = cut.floor;
  }

  #addMoment(line: Timeline, next: Omit<NextMoment, 'segment' | 'retentionMs'>): Timeline {
    const segment = (this.head?.number ?? 0) + 1;
    this.line = advanced(line, { ...next, segment, retentionMs: this.#deps.retentionMs });
    this.#moments.push({ timeMs: this.line.timeMs, end: this.#commands.length });
    return this.line;
  }

  #addShard(group: number, after: number, start: ChecksumPoint): ShippedShard {
    const { logs, histories } = this.#deps;
    const reader = new ShardLogReader(logs, group, after, histories.follow(start));
    const shard = { reader, marked: null };
    this.#shards.set(group, shard);
    return shard;
  }

  /**
   * Follows a shard that was split off. Skips the start of its log, which repeats its parent's
   * entries.
   */
  async #addSplit(group: number): Promise<ShippedShard> {
    const origin = await this.#deps.logs.originOf(group);
    if (origin === null) {
      throw new ThemisError('THEMIS_REVISION_COMPACTED', `Shard ${group} has no origin.`);
    }
    const found = this.#archived.find((shard) => shard.group === group);
    return this.#addShard(group, origin, found?.history ?? originPoint(origin));
  }

  /** Leaves out a run of probes, so that an idle store has no changes. */
  async #append(commands: Uint8Array, mayHaveLarge: boolean): Promise<void> {
    if (mayHaveLarge || this.#large.size > 0) this.#trackLarge(commands);
    for (const command of commandsIn(commands)) {
      if (changesData(command)) return this.#push(commands);
    }
  }

  async #push(commands: Uint8Array): Promise<void> {
    if (this.#commands.length >= limits.archiveObjectBytes) {
      await this.flush();
      if (this.#marked !== null) this.#deps.advanced(this.#marked);
    }
    this.#commands.add(commands);
  }

  /** Decodes only commands that may concern a large value. */
  #trackLarge(memory: Uint8Array): void {
    for (const command of commandsIn(memory)) {
      if (this.#large.size === 0 && !putsLarge(command, 0)) continue;
      for (const operation of readCommand(command, 0)) {
        // An expiry may be that of an older value of the key.
        if (operation.type === 'del' && operation.expiresMs !== undefined) continue;
        const name = nameOf(operation.key);
        if (name === this.#lostLarge) this.#lostLarge = null;
        if (operation.type !== 'blob') this.#large.delete(name);
        else this.#large.set(name, copyOfBlob(operation.key, operation));
        this.hasMetLarge ||= operation.type === 'blob';
      }
    }
  }

  /**
   * Copies the pending large values, and appends for each an operation with its archive reference.
   */
  async #shipLarge(cut: CutVersions, held: HeldCut): Promise<boolean> {
    const { archive, lacking } = this.#deps;
    if (this.#lostLarge !== null && held.cut !== cut) return false;
    this.#lostLarge = null;
    const named: CommandOperation[] = [];
    await eachInParallel([...this.#large], largeAtOnce, async ([name, logged]) => {
      let entry = await held.entry(logged.key);
      if (held.cut !== cut && !isSameBlob(entry, logged)) {
        this.#lostLarge = name;
        return;
      }
      if (entry.type === 'blob') {
        const value = referenceOf((this.head?.number ?? 0) + 1, entry.value);
        await lacking.copy(archive, held, { key: entry.key, value });
        entry = { ...entry, value };
      }
      named.push(entry);
      this.#large.delete(name);
    });
    if (named.length > 0) await this.#push(commandOf(named));
    return this.#large.size === 0;
  }
}

/** Copies the bytes, so that the log page can be reused. */
function copyOfBlob(key: Uint8Array, { value }: { readonly value: Uint8Array }): CommandOperation {
  return { type: 'blob', key: Buffer.from(key), value: Buffer.from(value) };
}

function isSameBlob(a: CommandOperation, b: CommandOperation): boolean {
  return a.type === 'blob' && b.type === 'blob' && bufferOf(a.value).equals(b.value);
}
