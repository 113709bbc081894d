/**
 * One group at one node, in this process or behind a connection: a router's only interface to
 * nodes.
 *
 * Calls take effect in their order: a write that is called after a read or a `hold` is not in it.
 * They reject with THEMIS_NOT_LEADER where only the leader may answer (its hints name that one),
 * and with THEMIS_SLOT_MOVED where the shard has given slots away since it had this number.
 */

import type { MemberName } from '../../protocols/consensus/index.ts';
import type {
  ShardCommits,
  TrackedPoint,
  TransactionShard,
} from '../../protocols/transaction/index.ts';
import type { KeyRange } from '../../runtime/base/index.ts';
import type { SlicePace } from '../../runtime/io/index.ts';
import type {
  EntryVisitor,
  JoinedEntry,
  QueryCondition,
  StampedJoin,
  StateQuery,
  StoreCursor,
  StoreEntry,
} from '../../storage/state/index.ts';
import type { ChangeFeed, ChangePage } from '../watch/index.ts';
import type { WriteOperation } from '../writes/index.ts';
import type { CommandAnswer, CommandNumber, CommandSession, ShardCommand } from './commands.ts';
import type { NodeCoordinator } from './coordinator.ts';
import type { RepairPosition, RepairStep, RepairStepReport } from './repair-step.ts';
import type { ValueLayout } from './status.ts';
import type { StoreSpace } from './store-space.ts';
import type { ValueService } from './value-service.ts';

/** Which version a read sees. */
export type ReadPoint =
  /** The newest one, after the node has confirmed its leadership: reads are linearizable. */
  | { readonly kind: 'newest' }
  /**
   * The version that `hold` returned, at the node that holds it. A cursor judges expiry by
   * `wallMs`. Default: the node's clock at each page.
   */
  | { readonly kind: 'held'; readonly version: number; readonly wallMs?: number | undefined }
  /**
   * The node's applied state, whether or not it leads. Rejects with THEMIS_NOT_LEADER unless that
   * state has reached `from`, a result of `confirm`.
   */
  | { readonly kind: 'applied'; readonly from: number };

/** Which version a scan sees. */
export type ScanPoint =
  | ReadPoint
  /**
   * The newest version, for a remote caller. Rejects with THEMIS_TRANSACTION_CONFLICT if a
   * transaction in the range may be committed at another shard and not yet written here.
   */
  | { readonly kind: 'settled' };

/** A write with the numbers that make its retries harmless. */
export interface SessionWrite {
  /** The number of the session, from `attachSession`. */
  readonly client: number;
  /** Rises with each write of the session, from 1. */
  readonly sequence: number;
  /**
   * Sequence of the write before this one; refused writes do not count. A leader whose newest write
   * of the session is another one refuses this one with THEMIS_SESSION_GAP: so nothing is written
   * after a refusal that the caller has not seen.
   */
  readonly after: number;
  readonly operations: readonly WriteOperation[];
}

/** The progress of a session of writes in the log. */
export interface WriteSessionPosition {
  readonly client: number;
  /** Every write up to this sequence is committed, and no later one is in the log. */
  readonly newest: number;
}

/** A shard whose newest version is held, while it acknowledges and serves no later write. */
export interface PausedShard {
  readonly version: number;
  /** Whether transactions over several shards were committing there. */
  readonly hasTransactions: boolean;
  /**
   * Ends the pause, and resolves when the version is committed. Rejects with THEMIS_NOT_LEADER or
   * THEMIS_UNAVAILABLE unless the pause has lasted, at the leader, until this call.
   */
  resume(): Promise<void>;
  /** Ends the pause, and releases the version. */
  close(): void;
}

/** A page of the current entries of some slots; pages are not of one version. */
export interface SlotPage {
  readonly entries: readonly StoreEntry[];
  /** Everything up to this key was read; null at the end. */
  readonly upTo: Uint8Array | null;
}

