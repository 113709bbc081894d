/**
 * Unfinished cross-shard transactions, assembled from each shard's parts. Shards are read at
 * different times, so the list is not a snapshot.
 */
import { isThemisError, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { RunDeadline, type Timers, within } from '../../../runtime/io/index.ts';
import type { ProtocolName } from './cross-shard-commit.ts';

/** One shard's part of a transaction. */
export interface TransactionPart {
  readonly id: string;
  /** The part's serial number at its leader, used for paging. */
  readonly number: number;
  readonly protocol: ProtocolName;
  readonly state: TransactionStatus['state'];
  /** The deciding shard, or the first shard of a three-phase commit. Null if that is this shard. */
  readonly home: number | null;
  /** Other shards that the transaction writes, as far as this shard has recorded them. */
  readonly others: readonly number[];
  readonly ageMs: number;
  readonly waiting: number;
}

/** Selects either the page after a part's number, or the part of one transaction. */
export type PartsWanted = { readonly after: number } | { readonly id: string };

export interface PartsOfShard {
  /** Returns at most `unfinishedPageParts` parts, ordered by number. */
  parts(wanted: PartsWanted): Promise<readonly TransactionPart[]>;
  /**
   * Commits or aborts the shard's part, as its protocol requires. Resolves with whether the
   * transaction is committed, or with null if the shard has no part.
   */
  resolve(transaction: string): Promise<boolean | null>;
}

/** Status of an unfinished cross-shard transaction. */
export interface TransactionStatus {
  readonly id: string;
  readonly protocol: ProtocolName;
  /**
   * `preparing`: the transaction holds locks and may still abort. `prepared`: likewise, but the
   * deciding shard reported no part. `committed`: some shards have yet to apply their writes.
   */
  readonly state: 'preparing' | 'prepared' | 'committed';
  /** The deciding shard, or the first shard of a three-phase commit. */
  readonly home: number;
  /** Shards that hold a lock or a record of the transaction. */
  readonly shards: readonly number[];
  /** Milliseconds since the current leaders first saw it. */
  readonly ageMs: number;
  /** Reads and transactions that wait for its keys. */
  readonly waiting: number;
}

export type TransactionOutcome = 'committed' | 'aborted';

/** An array of `TransactionStatus`, oldest first, from the shards that answered. */
export interface TransactionListing extends Array<TransactionStatus> {
  /** Shards that did not answer; the list is complete if there are none. Not enumerable. */
  readonly missingShards: readonly number[];
}

export interface TransactionListOptions {
  /** Also returns an empty list while shards are missing. By default an empty list is complete. */
  readonly allowEmpty?: boolean | undefined;
}

export interface UnfinishedTransactions {
  /** Returns the oldest transactions, 10,000 at most. */
  list(options?: TransactionListOptions): Promise<TransactionListing>;
  /** Undefined for an unknown or ended transaction. */
  get(id: string): Promise<TransactionStatus | undefined>;
  /**
   * Ends a transaction now; otherwise that happens automatically within seconds. The deciding shard
   * determines the outcome: an uncommitted transaction is aborted, and its callback runs again if a
   * caller still waits for it. Rejects with THEMIS_TRANSACTION_ENDED when it has ended, and with
   * THEMIS_UNAVAILABLE while that shard does not answer.
   */
  resolve(id: string): Promise<TransactionOutcome>;
}

/** Maximum parts in a page. */
export const unfinishedPageParts = 1_000;
/** Maximum transactions in a list. */
const unfinishedListed = 10_000;

export function listingOf(
  transactions: readonly TransactionStatus[],
  missingShards: readonly number[] = [],
): TransactionListing {
  const listing = Object.assign([...transactions], { missingShards });
  return Object.defineProperty(listing, 'missingShards', { enumerable: false });
}

/**
 * Lists and resolves transactions over all shards. Without `timers`, each call waits until every
 * shard has answered or failed.
 */
export function unfinishedOver(
  shards: () => Promise<ReadonlyMap<number, PartsOfShard>>,
  timers?: Timers,
): UnfinishedTransactions {
  const partsOf = async (id: string | null, allowEmpty: boolean): Promise<TransactionListing> => {
    const found = new Map<string, TransactionStatus>();
    const asked = await shards();
    const missing = new Set(asked.keys());
    const reads = Array.from(asked, async ([shard, parts]) => {
      for await (const part of id === null ? allParts(parts) : await parts.parts({ id })) {
        found.set(part.id, withPart(found.get(part.id), shard, part));
      }
      missing.delete(shard);
    });
    // Callers take an empty answer to mean that the transactions have ended.
    const isEnough = (): boolean => allowEmpty || found.size > 0;
    for (const failure of await failuresOf(reads, isEnough, timers)) {
      if (!isEnough() || !isThemisError(failure, 'THEMIS_UNAVAILABLE')) throw failure;
    }
    const oldest = [...found.values()].sort((a, b) => b.ageMs - a.ageMs);
    const missingShards = [...missing].sort((a, b) => a - b);
    return listingOf(oldest.slice(0, unfinishedListed), missingShards);
  };
  return {
    list: (options) => partsOf(null, options?.allowEmpty === true),
    get: async (id) => (await partsOf(id, false))[0],
    resolve: async (id) => {
      const answers = new Set<boolean>();
      const calls = Array.from((await shards()).values(), async (shard) => {
        const isCommitted = await shard.resolve(id);
        if (isCommitted !== null) answers.add(isCommitted);
      });
      const ended = failuresOf(calls, () => answers.size > 0, timers);
      // Bound the total wait: each election of a three-phase commit waits for absent shards again.
      const waitMs = limits.leaderWaitMs + limits.leaderChangeMs;
      const failures = await (timers ? within(timers, waitMs, ended, tooFewAnswer) : ended);
      // All shards with a part give the same answer. The others may lack a leader.
      if (answers.size > 0) return answers.has(true) ? 'committed' : 'aborted';
      if (failures.length > 0) throw failures[0];
      const message = `No shard has anything of transaction ${id}: it has ended, or never was.`;
      throw new ThemisError('THEMIS_TRANSACTION_ENDED', message);
    },
  };
}

export function tooFewAnswer(): never {
  const message = 'Too few shards of the transaction answer to end it; it goes on when they do.';
  throw new ThemisError('THEMIS_UNAVAILABLE', message);
}

/**
 * Collects the errors of `calls`. Once a leader change has had time to finish, resolves as soon as
 * `isEnough` holds; the remaining calls end at their own deadlines.
 */
function failuresOf(
  calls: readonly Promise<void>[],
  isEnough: () => boolean,
  timers: Timers | undefined,
): Promise<unknown[]> {
  return new Promise((resolve) => {
    const failures: unknown[] = [];
    let open = calls.length;
    const check = (): void => {
      if (open > 0 && !(deadline?.isPassed && isEnough())) return;
      deadline?.cancel();
      resolve([...failures]);
    };
    const deadline = timers && new RunDeadline(timers, limits.leaderChangeMs, check);
    const ended = (): void => {
      open--;
      check();
    };
    for (const call of calls) {
      call.then(ended, (error: unknown) => {
        failures.push(error);
        ended();
      });
    }
    check();
  });
}

async function* allParts(shard: PartsOfShard): AsyncGenerator<TransactionPart> {
  let after = 0;
  for (let count = 0; count < unfinishedListed; count += unfinishedPageParts) {
    const page = await shard.parts({ after });
    yield* page;
    if (page.length < unfinishedPageParts) return;
    after = page.at(-1)?.number ?? 0;
  }
}

/** The deciding shard's state takes precedence; waiters are summed over all shards. */
function withPart(
  known: TransactionStatus | undefined,
  shard: number,
  { id, protocol, state, home, others, ageMs, waiting }: TransactionPart,
): TransactionStatus {
  const shards = new Set([shard, ...others, ...(known?.shards ?? [])]);
  const isCommitted = state === 'committed' || known?.state === 'committed';
  const first = home === null || known === undefined ? state : known.state;
  return {
    id,
    protocol,
    state: isCommitted ? 'committed' : first,
    home: home ?? shard,
    shards: [...shards].sort((a, b) => a - b),
    ageMs: Math.max(ageMs, known?.ageMs ?? 0),
    waiting: waiting + (known?.waiting ?? 0),
  };
}
