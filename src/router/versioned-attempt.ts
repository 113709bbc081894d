/**
 * One run of a callback over several shards behind connections. Values are read with their
 * versions, and ranges at versions of their shards; the commit validates that none of them has
 * changed. So the shards record nothing meanwhile.
 *
 * Reads of different shards may be of different moments. Then the callback runs again, whether it
 * returned or threw.
 */
import { groupBy, isThemisError, must, ThemisError } from '../base/index.js';
import { type KeyRange, readBy, type StoreCursor } from '../state/index.js';
import {
  type Attempt,
  type CommitProtocol,
  type CommittingShard,
  endedError,
  isRefused,
  type KeySpan,
  MergedCursor,
  nameOf,
  type RangeRead,
  type ShardCommits,
  TransactionCursor,
  type TransactionOperation,
  type ValueRead,
  type VersionedReads,
  WriteSet,
} from '../transaction/index.js';
import type { HeldShard } from './held-shard.js';
import { isLeaderLost } from './shard-leader.js';

/** The shards of a cluster, for transactions over several of them. */
export interface RemoteShards {
  shardOf(key: Uint8Array): number;
  commitsOf(shard: number): ShardCommits;
  /** One moment of the shards that have keys of the range. */
  hold(range: KeyRange): Promise<readonly HeldShard[]>;
  /** A unique name for a transaction whose home is this shard. */
  nameAt(home: number): Promise<string> | string;
}

/** The span of a shard that a cursor has read; it grows as the cursor reads. */
interface SpanRead {
  readonly shard: HeldShard;
  readonly span: KeySpan;
}

export class VersionedAttempt implements Attempt {
  readonly #shards: RemoteShards;
  readonly #protocol: CommitProtocol;
  readonly #writes = new WriteSet();
  readonly #known = new Map<string, ValueRead>();
  readonly #spans: SpanRead[] = [];
  readonly #held: HeldShard[] = [];
  readonly #cursors = new Set<StoreCursor>();
  #ended: ThemisError | null = null;
  #isCommitting = false;
  /** Why the callback has to run again, or null. */
  conflict: ThemisError | null = null;

  constructor(shards: RemoteShards, protocol: CommitProtocol) {
    this.#shards = shards;
    this.#protocol = protocol;
  }

  get isOpen(): boolean {
    return this.#ended === null && !this.#isCommitting;
  }

  get operations(): TransactionOperation[] {
    return this.#writes.operations();
  }

