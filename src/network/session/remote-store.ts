/** A whole store behind a connection: `Themis` uses it like a local store. */

import type { LeaseArbitration } from '../../protocols/leases/index.js';
import { silentSagaMeter } from '../../protocols/saga/index.js';
import {
  isInOrderedSublevel,
  type Transactions,
  type UnfinishedTransactions,
} from '../../protocols/transaction/index.js';
import { ThemisError } from '../../runtime/base/index.js';
import type { EventQuery, ThemisEvent } from '../../runtime/events/index.js';
import { holdProcess, nodeClock, nodeTimers } from '../../runtime/io/index.js';
import type { Measurements, SloQuestion } from '../../runtime/slo/index.js';
import type { ByteRange, RepairJob } from '../../storage/blob/index.js';
import type { BlobReference, KeyRange, StoreCursor } from '../../storage/state/index.js';
import {
  type BlobSource,
  type ChangeFeed,
  type ChangeStream,
  type Health,
  logsOfOne,
  noDevices,
  OrderedWrites,
  type PublicStore,
  type ReadPoint,
  type RepairRequest,
  SnapshotPins,
  type StoreSpace,
  type StoreStatus,
  type StoreWatches,
  type StreamExpiry,
  StreamSource,
  type ValueStat,
  WaitingCursor,
  Watches,
  type WatchSince,
  type WriteHooks,
  type WriteOperation,
} from '../../store/contract/index.js';
import type { Caller } from '../frames/index.js';
import { closeResource, methods } from './calls/table.js';
import { completeHealth } from './legacy/reports.js';
import { remoteArbiter } from './remote-coordinator.js';
import { noSyncReads, RemoteReads } from './remote-reads.js';
import { readChunks, sendChunks } from './remote-values.js';
import type { BlobsAnswer, QuestionName, StoreQuestions } from './store-questions.js';
import { remoteUnfinished } from './unfinished-of.js';

/** Longer values are written in chunks, so that they do not hold up other calls. */
const wholeBytesMax = 1 << 20;

const newest: ReadPoint = { kind: 'newest' };

/** `at` is null until the answer to `hold` has brought the version. */
interface RemoteReadSnapshot {
  readonly version: Promise<number>;
  at: ReadPoint | null;
}

