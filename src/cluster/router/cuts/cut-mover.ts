/**
 * Moves a client's scans and snapshots away from nodes that drain. Such a node still serves its old
 * versions, so the client:
 *
 *   1  takes a later cut at the other nodes
 *   2  collects the keys that may differ: those in the shards' logs between the two versions, and
 *      those that either cut overlays
 *   3  saves their entries from the old cut, with the bytes of large values
 *   4  switches to the later cut, and releases the old one. That ends the node's wait
 *
 * Only step 4 changes what a reader uses. After a failure it keeps its cut, and ends with the node.
 */
import { isInRange, nameOf } from '../../../protocols/transaction/index.ts';
import {
  inParallel,
  isLeaderLost,
  isThemisError,
  type KeyRange,
  must,
  probe,
  SerialQueue,
  ShortLivedMap,
  ThemisError,
} from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { TimerHandle, Timers } from '../../../runtime/io/index.ts';
import {
  BlobReference,
  belongsToData,
  type StoreEntry,
  transactionKeysStart,
} from '../../../storage/state/index.ts';
import type { Cut, RemoteClock, ShardCut } from '../../../store/contract/index.ts';
import { type ChangePage, commitsOf } from '../../../store/watch/index.ts';
import { cutUnavailable } from '../reads/cut-errors.ts';
import type { ShardLeader } from '../routes/shard-leader.ts';
import { LaterWrites } from './later-writes.ts';
import { MovableCut } from './movable-cut.ts';

export interface CutMoverDeps {
  readonly timers: Pick<Timers, 'every'>;
  /** The clock by which the nodes expire values. */
  readonly expiryClock: RemoteClock;
  readonly take: (range: KeyRange | null) => Cut;
  readonly leaderOf: (shard: number) => ShardLeader;
  readonly readValue: (reference: BlobReference) => AsyncIterable<Buffer>;
}

interface WatchedCut {
  /** A `new` reader skips one poll, so that a short one costs no call. A `fixed` one never moves. */
  state: 'new' | 'idle' | 'busy' | 'fixed';
  /** Failed polls and moves in a row. */
  failures: number;
  /** Its part of `limits.savedBytesMax`. */
  bytes: number;
  /** The saved large values, by the names of their manifests. Null before the first move. */
  copies: ReadonlyMap<string, Buffer> | null;
}

/** Counts bytes that a move keeps. Throws when the client has no room for them. */
type Spend = (bytes: number) => void;

/** Cuts that move side by side. A move mostly waits for answers, and the drain has a deadline. */
const movesAtOnce = 16;
/** Shards whose logs one move reads side by side. */
const logsAtOnce = 4;

/** Invariant: `#savedBytes` is the sum of the readers' `bytes` and of what running moves keep. */
export class CutMover {
  readonly #deps: CutMoverDeps;
  readonly #readers = new ShortLivedMap<MovableCut, WatchedCut>();
  readonly #queues = Array.from({ length: movesAtOnce }, () => new SerialQueue());
  #moves = 0;
  #savedBytes = 0;
  #polls: TimerHandle | null = null;

  constructor(deps: CutMoverDeps) {
    this.#deps = deps;
  }

  /** Takes over the cut of a scan of `range`, or of a snapshot. */
  adopt(base: Cut, range: KeyRange | null): Cut {
    const reader: WatchedCut = { state: 'new', failures: 0, bytes: 0, copies: null };
    const cut: MovableCut = new MovableCut(base, range, () => {
      this.#readers.delete(cut);
      this.#savedBytes -= reader.bytes;
    });
    this.#readers.set(cut, reader);
    this.#polls ??= this.#deps.timers.every(limits.drainPollMs, () => this.#poll());
    return cut;
  }

  /** The bytes of a replaced large value that a moved reader shows; the nodes may delete it. */
  copyOf(manifest: Uint8Array): Buffer | undefined {
    for (const { copies } of this.#readers.values()) {
      const copy = copies?.get(nameOf(manifest));
      if (copy !== undefined) return copy;
    }
    return undefined;
  }

