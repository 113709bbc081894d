/**
 * Moves half of a shard's slots to a new one while clients keep writing. The directory stores the
 * progress, so that the next leader of the metadata shard can finish the move.
 *
 *   copying    the mover copies the entries. After each page it replays the changes from the log,
 *              in order, so it needs no long history. It goes on with those until few remain
 *   closing    the former owner refuses all calls, and the rest of its log is copied. The new owner
 *              then refuses writes of earlier movers, and the slot map gets its next version
 *   clearing   the former owner deletes its copies
 *
 * Each page is a step of background work. The replay never rests, since it must keep up with the
 * writers, and neither does the closing, for which calls wait.
 *
 * Invariant: pages and changes are written in the order in which they were read. So no page
 * overwrites a change that is newer than the page.
 */
import {
  type ClusterDirectory,
  generationOf,
  groupOf,
  type SlotMap,
  type SlotMove,
  shardNumber,
  slotOf,
} from '../../../protocols/metadata/index.ts';
import {
  commandOperationBytes,
  nameOf,
  readCommand,
} from '../../../protocols/transaction/index.ts';
import type { BackgroundPass, BackgroundScheduler } from '../../../runtime/background/index.ts';
import {
  breakAt,
  compareBytes,
  harmless,
  isThemisError,
  must,
  probe,
  ThemisError,
} from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { EventRecorder } from '../../../runtime/events/index.ts';
import type { Kernel } from '../../../runtime/kernel/index.ts';
import {
  BlobReference,
  lapsedCount,
  Runs,
  runsKey,
  type StoreEntry,
  staysWithShard,
  versionFloorKey,
} from '../../../storage/state/index.ts';
import type { SlotMoves, SlotPage, SplitReport } from '../../../store/contract/index.ts';
import type { WriteOperation } from '../../../store/writes/index.ts';
import { SessionWriter, type ShardLeader } from '../../router/index.ts';

export interface SlotMoverDeps {
  readonly kernel: Kernel;
  /** The directory at the current metadata leader. */
  readonly directory: () => Promise<ClusterDirectory>;
  /** Also works for the new shard, which the slot map does not name yet. */
  readonly leaderOf: (shard: number) => ShardLeader;
  readonly background: BackgroundScheduler;
  /** Absent where nobody reads events, as in the recovery of stopped nodes. */
  readonly events?: EventRecorder;
}

/** Maximum catch-up rounds over the log before the shard closes. */
const roundsMax = 20;
/** The shard closes after a round that took one page, with at most this many commands. */
const restMax = 256;

/** The new owner, as this mover writes to it. */
interface Target {
  readonly leader: ShardLeader;
  readonly writer: SessionWriter;
  /** The last writes, beside which the next ones are read. */
  written: Promise<unknown>;
}

/** A move that this mover has claimed. */
interface Taken {
  readonly move: SlotMove;
  readonly map: SlotMap;
  /** The shard number of the former owner, including its generation. */
  readonly source: number;
  readonly slots: readonly number[];
}

export class SlotMover {
  readonly progress = new SplitProgress();
  readonly #deps: SlotMoverDeps;
  readonly #pass: BackgroundPass;
  /** An earlier attempt has closed the former owner, so its calls wait for the whole copy. */
  #isResumedClosed = false;

  constructor(deps: SlotMoverDeps) {
    this.#deps = deps;
    this.#pass = deps.background.begin('split', { isBlocking: () => this.#isResumedClosed });
  }

