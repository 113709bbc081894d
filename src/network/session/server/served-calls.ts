/**
 * The state of one served connection, and the calls that a node and the process of a store both
 * answer: reads, watches, leases and chunks.
 */
import type { LeaseArbitration } from '../../../protocols/leases/index.ts';
import { type ShardLeaders, spanOf } from '../../../protocols/transaction/index.ts';
import { assert, harmless, type KeyRange, malformed } from '../../../runtime/base/index.ts';
import { filtered, type StoreCursor, type StoreEntry } from '../../../storage/state/index.ts';
import type { RangeRequest, ReadPoint, ShardService } from '../../../store/contract/index.ts';
import {
  type LeaseKind,
  PageQueue,
  type PinHolder,
  PinnedCursor,
  type SnapshotPin,
  type SnapshotPins,
} from '../../../store/scans/index.ts';
import { type Handlers, type Resource, Resources } from '../../frames/index.ts';
import { type ClientShare, unlimitedShare } from '../../resilience/index.ts';
import { handlersOf } from '../calls/binding.ts';
import { type FirstPage, keysOnly, keyViews, point, values } from '../calls/codecs.ts';
import { methods } from '../calls/table.ts';
import type { SharedOwner } from '../questions/store-questions.ts';
import { type AdmitPage, ServedCursor } from './served-cursor.ts';
import { chunkHandlers } from './served-values.ts';
import { watchHandlers } from './served-watch.ts';
import { answerInSlices, hasManyKeys } from './sliced-reads.ts';

type SharedReads = 'getMany' | 'iterate' | 'hold' | 'release' | 'stat' | 'space' | 'changes';

/** A shard of a cluster, or a whole store. */
export interface ServedShard extends Pick<ShardService, SharedReads> {
  get(key: Uint8Array, at: ReadPoint): Promise<Buffer | undefined>;
}

export interface ServedCallsDeps {
  /** Throws for a shard that is not served here. */
  readonly shardOf: (shard: number) => ServedShard;
  readonly arbiterOf: (shard: number) => LeaseArbitration;
  readonly pins: () => SnapshotPins;
  /** See Answerer. */
  readonly whenSent: (answer: Uint8Array) => Promise<void> | null;
  /** Reserves the memory of a watch's page. */
  readonly admitsPage?: (page: { readonly memory: Uint8Array }) => boolean;
  /** The caller's name, for messages. */
  readonly client: string;
  /** The caller's share of the node's resources. Default: unlimited. */
  readonly share?: () => ClientShare;
  /** Throws unless the caller may compact. */
  readonly checkCompact?: () => void;
  /** For a confined client: whether a scan may send it this entry. */
  readonly maySend?: ((entry: StoreEntry) => boolean) | undefined;
  /** Whether the caller may mark a hold as that of a backup, which never expires. */
  readonly mayBackUp?: boolean;
  readonly gate?: () => SharedOwner['gate'] | undefined;
}

/**
 * Invariants: a caller reads only at versions in `#held`, which has no empty set. Every pin there
 * belongs to an open resource. After `close`, `keep` closes a new resource at once.
 */
export class ServedCalls {
  readonly resources = new Resources();
  readonly #deps: ServedCallsDeps;
  /** The pins of each version that the caller holds. */
  readonly #held = new Map<number, Set<SnapshotPin>>();
  readonly #pages: PageQueue;
  #isClosed = false;

  constructor(deps: ServedCallsDeps) {
    this.#deps = deps;
    this.#pages = new PageQueue(deps.whenSent);
  }

  get whenSent(): ServedCallsDeps['whenSent'] {
    return this.#deps.whenSent;
  }

  close(): void {
    this.#isClosed = true;
    this.resources.closeAll();
  }

