/** A whole store behind a connection: `Themis` uses it like a local store. */

import type { LeaseArbitration } from '../../../protocols/leases/index.ts';
import { featureLevel } from '../../../protocols/metadata/index.ts';
import { ReportedSagas, silentSagaMeter } from '../../../protocols/saga/index.ts';
import {
  isInOrderedSublevel,
  nameOf,
  type Transactions,
  type UnfinishedTransactions,
} from '../../../protocols/transaction/index.ts';
import {
  harmless,
  isBytes,
  isThemisError,
  type KeyRange,
  ThemisError,
  type ThemisEvent,
} from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { EventQuery } from '../../../runtime/events/index.ts';
import {
  keepProcessAlive,
  nodeClock,
  nodeTimers,
  runTimers,
  within,
} from '../../../runtime/io/index.ts';
import { type Measurements, type SloQuestion, unmeasured } from '../../../runtime/slo/index.ts';
import type { ByteRange, RepairJob, RepairRequest } from '../../../storage/blob/index.ts';
import {
  type BlobReference,
  type EntryVisitor,
  isJoinQuery,
  runsKey,
  type StateQuery,
  type StoreCursor,
} from '../../../storage/state/index.ts';
import type {
  BlobSource,
  Health,
  PublicStore,
  ReadPoint,
  ShardComparison,
  SnapshotUse,
  StoreSpace,
  StoreStatus,
  ValueLayout,
} from '../../../store/contract/index.ts';
import { JoinTries, SnapshotPins, WaitingCursor } from '../../../store/scans/index.ts';
import { noDevices } from '../../../store/values/index.ts';
import {
  type ChangeFeed,
  logsOfOne,
  positionInvalid,
  type StoreWatches,
  Watches,
} from '../../../store/watch/index.ts';
import {
  CommandRunner,
  type Commands,
  checkPieceBytes,
  type OrderedWrites,
  payloadBytes,
  StreamSource,
  type StreamTerms,
  transactCommand,
  type WriteHooks,
  type WriteOperation,
} from '../../../store/writes/index.ts';
import type { Caller } from '../../frames/index.ts';
import { closeResource } from '../calls/binding.ts';
import { methods } from '../calls/table.ts';
import { remoteArbiter } from '../client/remote-coordinator.ts';
import { holdersOfBlobs } from '../client/remote-cursor.ts';
import { type ConnectionHold, noSyncReads, type RemoteReads } from '../client/remote-reads.ts';
import { begunChunks, sendChunks } from '../client/remote-values.ts';
import type {
  CallerTraits,
  Greeting,
  QuestionAnswer,
  QuestionArgument,
  QuestionName,
} from '../questions/store-questions.ts';
import { remoteUnfinished } from '../questions/unfinished-of.ts';
import type { ReadScope, StoreLink } from './store-link.ts';

const newest: ReadPoint = { kind: 'newest' };

/** `held` is null until `taken` has resolved. */
interface RemoteReadSnapshot {
  readonly taken: Promise<ConnectionHold>;
  held: ConnectionHold | null;
}

type ReadAt<T> = (connection: RemoteReads, at: ReadPoint) => Promise<T>;

