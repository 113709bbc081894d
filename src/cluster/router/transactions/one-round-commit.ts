/**
 * Commits a serializable transaction in one round of the log instead of two, by the staged commit
 * of coordinator/percolator.ts: all shards log their parts at once, in one packet and one sync.
 *
 * The transaction is ordered at the tick in which it locks all keys. A staged record restores write
 * locks only, so after a failover a key that was only read may be overwritten before the commit. A
 * cut that has such a write must have all parts, too. docs/internals/COMMITS.md has the argument.
 *
 * Invariants:
 * - Every shard logs a part, also a shard that was only read, under the ballot of its lock.
 * - With read-only keys or ranges, a shard logs its part only if no cut paused it since its lock.
 */

import {
  commandBytesOf,
  commitInOneRound,
  type LockedKeys,
  lockedKeysOf,
  type StagingShard,
  type TransactionShard,
  unchangedCheck,
} from '../../../protocols/transaction/index.ts';
import { must, probe, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { Timers } from '../../../runtime/io/index.ts';
import {
  notLeader,
  type ShardService,
  type TransactionCommit,
} from '../../../store/contract/index.ts';
import type { Route } from '../routes/shard-route.ts';

export interface NodeCommitDeps {
  readonly routeTo: (shard: number) => Route;
  readonly timers: Timers;
}

export type NumberedPart = TransactionCommit['parts'][number];

/**
 * Null, and nothing is done, if the transaction needs two phases. Calls `inTwoPhases` if it finds
 * that out only when it would lock its keys.
 */
export function commitAtOneLeader(
  { name, protocol, parts }: TransactionCommit,
  { routeTo }: NodeCommitDeps,
  inTwoPhases: () => Promise<void>,
): Promise<void> | null {
  const first = must(parts[0], 'a commit has a part');
  if (protocol !== 'two-phase') return null;
  if (commandBytesOf(first.operations) > limits.oneRoundBytesMax) return null;
  const nodes = routeTo(first.shard).leader.services.map(({ node }) => node);
  const led: LedPart[] = [];
  for (const part of parts) {
    const route = routeTo(part.shard);
    const { services } = route.leader;
    // Recovery needs every shard. With the same nodes, none loses its majority before the first.
    if (services.length !== nodes.length) return null;
    if (services.some(({ node }) => !nodes.includes(node))) return null;
    const leader = services.find(({ version }) => version !== null);
    if (leader === undefined) return null;
    led.push(new LedPart(part, leader, route));
  }
  // The shards stage large values when they prepare.
  if (led.some((part) => part.hasLargeValues)) return null;
  // A pause can refuse such a commit, and a transaction with a turn must not starve.
  if (led.some(hasReadOnlyKeys) && parts.some(({ ticket }) => ticket !== null)) return null;
  return commitWhenFree(name, led, inTwoPhases);
}

function hasReadOnlyKeys({ keys }: LedPart): boolean {
  const [first] = keys.reads.keys;
  return first !== undefined || keys.reads.spans.length > 0;
}

/** Waits for other transactions before it locks anything, so there is no deadlock. */
async function commitWhenFree(
  name: string,
  parts: readonly LedPart[],
  inTwoPhases: () => Promise<void>,
): Promise<void> {
  const found = parts.map(({ shard, keys }) => ({ shard, keys }));
  const waits = found.flatMap(({ shard, keys }) => shard.locks.whenFree(keys) ?? []);
  const home = must(parts[0], 'a commit has a part');
  if (waits.length > 0) {
    const { ballot } = home.shard;
    await Promise.all(waits);
    // A commit is valid under one ballot of its home shard: see commit-outcome.ts.
    if (home.shard.ballot !== ballot) throw notLeader(null);
  }
  const isGuarded = parts.some(hasReadOnlyKeys);
  if (isGuarded) {
    if (found.some(({ shard }) => shard.pauseCount === null)) return inTwoPhases();
    for (const part of parts) part.refuseAfterPause();
  }
  await commitInOneRound({ name, home, others: parts.slice(1) });
  if (isGuarded) probe('read-only keys staged');
}

/** A shard, with its ballot and its count of pauses at the time of the lock. */
interface LockPoint extends Pick<TransactionShard, 'ballot' | 'pauseCount'> {
  readonly shard: TransactionShard;
}

/** Throws THEMIS_TRANSACTION_CONFLICT if the shard was paused at any time since the lock. */
function checkUnpaused({ shard, pauseCount }: LockPoint): void {
  if (pauseCount !== null && shard.pauseCount === pauseCount) return;
  probe('staging refused after a pause');
  const message = 'A snapshot was taken during the commit; the transaction has to run again.';
  throw new ThemisError('THEMIS_TRANSACTION_CONFLICT', message);
}

/** A part at a leader in this process. */
class LedPart implements StagingShard {
  readonly number: number;
  readonly keys: LockedKeys;
  readonly #part: NumberedPart;
  readonly #leader: ShardService;
  readonly #route: Route;
  #locked: LockPoint | null = null;
  #refusesAfterPause = false;

  constructor(part: NumberedPart, leader: ShardService, route: Route) {
    this.number = part.shard;
    this.keys = lockedKeysOf(part);
    this.#part = part;
    this.#leader = leader;
    this.#route = route;
  }

  /** Throws THEMIS_NOT_LEADER. */
  get shard(): TransactionShard {
    return this.#leader.transactionShard();
  }

  get hasLargeValues(): boolean {
    return this.shard.values.hasLarge(this.#part.operations);
  }

  /** Call it before `lock`. The part may wait for its session or for room, while a cut passes. */
  refuseAfterPause(): void {
    this.#refusesAfterPause = true;
  }

  lock(transaction: string): null {
    // Throws if the leadership or slots have moved during the wait.
    const { shard } = this;
    const { reads, operations } = this.#part;
    unchangedCheck(shard, reads)();
    shard.participant.lock(transaction, { keys: this.keys, operations });
    this.#locked = { shard, ballot: shard.ballot, pauseCount: shard.pauseCount };
    return null;
  }

  /** The write is numbered, so that the next leader can report whether it is in the log. */
  stage(transaction: string, home: number, others: readonly number[]): Promise<void> {
    const locked = must(this.#locked, 'a part is locked before it is staged');
    const check = (): void => {
      if (this.#refusesAfterPause) checkUnpaused(locked);
    };
    return this.#route.commits.write(locked.ballot, { check }, (numbered) => {
      return locked.shard.participant.stage(transaction, home, others, numbered, 'two-phase');
    });
  }

  /** After a change of leader this ends nothing: the next leader resolves the part. */
  finish(transaction: string, isCommitted: boolean): Promise<void> {
    return this.#locked?.shard.participant.finish(transaction, isCommitted) ?? Promise.resolve();
  }

  async forget(transaction: string): Promise<void> {
    this.#locked?.shard.participant.forget(transaction);
  }
}