  handlers(): Handlers {
    const { shardOf, arbiterOf } = this.#deps;
    return {
      ...this.#readHandlers(),
      ...watchHandlers(shardOf, this.resources, () => this.share, this.#deps.admitsPage),
      ...chunkHandlers(this.resources),
      ...handlersOf({
        close: (number) => this.resources.close(number),
        lease: (shard, request) => {
          if (typeof request === 'object' && request !== null) return arbiterOf(shard).ask(request);
          throw malformed('A request for a lease is an object.');
        },
        leaseStatus: (shard, name) => arbiterOf(shard).statusOf(name),
      }),
      [methods.get.number]: (body) => {
        const shard = shardOf(body.varint());
        return this.readAt(point.read(body), (at) => shard.get(body.rest(), at));
      },
      [methods.getMany.number]: (body) => {
        const [shard, at] = [shardOf(body.varint()), point.read(body)];
        const pace = at.kind === 'held' && hasManyKeys(body) ? this.share.pace() : undefined;
        if (pace !== undefined) {
          const read = (keys: Uint8Array[], only?: boolean) => shard.getMany(keys, at, only, pace);
          return this.readAt(at, () => answerInSlices(body, pace, read));
        }
        const [keys, only] = [keyViews.read(body), keysOnly.read(body)];
        return this.readAt(at, () => shard.getMany(keys, at, only)).then<
          Uint8Array | undefined,
          never
        >(values.encode);
      },
    };
  }

  /**
   * Runs `read`, and passes it the pin if the point is a held version. A refusal is synchronous,
   * so that it is answered before the caller's next call finds no resource.
   */
  readAt<T>(at: ReadPoint, read: (at: ReadPoint, held?: SnapshotPin) => Promise<T>): Promise<T> {
    if (at.kind !== 'held') return read(at);
    const pins = [...(this.#held.get(at.version) ?? [])];
    const pin = pins.findLast(({ hasExpired }) => !hasExpired) ?? pins[0];
    if (pin === undefined) {
      throw malformed(`This connection holds no version ${at.version}; take a snapshot first.`);
    }
    pin.check();
    return pin.use(() => read(at, pin));
  }

  /**
   * Lets the caller read at a version. Calls `release` when the returned function is called, or
   * when the pin expires, or before it throws THEMIS_SNAPSHOT_LIMIT.
   */
  lend(version: number, release: () => void, kind: LeaseKind = 'snapshot'): () => void {
    const holder = this.counted(this.holder(kind), 'snapshots', release);
    const pin = this.pins.grant(holder, async () => release());
    const held = this.#held.get(version) ?? new Set();
    this.#held.set(version, held.add(pin));
    return () => {
      const wasHeld = held.delete(pin);
      assert(wasHeld, 'a version is returned once for each loan');
      if (held.size === 0) this.#held.delete(version);
      pin.closeAfterReads();
    };
  }

  /** See SharedOwner. A resource that reads at `held` passes, so that its snapshot can end. */
  gate(held?: SnapshotPin): Promise<void> | null | undefined {
    return held === undefined ? this.#deps.gate?.() : null;
  }

  get share(): ClientShare {
    return this.#deps.share?.() ?? unlimitedShare;
  }

  /** The holder with a unit of the caller's share. Calls `refused` before it throws a refusal. */
  counted(holder: PinHolder, resource: 'snapshots' | 'cursors', refused?: () => void): PinHolder {
    try {
      return { ...holder, holding: this.share.take(resource) };
    } catch (error) {
      refused?.();
      throw error;
    }
  }

  get pins(): SnapshotPins {
    return this.#deps.pins();
  }

  /**
   * A resource that reads at the version of `held` has the age of that pin, and expires with it.
   */
  holder(kind: LeaseKind, held?: SnapshotPin): PinHolder {
    return {
      kind: held?.holder.kind === 'backup' ? 'backup' : kind,
      client: this.#deps.client,
      sinceMs: held?.sinceMs,
    };
  }

  addCursor(number: number, cursor: StoreCursor, range: KeyRange, holder: PinHolder): ServedCursor {
    const { pins } = this;
    const admit: AdmitPage = (read) => this.#pages.read(pins.memory, read);
    const counted = this.counted(holder, 'cursors', () => {
      cursor.close().catch(harmless('the caller gets the refusal'));
    });
    const { maySend } = this.#deps;
    const served = new ServedCursor(
      new PinnedCursor(maySend ? filtered(cursor, maySend) : cursor, pins, counted),
      range,
      admit,
      this.share.pace,
    );
    this.keep(number, served);
    return served;
  }

  /** Keeps the cursor under this number, unless its first page has all entries. */
  async firstPage(
    number: number,
    cursor: StoreCursor | null | undefined,
    { range, count }: Pick<RangeRequest, 'range' | 'count'>,
    kind: LeaseKind,
  ): Promise<FirstPage<Uint8Array>> {
    if (!cursor) return { state: 'refused', page: new Uint8Array(0) };
    const served = this.addCursor(number, cursor, range, this.holder(kind));
    const { page, isWhole } = await served.first(count).catch((error: unknown) => {
      this.resources.close(number);
      throw error;
    });
    if (isWhole) this.resources.close(number);
    return { state: isWhole ? 'whole' : 'open', page };
  }

  trackedScans(track: ShardLeaders['track']): Handlers {
    return handlersOf({
      trackScan: async (shard, number, keepMs, wallMs, scan) => {
        const scanned = { keys: [], span: spanOf(scan.range), scan, withVersions: false };
        const read = await track(shard, { ...scanned, keepMs, wallMs: wallMs ?? undefined });
        return { ...read, ...(await this.firstPage(number, read.cursor, scan, 'transaction')) };
      },
    });
  }

  /** The entries of a scan leave a node through `addCursor`, or through this method. */
  sendable(entries: readonly StoreEntry[]): readonly StoreEntry[] {
    const { maySend } = this.#deps;
    return maySend ? entries.filter(maySend) : entries;
  }

  /** Registers a resource, or closes it if the connection has ended meanwhile. */
  keep(number: number, resource: Resource): void {
    if (this.#isClosed) resource.close();
    else this.resources.add(number, resource);
  }

  #readHandlers(): Handlers {
    const { shardOf, checkCompact, mayBackUp = false } = this.#deps;
    return handlersOf({
      stat: (shard, key) => shardOf(shard).stat(key),
      hold: async (group, number, isBackup) => {
        const shard = shardOf(group);
        const kind = mayBackUp && isBackup ? 'backup' : 'snapshot';
        const version = await shard.hold();
        this.keep(number, { close: this.lend(version, () => shard.release(version), kind) });
        await this.gate();
        return version;
      },
      openCursor: (group, number, point, range, wallMs) => {
        const shard = shardOf(group);
        const at = point.kind === 'held' && wallMs !== undefined ? { ...point, wallMs } : point;
        return this.readAt(at, async (_, held) => {
          this.addCursor(number, shard.iterate(range, at), range, this.holder('iterator', held));
          await this.gate(held);
        });
      },
      nextEntries: (number, count, target) => {
        return this.resources.get(number, ServedCursor).next(count, target ?? null);
      },
      skipEntries: (number, least) => this.resources.get(number, ServedCursor).skip(least),
      space: async (shard, { kind, start, end }) => {
        const { space } = shardOf(shard);
        if (kind === 'totals') return space.totals();
        if (kind === 'size') return space.approximateSize(start, end);
        checkCompact?.();
        await space.compact(start, end);
        return undefined;
      },
    });
  }
}
