/**
 * An attempt's reads of one shard. All of them are at the version that was newest when the attempt
 * first used the shard. A later write to a key or range that was read is a conflict.
 */
import type { KeySpan } from './common/key-span.ts';
import type { Reader, Reads } from './common/recent-writes.ts';
import type { TransactionShard } from './transaction-shard.ts';

export class ShardReads implements Reads {
  readonly number: number;
  readonly shard: TransactionShard;
  readonly keys: string[] = [];
  readonly spans: KeySpan[] = [];
  readonly #ballot: number;
  readonly #reader: Reader;
  #isEnded = false;
  /** Whether reads outside of transactions see the version that this attempt reads. */
  #hasTakenEffect: boolean;

  constructor(number: number, shard: TransactionShard, version?: number) {
    this.number = number;
    this.shard = shard;
    this.#ballot = shard.ballot;
    this.#reader = shard.beginTransaction(version);
    this.#hasTakenEffect = this.#reader.version <= shard.committedVersion;
  }

  /** Whether the replica lost leadership, possibly while the attempt began. */
  get isLeaderLost(): boolean {
    return this.#ballot <= 0 || this.shard.ballot !== this.#ballot;
  }

  get isEmpty(): boolean {
    return this.keys.length === 0 && this.spans.length === 0;
  }

  /** Makes later reads see everything that the attempt may read; see TransactionShard. */
  raiseHorizon(): void {
    this.shard.raiseHorizon(this.#reader.version);
    this.#hasTakenEffect = true;
  }

  /**
   * Orders the attempt's version before an expiry. False if that is too late: a read may have found
   * the value expired already, and a later read may have missed a write of this version.
   */
  precede(expiresMs: number): boolean {
    if (this.#hasTakenEffect) return true;
    this.shard.raiseHorizon(this.#reader.version, expiresMs);
    return expiresMs > this.shard.wallMs;
  }

  /** Whether everything that the attempt may read is committed. */
  get isCommitted(): boolean {
    return this.#reader.version <= this.shard.committedVersion;
  }

  /** Resolves when the state contains everything that the attempt may read. */
  whenCommitted(): Promise<void> {
    return this.shard.whenCommitted(this.#reader.version);
  }

  /** Resolves when the reads are committed and the shard has confirmed its leadership. */
  async confirm(): Promise<void> {
    await this.shard.whenReadCommitted(this.keys, this.#reader.version);
    await this.shard.confirm();
  }

  /** `isUnchanged` for one key. */
  isKeyUnchanged(name: string): boolean {
    const { ballot, recentWrites } = this.shard;
    return this.#leads(ballot) && recentWrites.isKeyUnchanged(this.#reader.version, name);
  }

  /** True if none of `reads` was written since the attempt began. False after a leader change. */
  isUnchanged(reads: Reads): boolean {
    const { ballot, recentWrites } = this.shard;
    return this.#leads(ballot) && recentWrites.isUnchanged(this.#reader.version, reads);
  }

  /** The ballot is negative if a split has changed the shard's keys since the attempt opened it. */
  #leads(ballot: number): boolean {
    return ballot === this.#ballot && ballot >= 0;
  }

  end(): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.shard.recentWrites.end(this.#reader);
  }
}
