/** The watches of one store, before decoding. They share one reader of each shard's log. */
import { generationOf, groupOf } from '../../protocols/metadata/index.ts';
import { harmless, type KeyRange } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { Runs, runsKey } from '../../storage/state/index.ts';
import {
  ChangeStream,
  type ChangeStreamOptions,
  type CommitStream,
  type StreamStart,
} from './change-stream.ts';
import { SharedReader } from './shared-reader.ts';
import { WatchMemory } from './watch-memory.ts';
import {
  type GivenPosition,
  positionInvalid,
  readPosition,
  soleShard,
  type Versions,
} from './watch-position.ts';
import type { WatchedLogs } from './watched-logs.ts';
import {
  deliveredBytes,
  FilledStream,
  type HistoryKeeper,
  type WatchedStore,
  WatchedValues,
} from './watched-values.ts';

/** Without a position or a snapshot, a watch begins at its call. */
export interface WatchSince {
  readonly position?: string | undefined;
  /** A number from `acquireSnapshot`. */
  readonly snapshot?: number | undefined;
  /** See ChangeStreamOptions. */
  readonly isOrdered?: boolean;
  /** Most bytes of large values in a commit. Without it, the stream reads no large value. */
  readonly largeBytesMax?: number | undefined;
  /** Waits for memory for the next commit. It is called again after the wait, until it is null. */
  readonly reserve?: (bytes: number) => Promise<void> | null;
  /** The watch of a module, which saves no position and can start again after a gap. */
  readonly needsNoHistory?: boolean;
}

export interface StoreWatches {
  /** The id of the store or cluster that positions belong to; null where it is unknown. */
  readonly storeId: string | null;
  /** For the archive, which reads whole commands; absent in another process than the store's. */
  readonly logs?: WatchedLogs;
  /**
   * In a scratch copy of nodes, which logs elections of its own: the last log index of each group
   * in the original folders.
   */
  readonly originalEnds?: readonly number[] | undefined;
  /** See WatchedStore. */
  readonly history?: HistoryKeeper | undefined;
  /** Throws THEMIS_CONFIG_INVALID, THEMIS_READ_ONLY and THEMIS_ACROSS_SHARDS. */
  open(range: KeyRange, since?: WatchSince): CommitStream;
  /** By group, the records under `runsKey` of the range's shards, in Base64; null for others. */
  runRecords?(range: KeyRange): Promise<(string | null)[]>;
  /** For a watch of another process, which reads the values itself. */
  keepReplacedValues?(): void;
}

/** Invariant: a group has at most one reader, which leaves the map when it closes. */
export class Watches implements StoreWatches {
  readonly logs: WatchedLogs;
  originalEnds: readonly number[] | undefined;
  /** By shard; see `fixRuns`. */
  readonly fixedRuns = new Map<number, Runs>();
  /** By group, while it has subscriptions. */
  readonly #readers = new Map<number, SharedReader>();
  readonly #reads = new Map<number, Promise<Runs>>();
  readonly #memory: WatchMemory;
  readonly #store: WatchedStore;
  readonly #values: WatchedValues;
  readonly #isOpen: () => boolean;
  #isClosed = false;

  /** `isStoreOpen` is for an owner that cannot call `close`. */
  constructor(
    logs: WatchedLogs,
    store: WatchedStore,
    isStoreOpen = (): boolean => true,
    memory = new WatchMemory(limits.watchBuffersBytesMax),
  ) {
    this.#isOpen = () => !this.#isClosed && isStoreOpen();
    this.logs = logs;
    this.#memory = memory;
    this.#store = store;
    this.#values = new WatchedValues(store);
  }

  get storeId(): string | null {
    return this.logs.storeId;
  }

  get history(): HistoryKeeper | undefined {
    return this.#store.history;
  }

