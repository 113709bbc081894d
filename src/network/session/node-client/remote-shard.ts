/** One shard at a node behind a connection, as a router calls it. */

import type { ShardCommits, TransactionShard } from '../../../protocols/transaction/index.ts';
import { assert, isThemisError, type KeyRange, ThemisError } from '../../../runtime/base/index.ts';
import { readThrough, type StoreCursor } from '../../../storage/state/index.ts';
import type {
  JoinedRanges,
  JoinRangesRequest,
  NodeCoordinator,
  NodeLink,
  OpenedRanges,
  PausedShard,
  RangesRequest,
  ReadPoint,
  ScanPoint,
  SessionWrite,
  ShardService,
  SlotMoves,
  StoreSpace,
  ValueLayout,
  ValueService,
} from '../../../store/contract/index.ts';
import type { ChangeFeed } from '../../../store/watch/index.ts';
import type { Caller } from '../../frames/index.ts';
import {
  type Answered,
  type AtShard,
  atShard,
  callOf,
  keepResource,
  proxyOf,
  type ServiceProxy,
} from '../calls/binding.ts';
import * as codecs from '../calls/codecs.ts';
import { methods } from '../calls/table.ts';
import { remoteCoordinator } from '../client/remote-coordinator.ts';
import { openWithPage, trackAt } from '../client/remote-cursor.ts';
import { noSyncReads, RemoteReads } from '../client/remote-reads.ts';
import { remoteValues } from '../client/remote-values.ts';
import type { RemoteNode } from './remote-node.ts';

const newest = { kind: 'newest' } as const;

/** A connection that holds a version. A pause has no `release`: its own `close` ends it. */
interface VersionHolder {
  readonly connection: RemoteReads;
  readonly release?: () => void;
}

/** The methods of ShardService that rows bind to. */
const ShardProxy = class {
  constructor(at: AtShard) {
    Object.assign(this, proxyOf('shard', at));
  }
} as new (
  at: AtShard,
) => ServiceProxy<'shard'>;

/**
 * Follows the node from one connection to the next.
 *
 * Invariants: `#holders` has no empty list, and one entry for each hold or pause that is not
 * released. A read at a held version goes to a connection that holds it, never to a later one.
 */
export class RemoteShard extends ShardProxy implements ShardService {
  readonly group: number;
  readonly version = null;
  readonly isRemote = true;
  readonly getSync = noSyncReads;
  readonly #node: RemoteNode;
  readonly #answered: Answered;
  #current: RemoteReads | null = null;
  /** By version, the connections that hold it. */
  readonly #holders = new Map<number, VersionHolder[]>();

  readonly values: ValueService;
  readonly commits: ShardCommits;
  readonly moves: SlotMoves;
  readonly coordinator: NodeCoordinator;
  readonly clear: ShardService['clear'];
  readonly witness: NonNullable<ShardService['witness']>;

  /** `bulk`: the session for the bytes of large values, unless `node` needs a relay. */
  constructor(node: RemoteNode, group: number, bulk = node) {
    const answered = answeredBy(node);
    const at = atShard(answered, group);
    super(at);
    this.#node = node;
    this.#answered = answered;
    this.group = group;
    this.values = remoteValues(answered, (work) => {
      return answeredBy(node.link === 'relayed' ? node : bulk)(work);
    });
    this.commits = {
      ...proxyOf('commits', at),
      track: (request) => this.#answeredScan((caller) => trackAt(caller, group, request)),
    };
    this.moves = proxyOf('moves', at);
    this.coordinator = remoteCoordinator(() => node.caller(), answered);
    this.clear = at(methods.clearUpTo);
    this.witness = callOf(answered, methods.witness);
  }

  get node(): number {
    return this.#node.number;
  }

  get link(): NodeLink {
    return this.#node.link;
  }

  /** Not through `#answered`: a lost connection leaves the outcome of a write unknown. */
  write({ client, sequence, after, operations }: SessionWrite): Promise<void> {
    try {
      const caller = this.#node.caller();
      if (operations.some(({ type }) => type === 'blob')) {
        const method = methods.writeValuesInSession;
        return caller.call(method, this.group, client, sequence, after, operations);
      }
      const body = caller.begin(methods.writeInSession.number);
      body.varint(this.group);
      body.varint(client);
      body.varint(sequence);
      body.varint(after);
      codecs.operations.write(body, operations);
      return caller.write();
    } catch (error) {
      return Promise.reject(failureAt(this.#node, error));
    }
  }

  getMany(
    keys: readonly Uint8Array[],
    at: ReadPoint,
    keysOnly?: boolean,
  ): Promise<(Buffer | undefined)[]> {
    return this.#answered(async () => {
      const reads = this.#readsAt(at);
      const [first, ...others] = keys;
      const isGet = first !== undefined && others.length === 0 && !keysOnly && at.kind !== 'held';
      return isGet ? [await reads.get(first, at)] : reads.getMany(keys, at, keysOnly);
    });
  }