  /** Finishes the current move, if there is one. After a failure, another mover may try. */
  async run(): Promise<void> {
    const taken = await this.#take();
    if (taken === null) return;
    if (taken.move.phase === 'copying') await this.#copy(taken);
    this.progress.beginClearing();
    await breakAt('split: published');
    const { from: shard, to } = taken.move;
    await this.#clear(shard);
    // Before the update, so that a failover between the two repeats the event and cannot lose it.
    const message = `Shard ${to} has taken over half of the keys of shard ${shard}.`;
    this.#deps.events?.record('info', 'split ended', message, { shard, to });
    await this.#update(({ move }) => {
      const isOurs = move?.phase === 'clearing' && move.to === to;
      return isOurs ? { move: { ...move, phase: 'done' } } : {};
    });
  }

  async #take(): Promise<Taken | null> {
    let taken: Taken | null = null;
    await this.#update(({ move, slots: map }) => {
      taken = null;
      if (move === undefined || map === null || move.phase === 'done') return {};
      const next = move.phase === 'copying' ? { ...move, attempt: move.attempt + 1 } : move;
      const owner = map.shards.find((shard) => groupOf(shard) === move.from);
      const source = must(owner, 'a shard that is split keeps slots');
      taken = { move: next, map, source, slots: map.upperHalfOf(source) };
      return next === move ? {} : { move: next };
    });
    return taken;
  }

  async #copy(taken: Taken): Promise<void> {
    const { move, source } = taken;
    if (move.attempt > 1) probe('split resumed');
    const from = this.#deps.leaderOf(source);
    const to = targetAt(this.#deps.leaderOf(shardNumber(move.to, move.attempt)));
    try {
      await movesOf(to.leader, (moves) => moves.end(move.attempt, []));
      this.#isResumedClosed = move.attempt > 1 && (await isClosed(from));
      await this.#copyTo(to, from, taken);
    } finally {
      this.#isResumedClosed = false;
      to.writer.close();
    }
  }

  async #copyTo(to: Target, from: ShardLeader, { move, map, source, slots }: Taken): Promise<void> {
    const wasEmpty = await isEmpty(to.leader, slots);
    await this.#estimate(from);
    let upTo = await newestOf(from);
    const catchUp = async (): Promise<boolean> => {
      let [pages, commands] = [0, 0];
      for (const newest = await newestOf(from); upTo < newest; pages++) {
        const page = await this.#follow(from, to, slots, upTo);
        upTo = page.version;
        commands += page.commands;
      }
      return pages <= 1 && commands <= restMax;
    };
    await eachPage(async (after) => {
      const page = await this.#step(() => this.#copyPage(from, to, slots, { after, wasEmpty }));
      this.progress.copied(page.entries.length, page.upTo);
      await catchUp();
      return page.upTo;
    });
    for (let round = 0, isNear = false; round < roundsMax && !isNear; round++) {
      isNear = await catchUp();
      await to.written;
    }
    await breakAt('split: copied');
    const generation = generationOf(source) + 1;
    const last = await movesOf(from, (moves) => moves.end(generation, slots));
    await this.#copyRest(from, to, slots, { upTo, last });
    await this.#copyFloor(shardNumber(move.from, generation), to);
    await to.written;
    await movesOf(to.leader, (moves) => moves.end(move.attempt + 1, []));
    await breakAt('split: closed');
    const [kept, moved] = [
      shardNumber(move.from, generation),
      shardNumber(move.to, move.attempt + 1),
    ];
    const given = new Set(slots);
    await this.#update((known) => {
      const isOurs = known.move?.attempt === move.attempt && known.move.phase === 'copying';
      if (!isOurs || known.slots?.version !== map.version) throw takenOver();
      const next = map.next((slot, shard) => {
        if (given.has(slot)) return moved;
        return shard === source ? kept : shard;
      });
      return { slots: next, move: { ...move, phase: 'clearing' } };
    });
  }

  async #estimate(from: ShardLeader): Promise<void> {
    const counted = from.call(({ space }) => space.totals());
    const totals = await counted.catch(harmless('the split only has no total then'));
    if (totals) this.progress.expect(totals.keys / 2);
  }

  #step<T>(work: () => Promise<T>): Promise<T> {
    this.#pass.progress = this.progress.part;
    return this.#pass.step(work);
  }

  /** Copies the floors of versions, so that the versions of the moved keys keep rising. */
  async #copyFloor(from: number, to: Target): Promise<void> {
    const leader = this.#deps.leaderOf(from);
    const [floor, runs] = await Promise.all([leader.get(versionFloorKey), leader.get(runsKey)]);
    if (floor) await this.#write(to, [putOf([versionFloorKey, floor])]);
    if (runs) await this.#write(to, [putOf([runsKey, new Runs(runs).recordOfSplit])]);
  }

  /** Copies the log up to `last`; the former owner accepts no more writes. */
  async #copyRest(
    from: ShardLeader,
    to: Target,
    slots: readonly number[],
    { upTo, last }: { readonly upTo: number; readonly last: number },
  ): Promise<void> {
    try {
      for (let at = upTo; at < last;) at = (await this.#follow(from, to, slots, at)).version;
    } catch (error) {
      if (!isThemisError(error, 'THEMIS_REVISION_COMPACTED')) throw error;
      // No later change would correct a comparison that missed these writes.
      await to.written;
      await eachPage(async (after) => {
        return (await this.#copyPage(from, to, slots, { after, wasEmpty: false })).upTo;
      });
    }
  }

  /**
   * Makes the new owner's entries equal to the former owner's, within one page. A new owner that
   * `wasEmpty` is not read: it has only replayed keys, which the further replay keeps current.
   */
  async #copyPage(
    from: ShardLeader,
    to: Target,
    slots: readonly number[],
    { after, wasEmpty }: { readonly after: Uint8Array | null; readonly wasEmpty: boolean },
  ): Promise<SlotPage> {
    const page = await movesOf(from, (moves) => moves.entries(after, slots));
    const { entries, upTo } = page;
    const former = wasEmpty ? null : await this.#entriesUpTo(to.leader, slots, after, upTo);
    await this.#write(to, former === null ? entries.map(putOf) : differences(former, entries));
    return page;
  }

  async #entriesUpTo(
    leader: ShardLeader,
    slots: readonly number[],
    start: Uint8Array | null,
    end: Uint8Array | null,
  ): Promise<Map<string, StoreEntry>> {
    const found = new Map<string, StoreEntry>();
    for (let after = start; ;) {
      const behind: Uint8Array | null = after;
      const page: SlotPage = await movesOf(leader, (moves) => moves.entries(behind, slots));
      const { entries, upTo } = page;
      for (const entry of entries) {
        if (end !== null && Buffer.compare(entry[0], end) > 0) return found;
        found.set(nameOf(entry[0]), entry);
      }
      if (upTo === null) return found;
      after = upTo;
    }
  }

  /** Replays at the new owner one page of the former owner's log, starting after a version. */
  async #follow(from: ShardLeader, to: Target, slots: readonly number[], after: number) {
    const page = await movesOf(from, (moves) => moves.changes(after));
    const moved = new Set(slots);
    const operations: WriteOperation[] = [];
    let start = 0;
    for (const { end } of page.commands) {
      const lapsed = lapsedCount(page.memory.subarray(start, end)) ?? 0;
      for (const [at, operation] of readCommand(page.memory, start).entries()) {
        const { type, key, expiresMs } = operation;
        // A command may hold the shard's internal records as well as user entries.
        if (staysWithShard(key) || !moved.has(slotOf(key, this.#deps.kernel))) continue;
        if (type !== 'del' || expiresMs === undefined) operations.push(operation);
        // An expired value is deleted, or the new owner would expire it again and notify watches.
        else if (at > 0 && at <= lapsed) operations.push({ type, key });
      }
      start = end;
    }
    await this.#write(to, operations);
    return { version: page.upTo, commands: page.commands.length };
  }

  /** Starts the writes, in order, once the earlier ones have ended. */
  async #write(to: Target, operations: readonly WriteOperation[]): Promise<void> {
    if (operations.length === 0) return;
    await to.written;
    to.written = Promise.all(batchesOf(operations).map(async (batch) => to.writer.write(batch)));
    to.written.catch(harmless('the next writes or the end of the copy await it'));
  }

  async #clear(group: number): Promise<void> {
    const leader = this.#deps.leaderOf(group);
    await eachPage(async (after) => {
      const upTo = await this.#step(() => movesOf(leader, (moves) => moves.clear(after)));
      this.progress.cleared(upTo);
      return upTo;
    });
  }

  async #update(updateOf: Parameters<ClusterDirectory['update']>[0]): Promise<void> {
    await (await this.#deps.directory()).update(updateOf);
  }
}

