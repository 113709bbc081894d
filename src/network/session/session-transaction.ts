/** The calls of one transaction to the leader of a shard; served-transaction.ts answers them. */

import type {
  ProtocolName,
  TransactionBudget,
  TransactionOperation,
} from '../../protocols/transaction/index.js';
import { isThemisError } from '../../runtime/base/index.js';
import type { BodyWriter } from '../../runtime/codec/index.js';
import type { KeyRange, StoreCursor } from '../../storage/state/index.js';
import type { LeaderTransaction, TrackedValues } from '../../store/contract/index.js';
import type { Caller } from '../frames/index.js';
import {
  methods,
  protocolNumbers,
  readValues,
  writeKeys,
  writeOperations,
  writeRange,
} from './calls.js';
import { RemoteCursor } from './remote-cursor.js';

export class SessionTransaction implements LeaderTransaction {
  readonly outcome: Promise<void>;
  readonly #caller: Caller;
  readonly #number: number;

  constructor(caller: Caller, group: number, budget: TransactionBudget, protocol: ProtocolName) {
    this.#caller = caller;
    this.#number = caller.newResource();
    const body = caller.begin(methods.transaction);
    body.varint(group);
    body.varint(this.#number);
    body.varint(budget.timeoutMs);
    body.varint(budget.attemptsMax);
    body.varint(protocolNumbers[protocol]);
    this.outcome = caller.read(() => undefined);
  }

  getMany(attempt: number, keys: readonly Uint8Array[]): Promise<TrackedValues> {
    writeKeys(this.#begin(methods.readInTransaction, attempt), keys);
    const answered = this.#caller.read((answer) => {
      const expiries = keys.map(() => answer?.varint() ?? 0);
      return { expiries, values: readValues(answer, keys.length) };
    });
    return this.#explained(answered);
  }

  versionOf(attempt: number, key: Uint8Array): Promise<number> {
    this.#begin(methods.versionInTransaction, attempt).rest(key);
    return this.#explained(this.#caller.read((answer) => answer?.varint() ?? 0));
  }

  async iterate(attempt: number, range: KeyRange): Promise<StoreCursor> {
    const body = this.#begin(methods.cursorInTransaction, attempt);
    const cursor = this.#caller.newResource();
    body.varint(cursor);
    writeRange(body, range);
    await this.#explained(this.#caller.read(() => undefined));
    // No read-ahead: the leader would track those entries as read.
    return new RemoteCursor(this.#caller, cursor, Promise.resolve(), false);
  }

  end(attempt: number, operations: readonly TransactionOperation[] | null): Promise<boolean> {
    const body = this.#begin(methods.endAttempt, attempt);
    body.u8(operations === null ? 0 : 1);
    if (operations !== null) writeOperations(body, operations);
    const isAgain = (answer: unknown): boolean => answer !== null;
    const isWrite = operations !== null && operations.length > 0;
    return this.#explained(isWrite ? this.#caller.write(isAgain) : this.#caller.read(isAgain));
  }

  #begin(method: number, attempt: number): BodyWriter {
    const body = this.#caller.begin(method);
    body.varint(this.#number);
    body.varint(attempt);
    return body;
  }

  async #explained<T>(answered: Promise<T>): Promise<T> {
    try {
      return await answered;
    } catch (error) {
      // The leader has ended the transaction, or never began it: `outcome` has the reason.
      if (isThemisError(error, 'THEMIS_MESSAGE_INVALID')) await this.outcome;
      throw error;
    }
  }
}
