/**
 * Answers the calls of one connection that go to a shard: reads, streams, watches, transactions.
 * Open resources are closed with the connection.
 */
import { assert, ThemisError } from '../../runtime/base/index.js';
import { type BodyReader, bodyOf, jsonBody } from '../../runtime/codec/index.js';
import type { StoreCursor } from '../../storage/state/index.js';
import {
  LeasedCursor,
  type LeaseHolder,
  type LeaseKind,
  type ReadPoint,
  type SnapshotLease,
  type SnapshotLeases,
} from '../../store/contract/index.js';
import { type Handlers, type Resource, Resources } from '../frames/index.js';
import {
  methods,
  readKeys,
  readOperations,
  readPoint,
  readProtocol,
  readRange,
  writeValues,
} from './calls.js';
import { ServedCursor } from './served-cursor.js';
import type { ServedShard } from './served-shard.js';
import { ServedTransaction } from './served-transaction.js';
import { watchHandlers } from './served-watch.js';
import { answerSpace } from './space-calls.js';

export interface ServedCallsDeps {
  /** Throws for a group that is not served here. */
  readonly shardOf: (group: number) => ServedShard;
  readonly leases: () => SnapshotLeases;
  /** The caller's name, for messages. */
  readonly client: string;
}

export class ServedCalls {
  readonly resources = new Resources();
  readonly #deps: ServedCallsDeps;
  /** Versions that the caller holds. */
  readonly #held = new Map<number, Set<SnapshotLease>>();
  #isClosed = false;

  constructor(deps: ServedCallsDeps) {
    this.#deps = deps;
  }

  close(): void {
    this.#isClosed = true;
    this.resources.closeAll();
  }

  get handlers(): Handlers {
    const watches = watchHandlers((body) => this.#shard(body), this.resources);
    return { ...this.#reads, ...watches, ...this.#transactions };
  }

  readonly #reads: Handlers = {
    [methods.close]: async (body) => this.resources.close(body.varint()),
    [methods.get]: (body) => {
      const shard = this.#shard(body);
      return this.readAt(body, (at) => shard.get(body.rest(), at));
    },
    [methods.getMany]: async (body) => {
      const shard = this.#shard(body);
      const values = await this.readAt(body, (at) => shard.getMany(readKeys(body), at));
      return bodyOf((answer) => writeValues(answer, values));
    },
    [methods.stat]: async (body) => {
      const stat = await this.#shard(body).stat(body.rest());
      return stat === undefined ? undefined : jsonBody(stat);
    },
    [methods.space]: (body) => answerSpace(this.#shard(body).space, body),
    [methods.hold]: (body) => this.hold(body),
    [methods.openCursor]: (body) => {
      const shard = this.#shard(body);
      const number = body.varint();
      return this.readAt(body, async (at, held) => {
        const cursor = shard.iterate(readRange(body), at);
        this.addCursor(number, cursor, this.holder('iterator', held));
      });
    },
    [methods.nextEntries]: (body) => {
      const cursor = this.resources.get(body.varint(), ServedCursor);
      const count = body.varint();
      return cursor.next(count, body.left === 0 ? null : Buffer.from(body.blob()));
    },
  };

  readonly #transactions: Handlers = {
    [methods.transaction]: async (body) => {
      const shard = this.#shard(body);
      const number = body.varint();
      const budget = { timeoutMs: body.varint(), attemptsMax: body.varint() };
      const transaction = new ServedTransaction(shard.transactions, budget, readProtocol(body));
      this.resources.add(number, transaction);
      try {
        await transaction.outcome;
      } finally {
        this.resources.close(number);
      }
    },
    [methods.readInTransaction]: async (body) => {
      const attempt = this.#attempt(body);
      const keys = readKeys(body).map((key) => Buffer.from(key));
      const running = await attempt;
      const values = await running.getMany(keys);
      return bodyOf((answer) => {
        for (const key of keys) answer.varint(running.expiryOf(key) ?? 0);
        writeValues(answer, values);
      });
    },
    [methods.versionInTransaction]: async (body) => {
      const attempt = this.#attempt(body);
      const key = Buffer.from(body.rest());
      const version = await (await attempt).versionOf(key);
      return bodyOf((answer) => answer.varint(version));
    },
    [methods.cursorInTransaction]: async (body) => {
      const attempt = this.#attempt(body);
      const number = body.varint();
      const range = readRange(body);
      this.addCursor(number, (await attempt).iterate(range), this.holder('transaction'));
    },
    [methods.endAttempt]: async (body) => {
      const transaction = this.resources.get(body.varint(), ServedTransaction);
      const number = body.varint();
      const operations = body.u8() === 0 ? null : readOperations(body);
      const isAgain = await transaction.end(number, operations);
      return isAgain ? Uint8Array.of(1) : undefined;
    },
  };

  #shard(body: BodyReader): ServedShard {
    return this.#deps.shardOf(body.varint());
  }