function movesOf<T>(leader: ShardLeader, work: (moves: SlotMoves) => Promise<T>): Promise<T> {
  return leader.call((service) => work(service.moves));
}

/** `page` resolves with the key after which the next page begins, or with null to end. */
async function eachPage(page: (after: Uint8Array | null) => Promise<Uint8Array | null>) {
  let after = await page(null);
  while (after !== null) after = await page(after);
}

async function isClosed(leader: ShardLeader): Promise<boolean> {
  try {
    await leader.get(versionFloorKey);
    return false;
  } catch (error) {
    if (isThemisError(error, 'THEMIS_SLOT_MOVED')) return true;
    throw error;
  }
}

async function isEmpty(leader: ShardLeader, slots: readonly number[]): Promise<boolean> {
  let hasEntries = false;
  await eachPage(async (after) => {
    const { entries, upTo } = await movesOf(leader, (moves) => moves.entries(after, slots));
    hasEntries = entries.length > 0;
    return hasEntries ? null : upTo;
  });
  return !hasEntries;
}

/** The writes that turn `former` into `entries`. It removes their keys from `former`. */
function differences(former: Map<string, StoreEntry>, entries: readonly StoreEntry[]) {
  const writes: WriteOperation[] = [];
  for (const entry of entries) {
    const name = nameOf(entry[0]);
    const known = former.get(name);
    former.delete(name);
    if (known === undefined || !isSame(known, entry)) writes.push(putOf(entry));
  }
  for (const [key] of former.values()) writes.push({ type: 'del', key });
  return writes;
}