  #poll(): void {
    for (const cut of this.#readers.keys()) {
      const reader = must(this.#readers.get(cut), 'the cut is listed');
      if (reader.state === 'new') reader.state = 'idle';
      else if (reader.state === 'idle') void this.#check(cut, reader);
    }
    if ([...this.#readers.values()].some(({ state }) => state !== 'fixed')) return;
    this.#polls?.cancel();
    this.#polls = null;
  }

  async #check(cut: MovableCut, reader: WatchedCut): Promise<void> {
    reader.state = 'busy';
    try {
      if (await cut.base.mustMove?.()) {
        const queue = must(this.#queues[this.#moves++ % movesAtOnce], 'each move has a queue');
        await queue.take(() => this.#move(cut, reader));
      }
      reader.failures = 0;
      reader.state = 'idle';
    } catch (error) {
      if (!isThemisError(error)) throw error;
      const mayPass = error.code === 'THEMIS_OVERLOADED' || isLeaderLost(error);
      reader.state = mayPass && ++reader.failures < limits.moveAttemptsMax ? 'idle' : 'fixed';
    }
  }

  async #move(cut: MovableCut, reader: WatchedCut): Promise<void> {
    const { take, expiryClock } = this.#deps;
    /** Null once the move has found no room. */
    let spentBytes: number | null = 0;
    const giveUp = (): void => {
      this.#savedBytes -= spentBytes ?? 0;
      spentBytes = null;
    };
    const spend: Spend = (bytes) => {
      // At once, so that the other moves have its room.
      if (this.#savedBytes + bytes > limits.savedBytesMax) giveUp();
      if (spentBytes === null) throw cannotMove('too much was written');
      spentBytes += bytes;
      this.#savedBytes += bytes;
    };
    cut.checkOpen();
    const next = take(cut.range);
    try {
      const [before, after] = await Promise.all([cut.base.shardCuts(), next.shardCuts()]);
      // The draining node has not handed over all its shards yet.
      if (await next.mustMove?.()) throw cutUnavailable();
      const names = await this.#writtenKeys(cut, before, after, spend);
      const entries = new Map(cut.saved?.byName);
      const copies = new Map(reader.copies);
      await cut.readEach(names, async (name, entry) => {
        entries.set(name, entry === undefined ? null : await this.#keep(entry, copies, spend));
      });
      await expiryClock.whenSet();
      cut.moveTo(next, new LaterWrites(entries, expiryClock), before);
      probe('snapshot moved');
      reader.copies = copies;
      reader.bytes += spentBytes;
    } catch (error) {
      giveUp();
      next.release();
      throw error;
    }
  }

  /** The names of the unsaved keys of data whose entries may differ between two cuts. */
  async #writtenKeys(
    cut: MovableCut,
    before: readonly ShardCut[],
    after: readonly ShardCut[],
    spend: Spend,
  ): Promise<string[]> {
    const range = cut.range ?? { lt: transactionKeysStart };
    const names = new Set<string>();
    const add = (key: Uint8Array): void => {
      const name = nameOf(key);
      if (names.has(name) || cut.saved?.byName.has(name) === true) return;
      if (!belongsToData(key) || !isInRange(name, range)) return;
      spend(key.length + limits.savedKeyBytes);
      names.add(name);
    };
    for (const key of [...before, ...after].flatMap(({ laterKeys }) => laterKeys)) add(key);
    // For a range within one shard, either cut may have only that shard.
    const shards = before.length < after.length ? before : after;
    await inParallel(shards.length, logsAtOnce, async (at) => {
      const { shard } = must(shards[at], 'a shard for each index');
      const [from, to] = [before, after].map((all) => all.find((one) => one.shard === shard));
      // A split changes the number of its shard.
      if (from === undefined || to === undefined) throw cannotMove('a shard was split');
      const leader = this.#deps.leaderOf(shard);
      await leader.whenFound();
      for (let version = from.version; version < to.version;) {
        cut.checkOpen();
        const page = await changesAfter(leader, version, range);
        for (const commit of commitsOf(page)) {
          if (commit.version <= to.version) for (const { key } of commit.changes) add(key);
        }
        version = page.upTo;
      }
    });
    return [...names];
  }

  /** Returns a copy of the entry, and adds its large value to `copies`. */
  async #keep(
    [key, value, ...expiry]: StoreEntry,
    copies: Map<string, Buffer>,
    spend: Spend,
  ): Promise<StoreEntry> {
    if (!(value instanceof BlobReference)) {
      spend(value.length);
      return [Buffer.from(key), Buffer.from(value), ...expiry];
    }
    const chunks: Buffer[] = [];
    for await (const chunk of this.#deps.readValue(value)) {
      spend(chunk.length);
      chunks.push(chunk);
    }
    copies.set(nameOf(value.manifest), Buffer.concat(chunks));
    return [Buffer.from(key), new BlobReference(Buffer.from(value.manifest)), ...expiry];
  }
}

/** Asks the leader first. One that caught up by a snapshot lacks older changes. */
async function changesAfter(
  { current, services }: ShardLeader,
  version: number,
  range: KeyRange,
): Promise<ChangePage> {
  let failure: unknown = cutUnavailable();
  for (const service of new Set([current ?? [], services].flat())) {
    try {
      const page = await service.history(version, range);
      if (page.upTo > version) return page;
    } catch (error) {
      failure = error;
    }
  }
  throw failure;
}

function cannotMove(why: string): ThemisError {
  return new ThemisError('THEMIS_SNAPSHOT_LIMIT', `This reader stays at its nodes: ${why}.`);
}