/** Invariant: each entry of `#snapshots` has one hold at the other end, released with the entry. */
export class RemoteStore implements PublicStore {
  readonly order = new OrderedWrites({ timers: nodeTimers(), flush: () => this.#caller.written() });
  readonly #caller: Caller;
  readonly #reads: RemoteReads;
  readonly #snapshots = new Map<number, RemoteReadSnapshot>();
  readonly transactions: Transactions;
  readonly unfinished: UnfinishedTransactions;
  readonly arbitration: LeaseArbitration;
  readonly sagaMeter = silentSagaMeter;
  /** The process that has the store open expires the pins. */
  readonly pins = new SnapshotPins({
    clock: nodeClock(),
    timers: nodeTimers(),
    secondsMax: 0,
  });
  readonly watches: StoreWatches;
  #isOpen = true;
  #nextSnapshot = 1;
  #blobs: BlobsAnswer;

  /** `blobs`: the current devices, which the getter of that name must return synchronously. */
  constructor(caller: Caller, blobs: BlobsAnswer, storeId: string | null = null) {
    this.watches = { storeId, open: (range, since) => this.#watch(range, since) };
    this.#caller = caller;
    this.#blobs = blobs;
    this.#reads = new RemoteReads(caller, 0);
    this.transactions = this.#reads.transactions;
    this.arbitration = remoteArbiter(async (call) => call(caller), 0);
    this.unfinished = remoteUnfinished((name, argument) => ask(caller, name, argument));
  }

  put(key: Uint8Array, value: Uint8Array, hooks?: WriteHooks): Promise<void> {
    return this.#inOrder([{ type: 'put', key, value }], hooks, this.#sendSingle);
  }

  delete(key: Uint8Array, hooks?: WriteHooks): Promise<void> {
    return this.#inOrder([{ type: 'del', key }], hooks, this.#sendSingle);
  }

  write(operations: readonly WriteOperation[], hooks?: WriteHooks): Promise<void> {
    return this.#inOrder(operations, hooks, this.#sendBatch);
  }

  /** The owner applies the rule of streams, so the call is ordered like a write of its key. */
  putStream(key: Uint8Array, source: StreamSource, expiresMs?: StreamExpiry): Promise<void> {
    const own = { type: 'del', key: Uint8Array.from(key) } as const;
    return this.order.queue({ operations: [own] }, 'write', async (queued) => {
      await queued.ready([own]);
      const written = this.#sendStream(own.key, source, await expiresMs);
      queued.release();
      return written;
    });
  }

  clear(range: KeyRange, limit: number, snapshot?: number, beforeSend?: () => void): Promise<void> {
    return this.order.clear({ range, limit, snapshot, beforeSend }, async (sent) => {
      const at = this.#point(snapshot) ?? (await this.#laterPoint(snapshot));
      const cleared = this.#caller.call(methods.clear, limit, at, range);
      sent();
      return cleared;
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

  readonly #sendSingle = (operations: readonly WriteOperation[]): Promise<void> => {
    const only = operations[0] as WriteOperation;
    if (only.type === 'del') return this.#caller.call(methods.delete, only.key);
    if (only.value.length > wholeBytesMax) return this.#putLong(only.key, only.value);
    const body = this.#caller.begin(methods.put.number);
    body.blob(only.key);
    body.rest(only.value);
    return this.#caller.write();
  };

  readonly #sendBatch = (operations: readonly WriteOperation[]): Promise<void> => {
    return this.#caller.call(methods.write, operations);
  };

  getSync(): never {
    return noSyncReads();
  }

  async get(key: Uint8Array, snapshot?: number): Promise<Buffer | undefined> {
    return this.#reads.get(key, this.#point(snapshot) ?? (await this.#laterPoint(snapshot)));
  }

  async has(key: Uint8Array, snapshot?: number): Promise<boolean> {
    const at = this.#point(snapshot) ?? (await this.#laterPoint(snapshot));
    return this.#caller.call(methods.has, at, key);
  }

  async getMany(keys: readonly Uint8Array[], snapshot?: number): Promise<(Buffer | undefined)[]> {
    return this.#reads.getMany(keys, this.#point(snapshot) ?? (await this.#laterPoint(snapshot)));
  }

  hasMany(keys: readonly Uint8Array[], snapshot?: number): Promise<boolean[]> {
    return Promise.all(keys.map((key) => this.has(key, snapshot)));
  }

  async #sendStream(key: Uint8Array, source: StreamSource, expiresMs?: number): Promise<void> {
    const caller = this.#caller;
    const number = caller.newResource();
    const written =
      source.restoreOwner === undefined
        ? caller.call(methods.writeValue, number, expiresMs, key)
        : caller.call(methods.restoreValue, number, expiresMs, source.restoreOwner, key);
    return sendChunks(caller, number, source, written);
  }

  async *getStream(
    key: Uint8Array,
    range: ByteRange,
    snapshot?: number,
  ): AsyncGenerator<Buffer, void, undefined> {
    const at = this.#point(snapshot) ?? (await this.#laterPoint(snapshot));
    const number = this.#caller.newResource();
    const opened = this.#caller.call(methods.openValue, number, at, range, key);
    yield* readChunks(this.#caller, number, opened);
  }

  stat(key: Uint8Array): Promise<ValueStat | undefined> {
    return this.#reads.stat(key);
  }

  async whole(reference: BlobReference): Promise<Buffer> {
    const chunks: Buffer[] = [];
    for await (const chunk of this.#readBlob(reference)) chunks.push(chunk);
    return Buffer.concat(chunks);
  }

  iterate(range: KeyRange, snapshot?: number): StoreCursor {
    const at = this.#point(snapshot);
    if (at !== null) return this.#reads.iterate(range, at);
    const opened = this.#laterPoint(snapshot).then((point) => this.#reads.iterate(range, point));
    return new WaitingCursor(opened);
  }

  acquireSnapshot(): number {
    return this.#hold(false);
  }

  acquireForBackup(): number {
    return this.#hold(true);
  }

  #hold(isBackup: boolean): number {
    const snapshot = this.#nextSnapshot++;
    const version = this.#reads.hold(isBackup);
    const held: RemoteReadSnapshot = { version, at: null };
    this.#snapshots.set(snapshot, held);
    version.then(
      (number) => {
        held.at = { kind: 'held', version: number };
      },
      () => undefined, // Reads at the snapshot get the error.
    );
    return snapshot;
  }

  releaseSnapshot(snapshot: number): void {
    const held = this.#snapshots.get(snapshot);
    this.#snapshots.delete(snapshot);
    held?.version.then(
      (version) => this.#reads.release(version),
      () => undefined, // Nothing is held.
    );
  }

  async takeSnapshot(): Promise<void> {
    await ask(this.#caller, 'takeSnapshot', {});
  }

  status(): Promise<StoreStatus> {
    return ask(this.#caller, 'status', {});
  }

  async health(): Promise<Health> {
    return completeHealth(await ask(this.#caller, 'health', {}));
  }

  events(query: EventQuery): Promise<ThemisEvent[]> {
    return ask(this.#caller, 'events', query);
  }

  metrics(): Promise<string> {
    return ask(this.#caller, 'metrics', {});
  }

  observe(question: SloQuestion): Promise<Measurements> {
    return ask(this.#caller, 'observe', question);
  }

  get space(): StoreSpace {
    return this.#reads.space;
  }

  /** The devices as they were after the last call about them. */
  get blobs(): BlobSource {
    const caller = this.#caller;
    const refreshed = async <T>(result: T): Promise<T> => {
      this.#blobs = await ask(caller, 'blobs', {});
      return result;
    };
    return {
      ...noDevices,
      ...this.#blobs,
      readStream: (reference) => this.#readBlob(reference),
      repair: async (request, onChange) => refreshed(await this.#repair(request, onChange)),
      addDevice: async (path, isSpare) =>
        refreshed(await ask(caller, 'addDevice', { path, isSpare })),
      replaceDevice: async (device, path) =>
        refreshed(await ask(caller, 'replaceDevice', { device, path })),
      removeDevice: async (device) => {
        await refreshed(await ask(caller, 'removeDevice', { device }));
      },
    };
  }

  changes(range: KeyRange): Promise<ChangeFeed> {
    return this.#reads.changes(range);
  }

  /** Watches share no feed, because the other end chooses the shard by the range of a call. */
  #watch(range: KeyRange, since?: WatchSince): ChangeStream {
    // Only a store with one shard has a feed of all keys.
    const needsOneShard = since?.isOrdered === true && !isInOrderedSublevel(range);
    const feed = () => this.changes(needsOneShard ? {} : range);
    const versionAt = async (snapshot?: number): Promise<number> => {
      const held = snapshot === undefined ? undefined : this.#snapshots.get(snapshot);
      return held?.version ?? (await feed()).version;
    };
    const { storeId } = this.watches;
    const reads = { feed, versionAt, records: this };
    const logs = logsOfOne({ storeId, timers: nodeTimers(), hold: holdProcess, ...reads });
    return new Watches(logs, () => this.#isOpen).open(range, since);
  }

  async close(): Promise<void> {
    this.#isOpen = false;
    await this.order.whenSent();
    await this.#caller.written();
    this.#caller.close();
  }

  #putLong(key: Uint8Array, value: Uint8Array): Promise<void> {
    // Copied, because the caller may reuse its buffer after the call.
    return this.#sendStream(key, new StreamSource([Uint8Array.from(value)]));
  }

  async *#readBlob({ manifest }: BlobReference): AsyncGenerator<Buffer, void, undefined> {
    const number = this.#caller.newResource();
    yield* readChunks(this.#caller, number, this.#caller.call(methods.openBlob, number, manifest));
  }

  async #repair(request: RepairRequest, onChange: (job: RepairJob) => void): Promise<RepairJob> {
    const number = this.#caller.newResource();
    let isOpen = true;
    const ended = this.#caller.call(methods.repair, number, request).finally(() => {
      isOpen = false;
      closeResource(this.#caller, number);
    });
    const follow = async (): Promise<void> => {
      while (isOpen) {
        const job = await this.#caller.call(methods.nextProgress, number);
        if (job === null) return;
        onChange(job);
      }
    };
    follow().catch(() => undefined); // The repair itself fails with the connection.
    return ended;
  }

  /** The read point of a snapshot, or the newest; null while the version is not known. */
  #point(snapshot: number | undefined): ReadPoint | null {
    return snapshot === undefined ? newest : (this.#snapshots.get(snapshot)?.at ?? null);
  }

  async #laterPoint(snapshot: number | undefined): Promise<ReadPoint> {
    const held = snapshot === undefined ? undefined : this.#snapshots.get(snapshot);
    if (held === undefined) {
      throw new ThemisError('THEMIS_CLOSED', 'The snapshot was closed; take another one.');
    }
    return { kind: 'held', version: await held.version };
  }
}

/** A rare call: its arguments and its answer are JSON. */
export async function ask<Name extends QuestionName>(
  caller: Caller,
  name: Name,
  argument: StoreQuestions[Name]['argument'],
): Promise<StoreQuestions[Name]['answer']> {
  return caller.call(methods.ask, { name, argument }) as Promise<StoreQuestions[Name]['answer']>;
}
