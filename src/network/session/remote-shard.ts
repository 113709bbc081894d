/** One group at a node behind a connection, as a router calls it. */

import type { ShardCommits, TransactionShard } from '../../protocols/transaction/index.js';
import { assert, isThemisError, ThemisError } from '../../runtime/base/index.js';
import { type KeyRange, readBy, type StoreCursor } from '../../storage/state/index.js';
import type {
  ChangeFeed,
  NodeCoordinator,
  OpenedRange,
  PausedShard,
  RangeRequest,
  ReadPoint,
  ScanPoint,
  SessionWrite,
  ShardService,
  SlotMoves,
  StoreSpace,
  ValueService,
  ValueStat,
} from '../../store/contract/index.js';
import type { Answered, Caller } from '../frames/index.js';
import { methods, writeNames, writeOperations } from './calls.js';
import { remoteCoordinator } from './coordinator-calls.js';
import { openRemoteRange } from './range-calls.js';
import { remoteCommits } from './remote-commits.js';
import { RemoteCursor } from './remote-cursor.js';
import type { RemoteNode } from './remote-node.js';
import { RemoteReads } from './remote-reads.js';
import { RemoteValues } from './remote-values.js';
import { remoteMoves, remoteShardCalls, type ShardCalls } from './shard-calls.js';
import { noSyncReads } from './sync-reads.js';

const newest = { kind: 'newest' } as const;

export class RemoteShard implements ShardService {
  readonly group: number;
  readonly version = null;
  readonly isRemote = true;
  readonly #node: RemoteNode;
  #current: { readonly caller: Caller; readonly reads: RemoteReads } | null = null;
  /** Connections that hold a version, once per hold; the version is lost with them. */
  readonly #holders = new Map<number, RemoteReads[]>();

  readonly values: ValueService;
  readonly commits: ShardCommits;
  readonly moves: SlotMoves;
  readonly coordinator: NodeCoordinator;
  readonly attachSession: ShardCalls['attachSession'];
  readonly mark: ShardCalls['mark'];
  readonly confirm: ShardCalls['confirm'];
  readonly clear: ShardCalls['clear'];
  readonly unnamedValues: ShardCalls['unnamedValues'];
  readonly repairValues: ShardCalls['repairValues'];
  readonly history: ShardCalls['history'];
  readonly origin: ShardCalls['origin'];
  readonly promised: ShardCalls['promised'];

  constructor(node: RemoteNode, group: number) {
    this.#node = node;
    this.group = group;
    const answered: Answered = (work) => this.#answered(work);
    this.values = new RemoteValues(answered);
    this.commits = remoteCommits(answered, group);
    this.moves = remoteMoves(answered, group);
    this.coordinator = remoteCoordinator(() => node.caller(), answered);
    const calls = remoteShardCalls(answered, group);
    this.attachSession = calls.attachSession;
    this.mark = calls.mark;
    this.confirm = calls.confirm;
    this.clear = calls.clear;
    this.unnamedValues = calls.unnamedValues;
    this.repairValues = calls.repairValues;
    this.history = calls.history;
    this.origin = calls.origin;
    this.promised = calls.promised;
  }

  get node(): number {
    return this.#node.number;
  }