/** Invariant: each entry of `#snapshots` has one hold at the other end, released with the entry. */
export class RemoteStore implements PublicStore {
  readonly order: OrderedWrites;
  readonly #link: StoreLink;
  readonly #joins = new JoinTries();
  readonly #snapshots = new Map<number, RemoteReadSnapshot>();
  readonly transactions: Transactions;
  readonly commands: Commands;
  readonly unfinished: UnfinishedTransactions;
  readonly arbitration: LeaseArbitration;
  readonly sagaMeter = new ReportedSagas(silentSagaMeter, nodeTimers(), (events) => {
    return this.#link.once(async ({ caller }) => caller.call(methods.countSagas, events));
  });
  /** The process that has the store open expires the pins. */
  readonly pins = new SnapshotPins({
    clock: nodeClock(),
    timers: nodeTimers(),
    secondsMax: 0,
  });
  readonly watches: StoreWatches;
  readonly calls = unmeasured;
  readonly getSync = noSyncReads;
  readonly space: StoreSpace = {
    approximateSize: (from, to) => this.#link.ask(({ space }) => space.approximateSize(from, to)),
    compact: (from, to) => this.#link.ask(({ space }) => space.compact(from, to)),
    totals: () => this.#link.ask(({ space }) => space.totals()),
  };
  readonly blobs: BlobSource = {
    ...noDevices,
    inUse: true,
    askDevices: async () => (await this.#ask('blobs', {})).devices,
    readStream: (reference) => this.#readBlob(reference),
    repair: (request, onChange) =>
      this.#link.ask(({ caller }) => repair(caller, request, onChange)),
    addDevice: (path, isSpare) => this.#askOnce('addDevice', { path, isSpare }),
    replaceDevice: (device, path) => this.#askOnce('replaceDevice', { device, path }),
    removeDevice: async (device) => {
      await this.#askOnce('removeDevice', { device });
    },
  };
  #isOpen = true;
  #nextSnapshot = 1;

  constructor(link: StoreLink, storeId: string | null = null) {
    this.#link = link;
    this.order = link.order;
    this.transactions = link.transactions;
    this.commands = new CommandRunner({
      order: link.order,
      send: link.sendSteps,
      transact: (command, steps) => transactCommand(this.transactions, command, steps),
    });
    this.arbitration = remoteArbiter((call) => link.ask(({ caller }) => call(caller)), 0);
    this.unfinished = remoteUnfinished(
      (options) => this.#ask('unfinished', options),
      (id) => this.#ask('resolveTransaction', { id }),
    );
    // With shards, watches share no feed: the other end chooses the shard by the range of a call.
    const all = link.hasOneLog ? this.#watchesOf({}, storeId) : null;
    this.watches = {
      storeId,
      runRecords: (range) => this.#runRecords(range),
      open: (range, since) => {
        // Only a store with one shard has a feed of all keys.
        const needsOneShard = since?.isOrdered === true && !isInOrderedSublevel(range);
        return (all ?? this.#watchesOf(needsOneShard ? {} : range, storeId)).open(range, since);
      },
    };
  }

  put(key: Uint8Array, value: Uint8Array, hooks?: WriteHooks): Promise<void> {
    const isWhole = value.length <= this.#link.wholeBytesMax;
    if (isWhole) return this.#inOrder([{ type: 'put', key, value }], hooks, this.#sendSingle);
    checkPieceBytes(value.length);
    // Copied, because the caller may reuse its buffers after the call.
    return this.putStream(key, new StreamSource([Uint8Array.from(value)]), undefined, hooks);
  }

  delete(key: Uint8Array, hooks?: WriteHooks): Promise<void> {
    return this.#inOrder([{ type: 'del', key }], hooks, this.#sendSingle);
  }

  write(operations: readonly WriteOperation[], hooks?: WriteHooks): Promise<void> {
    return this.#inOrder(operations, hooks, this.#sendBatch);
  }

  /** The owner applies the rule of streams, so the call is ordered like a write of its key. */
  putStream(
    key: Uint8Array,
    source: StreamSource,
    terms: StreamTerms = {},
    hooks?: WriteHooks,
  ): Promise<void> {
    const own = { type: 'del', key: Uint8Array.from(key) } as const;
    return this.order.queue({ operations: [own], hooks }, 'write', async (queued) => {
      await queued.ready([own]);
      const { lease } = terms;
      const sent = { ...terms, lease: lease && { name: lease.name, token: lease.token } };
      return this.#link.once(async ({ caller }) => {
        const number = caller.newResource();
        const written =
          source.restoreOwner === undefined
            ? caller.call(methods.writeStream, number, own.key, sent)
            : caller.call(
                methods.restoreValue,
                number,
                terms.expiresMs,
                source.restoreOwner,
                own.key,
              );
        queued.release();
        return sendChunks(caller, number, source, written);
      });
    });
  }

