/**
 * The final write of a part, which applies or discards its operations. The parts of one call share
 * a command: after a restart there may be 100,000, and a promise for each would cost more than its
 * operations.
 */
import { assert } from '../../../runtime/base/index.js';
import { type CommandOperation, commandOperationBytes } from '../common/command-operations.js';
import { type KeyLocks, keysLocked } from '../common/key-locks.js';
import type { TransactionMeter } from '../common/metrics.js';
import { encodeRecord, recordKey } from '../common/record.js';
import { commandBytesMax, type TickWrites } from '../common/tick-writes.js';
import {
  type EndedState,
  isStagedAtHome,
  type LoggedState,
  operationsOf,
  type Part,
  stagingMeter,
  stateAfter,
} from './part-state.js';

export interface EndWrite {
  readonly part: Part;
  readonly isCommitted: boolean;
  /** The part's operations when this write was planned; a change shows that the plan is stale. */
  readonly operations: Part['operations'];
  /** The part's state afterwards; null when it is deleted. */
  readonly ended: EndedState | null;
  readonly command: readonly CommandOperation[];
}

const noOperations: readonly CommandOperation[] = [];

/** Plans the final write of a part; null if that write was already proposed. */
export function endWriteOf(part: Part, state: LoggedState, isCommitted: boolean): EndWrite | null {
  const { operations } = part;
  const isEnded = state.kind === 'committed' || state.kind === 'written';
  if (isEnded && operations.length === 0) return null;
  const ended = stateAfter(state, isCommitted);
  const key = recordKey(part.transaction);
  const record: CommandOperation =
    ended === null ? { type: 'del', key } : { type: 'put', key, value: recordOf(ended) };
  const command = isCommitted ? [...operationsOf(part), record] : [record];
  return { part, isCommitted, operations, ended, command };
}

/** Caches the last encoded record: parts that finish together often share their state. */
let lastRecord: { readonly ended: EndedState; readonly value: Uint8Array } | null = null;

/** The record omits the operations, because the same command applies them. */
function recordOf(ended: EndedState): Uint8Array {
  if (lastRecord?.ended !== ended) {
    const value = encodeRecord(ended.kind === 'written' ? ended : { ...ended, operations: [] });
    lastRecord = { ended, value };
  }
  return lastRecord.value;
}

export interface EndWriterDeps {
  readonly drop: (part: Part) => void;
  /** Called when a part's final write has failed, so that the next sweep retries it. */
  readonly failed: (part: Part) => void;
  /** Returns a value whose identity changes with each leadership term. */
  readonly term: () => unknown;
  /** Resolves if this replica has remained leader. */
  readonly confirm: () => Promise<void>;
  readonly writes: TickWrites;
  readonly locks: KeyLocks;
  readonly meter: TransactionMeter;
  readonly nextIndex: () => number;
  readonly nowMs: () => number;
}

export class EndWriter {
  readonly #deps: EndWriterDeps;

  constructor(deps: EndWriterDeps) {
    this.#deps = deps;
  }

  /** Resolves when all writes are committed. Each must belong to a different part. */
  async writeAll(ends: readonly EndWrite[]): Promise<void> {
    const written: Promise<void>[] = [];
    for (const group of inGroups(ends)) {
      const command = commandOf(group);
      if (group.length === 1 || this.#deps.writes.hasRoom(command)) {
        written.push(this.#write(group, command));
      } else {
        // The log may never have room for the whole group.
        for (const end of group) written.push(this.write(end));
      }
    }
    await Promise.all(written);
  }

  /** Resolves when the write is committed. */
  write(end: EndWrite): Promise<void> {
    return this.#write([end], end.command);
  }

  /** Proposes all of these writes as one command, or none of them. */
  async #write(ends: readonly EndWrite[], operations: readonly CommandOperation[]): Promise<void> {
    const { writes, locks, meter, nowMs, nextIndex, term } = this.#deps;
    const startMs = nowMs();
    const startTerm = term();
    let endsAt = 0;
    const delayed = (): void => {
      for (const end of ends) if (this.#isOpen(end)) end.part.isOrphan = true;
    };
    const check = (): void => {
      if (!ends.every((end) => this.#isOpen(end))) {
        delayed();
        throw keysLocked();
      }
      endsAt = nextIndex();
      assert(endsAt > 0, 'the end of a part has an index');
      for (const end of ends) this.#advance(end);
    };
    const proposed = (): void => {
      for (const { part, isCommitted } of ends)
        locks.release(part.lock, isCommitted ? endsAt : null);
    };
    try {
      // The caller has its answer without this write. The recovery of an orphan waits for it.
      const canWait = ends.every(({ part }) => !part.isOrphan);
      await writes.add({ operations, check, proposed, delayed, canWait });
    } catch (error) {
      const open = ends.filter((end) => this.#isOpen(end));
      if (endsAt > 0 || startTerm !== term() || open.length === ends.length) {
        for (const { part } of ends) this.#deps.failed(part);
        throw error;
      }
      // A concurrent call finished some of the parts, by a write that may be uncommitted.
      if (open.length > 0) await this.writeAll(open);
      return this.#deps.confirm();
    }
    const seconds = (nowMs() - startMs) / 1000;
    for (const { part, isCommitted } of ends) {
      if (!isCommitted) continue;
      locks.ended(part.lock, endsAt);
      meter.answered('commit', seconds);
    }
  }

  #isOpen({ part, operations }: EndWrite): boolean {
    return !part.isDropped && part.operations === operations;
  }

  #advance({ part, ended, isCommitted }: EndWrite): void {
    if (part.state.kind === 'staged') {
      const meter = stagingMeter(this.#deps.meter, part);
      const nowMs = this.#deps.nowMs();
      meter.intents(-part.operations.length);
      meter.released();
      if (isStagedAtHome(part.state)) meter.ended(isCommitted, (nowMs - part.sinceMs) / 1000);
      part.sinceMs = nowMs;
    }
    if (ended === null) this.#deps.drop(part);
    else part.state = ended;
    part.operations = noOperations;
    part.isCommitted = isCommitted;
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