  /** Without `#answered`: a lost connection leaves the outcome of a write unknown. */
  write({ client, sequence, after, operations }: SessionWrite): Promise<void> {
    try {
      const caller = this.#node.caller();
      const hasValues = operations.some(({ type }) => type === 'blob');
      const method = hasValues ? methods.writeValuesInSession : methods.writeInSession;
      const body = caller.begin(method);
      body.varint(this.group);
      body.varint(client);
      body.varint(sequence);
      body.varint(after);
      writeOperations(body, operations);
      if (hasValues) writeNames(body, operations);
      return caller.write();
    } catch (error) {
      return Promise.reject(this.#failureOf(error));
    }
  }

  getMany(keys: readonly Uint8Array[], at: ReadPoint): Promise<(Buffer | undefined)[]> {
    return this.#answered(async () => {
      const reads = this.#readsAt(at);
      const [first, ...others] = keys;
      if (first === undefined || others.length > 0) return reads.getMany(keys, at);
      return [await reads.get(first, at)];
    });
  }

  getSync(): never {
    return noSyncReads();
  }

  iterate(range: KeyRange, point: ScanPoint): StoreCursor {
    // The node treats every remote `newest` scan as `settled`.
    const at = point.kind === 'settled' ? newest : point;
    const cursor = this.#readsAt(at).iterate(range, at);
    return readBy(cursor, (count) => this.#answered(() => cursor.nextv(count)));
  }

  async openRange(request: RangeRequest): Promise<OpenedRange> {
    const opened = await this.#answered((caller) => openRemoteRange(caller, this.group, request));
    const { cursor } = opened;
    if (!(cursor instanceof RemoteCursor)) return opened;
    const nextv = (count: number) => this.#answered(() => cursor.nextv(count));
    return { ...opened, cursor: readBy(cursor, nextv) };
  }

  hold(): Promise<number> {
    return this.#answered(async () => {
      const reads = this.#reads();
      const version = await reads.hold();
      this.#addHolder(version, reads);
      return version;
    });
  }

  release(version: number): void {
    const reads = this.#holders.get(version)?.find((holder) => holder.isHeld(version));
    if (reads === undefined) return;
    reads.release(version);
    this.#removeHolder(version, reads);
  }

  pause(limitMs: number): Promise<PausedShard> {
    return this.#answered(async () => {
      const reads = this.#reads();
      const paused = await reads.pause(limitMs);
      const { version } = paused;
      this.#addHolder(version, reads);
      const resume = () => this.#answered(() => paused.resume());
      const close = (): void => {
        paused.close();
        this.#removeHolder(version, reads);
      };
      return { ...paused, resume, close };
    });
  }

  stat(key: Uint8Array): Promise<ValueStat | undefined> {
    return this.#answered(() => this.#reads().stat(key));
  }

  get space(): StoreSpace {
    return this.#reads().space;
  }

  changes(range: KeyRange): Promise<ChangeFeed> {
    return this.#answered(() => this.#reads().changes(range));
  }

  transactionShard(): TransactionShard {
    const message = 'The shard is behind a connection; its transactions are run there.';
    throw new ThemisError('THEMIS_ASSERTION', message);
  }

  #reads(): RemoteReads {
    const caller = this.#node.caller();
    if (this.#current?.caller !== caller) {
      this.#current = { caller, reads: new RemoteReads(caller, this.group) };
    }
    return this.#current.reads;
  }

  #readsAt(at: ReadPoint): RemoteReads {
    if (at.kind !== 'held') return this.#reads();
    const holder = this.#holders.get(at.version)?.find(({ isConnected }) => isConnected);
    if (holder !== undefined) return holder;
    const message = `The connection to node ${this.node}, which held this snapshot, was lost. Take a new one.`;
    throw new ThemisError('THEMIS_UNAVAILABLE', message);
  }

  #addHolder(version: number, reads: RemoteReads): void {
    this.#holders.set(version, [...(this.#holders.get(version) ?? []), reads]);
  }

  #removeHolder(version: number, reads: RemoteReads): void {
    const holders = [...(this.#holders.get(version) ?? [])];
    const at = holders.indexOf(reads);
    assert(at >= 0, 'a version is released once for each hold');
    holders.splice(at, 1);
    if (holders.length === 0) this.#holders.delete(version);
    else this.#holders.set(version, holders);
  }

  /** A node that cannot be reached has done nothing, and others may answer. */
  #failureOf(error: unknown): unknown {
    if (!isThemisError(error, 'THEMIS_CLOSED')) return error;
    const message = `Node ${this.node} does not answer: ${error.message}`;
    return new ThemisError('THEMIS_UNAVAILABLE', message, error);
  }

  async #answered<T>(work: (caller: Caller) => Promise<T>): Promise<T> {
    try {
      return await work(this.#node.caller());
    } catch (error) {
      throw this.#failureOf(error);
    }
  }
}