  clear(range: KeyRange, limit: number, snapshot?: number, beforeSend?: () => void): Promise<void> {
    return this.order.clear({ range, limit, snapshot, beforeSend }, async (sent) => {
      const held = snapshot === undefined ? null : await this.#snapshot(snapshot).taken;
      return this.#link.once(async (current) => {
        const { connection, at } = held ?? { connection: current, at: newest };
        const cleared = connection.caller.call(methods.clear, limit, at, range);
        sent();
        return cleared;
      });
    });
  }

  #inOrder(
    operations: readonly WriteOperation[],
    hooks: WriteHooks | undefined,
    send: (operations: readonly WriteOperation[]) => Promise<void>,
  ): Promise<void> {
    if (this.order.mayBypass(hooks)) return send(operations);
    return this.order.write({ operations, hooks }, 'write', send);
  }

  readonly #sendSingle = ([only]: readonly WriteOperation[]): Promise<void> => {
    return this.#link.writeOne(only as WriteOperation);
  };

  /** A longer message would end the connection. */
  readonly #sendBatch = (operations: readonly WriteOperation[]): Promise<void> => {
    const [bytes, bytesMax] = [payloadBytes(operations), limits.transactionBytesMax];
    if (bytes <= bytesMax) return this.#link.write(operations);
    const message = `A batch of ${bytes} bytes exceeds the limit of ${bytesMax}; split it.`;
    throw new ThemisError('THEMIS_BATCH_TOO_LARGE', message);
  };

  get(key: Uint8Array, snapshot?: number): Promise<Buffer | undefined> {
    return this.#read([key], snapshot, (connection, at) => connection.get(key, at));
  }

  has(key: Uint8Array, snapshot?: number): Promise<boolean> {
    return this.#read([key], snapshot, ({ caller }, at) => caller.call(methods.has, at, key));
  }

  getMany(keys: readonly Uint8Array[], snapshot?: number): Promise<(Buffer | undefined)[]> {
    return this.#read(keys, snapshot, (connection, at) => connection.getMany(keys, at));
  }

  async hasMany(keys: readonly Uint8Array[], snapshot?: number): Promise<boolean[]> {
    const read = this.#read(keys, snapshot, (connection, at) => connection.getMany(keys, at, true));
    return (await read).map((value) => value !== undefined);
  }

  async *getStream(
    key: Uint8Array,
    range: ByteRange,
    snapshot?: number,
  ): AsyncGenerator<Buffer, void, undefined> {
    yield* await this.#read([key], snapshot, async ({ caller }, at) => {
      const number = caller.newResource();
      return begunChunks(caller, number, caller.call(methods.openValue, number, at, range, key));
    });
  }

  stat(key: Uint8Array): Promise<ValueLayout | undefined> {
    return this.#link.read([key], (connection) => connection.stat(key));
  }

  async whole(reference: BlobReference): Promise<Buffer> {
    return Buffer.concat(await Array.fromAsync(this.#readBlob(reference)));
  }

  iterate(range: KeyRange, snapshot?: number): StoreCursor {
    if (snapshot === undefined) return this.#link.iterate(range);
    const open: ReadAt<StoreCursor> = async (connection, at) => connection.iterate(range, at);
    return new WaitingCursor(this.#read(range, snapshot, open));
  }

  query(query: StateQuery, visitor: EntryVisitor): false | Promise<boolean> {
    if (!isJoinQuery(query)) return false;
    const join = ({ caller }: RemoteReads) => caller.call(methods.join, query);
    return this.#joins.run(query.join, visitor, () => this.#link.read(query, join));
  }

  acquireSnapshot(use?: SnapshotUse): number {
    const taken = this.#link.read({}, (connection) => connection.hold(use === 'backup'));
    const snapshot: RemoteReadSnapshot = { taken, held: null };
    taken.then((held) => {
      snapshot.held = held;
    }, harmless('reads at the snapshot get the error'));
    this.#snapshots.set(this.#nextSnapshot, snapshot);
    return this.#nextSnapshot++;
  }

  releaseSnapshot(snapshot: number): void {
    const taken = this.#snapshots.get(snapshot)?.taken;
    taken?.then(({ release }) => release(), harmless('nothing is held'));
    this.#snapshots.delete(snapshot);
  }

  async takeSnapshot(): Promise<void> {
    await this.#ask('takeSnapshot', {});
  }

  async erase(): Promise<void> {
    await this.#ask('erase', {});
  }

  compareReplicas(shard: number | null): Promise<ShardComparison[]> {
    return this.#ask('compareReplicas', { shard });
  }

  status(): Promise<StoreStatus> {
    return this.#ask('status', {});
  }

  health(): Promise<Health> {
    return this.#ask('health', {});
  }

  events(query: EventQuery): Promise<ThemisEvent[]> {
    return this.#ask('events', query);
  }

  metrics(): Promise<string> {
    return this.#ask('metrics', {});
  }

  observe(question: SloQuestion): Promise<Measurements> {
    return this.#ask('observe', question);
  }

  changes(range: KeyRange): Promise<ChangeFeed> {
    return this.#link.ask((connection) => connection.changes(range));
  }

  /** The owner knows the run of its open before its log has it. */
  #runRecords(range: KeyRange): Promise<(string | null)[]> {
    const bounds = Object.entries(range).filter(([, key]) => isBytes(key));
    const names = bounds.map(([bound, key]) => [bound, nameOf(key)]);
    return this.#ask('runRecords', Object.fromEntries(names));
  }

  #watchesOf(range: KeyRange, storeId: string | null): Watches {
    const versionAt = async (snapshot?: number): Promise<number> => {
      const openFeed = () => this.#link.read(range, (connection) => connection.changes(range));
      if (snapshot === undefined) return (await openFeed()).version;
      if (!this.#snapshots.has(snapshot)) throw positionInvalid('a closed snapshot');
      // The owner marks the store as watched when it opens a feed.
      const [{ at }] = await Promise.all([this.#snapshot(snapshot).taken, openFeed()]);
      return at.version;
    };
    const get = async (key: Uint8Array): Promise<Uint8Array | undefined> => {
      if (key !== runsKey) return this.get(key);
      return Buffer.from((await this.#runRecords(range)).findLast(Boolean) ?? '', 'base64');
    };
    const records = { get, put: this.put.bind(this) };
    const reads = { feed: () => this.changes(range), versionAt, records };
    const logs = logsOfOne({
      storeId,
      timers: nodeTimers(),
      keepAlive: keepProcessAlive,
      ...reads,
    });
    return new Watches(logs, this, () => this.#isOpen);
  }

  async close(): Promise<void> {
    this.#isOpen = false;
    await Promise.all([this.order.whenSent(), this.sagaMeter.flush()]);
    await this.#link.close();
  }

  /** A later owner of the folder may have deleted a replaced value, which is no loss. */
  async *#readBlob(reference: BlobReference): AsyncGenerator<Buffer, void, undefined> {
    let isHeld = true;
    try {
      yield* await this.#link.ask(({ caller }) => {
        isHeld = (holdersOfBlobs.get(reference) ?? caller) === caller;
        const number = caller.newResource();
        const opened = caller.call(methods.openBlob, number, reference.manifest);
        return begunChunks(caller, number, opened);
      });
    } catch (error) {
      if (isHeld || !isThemisError(error, 'THEMIS_BLOB_LOST')) throw error;
      const message = 'The process that served the iterator has ended; continue from its last key.';
      throw new ThemisError('THEMIS_UNAVAILABLE', message, error);
    }
  }

  /** Reads the newest version, or at the connection that holds a snapshot. */
  #read<T>(scope: ReadScope, snapshot: number | undefined, read: ReadAt<T>): Promise<T> {
    if (snapshot === undefined) return this.#link.read(scope, (one) => read(one, newest));
    const readHeld = async (): Promise<T> => {
      const { held, taken } = this.#snapshot(snapshot);
      const { connection, at } = held ?? (await taken);
      return read(connection, at);
    };
    return readHeld();
  }

  #snapshot(number: number): RemoteReadSnapshot {
    const snapshot = this.#snapshots.get(number);
    if (snapshot !== undefined) return snapshot;
    throw new ThemisError('THEMIS_CLOSED', 'The snapshot was closed; take another one.');
  }

  #ask<Name extends QuestionName>(name: Name, argument: QuestionArgument<Name>) {
    return this.#link.ask(({ caller }) => ask(caller, name, argument));
  }

  #askOnce<Name extends QuestionName>(name: Name, argument: QuestionArgument<Name>) {
    return this.#link.once(({ caller }) => ask(caller, name, argument));
  }
}