  /**
   * Reads the runs once, in a store that no other open can continue meanwhile: its watches then
   * have a position from their call on.
   */
  async fixRuns(): Promise<void> {
    const fix = async (shard: number) => this.fixedRuns.set(shard, await this.#readRuns(shard));
    const onFailure = harmless('each watch reads them again');
    await Promise.all(this.logs.shardsOf({}).map((shard) => fix(shard).catch(onFailure)));
  }

  async runRecords(range: KeyRange): Promise<(string | null)[]> {
    const records: string[] = [];
    const read = async (shard: number): Promise<void> => {
      const record = (await this.#recordOf(shard, runsKey)) ?? new Uint8Array(0);
      records[groupOf(shard)] = Buffer.from(record).toString('base64');
    };
    await Promise.all(this.logs.shardsOf(range).map(read));
    return Array.from(records, (record) => record ?? null);
  }

  open(range: KeyRange, since: WatchSince = {}): CommitStream {
    const { position, snapshot, isOrdered = false, largeBytesMax: bytesMax, reserve } = since;
    const start: StreamStart =
      position === undefined
        ? { kind: 'store', snapshot }
        : { kind: 'position', given: this.#given(position, range) };
    const options: ChangeStreamOptions = {
      range,
      isOrdered,
      logs: this.logs,
      memory: this.#memory,
      reserve:
        reserve && (({ changes }) => reserve(deliveredBytes(changes, bytesMax !== undefined))),
      isOpen: this.#isOpen,
      readerOf: (shard) => this.#readerOf(shard),
      readRuns: (shard) => this.#readRuns(shard),
      fixedRuns: this.fixedRuns,
      marking: since.needsNoHistory ? null : (this.history?.markWatched() ?? null),
    };
    const stream = new ChangeStream(options, start);
    if (bytesMax === undefined) return stream;
    this.keepReplacedValues();
    const { timers } = this.logs;
    return new FilledStream({
      stream,
      values: this.#values,
      bytesMax,
      timers,
      isOpen: this.#isOpen,
    });
  }

  keepReplacedValues(): void {
    this.#store.keepReplacedValues?.();
  }

  /** Ends all streams. */
  close(): void {
    this.#isClosed = true;
    for (const reader of [...this.#readers.values()]) reader.close();
  }

  #readerOf(shard: number): SharedReader {
    const group = groupOf(shard);
    return this.#readers.getOrInsertComputed(group, () => {
      const ended = () => this.#readers.delete(group);
      const readRuns = async () => this.fixedRuns.get(shard) ?? this.#readRuns(shard);
      return new SharedReader({ logs: this.logs, memory: this.#memory, readRuns, ended }, shard);
    });
  }

  /** Watches that ask at the same time share one read. */
  #readRuns(shard: number): Promise<Runs> {
    return this.#reads.getOrInsertComputed(shard, () =>
      Runs.read((key) => this.#recordOf(shard, key)).finally(() => this.#reads.delete(shard)),
    );
  }

  async #recordOf(shard: number, key: Uint8Array): Promise<Uint8Array | undefined> {
    const fixed = key === runsKey ? this.fixedRuns.get(shard) : undefined;
    return fixed?.record ?? this.logs.record(shard, key);
  }

  #given(position: string, range: KeyRange): GivenPosition {
    const given = readPosition(position, this.storeId);
    if (given === null) throw positionInvalid(position);
    return given.kind === 'foreign'
      ? given
      : { ...given, versions: this.#versionsOf(given, range) };
  }

  #versionsOf({ text: position, versions }: GivenPosition, range: KeyRange): Versions {
    const shards = this.logs.shardsOf(range);
    const named = [...versions.keys()];
    const isSplit = (shard: number) => generationOf(shard) > 0;
    const [[given = 0, version = 0] = []] = versions;
    const [only = 0] = shards;
    if (versions.size === 1 && (given === soleShard || only === soleShard)) {
      // ChangeStream refuses a bare version of a split shard.
      if (shards.some(isSplit)) return versions;
      if (shards.length === 1) return new Map([[only, version]]);
    }
    // After a split only the nodes can tell whether a shard is missing.
    const isComplete = shards.every((shard) => versions.has(shard));
    if (isComplete || [...shards, ...named].some(isSplit)) return versions;
    throw positionInvalid(position);
  }
}