  iterate(range: KeyRange, point: ScanPoint): StoreCursor {
    // The node treats every remote `newest` scan as `settled`.
    const at = point.kind === 'settled' ? newest : point;
    return this.#answeredCursor(this.#readsAt(at).iterate(range, at));
  }

  openRanges(request: RangesRequest): Promise<OpenedRanges> {
    return this.#answeredScan((caller) => {
      const open = (number: number) => caller.call(methods.scanShards, this.group, number, request);
      return openWithPage(caller, request.range, open);
    });
  }

  joinRanges(request: JoinRangesRequest): Promise<JoinedRanges> {
    return this.#answered((caller) => caller.call(methods.joinShards, this.group, request));
  }

  hold(): Promise<number> {
    return this.#answered(async () => {
      const hold = await this.#reads().hold();
      this.#addHolder(hold.at.version, hold);
      return hold.at.version;
    });
  }

  release(version: number): void {
    const holder = this.#holders.get(version)?.find(({ release }) => release !== undefined);
    if (holder === undefined) return;
    holder.release?.();
    this.#removeHolder(version, holder);
  }

  pause(limitMs: number): Promise<PausedShard> {
    return this.#answered(async () => {
      const holder = { connection: this.#reads() };
      const { caller } = holder.connection;
      const number = caller.newResource();
      const paused = await caller.call(methods.pause, this.group, number, limitMs);
      const release = keepResource(caller, number);
      this.#addHolder(paused.version, holder);
      const resume = () => this.#answered(() => caller.call(methods.resume, number));
      const close = (): void => {
        release();
        this.#removeHolder(paused.version, holder);
      };
      return { ...paused, resume, close };
    });
  }

  stat(key: Uint8Array): Promise<ValueLayout | undefined> {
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
    if (this.#current?.caller !== caller) this.#current = new RemoteReads(caller, this.group);
    return this.#current;
  }

  #readsAt(at: ReadPoint): RemoteReads {
    if (at.kind !== 'held') return this.#reads();
    const holder = this.#holders.get(at.version)?.find((one) => one.connection.caller.servesPins);
    if (holder !== undefined) return holder.connection;
    const message = `The connection to node ${this.node}, which held this snapshot, was lost. Take a new one.`;
    throw new ThemisError('THEMIS_UNAVAILABLE', message);
  }

  #addHolder(version: number, holder: VersionHolder): void {
    this.#holders.set(version, [...(this.#holders.get(version) ?? []), holder]);
  }

  #removeHolder(version: number, holder: VersionHolder): void {
    const holders = this.#holders.get(version) ?? [];
    const at = holders.indexOf(holder);
    assert(at >= 0, 'a version is released once for each hold');
    holders.splice(at, 1);
    if (holders.length === 0) this.#holders.delete(version);
  }

  async #answeredScan<Opened extends { readonly cursor?: StoreCursor | null }>(
    open: (caller: Caller) => Promise<Opened>,
  ): Promise<Opened> {
    const opened = await this.#answered(open);
    return opened.cursor ? { ...opened, cursor: this.#answeredCursor(opened.cursor) } : opened;
  }

  #answeredCursor(cursor: StoreCursor): StoreCursor {
    return readThrough(cursor, (step) => this.#answered(step));
  }
}

/** A closed connection becomes THEMIS_UNAVAILABLE, so that the router tries another node. */
function failureAt(node: RemoteNode, error: unknown): unknown {
  if (!isThemisError(error, 'THEMIS_CLOSED')) return error;
  const message = `Node ${node.number} does not answer: ${error.message}`;
  return new ThemisError('THEMIS_UNAVAILABLE', message, error);
}

function answeredBy(node: RemoteNode): Answered {
  return async (work) => {
    try {
      return await work(node.caller());
    } catch (error) {
      throw failureAt(node, error);
    }
  };
}
