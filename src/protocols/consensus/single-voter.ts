/**
 * Consensus of one: a command is committed when it is durable here. The quorum of a group of one
 * is the one acceptor's own disk (Lamport, Paxos Made Simple, section 2.2 with n = 1).
 */
import { assert } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { TimerHandle, Timers } from '../../runtime/io/index.ts';
import type { ReplicatedLog, WriteNumber } from './replicated-log.ts';

/**
 * The storage that consensus consumes: an append-only log of records in shared memory, durable in
 * order. wal implements it; consensus declares it, so that neither imports the other.
 */
export interface LogStorage {
  /** The ring that payloads are written into. */
  readonly memory: Uint8Array;
  /**
   * Offset in `memory` for a payload, or -1 while there is no room. The caller fills it at once.
   * A payload that only deletes (`isDelete`) is also taken on a disk that has no space for others.
   */
  reserve(payloadBytes: number, isDelete?: boolean): number;
  /**
   * Appends the reserved record. Indexes of a stream are contiguous. With `canWait` it may stay
   * unwritten until `flush`, or until an append without it.
   */
  append(stream: number, index: number, ballot: number, bytes: number, canWait?: boolean): void;
  flush(): void;
  /** Frees room up to a position that `durable` reported, once its records were applied. */
  release(position: number): void;
  listener: LogStorageListener;
}

interface LogStorageListener {
  durable(stream: number, index: number, position: number): void;
  failed(error: unknown): void;
}

interface SingleVoterDeps {
  readonly storage: LogStorage;
  readonly timers: Pick<Timers, 'after'>;
  /** The logical log that this group writes. */
  readonly stream: number;
  /** The ballot of this run; higher than any in the log. */
  readonly ballot: number;
  /** The newest index in the log; the next proposal gets the one after. */
  readonly lastIndex: number;
  /** Everything up to `index` is committed; it ends at `position` in the ring. */
  readonly committed: (index: number, position: number) => void;
  /** This replica can no longer propose; uncommitted commands have an unknown outcome. */
  readonly failed: (error: unknown) => void;
}

export class SingleVoter implements ReplicatedLog {
  readonly memory: Uint8Array;
  readonly #storage: LogStorage;
  readonly #stream: number;
  readonly ballot: number;
  #proposed: number;
  #committed: number;
  readonly #timers: SingleVoterDeps['timers'];
  /** Runs while commands wait for later ones. */
  #flushTimer: TimerHandle | null = null;

  constructor(deps: SingleVoterDeps) {
    this.memory = deps.storage.memory;
    this.#storage = deps.storage;
    this.#timers = deps.timers;
    this.#stream = deps.stream;
    this.ballot = deps.ballot;
    this.#proposed = deps.lastIndex;
    this.#committed = deps.lastIndex;
    deps.storage.listener = {
      durable: (stream, index, position) => {
        assert(stream === this.#stream && index <= this.#proposed, 'durable means proposed');
        assert(index >= this.#committed, 'commits are in order');
        this.#committed = index;
        deps.committed(index, position);
      },
      failed: deps.failed,
    };
  }

  get proposedIndex(): number {
    return this.#proposed;
  }

  get committedIndex(): number {
    return this.#committed;
  }

  reserve(commandBytes: number, isDelete?: boolean): number {
    return this.#storage.reserve(commandBytes, isDelete);
  }

  propose(commandBytes: number, _number?: WriteNumber, canWait = false): number {
    this.#proposed++;
    this.#storage.append(this.#stream, this.#proposed, this.ballot, commandBytes, canWait);
    if (canWait) this.#flushTimer ??= this.#timers.after(limits.syncWaitMs, () => this.hurry());
    else this.hurry();
    return this.#proposed;
  }

  hurry(): void {
    if (this.#flushTimer === null) return;
    this.#flushTimer.cancel();
    this.#flushTimer = null;
    this.#storage.flush();
  }

  release(position: number): void {
    this.#storage.release(position);
  }
}