  /**
   * Reads at the point that is the next argument; `held` is the lease of a version that is held.
   * Only such a version can be read at all times.
   */
  readAt<T>(
    body: BodyReader,
    read: (at: ReadPoint, held?: SnapshotLease) => Promise<T>,
  ): Promise<T> {
    const at = readPoint(body);
    if (at.kind !== 'held') return read(at);
    const leases = [...(this.#held.get(at.version) ?? [])];
    const lease = leases.findLast(({ hasExpired }) => !hasExpired) ?? leases[0];
    if (lease !== undefined) {
      // Throws synchronously, so that the caller's next call finds no open resource after a
      // refusal.
      lease.check();
      return lease.use(() => read(at, lease));
    }
    const message = `This connection holds no version ${at.version}; take a snapshot first.`;
    throw new ThemisError('THEMIS_MESSAGE_INVALID', message);
  }

  /**
   * Lets the caller read at a version until the returned function is called, or until the lease
   * expires; then it is released.
   */
  lend(version: number, release: () => void, kind: LeaseKind = 'snapshot'): () => void {
    const lease = this.leases.grant(this.holder(kind), async () => release());
    const held = this.#held.get(version) ?? new Set();
    this.#held.set(version, held.add(lease));
    return () => {
      const wasHeld = held.delete(lease);
      assert(wasHeld, 'a version is returned once for each loan');
      if (held.size === 0) this.#held.delete(version);
      if (lease.close()) release();
    };
  }

  get leases(): SnapshotLeases {
    return this.#deps.leases();
  }

  /** A cursor at a held version is as old as that, and expires with it. */
  holder(kind: LeaseKind, held?: SnapshotLease): LeaseHolder {
    const { client } = this.#deps;
    return {
      kind: held?.holder.kind === 'backup' ? 'backup' : kind,
      client,
      sinceMs: held?.sinceMs,
    };
  }

  addCursor(number: number, cursor: StoreCursor, holder: LeaseHolder): ServedCursor {
    const served = new ServedCursor(new LeasedCursor(cursor, this.leases, holder));
    this.keep(number, served);
    return served;
  }

  /** Registers a resource, or closes it if the connection has ended meanwhile. */
  keep(number: number, resource: Resource): void {
    if (this.#isClosed) resource.close();
    else this.resources.add(number, resource);
  }

  /** `mayLast`: an extra argument may mark the hold as a backup. */
  async hold(body: BodyReader, mayLast = false): Promise<Uint8Array> {
    const shard = this.#shard(body);
    const number = body.varint();
    const kind = mayLast && body.left > 0 ? 'backup' : 'snapshot';
    const version = await shard.hold();
    this.keep(number, { close: this.lend(version, () => shard.release(version), kind) });
    return bodyOf((answer) => answer.varint(version));
  }

  #attempt(body: BodyReader) {
    const transaction = this.resources.get(body.varint(), ServedTransaction);
    return transaction.attempt(body.varint());
  }
}
