/** A cross-shard transaction's part in a local shard: passes the coordinator's calls to it. */

import type { CommandOperation } from './common/command-operations.ts';
import type { CommittingShard } from './common/cross-shard-commit.ts';
import type { LockedKeys } from './common/key-locks.ts';
import { nameOf } from './common/key-span.ts';
import type { Reads } from './common/recent-writes.ts';
import type { VotingAnswer, VotingMessage } from './common/voting-messages.ts';
import type { WriteCheck } from './common/write-check.ts';
import type { ShardReads } from './shard-reads.ts';
import type { SeveralShards, TransactionShard } from './transaction-shard.ts';
import type { TransactionOperation } from './write-set.ts';

/** Shared by all parts of one commit. */
export interface LocalPartDeps {
  readonly several: SeveralShards;
  /** Throws a conflict if any of `guarded` was written since the attempt began. */
  readonly check: (begun: ShardReads, guarded: Reads) => void;
  /** Options for the write that logs the commit record or a staged part. */
  readonly options: WriteCheck;
  /** The ticket of the attempt's turn at each shard leader, by shard. */
  readonly tickets: ReadonlyMap<number, number>;
  /** See `CommitGrace`. */
  readonly graceMs: number | undefined;
}

const done = Promise.resolve();
const noSpans: Reads['spans'] = [];
const noReads: Reads = { keys: [], spans: noSpans };
/** Up to this many written keys, a linear search is cheaper than building a Set. */
const searchedMax = 8;

export class LocalPart implements CommittingShard {
  readonly keys: LockedKeys;
  operations: readonly CommandOperation[];
  readonly #begun: ShardReads;
  readonly #guarded: Reads;
  readonly #deps: LocalPartDeps;

  /** `guarded`: keys and ranges that must be unchanged at the commit; null for the written keys. */
  constructor(
    begun: ShardReads,
    operations: readonly TransactionOperation[],
    guarded: Reads | null,
    deps: LocalPartDeps,
  ) {
    this.operations = operations;
    this.#begun = begun;
    this.#deps = deps;
    const writes = operations.map(({ key }) => nameOf(key));
    this.#guarded = guarded ?? { keys: writes, spans: noSpans };
    const reads = guarded === null ? noReads : unwritten(guarded, writes);
    this.keys = { writes, reads, ticket: deps.tickets.get(begun.number), graceMs: deps.graceMs };
  }

  get number(): number {
    return this.#begun.number;
  }

  get shard(): TransactionShard {
    return this.#begun.shard;
  }

  async stageValues(): Promise<void> {
    this.operations = await this.shard.values.stage(this.operations);
  }

  /** Resolves when the conflicting transactions have ended; null without any. */
  whenFree(): Promise<void> | null {
    return this.shard.locks.whenFree(this.keys);
  }

  lock(transaction: string): null {
    this.#deps.check(this.#begun, this.#guarded);
    this.shard.participant.lock(transaction, this);
    return null;
  }

  prepare(transaction: string, home: number): Promise<void> {
    const part = { home, keys: this.keys, operations: this.operations };
    return this.shard.participant.prepare(transaction, part, () => {
      this.#deps.check(this.#begun, this.#guarded);
    });
  }

  decide(transaction: string, others: readonly number[]): Promise<void> {
    const { shard, number } = this;
    const { several, options } = this.#deps;
    return several.write(number, shard, options, (numbered) => {
      return shard.participant.decide(transaction, others, numbered);
    });
  }

  stage(transaction: string, home: number, others: readonly number[]): Promise<void> {
    const { shard, number } = this;
    const { several, options } = this.#deps;
    return several.write(number, shard, options, (numbered) => {
      return shard.participant.stage(transaction, home, others, numbered);
    });
  }

  finish(transaction: string, isCommitted: boolean): Promise<void> {
    return this.shard.participant.finish(transaction, isCommitted);
  }

  forget(transaction: string): Promise<void> {
    this.shard.participant.forget(transaction);
    return done;
  }

  async ask(transaction: string, message: VotingMessage): Promise<VotingAnswer> {
    const { shard, number } = this;
    const { several, options } = this.#deps;
    if (message.kind === 'attempt') options.check();
    try {
      return await shard.participant.ask(transaction, message);
    } catch (error) {
      // Votes are in the log, so the next leader can answer.
      if (!this.#begun.isLeaderLost) throw error;
      return several.peerOf(number).ask(transaction, message);
    }
  }
}

/** The reads without the written keys. */
export function unwritten({ keys, spans }: Reads, written: readonly string[]): Reads {
  const others = written.length > searchedMax ? new Set(written) : null;
  const read: string[] = [];
  for (const name of keys) if (!(others?.has(name) ?? written.includes(name))) read.push(name);
  return { keys: read, spans };
}
