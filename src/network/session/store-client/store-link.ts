/** How the calls of a RemoteStore reach the process that has the store open. */

import type { KeyShards } from '../../../protocols/metadata/index.ts';
import type { Transactions } from '../../../protocols/transaction/index.ts';
import type { KeyRange } from '../../../runtime/base/index.ts';
import { nodeTimers } from '../../../runtime/io/index.ts';
import type { StoreCursor } from '../../../storage/state/index.ts';
import { OrderedWrites, type SendSteps, type WriteOperation } from '../../../store/writes/index.ts';
import type { Caller } from '../../frames/index.ts';
import { methods } from '../calls/table.ts';
import type { RemoteReads } from '../client/remote-reads.ts';
import { StoreConnection } from './store-connection.ts';

/** A call on one connection. */
export type OwnerCall<T> = (connection: RemoteReads) => Promise<T>;
export type ReadScope = readonly Uint8Array[] | KeyRange;

/** Calls begin at the owner in the order in which they were made. */
export interface StoreLink {
  readonly order: OrderedWrites;
  readonly transactions: Transactions;
  /** A put of a longer value goes in chunks. */
  readonly wholeBytesMax: number;
  /** The store certainly has no shards. */
  readonly hasOneLog: boolean;
  /** A call that is safe to repeat. */
  ask<T>(call: OwnerCall<T>): Promise<T>;
  /** `ask` for a read, which must not show a later write of the scope. */
  read<T>(scope: ReadScope, call: OwnerCall<T>): Promise<T>;
  /** A call that fails with its connection. Later calls may overtake it until `call` runs. */
  once<T>(call: OwnerCall<T>): Promise<T>;
  /** A cursor at the newest version. */
  iterate(range: KeyRange): StoreCursor;
  /** A put or delete without an expiry. */
  writeOne(operation: WriteOperation): Promise<void>;
  write(operations: readonly WriteOperation[]): Promise<void>;
  /** The owner decides every command itself. */
  readonly sendSteps: SendSteps;
  /** Waits for the answers to writes. */
  close(): Promise<void>;
}

/** One connection, with which all calls fail: the link of a command, and of `attach`. */
export class DirectLink implements StoreLink {
  readonly order = new OrderedWrites({ timers: nodeTimers(), flush: () => this.#caller.written() });
  readonly transactions: Transactions;
  /** So that a value does not hold up other calls. */
  readonly wholeBytesMax = 1 << 20;
  readonly hasOneLog = false;
  readonly #caller: Caller;
  readonly #reads: StoreConnection;

  /** See StoreConnection. */
  constructor(caller: Caller, keyShards?: KeyShards) {
    this.#caller = caller;
    this.#reads = new StoreConnection(caller, keyShards);
    this.transactions = this.#reads.transactions;
  }

  async ask<T>(call: OwnerCall<T>): Promise<T> {
    return call(this.#reads);
  }

  read<T>(_scope: ReadScope, call: OwnerCall<T>): Promise<T> {
    return this.ask(call);
  }

  once<T>(call: OwnerCall<T>): Promise<T> {
    return this.ask(call);
  }

  iterate(range: KeyRange): StoreCursor {
    return this.#reads.iterate(range, { kind: 'newest' });
  }

  writeOne(operation: WriteOperation): Promise<void> {
    if (operation.type === 'del') return this.#caller.call(methods.delete, operation.key);
    const body = this.#caller.begin(methods.put.number);
    body.blob(operation.key);
    body.rest(operation.value);
    return this.#caller.write();
  }

  write(operations: readonly WriteOperation[]): Promise<void> {
    return this.#caller.call(methods.write, operations);
  }

  readonly sendSteps: SendSteps = (steps, { wantsVersion = false, sending }) => {
    sending?.();
    return this.#caller.call(methods.commandAtOwner, { steps, wantsVersion });
  };

  async close(): Promise<void> {
    this.transactions.close();
    await this.#caller.written();
    this.#caller.close();
  }
}