/** A move of slots from or to a shard: see ShardTerritory. */
export interface SlotMoves {
  /**
   * Begins a generation of the shard, without some of its slots, and refuses earlier ones. Resolves
   * with a version that includes all writes to those slots.
   */
  end(generation: number, slots: readonly number[]): Promise<number>;
  /** Entries of slots after a key. */
  entries(after: Uint8Array | null, slots: readonly number[]): Promise<SlotPage>;
  /** Commands of the log after a version; null: none, and the newest version. */
  changes(after: number | null): Promise<ChangePage>;
  /**
   * Deletes one page of the entries that the shard has given away, after a key; resolves with its
   * end.
   */
  clear(after: Uint8Array | null): Promise<Uint8Array | null>;
}

export interface ShardService {
  /** Number of the shard, which may have a later generation at the node. */
  readonly group: number;
  readonly node: number;
  /** The node is remote, so two shards cannot be called within one tick. */
  readonly isRemote: boolean;
  /** Behind a connection: its route; `closed` until the node has greeted. */
  readonly link?: NodeLink;
  /** The newest committed version where that is known without a call, or null. */
  readonly version: number | null;
  /**
   * Opens a session of writes (`null`), or continues one at this leader. Resolves when everything
   * of the session that is in the log is committed. Rejects with THEMIS_SESSION_EXPIRED.
   */
  attachSession(client: number | null): Promise<WriteSessionPosition>;
  /**
   * Writes an atomic batch, once: a sequence that is in the log already is answered when it is
   * committed. The bytes may change when the call has returned. Rejects with THEMIS_NOT_LEADER or
   * THEMIS_OUTCOME_UNKNOWN when the leader is lost: attach the session to the next one then.
   */
  write(write: SessionWrite): Promise<void>;
  /** Opens a session for commands. It ends with this leadership, or with `attachSession`. */
  openCommands(): Promise<CommandSession>;
  /**
   * Checks and commits a write. The caller must not reuse the bytes. After an error other than
   * THEMIS_OUTCOME_UNKNOWN nothing is written.
   */
  command(number: CommandNumber, command: ShardCommand): Promise<CommandAnswer>;
  /** With `keysOnly`, a value may be `omittedValue`. `pace` slices a read at a held version. */
  getMany(
    keys: readonly Uint8Array[],
    at: ReadPoint,
    keysOnly?: boolean,
    pace?: SlicePace,
  ): Promise<(Buffer | undefined)[]>;
  /** Reads the newest value of one key, and names the voters that can witness the read. */
  readKey(request: KeyRequest, key: Uint8Array): Promise<KeyRead>;
  /** `readKey` for the values of several keys, at one version. */
  readKeys(request: ValuesRequest, keys: readonly Uint8Array[]): Promise<ValuesRead>;
  /** Within a process: `promised`, with the process that answers. Null unless the replica runs. */
  promiseNow?(): WitnessAnswer | null;
  /** Behind a connection: `promiseNow` of these shards at this shard's node, in one call. */
  witness?(shards: readonly number[]): Promise<readonly (WitnessAnswer | null)[]>;
  /**
   * Confirms leadership; resolves with a version that has all writes acknowledged before the call.
   */
  confirm(): Promise<number>;
  /** Reads the node's state, at a held version or the newest; only within a process. */
  getSync(key: Uint8Array, held: number | null): Buffer | undefined;
  iterate(range: KeyRange, at: ScanPoint): StoreCursor;
  /**
   * `PublicStore.query` at a shard that has all slots; only within a process. Null if it gives up.
   * Resolves when the node has confirmed its leadership.
   */
  query?(query: StateQuery, visitor: EntryVisitor): Promise<void> | null;
  /** Within a process: opens a cursor, and resolves when its version is committed. */
  openRange?(request: RangeRequest): Promise<OpenedRange>;
  /** Within a process: whether the range is unlocked, and unwritten since the request's version. */
  isUnchanged?(request: RangeRequest): boolean;
  /**
   * Within a process: the first `count` entries of `openRange`, read from memory in this tick.
   * Null if only a cursor can answer.
   */
  queryRange?(request: RangeRequest): QueriedRange | null;
  /** Behind a connection: the function `openRanges`, run by this shard's node in one call. */
  openRanges?(request: RangesRequest): Promise<OpenedRanges>;
  /** Behind a connection: the function `joinRanges`, run by this shard's node. */
  joinRanges?(request: JoinRangesRequest): Promise<JoinedRanges>;
  /** Within a process: a small value that the key has had, if this replica can read one. */
  getStale?(key: Uint8Array): StaleValue;
  /**
   * Keeps the newest version readable at this node; returns it, or resolves with it. Versions of
   * all shards of a process that are held in one tick are those of one moment.
   */
  hold(): number | PendingVersion;
  release(version: number): void;
  /**
   * Holds the newest version, and pauses for `limitMs` at most. Overlapping pauses give versions of
   * one point in time. With `range`, transactions outside of it may be ignored.
   */
  pause(limitMs: number, range?: KeyRange): Promise<PausedShard>;
  /** Logs a mark: its version includes all earlier calls and no later ones. */
  mark(): Promise<number>;
  /**
   * Deletes those keys, of a range or of a list, that were not written after the version `upTo`;
   * resolves with how many. The node that serves the call names its `client`, for the event.
   */
  clear(upTo: number, what: KeyRange | readonly Uint8Array[], client?: string): Promise<number>;
  stat(key: Uint8Array): Promise<ValueLayout | undefined>;
  /** Large values at the node. A write names them by their manifests. */
  readonly values: ValueService;
  /** Returns the large values that the shard does not reference, and that no later write will. */
  unnamedValues(values: readonly number[]): Promise<number[]>;
  /**
   * For an erasure: returns the large values that the shard references, in a key or for a snapshot.
   * The leader's node also deletes the replaced values that it keeps for watches.
   */
  namedValues(values: readonly number[]): Promise<number[]>;
  /** The next step of a repair of its large values. */
  repairValues(step: RepairStep, at: RepairPosition): Promise<RepairStepReport>;
  readonly space: StoreSpace;
  changes(range: KeyRange): Promise<ChangeFeed>;
  /** Committed commands of a range after a version, whether or not this replica leads. */
  history(after: number, range: KeyRange): Promise<ChangePage>;
  /** The version at which the shard took over its keys; null unless it came from a split. */
  origin(): Promise<number | null>;
  /** The shard's steps in transactions over several shards. */
  readonly commits: ShardCommits;
  /** Unlike the other calls, these work with any generation of the shard number. */
  readonly moves: SlotMoves;
  /** The node as a coordinator; null within a process. */
  readonly coordinator: NodeCoordinator | null;
  /** The shard as transactions read and write it; only within a process. */
  transactionShard(): TransactionShard;
}

