/** Reads, streams and watches of one shard behind a connection; group 0 is a whole store. */

import type { Transactions } from '../../protocols/transaction/index.js';
import { retainable } from '../../runtime/codec/index.js';
import type { KeyRange, StoreCursor } from '../../storage/state/index.js';
import {
  type ChangeFeed,
  type PausedShard,
  type ReadPoint,
  RemoteTransactions,
  type StoreSpace,
  type ValueStat,
} from '../../store/contract/index.js';
import type { Caller } from '../frames/index.js';
import { closeResource, methods, readValues, writeKeys, writePoint, writeRange } from './calls.js';
import { RemoteCursor } from './remote-cursor.js';
import { RemoteFeed } from './remote-feed.js';
import type { ServedShard } from './served-shard.js';
import { SessionTransaction } from './session-transaction.js';
import { remoteSpace } from './space-calls.js';

export class RemoteReads implements ServedShard {
  readonly #caller: Caller;
  readonly #group: number;
  /** For each held version, one release function per hold. */
  readonly #held = new Map<number, (() => void)[]>();
  readonly space: StoreSpace;
  readonly transactions: Transactions;

  constructor(caller: Caller, group: number) {
    this.#caller = caller;
    this.#group = group;
    this.space = remoteSpace(caller, group);
    this.transactions = new RemoteTransactions({
      begin: (budget, protocol) => new SessionTransaction(caller, group, budget, protocol),
    });
  }

  get isConnected(): boolean {
    return this.#caller.ended === null;
  }

  async get(key: Uint8Array, at: ReadPoint): Promise<Buffer | undefined> {
    const body = this.#begin(methods.get);
    writePoint(body, at);
    body.rest(key);
    return this.#caller.read((answer) => (answer === null ? undefined : retainable(answer.rest())));
  }

  async getMany(keys: readonly Uint8Array[], at: ReadPoint): Promise<(Buffer | undefined)[]> {
    const body = this.#begin(methods.getMany);
    writePoint(body, at);
    writeKeys(body, keys);
    return this.#caller.read((answer) => readValues(answer, keys.length));
  }

  iterate(range: KeyRange, at: ReadPoint): StoreCursor {
    const number = this.#caller.newResource();
    const body = this.#begin(methods.openCursor);
    body.varint(number);
    writePoint(body, at);
    writeRange(body, range);
    return new RemoteCursor(this.#caller, number, this.#done());
  }

  async hold(isBackup = false): Promise<number> {
    const caller = this.#caller;
    const number = caller.newResource();
    const body = this.#begin(methods.hold);
    body.varint(number);
    if (isBackup) body.u8(1);
    const version = await caller.read((answer) => answer?.varint() ?? 0);
    const unpin = caller.pin();
    const release = (): void => {
      unpin();
      closeResource(caller, number);
    };
    this.#held.set(version, [...(this.#held.get(version) ?? []), release]);
    return version;
  }

  isHeld(version: number): boolean {
    return this.#held.has(version);
  }

  release(version: number): void {
    const [release, ...others] = this.#held.get(version) ?? [];
    if (others.length === 0) this.#held.delete(version);
    else this.#held.set(version, others);
    release?.();
  }

  /** See ShardService; only shards of clusters pause. */
  async pause(limitMs: number): Promise<PausedShard> {
    const caller = this.#caller;
    const number = caller.newResource();
    const body = this.#begin(methods.pause);
    body.varint(number);
    body.varint(limitMs);
    const answered = await caller.read((answer) => {
      return { version: answer?.varint() ?? 0, hasTransactions: answer?.u8() === 1 };
    });
    const unpin = caller.pin();
    const resume = (): Promise<void> => {
      caller.begin(methods.resume).varint(number);
      return this.#done();
    };
    const close = (): void => {
      unpin();
      closeResource(caller, number);
    };
    return { ...answered, resume, close };
  }

  async stat(key: Uint8Array): Promise<ValueStat | undefined> {
    this.#begin(methods.stat).rest(key);
    return this.#caller.read((answer) => answer?.json() as ValueStat | undefined);
  }

  changes(range: KeyRange): Promise<ChangeFeed> {
    return RemoteFeed.open({ caller: this.#caller, group: this.#group, range });
  }

  #begin(method: number) {
    const body = this.#caller.begin(method);
    body.varint(this.#group);
    return body;
  }

  #done(): Promise<void> {
    return this.#caller.read(() => undefined);
  }
}
