/**
 * Batches the log writes that a shard's transactions make within one tick into one command. With
 * hundreds of transactions in flight, a log entry for each step would cost more than the steps.
 *
 * Each write has its own check, which runs when the command is proposed and may refuse that write.
 * If the log has no room for the command, each write is proposed separately and waits for room.
 */
import { assert } from '../../../runtime/base/index.ts';
import { queueMicrotask } from '../../../runtime/io/index.ts';
import { type CommandOperation, commandOperationBytes } from './command-operations.ts';
import type { WriteCheck } from './write-check.ts';

export interface TickWritesDeps {
  readonly write: (operations: readonly CommandOperation[], check: WriteCheck) => Promise<void>;
  /** Whether `write` proposes these operations before it returns. Throws like `write`. */
  readonly hasRoom: (operations: readonly CommandOperation[]) => boolean;
}

export interface TickWrite extends Pick<WriteCheck, 'check' | 'number' | 'session' | 'canWait'> {
  readonly operations: readonly CommandOperation[];
  /** Called once the write is proposed. It may release locks, whose waiters then propose. */
  readonly proposed?: () => void;
  /** Called if the write must wait for room in the log, so its check runs in a later tick. */
  readonly delayed?: () => void;
}

interface QueuedWrite {
  readonly write: TickWrite;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/** Maximum bytes in a batched command, which fits any log. A larger write is proposed alone. */
export const commandBytesMax = 48 * 1024;

/**
 * Invariants:
 * - A flush is scheduled whenever `#open` is not empty.
 * - The numbered writes of one command belong to one session, in rising sequence.
 */
export class TickWrites {
  readonly #deps: TickWritesDeps;
  #open: QueuedWrite[] = [];

  constructor(deps: TickWritesDeps) {
    this.#deps = deps;
  }

  /** Resolves when the write is committed. */
  add(write: TickWrite): Promise<void> {
    if (this.#open.length === 0) queueMicrotask(() => this.flush());
    return new Promise((resolve, reject) => {
      this.#open.push({ write, resolve, reject });
    });
  }

  checkInvariants(): void {
    assert(this.#open.length === 0, 'no write outlasts its tick without a flush');
  }

  /** Proposes the writes of this tick. */
  flush(): void {
    const open = this.#open;
    if (open.length === 0) return;
    this.#open = [];
    for (const command of inCommands(open)) {
      if (command.length > 1 && this.#hasRoom(command)) this.#propose(command);
      else for (const one of command) this.#proposeAlone(one);
    }
  }

  #hasRoom(command: readonly QueuedWrite[]): boolean {
    const operations: CommandOperation[] = [];
    for (const { write } of command) for (const one of write.operations) operations.push(one);
    return this.hasRoom(operations);
  }

  /** Whether one command of these operations could be proposed now. */
  hasRoom(operations: readonly CommandOperation[]): boolean {
    try {
      return this.#deps.hasRoom(operations);
    } catch {
      // Proposed alone, each write gets the error, unless the command's size caused it.
      return false;
    }
  }

  #propose(command: readonly QueuedWrite[]): void {
    const operations: CommandOperation[] = [];
    const proposed: QueuedWrite[] = [];
    const waiting: QueuedWrite[] = [];
    let hasEnded = false;
    let number: ReturnType<NonNullable<WriteCheck['number']>> | undefined;
    for (const one of command) {
      try {
        one.write.check();
      } catch (error) {
        // An earlier write of this tick may release the conflicting lock: retry after it.
        if (hasEnded) waiting.push(one);
        else one.reject(error);
        continue;
      }
      // Sequence numbers rise, so the last one covers all.
      const own = one.write.number?.();
      if (own !== undefined && number !== undefined) {
        assert(own.client === number.client, 'the writes of a command share one session');
        assert(own.sequence > number.sequence, 'the sequence numbers of a command rise');
      }
      number = own ?? number;
      for (const operation of one.write.operations) operations.push(operation);
      proposed.push(one);
      hasEnded ||= one.write.proposed !== undefined;
    }
    assert(proposed.length > 0 || waiting.length === 0, 'a write waits only behind a proposal');
    if (proposed.length === 0) return;
    const canWait = proposed.every(({ write }) => write.canWait === true);
    const options: WriteCheck = { check: () => undefined, isAhead: true, canWait };
    const last = number;
    const written = this.#deps.write(
      operations,
      last === undefined ? options : { ...options, number: () => last },
    );
    for (const { write } of proposed) write.proposed?.();
    this.#propose(waiting);
    written.then(
      () => {
        for (const { resolve } of proposed) resolve();
      },
      (error: unknown) => {
        for (const { reject } of proposed) reject(error);
      },
    );
  }

  #proposeAlone({ write, resolve, reject }: QueuedWrite): void {
    let isChecked = false;
    const check = (): void => {
      isChecked = true;
      write.check();
      if (write.proposed !== undefined) queueMicrotask(write.proposed);
    };
    const { operations, number, canWait = false } = write;
    const options: WriteCheck = { check, isAhead: true, canWait };
    try {
      this.#deps
        .write(operations, number === undefined ? options : { ...options, number })
        .then(resolve, reject);
    } catch (error) {
      reject(error);
    }
    if (!isChecked) write.delayed?.();
  }
}

/** Splits writes into commands by size, and by session: a command carries one sequence number. */
function inCommands(open: readonly QueuedWrite[]): QueuedWrite[][] {
  const commands: QueuedWrite[][] = [];
  let bytes = Number.POSITIVE_INFINITY;
  let session: number | undefined;
  for (const one of open) {
    let own = 0;
    for (const operation of one.write.operations) own += commandOperationBytes(operation);
    const isOther = one.write.session !== undefined && session !== undefined;
    if (bytes + own > commandBytesMax || (isOther && one.write.session !== session)) {
      commands.push([]);
      bytes = 0;
      session = undefined;
    }
    commands.at(-1)?.push(one);
    bytes += own;
    session ??= one.write.session;
  }
  return commands;
}