function repair(
  caller: Caller,
  request: RepairRequest,
  onChange: (job: RepairJob) => void,
): Promise<RepairJob> {
  const number = caller.newResource();
  let isOpen = true;
  const ended = caller.call(methods.repair, number, request).finally(() => {
    isOpen = false;
    closeResource(caller, number);
  });
  const follow = async (): Promise<void> => {
    while (isOpen) {
      const job = await caller.call(methods.nextProgress, number);
      if (job === null) return;
      onChange(job);
    }
  };
  follow().catch(harmless('the repair itself fails with the connection'));
  return ended;
}

/** A rare call: its arguments and its answer are JSON. */
export async function ask<Name extends QuestionName>(
  caller: Caller,
  name: Name,
  argument: QuestionArgument<Name>,
): Promise<QuestionAnswer<Name>> {
  return caller.call(methods.ask, { name, argument }) as Promise<QuestionAnswer<Name>>;
}

/** A caller uses every call of its release. Throws THEMIS_UPGRADE_NEEDED for an earlier owner. */
export function requireUpgradedOwner(greeting: Greeting): void {
  if ((greeting.featureLevel ?? 0) >= featureLevel) return;
  const message =
    `Process ${greeting.process} has the store open with an earlier Themis. ` +
    'Stop all processes on the folder and upgrade them together, or use that release.';
  throw new ThemisError('THEMIS_UPGRADE_NEEDED', message);
}

/** Closes the connection and throws THEMIS_DEADLINE_EXCEEDED if the owner does not answer. */
export function greetOwner(caller: Caller, traits: CallerTraits): Promise<Greeting> {
  const greeting = ask(caller, 'greet', { ...traits, level: featureLevel });
  return within(runTimers(nodeTimers()), limits.ownerAnswerMs, greeting, (): never => {
    caller.close();
    const message = 'the process that has the store open does not answer; try again in a moment';
    throw new ThemisError('THEMIS_DEADLINE_EXCEEDED', message, caller.ended);
  });
}