/**
 * Joins consecutive operations. A long one stays alone, so that every command fits the log. So does
 * a manifest, because a leader refuses a whole command until it protects the fragments.
 */
function batchesOf(operations: readonly WriteOperation[]): WriteOperation[][] {
  const batches: WriteOperation[][] = [];
  let room = 0;
  for (const operation of operations) {
    const bytes = operation.type === 'blob' ? Infinity : commandOperationBytes(operation);
    if (bytes > room) {
      batches.push([]);
      room = limits.splitBatchBytes;
    }
    batches.at(-1)?.push(operation);
    room -= bytes;
  }
  return batches;
}

async function newestOf(leader: ShardLeader): Promise<number> {
  return (await movesOf(leader, (moves) => moves.changes(null))).upTo;
}

function targetAt(leader: ShardLeader): Target {
  // Another mover has taken over, so these writes are discarded.
  const refuse = async (): Promise<void> => {
    await writer.settled();
    for (const { reject } of writer.leave()) reject(takenOver());
  };
  const writer = new SessionWriter(leader, { moved: () => void refuse(), isMover: true });
  return { leader, writer, written: Promise.resolve() };
}

function putOf([key, value, expiresMs]: StoreEntry): WriteOperation {
  if (value instanceof BlobReference)
    return { type: 'blob', key, value: value.manifest, expiresMs };
  return { type: 'put', key, value, expiresMs };
}

function isSame([, a, aMs]: StoreEntry, [, b, bMs]: StoreEntry): boolean {
  const [blobA, blobB] = [a instanceof BlobReference, b instanceof BlobReference];
  if (blobA !== blobB || aMs !== bMs) return false;
  const bytes = (value: StoreEntry[1]) => (value instanceof BlobReference ? value.manifest : value);
  return Buffer.compare(bytes(a), bytes(b)) === 0;
}

function takenOver(): ThemisError {
  const message = 'Another node has taken up the move of slots; it goes on there.';
  return new ThemisError('THEMIS_NOT_LEADER', message);
}

/** Each milestone has this many times the keys of the previous one, which bounds their number. */
const milestoneFactor = 1.02;

/**
 * Counts the keys of one attempt of a split, as they are copied and then deleted.
 *
 * Invariant: `keys` never exceeds `total`.
 */
class SplitProgress {
  #phase: SplitReport['phase'] = 'copying';
  #keys = 0;
  #total: number | null = null;
  /** The keys that were copied up to some keys. A deleted page reports only where it ends. */
  readonly #milestones: { readonly upTo: Uint8Array; readonly keys: number }[] = [];

  get report(): Pick<SplitReport, 'phase' | 'keys' | 'total'> {
    const total = this.#total === null ? null : Math.max(this.#total, this.#keys);
    return { phase: this.#phase, keys: this.#keys, total };
  }

  /** The part of the whole split that is done. Both phases read every key of the shard. */
  get part(): number {
    const { keys, total, phase } = this.report;
    return ((phase === 'clearing' ? 1 : 0) + (total ? keys / total : 0)) / 2;
  }

  expect(keys: number): void {
    this.#total = Math.round(keys);
  }

  /** `upTo` is the end of the page; null after the last. */
  copied(keys: number, upTo: Uint8Array | null): void {
    this.#keys += keys;
    if (upTo === null) this.#total = this.#keys;
    else if (this.#keys > milestoneFactor * (this.#milestones.at(-1)?.keys ?? 0)) {
      // A copy, because the key is a view of its whole page.
      this.#milestones.push({ upTo: Uint8Array.from(upTo), keys: this.#keys });
    }
  }

  beginClearing(): void {
    this.#phase = 'clearing';
    this.#keys = 0;
  }

  cleared(upTo: Uint8Array | null): void {
    if (upTo === null) this.#keys = this.#total ?? 0;
    else this.#keys = this.#milestones.findLast((m) => compareBytes(m.upTo, upTo) <= 0)?.keys ?? 0;
  }
}