  /** Keys of more than one shard were read or written. */
  get isOverShards(): boolean {
    const shards = new Set(this.#spans.map(({ shard }) => shard.group));
    for (const { key } of [...this.#known.values(), ...this.#writes.operations()]) {
      if (shards.size > 1) return true;
      shards.add(this.#shards.shardOf(key));
    }
    return shards.size > 1;
  }

  async get(key: Uint8Array): Promise<Buffer | undefined> {
    const [value] = await this.getMany([key]);
    return value;
  }

  async getMany(keys: readonly Uint8Array[]): Promise<(Buffer | undefined)[]> {
    this.#checkOpen();
    await this.#fetch(keys.filter((key) => this.#writes.get(nameOf(key)) === undefined));
    return keys.map((key) => {
      const own = this.#writes.get(nameOf(key));
      if (own !== undefined) return own ?? undefined;
      const { value } = must(this.#known.get(nameOf(key)), 'it was read');
      return value === undefined ? undefined : Buffer.from(value);
    });
  }

  async versionOf(key: Uint8Array): Promise<number> {
    this.#checkOpen();
    await this.#fetch([key]);
    return must(this.#known.get(nameOf(key)), 'it was read').version;
  }

  expiryOf(key: Uint8Array): number | undefined {
    const name = nameOf(key);
    if (this.#writes.get(name) !== undefined) return this.#writes.expiryOf(name);
    return this.#known.get(name)?.expiresMs;
  }

  iterate(range: KeyRange): StoreCursor {
    this.#checkOpen();
    let held: readonly HeldShard[] = [];
    const cursor = new TransactionCursor({
      checkOpen: () => this.#checkOpen(),
      open: async () => {
        held = await this.#hold(range);
        const cursors = held.map((shard) => shard.iterate(range));
        return this.#watched(new MergedCursor(cursors, range.reverse === true));
      },
      range,
      own: this.#writes.entriesIn(range),
      track: (span) => {
        for (const shard of held) this.#spans.push({ shard, span });
      },
      // The commit validates the spans.
      check: () => undefined,
      closed: () => this.#cursors.delete(cursor),
    });
    this.#cursors.add(cursor);
    return cursor;
  }

  write(operations: readonly TransactionOperation[]): void {
    this.#checkOpen();
    for (const operation of operations) this.#writes.add(operation);
  }

  endCallback(): void {
    this.#isCommitting = true;
  }

  end(error = endedError): void {
    this.#ended ??= error();
    for (const cursor of this.#cursors) cursor.close().catch(() => undefined); // It reads no more.
    this.#cursors.clear();
    for (const shard of this.#held.splice(0)) shard.release();
  }

  async commit(operations: readonly TransactionOperation[]): Promise<void> {
    if (this.#ended !== null) throw this.#ended;
    const written = this.#byShard(operations);
    const keys = this.#byShard([...this.#known.values()]);
    try {
      const ranges = await this.#rangesRead();
      const readsOf = (shard: number): VersionedReads => {
        return { keys: keys.get(shard) ?? [], ranges: ranges.get(shard) ?? [] };
      };
      const parts = [...written]
        .sort(([a], [b]) => a - b)
        .map(([shard, own]) => this.#partOf(shard, readsOf(shard), own));
      const readOnly = [...new Set([...keys.keys(), ...ranges.keys()])].filter((shard) => {
        return !written.has(shard);
      });
      const confirmReads = async (): Promise<void> => {
        await Promise.all(
          readOnly.map((shard) => this.#shards.commitsOf(shard).checkReads(readsOf(shard))),
        );
      };
      const [home, ...others] = parts;
      if (home === undefined) return await confirmReads();
      const name = await this.#shards.nameAt(home.number);
      await this.#protocol.commit({ name, home, others, confirmReads });
    } catch (error) {
      if (isRefused(error)) this.conflict = error;
      throw error;
    }
  }

  #partOf(
    number: number,
    reads: VersionedReads,
    operations: readonly TransactionOperation[],
  ): CommittingShard {
    const commits = this.#shards.commitsOf(number);
    return {
      number,
      lock: (name) => commits.prepare(name, { home: null, reads, operations }),
      prepare: (name, home) => commits.prepare(name, { home, reads, operations }),
      decide: (name, others) => {
        return confirmed(commits.decide(name, others), () => commits.areCommitted([name]));
      },
      stage: (name, home, others) => {
        return confirmed(commits.stage(name, home, others), () => commits.areStaged([name]));
      },
      finish: (name, isCommitted) => commits.finishAll([{ transaction: name, isCommitted }]),
      forget: (name) => commits.forget(name),
      ask: (name, message) => commits.ask(name, message),
    };
  }

  async #hold(range: KeyRange): Promise<readonly HeldShard[]> {
    const held = await this.#shards.hold(range);
    this.#held.push(...held);
    if (this.#ended !== null) this.end();
    this.#checkOpen();
    return held;
  }

  /** Turns the loss of a node into a conflict, so that the callback runs again at other nodes. */
  #watched(cursor: StoreCursor): StoreCursor {
    return readBy(cursor, async (count) => {
      try {
        return await cursor.nextv(count);
      } catch (error) {
        this.#checkOpen();
        throw this.#conflicted(error);
      }
    });
  }

  /** By shard, with the versions that were read. */
  async #rangesRead(): Promise<Map<number, RangeRead[]>> {
    const ranges = new Map<number, RangeRead[]>();
    for (const { shard, span } of this.#spans) {
      try {
        const known = ranges.get(shard.group) ?? [];
        ranges.set(shard.group, [...known, { span, version: await shard.held }]);
      } catch (error) {
        throw this.#conflicted(error);
      }
    }
    return ranges;
  }

  #conflicted(cause: unknown): unknown {
    if (!isLeaderLost(cause)) return cause;
    const message = 'A node was lost that the transaction reads; it has to run again.';
    this.conflict = new ThemisError('THEMIS_TRANSACTION_CONFLICT', message, cause);
    return this.conflict;
  }

  async #fetch(keys: readonly Uint8Array[]): Promise<void> {
    const unknown = keys.filter((key) => !this.#known.has(nameOf(key)));
    const wanted = this.#byShard(unknown.map((key) => ({ key })));
    const reads = Array.from(wanted, ([shard, keysThere]) => {
      return this.#shards.commitsOf(shard).read(keysThere.map(({ key }) => key));
    });
    try {
      for (const entries of await Promise.all(reads)) {
        for (const entry of entries) {
          const name = nameOf(entry.key);
          if (!this.#known.has(name)) this.#known.set(name, entry);
        }
      }
    } catch (error) {
      if (isThemisError(error, 'THEMIS_TRANSACTION_CONFLICT')) this.conflict ??= error;
      throw error;
    }
    this.#checkOpen();
  }

  #byShard<T extends { readonly key: Uint8Array }>(all: readonly T[]): Map<number, T[]> {
    return groupBy(all, ({ key }) => this.#shards.shardOf(key));
  }

  #checkOpen(): void {
    if (this.#ended !== null) throw this.#ended;
    if (this.conflict !== null) throw this.conflict;
    if (this.#isCommitting) throw endedError();
  }
}

/** When a call has no answer, asks the shard whether it was done. */
async function confirmed(
  call: Promise<void>,
  areDone: () => Promise<readonly boolean[]>,
): Promise<void> {
  try {
    await call;
  } catch (error) {
    if (isRefused(error)) throw error;
    // The shard may have deleted the record of an ended transaction, so only a yes is certain.
    const [isDone = false] = await areDone().catch(() => []);
    if (!isDone) throw outcomeUnknown(error);
  }
}

function outcomeUnknown(cause: unknown): ThemisError {
  const message =
    'The connection was lost before the commit was answered; all of the transaction is written, ' +
    'or nothing. Read before you write again.';
  return new ThemisError('THEMIS_OUTCOME_UNKNOWN', message, cause);
}