/** Resolves when a held version is committed. Within a process its number is known at once. */
export type PendingVersion = Promise<number> & { readonly proposed?: number };

/** A leader's part in a scan that pauses no shard: see node-ranges.ts. */
export interface RangeRequest {
  readonly range: KeyRange;
  /** How many entries a remote leader sends with its answer. */
  readonly count: number;
  /** The scan reads no other shard, so writes after `since` do not matter. */
  readonly isOnlyShard: boolean;
  /** The ballot and version of an earlier answer of this shard. */
  readonly since: TrackedPoint | null;
  /** The leader must confirm its leadership. Otherwise it leaves that to the caller. */
  readonly confirms: boolean;
  /**
   * Within a process: all shards of the scan are opened in this tick, so the committed version
   * replaces `since`.
   */
  readonly isOneTick?: true;
}

/** The part of one node in such a scan. */
export interface RangesRequest extends Pick<RangeRequest, 'range' | 'count'> {
  /** The node leads all shards of the scan. */
  readonly leadsAll: boolean;
  /** The shards that the node leads; at least one. */
  readonly shards: readonly ScannedShardRequest[];
  /** Shards of other leaders, of which the node is a witness. */
  readonly promisesOf: readonly number[];
}

interface ScannedShardRequest extends Pick<RangeRequest, 'since' | 'confirms'> {
  readonly shard: number;
}

