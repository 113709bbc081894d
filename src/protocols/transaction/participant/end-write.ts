/**
 * The *end write* of a part is the log write that applies or discards the part's operations, and
 * replaces or deletes its record. Each end write takes these steps:
 *
 *   1  plan      build the command from the part's state
 *   2  check     in the tick of the proposal: refuse a stale plan, or else advance the part's state
 *   3  proposed  release the locks, so that other writes may follow in the log
 *   4  committed let reads of the keys go on
 *
 * The coordinator and orphan recovery may end the same part at the same time. The first check wins,
 * and makes the other plan *stale*.
 *
 * Parts that end together share a command: after a restart there may be 100,000, and a promise for
 * each would cost more than its operations.
 *
 * Invariant: at most one end write of a part passes its check.
 */
import { assert } from '../../../runtime/base/index.ts';
import { type CommandOperation, commandOperationBytes } from '../common/command-operations.ts';
import { type KeyLocks, keysLocked } from '../common/key-locks.ts';
import type { TransactionMeter } from '../common/metrics.ts';
import { encodeRecord, recordKey } from '../common/record.ts';
import { commandBytesMax, type TickWrites } from '../common/tick-writes.ts';
import {
  type EndedState,
  isDecided,
  isStagedAtHome,
  type LoggedState,
  operationsOf,
  type Part,
  stagingMeter,
  stateAfter,
} from './part-state.ts';

export interface EndWrite {
  readonly part: Part;
  readonly isCommitted: boolean;
  /** The part's operations at the time of the plan. Step 2 replaces them in the part. */
  readonly plannedFrom: Part['operations'];
  /** Null if the write deletes the part. */
  readonly nextState: EndedState | null;
  readonly command: readonly CommandOperation[];
}

const noOperations: readonly CommandOperation[] = [];

/** Step 1. Null if the part's end write was already proposed. */
export function planEndWrite(
  part: Part,
  state: LoggedState,
  isCommitted: boolean,
): EndWrite | null {
  if (isDecided(state) && part.operations.length === 0) return null;
  const nextState = stateAfter(state, isCommitted);
  const key = recordKey(part.transaction);
  const recordWrite: CommandOperation =
    nextState === null ? { type: 'del', key } : { type: 'put', key, value: encodeState(nextState) };
  const command = isCommitted ? [...operationsOf(part), recordWrite] : [recordWrite];
  return { part, isCommitted, plannedFrom: part.operations, nextState, command };
}

/** False once another end write has passed its check, or leadership was lost. */
function isCurrent({ part, plannedFrom }: EndWrite): boolean {
  return !part.isDropped && part.operations === plannedFrom;
}

/** A cache of one entry: restored parts share their state objects, and end together. */
let lastEncoded: { readonly state: EndedState; readonly value: Uint8Array } | null = null;

/** The record omits the operations, because the same command applies them. */
function encodeState(state: EndedState): Uint8Array {
  if (lastEncoded?.state !== state) {
    const value = encodeRecord(state.kind === 'written' ? state : { ...state, operations: [] });
    lastEncoded = { state, value };
  }
  return lastEncoded.value;
}

export interface EndWriterDeps {
  /** Removes the part from its participant. */
  readonly drop: (part: Part) => void;
  /** Makes the next sweep retry a part whose end write has failed. */
  readonly failed: (part: Part) => void;
  /** See ParticipantDeps. */
  readonly ended?: (operations: readonly CommandOperation[], isCommitted: boolean) => void;
  /** Returns a value whose identity changes with each leadership term. */
  readonly term: () => unknown;
  /** Resolves when all proposed writes are committed, if this replica has remained leader. */
  readonly confirm: () => Promise<void>;
  readonly writes: TickWrites;
  readonly locks: KeyLocks;
  readonly meter: TransactionMeter;
  /** Log index of the next write. */
  readonly nextIndex: () => number;
  readonly nowMs: () => number;
}

export class EndWriter {
  readonly #deps: EndWriterDeps;

  constructor(deps: EndWriterDeps) {
    this.#deps = deps;
  }

  /** Resolves when the write is committed. */
  write(end: EndWrite): Promise<void> {
    return this.#writeCommand([end], end.command);
  }

