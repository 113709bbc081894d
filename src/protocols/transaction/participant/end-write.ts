/**
 * The writes that end transactions in a shard. The ends of one call share a write: after a restart
 * there may be a hundred thousand, and a promise and checks for each cost more than its operations.
 */
import { assert } from '../../../runtime/base/index.js';
import { type CommandOperation, commandOperationBytes } from '../common/command-operations.js';
import { type KeyLocks, keysLocked } from '../common/key-locks.js';
import { encodeRecord, recordKey } from '../common/record.js';
import { commandBytesMax, type TickWrites } from '../common/tick-writes.js';
import type { TransactionMeter } from '../metrics/transaction-metrics.js';
import {
  type EndedState,
  isStagedAtHome,
  type LoggedState,
  type Part,
  stateAfter,
} from './part-state.js';

export interface EndWrite {
  readonly transaction: string;
  readonly part: Part;
  readonly isCommitted: boolean;
  /** The part's operations when its end was planned. */
  readonly operations: readonly CommandOperation[];
  /** The part's state afterwards; null when it is deleted. */
  readonly ended: EndedState | null;
  readonly command: readonly CommandOperation[];
}

/** Null when the end is written already. */
export function endWriteOf(
  transaction: string,
  part: Part,
  state: LoggedState,
  isCommitted: boolean,
): EndWrite | null {
  const { operations } = part;
  const isEnded = state.kind === 'committed' || state.kind === 'written';
  if (isEnded && operations.length === 0) return null;
  const ended = stateAfter(state, isCommitted);
  const key = recordKey(transaction);
  const record: CommandOperation =
    ended === null ? { type: 'del', key } : { type: 'put', key, value: recordOf(ended) };
  const command = isCommitted ? [...operations, record] : [record];
  return { transaction, part, isCommitted, operations, ended, command };
}

/** Parts that end together often share their state; commands copy the bytes. */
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
  readonly parts: ReadonlyMap<string, Part>;
  readonly drop: (transaction: string) => void;
  /** Called for a part whose end was not written; the next sweep ends it. */
  readonly failed: (part: Part) => void;
  /** Its identity changes with each term as leader. */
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

  /** Resolves when the ends, each of another part, are committed. */
  async writeAll(ends: readonly EndWrite[]): Promise<void> {
    const written: Promise<void>[] = [];
    for (const group of inGroups(ends)) {
      const command = commandOf(group);
      if (group.length === 1 || this.#deps.writes.hasRoom(command)) {
        written.push(this.#write(group, command));
      } else {
        // Together they may never fit.
        for (const end of group) written.push(this.write(end));
      }
    }
    await Promise.all(written);
  }

  /** Resolves when the end is committed. */
  write(end: EndWrite): Promise<void> {
    return this.#write([end], end.command);
  }

  /** Proposes all of these ends or none. */
  async #write(ends: readonly EndWrite[], operations: readonly CommandOperation[]): Promise<void> {
    const { writes, locks, meter, nowMs, nextIndex, term } = this.#deps;
    const [startMs, startTerm] = [nowMs(), term()];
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
      await writes.add({ operations, check, proposed, delayed });
    } catch (error) {
      const open = ends.filter((end) => this.#isOpen(end));
      if (endsAt > 0 || startTerm !== term() || open.length === ends.length) {
        for (const { part } of ends) this.#deps.failed(part);
        throw error;
      }
      // Another call ended the others meanwhile; that write may still be uncommitted.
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

  #isOpen({ transaction, part, operations }: EndWrite): boolean {
    return this.#deps.parts.get(transaction) === part && part.operations === operations;
  }

  #advance({ transaction, part, ended, isCommitted }: EndWrite): void {
    if (part.state.kind === 'staged') {
      const { percolator } = this.#deps.meter;
      percolator.intents(-part.operations.length);
      percolator.released();
      if (isStagedAtHome(part.state)) percolator.ended(isCommitted);
    }
    if (ended === null) this.#deps.drop(transaction);
    else part.state = ended;
    part.operations = [];
    part.isCommitted = isCommitted;
  }
}

/** Groups that fit into one command, unless a single end is longer. */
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
