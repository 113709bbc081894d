/**
 * Commits a serializable transaction in one round of the log instead of two, by the staged commit
 * of coordinator/percolator.ts: all shards log their parts at once, in one packet and one sync.
 *
 * A staged record restores write locks only. So this is serializable only if the transaction has
 * read no range and writes every key that it has read. docs/internals/COMMITS.md has the
 * argument.
 */

import {
  commandBytesOf,
  commitInOneRound,
  type LockedKeys,
  lockedKeysOf,
  type StagingShard,
  type TransactionShard,
  unchangedCheck,
} from '../../protocols/transaction/index.js';
import { must } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import type { Timers } from '../../runtime/io/index.js';
import {
  notLeader,
  type ShardService,
  type TransactionCommit,
} from '../../store/contract/index.js';
import type { Route } from './shard-route.js';

export interface NodeCommitDeps {
  readonly routeTo: (shard: number) => Route;
  /** Whether a node runs a release before 0.2.0. */
  readonly isEarlier: (node: number) => boolean;
  readonly timers: Timers;
}

export type NumberedPart = TransactionCommit['parts'][number];

/** Null, and nothing is done, if the transaction needs two phases. */
export function commitAtOneLeader(
  { name, protocol, parts }: TransactionCommit,
  { routeTo, isEarlier }: NodeCommitDeps,
): Promise<void> | null {
  const first = must(parts[0], 'a commit has a part');
  if (protocol !== 'two-phase') return null;
  if (commandBytesOf(first.operations) > limits.oneRoundBytesMax) return null;
  const nodes = routeTo(first.shard).leader.services.map(({ node }) => node);
  if (nodes.some(isEarlier)) return null;
  const led: LedPart[] = [];
  for (const part of parts) {
    const keys = lockedKeysOf(part);
    if (!areReadsCovered(part, keys)) return null;
    const route = routeTo(part.shard);
    const { services } = route.leader;
    // Recovery needs every shard. With the same nodes, none loses its majority before the first.
    if (services.length !== nodes.length) return null;
    if (services.some(({ node }) => !nodes.includes(node))) return null;
    const leader = services.find(({ version }) => version !== null);
    if (leader === undefined) return null;
    led.push(new LedPart(part, keys, leader, route));
  }
  return commitWhenFree(name, led);
}

/** Whether the part's write locks cover its reads, and those are validated within a tick. */
function areReadsCovered({ reads }: NumberedPart, { writes, reads: shared }: LockedKeys): boolean {
  const [unwritten] = shared.keys;
  const isTracked = reads.keys.length === 0 && reads.ranges.length === 0;
  return isTracked && writes.length > 0 && unwritten === undefined && shared.spans.length === 0;
}

/** Waits for other transactions before it locks anything, so there is no deadlock. */
async function commitWhenFree(name: string, parts: readonly LedPart[]): Promise<void> {
  const waits = parts.flatMap((part) => part.whenFree() ?? []);
  const home = must(parts[0], 'a commit has a part');
  if (waits.length > 0) {
    const { ballot } = home;
    await Promise.all(waits);
    // A commit is valid under one ballot of its home shard: see commit-outcome.ts.
    if (home.ballot !== ballot) throw notLeader(null);
  }
  await commitInOneRound({ name, home, others: parts.slice(1) });
}

/** A part at a leader in this process. Invariant: it is staged only under the ballot of its lock. */
class LedPart implements StagingShard {
  readonly number: number;
  readonly #part: NumberedPart;
  readonly #keys: LockedKeys;
  readonly #leader: ShardService;
  readonly #route: Route;
  #locked: Pick<TransactionShard, 'ballot' | 'participant'> | null = null;

  constructor(part: NumberedPart, keys: LockedKeys, leader: ShardService, route: Route) {
    this.number = part.shard;
    this.#part = part;
    this.#keys = keys;
    this.#leader = leader;
    this.#route = route;
  }

  /** Throws THEMIS_NOT_LEADER. */
  get ballot(): number {
    return this.#leader.transactionShard().ballot;
  }

  whenFree(): Promise<void> | null {
    return this.#leader.transactionShard().locks.whenFree(this.#keys);
  }

  lock(transaction: string): null {
    // Throws if the leadership or slots have moved during the wait.
    const shard = this.#leader.transactionShard();
    const { reads, operations } = this.#part;
    unchangedCheck(shard, reads)();
    shard.participant.lock(transaction, { keys: this.#keys, operations });
    this.#locked = { ballot: shard.ballot, participant: shard.participant };
    return null;
  }

  /** The write is numbered, so that the next leader can report whether it is in the log. */
  stage(transaction: string, home: number, others: readonly number[]): Promise<void> {
    const { ballot, participant } = must(this.#locked, 'a part is locked before it is staged');
    return this.#route.commits.write(ballot, { check: () => undefined }, (numbered) => {
      return participant.stage(transaction, home, others, numbered, 'two-phase');
    });
  }

  /** After a change of leader this ends nothing: the next leader resolves the part. */
  finish(transaction: string, isCommitted: boolean): Promise<void> {
    return this.#locked?.participant.finish(transaction, isCommitted) ?? Promise.resolve();
  }

  async forget(transaction: string): Promise<void> {
    this.#locked?.participant.forget(transaction);
  }
}