  /** Resolves when all writes are committed. Each must belong to a different part. */
  async writeAll(ends: readonly EndWrite[]): Promise<void> {
    const written: Promise<void>[] = [];
    for (const group of inGroups(ends)) {
      const command = commandOf(group);
      if (group.length === 1 || this.#deps.writes.hasRoom(command)) {
        written.push(this.#writeCommand(group, command));
      } else {
        // The log may never have room for the whole group.
        for (const end of group) written.push(this.write(end));
      }
    }
    await Promise.all(written);
  }

  /** Steps 2 to 4, for end writes that share one command. One stale plan refuses the command. */
  async #writeCommand(
    ends: readonly EndWrite[],
    operations: readonly CommandOperation[],
  ): Promise<void> {
    const { writes, locks, meter, nowMs, nextIndex, term } = this.#deps;
    const startMs = nowMs();
    const startTerm = term();
    /** The command's log index; 0 until it has passed its check. */
    let index = 0;
    // These parts end in a later tick than those of other shards: see Participant.settle.
    const markOrphans = (): void => {
      for (const end of ends) if (isCurrent(end)) end.part.isOrphan = true;
    };
    const check = (): void => {
      if (!ends.every(isCurrent)) {
        markOrphans();
        throw keysLocked();
      }
      index = nextIndex();
      assert(index > 0, 'the end of a part has an index');
      for (const end of ends) this.#advance(end);
    };
    const proposed = (): void => {
      for (const { part, isCommitted } of ends)
        locks.release(part.lock, isCommitted ? index : null);
    };
    // A coordinator answers its caller without this write, but the recovery of an orphan waits.
    const canWait = ends.every(({ part }) => !part.isOrphan);
    try {
      await writes.add({ operations, check, proposed, delayed: markOrphans, canWait });
    } catch (error) {
      const wasStale = index === 0 && startTerm === term() && !ends.every(isCurrent);
      if (!wasStale) {
        for (const { part } of ends) this.#deps.failed(part);
        throw error;
      }
      const remaining = ends.filter(isCurrent);
      if (remaining.length > 0) await this.writeAll(remaining);
      // The writes that ended the other parts may be uncommitted.
      return this.#deps.confirm();
    }
    const seconds = (nowMs() - startMs) / 1000;
    for (const { part, isCommitted, command, plannedFrom } of ends) {
      const own = isCommitted ? command : operationsOf({ operations: plannedFrom });
      this.#deps.ended?.(own, isCommitted);
      if (!isCommitted) continue;
      locks.ended(part.lock, index);
      meter.answered('commit', seconds);
    }
  }

  /** Gives the part the state that its end write logs. */
  #advance({ part, nextState, isCommitted }: EndWrite): void {
    assert(part.operations !== noOperations, 'one end write of a part passes its check');
    assert(part.lock.index >= 0, 'a part ends under its lock');
    assert(isCommitted || part.isCommitted === null, 'a committed part is never aborted');
    if (part.state.kind === 'staged') this.#measureStaged(part, isCommitted);
    if (nextState === null) this.#deps.drop(part);
    else part.state = nextState;
    part.operations = noOperations;
    part.isCommitted = isCommitted;
  }

  #measureStaged(part: Part, isCommitted: boolean): void {
    const meter = stagingMeter(this.#deps.meter, part);
    const nowMs = this.#deps.nowMs();
    meter.intents(-part.operations.length);
    meter.released();
    if (isStagedAtHome(part.state)) meter.ended(isCommitted, (nowMs - part.sinceMs) / 1000);
    part.sinceMs = nowMs;
  }
}

/** Splits the writes into groups that fit one command. An oversized write forms its own group. */
function inGroups(ends: readonly EndWrite[]): EndWrite[][] {
  const groups: EndWrite[][] = [];
  let bytes = Number.POSITIVE_INFINITY;
  for (const end of ends) {
    let own = 0;
    for (const operation of end.command) own += commandOperationBytes(operation);
    if (bytes + own > commandBytesMax) {
      groups.push([]);
      bytes = 0;
    }
    groups.at(-1)?.push(end);
    bytes += own;
  }
  return groups;
}

function commandOf(ends: readonly EndWrite[]): CommandOperation[] {
  const operations: CommandOperation[] = [];
  for (const { command } of ends) for (const operation of command) operations.push(operation);
  return operations;
}