/** The part of one node in a query with a join. */
export interface JoinRangesRequest {
  readonly ranges: RangesRequest;
  readonly join: StampedJoin;
  /** Later entries are unlikely to be in the page, and go without their records. */
  readonly recordsMax: number;
  /** Its shard is among those that the node leads. */
  readonly condition: (QueryCondition & { readonly shard: number }) | null;
}

export interface JoinedRanges extends RangeLeaders {
  /** `count` entries, or all that there are. Null if a shard has refused, or the condition failed. */
  readonly entries: readonly JoinedEntry[] | null;
}

/** No promise if the value is in memory. */
export type StaleValue = Buffer | undefined | Promise<Buffer | undefined>;

export interface RangeLeaders {
  /** One for each of the request's `shards`. */
  readonly leaders: readonly RangeLeader[];
  /** One for each of the request's `promisesOf`. */
  readonly witnessed?: readonly (WitnessAnswer | null)[];
}

export interface OpenedRanges extends RangeLeaders {
  /** Over all of the request's shards; null if one of them has refused. */
  readonly cursor: StoreCursor | null;
  /** See Cut. Present if the cursor is open at a node behind a connection. */
  readonly mustMove?: () => Promise<boolean>;
}

export interface RangeLeader extends LeaderClaim {
  /** A version that the leader has committed. */
  readonly version: number;
}

export interface OpenedRange extends RangeLeader {
  /** Null if a key of the range is locked, or may have been written after `since`. */
  readonly cursor: StoreCursor | null;
}

export type InlineEntry = [key: Uint8Array, value: Buffer, expiresMs?: number];

export interface QueriedRange {
  readonly entries: readonly InlineEntry[];
  /** Of the keys and values. */
  readonly bytes: number;
  /** Counts the call, and confirms the leadership if the request says so. */
  readonly answer: () => Promise<RangeLeader>;
}

/** The highest ballot that a replica has promised. */
export interface ReplicaPromise {
  readonly incarnation: number;
  readonly ballot: number;
}

export type NodeLink = 'closed' | 'direct' | 'relayed';

/** See "Witnessed reads" in docs/internals/CONSENSUS.md. */
export interface KeyRequest {
  /** Also reads the version and the expiry. */
  readonly isEntry: boolean;
  /** The leader must confirm its leadership. Otherwise it may leave that to the caller. */
  readonly confirms: boolean;
}

export interface KeyEntry {
  readonly value: Buffer | undefined;
  /** 0 without a value, and unless `isEntry`. */
  readonly version: number;
  /** 0 without an expiry, and unless `isEntry`. */
  readonly expiresMs: number;
}

export interface KeyRead extends KeyEntry, LeaderClaim {}

export interface ValuesRequest extends Pick<KeyRequest, 'confirms'> {
  /** A value may be `omittedValue`. */
  readonly keysOnly: boolean;
}

export interface ValuesRead extends LeaderClaim {
  readonly values: (Buffer | undefined)[];
}

/** A leader's claim to have led during a read. */
export interface LeaderClaim {
  /** If false, the read counts only if a majority of `voters` has promised exactly `ballot`. */
  readonly isConfirmed: boolean;
  readonly ballot: number;
  /** `boot` is the start of the voter's node whose heartbeats the leader has received last. */
  readonly voters: readonly (MemberName & { readonly boot: number })[];
}

export interface WitnessAnswer extends ReplicaPromise {
  /** The number of this start of the node. */
  readonly boot: number;
}
