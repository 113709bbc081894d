/**
 * Moves the groups that this node leads to their target members, one change at a time. Retries a
 * change that is refused, or that a lost leader leaves unfinished.
 */

import {
  type Member,
  type MemberName,
  type Membership,
  type MembershipChange,
  memberOf,
} from '../../protocols/consensus/index.ts';
import {
  assert,
  breakAt,
  Deferred,
  isThemisError,
  probe,
  Waiters,
} from '../../runtime/base/index.ts';
import { type TimerHandle, type Timers, within } from '../../runtime/io/index.ts';
import type { NodeDriver } from './driver/node-driver.ts';

/** Delay before an unfinished change is retried. */
const changeRetryMs = 100;
/** How long a leader waits before it leaves its group: its copy of the directory may be stale. */
const leaveDelayMs = 200;

export interface MembershipReconcilerDeps {
  readonly timers: Timers;
  /** The node that leads a group, if it is one of this process. */
  readonly leaderOf: (group: number) => NodeDriver | null;
  /** The target members; null while they are unknown. */
  readonly wanted: (group: number) => readonly MemberName[] | null;
  /** Asks a learner. Consensus judges only its log. */
  readonly hasWholeState: (group: number, member: number) => Promise<boolean>;
}

/** Invariants: a group has at most one change in progress, and no change begins after `close`. */
export class MembershipReconciler {
  readonly #deps: MembershipReconcilerDeps;
  readonly #changing = new Map<number, Promise<void>>();
  readonly #retries = new Map<number, TimerHandle>();
  /** Consecutive refusals by group; each one advances to the next candidate change. */
  readonly #refused = new Map<number, number>();
  /** The last question to a learner of each group. */
  readonly #asking = new Map<number, Deferred<boolean>>();
  readonly #closing = new Waiters();
  #isClosed = false;

  constructor(deps: MembershipReconcilerDeps) {
    this.#deps = deps;
  }

  /** Call when a group's members, leader or target members may have changed. */
  changed(group: number): void {
    if (this.#isClosed || this.#changing.has(group)) return;
    const { leaderOf, wanted } = this.#deps;
    const leader = leaderOf(group);
    const membership = leader?.replica(group)?.membership;
    if (leader === null || membership === undefined) return;
    const members = wanted(group);
    if (members === null) return;
    const changes = changesTo(members, membership);
    if (changes.length === 0) return;
    const change = changes[(this.#refused.get(group) ?? 0) % changes.length];
    if (change === undefined) return;
    // Listed first, because proposing the change calls this method again before it returns.
    const ended = new Deferred<void>();
    this.#changing.set(group, ended.promise);
    void this.#change(leader, group, change).finally(ended.resolve);
  }

  /** Whether a change of the group's members is not committed yet. */
  isChanging(group: number): boolean {
    return this.#changing.has(group);
  }

  /** Starts no further change. */
  close(): void {
    this.#isClosed = true;
    this.#closing.wake();
    for (const answer of this.#asking.values()) answer.resolve(false);
    for (const timer of this.#retries.values()) timer.cancel();
  }

  /** Resolves when no change is in progress. Stopping the node ends every change. */
  async settled(): Promise<void> {
    await Promise.all(this.#changing.values());
  }

  async #change(leader: NodeDriver, group: number, change: MembershipChange): Promise<void> {
    const { self } = leader;
    let isDone = true;
    const held = change.type === 'addLearner' ? null : breakAt(`members: before ${change.type}`);
    try {
      if (held !== null) {
        // The next change is chosen anew after the breakpoint.
        await held;
      } else if (change.type === 'remove' && change.node === self.node) {
        // Another leader removes this one, so that no call waits for an election.
        isDone = await this.#leave(leader, group);
      } else if (change.type === 'promote' && !(await this.#mayVote(leader, group, change.node))) {
        isDone = false;
      } else {
        await leader.changeMembership(group, change);
        if (change.type !== 'addLearner') probe(`members: ${change.type}`);
      }
    } catch (error) {
      if (!isThemisError(error)) throw error;
      isDone = false;
    }
    assert(this.#changing.has(group), 'a change is listed until it ends');
    this.#changing.delete(group);
    this.#refused.set(group, isDone ? 0 : (this.#refused.get(group) ?? 0) + 1);
    if (this.#isClosed) return;
    if (isDone) this.changed(group);
    else this.#retryLater(group);
  }

  /** The removal of another member may follow, so the learner must have every key. */
  async #mayVote(leader: NodeDriver, group: number, member: number): Promise<boolean> {
    const { hasWholeState, leaderOf } = this.#deps;
    const answer = new Deferred<boolean>();
    this.#asking.set(group, answer);
    hasWholeState(group, member).then(answer.resolve, answer.reject);
    return (await answer.promise) && !this.#isClosed && leaderOf(group) === leader;
  }

  /**
   * Hands the group over after a delay. Without the delay, a new member with a stale directory and
   * the member that it replaces would pass the leadership back and forth.
   */
  async #leave(leader: NodeDriver, group: number): Promise<boolean> {
    const { timers, wanted, leaderOf } = this.#deps;
    await within(timers, leaveDelayMs, this.#closing.wait());
    if (this.#isClosed || leaderOf(group) !== leader) return true;
    return wanted(group)?.some(({ node }) => node === leader.self.node) || handOver(leader, group);
  }

  #retryLater(group: number): void {
    this.#retries.get(group)?.cancel();
    const again = (): void => this.changed(group);
    this.#retries.set(group, this.#deps.timers.after(changeRetryMs, again));
  }
}

/** Transfers a group that this node leads to another voter; false when none accepts. */
export async function handOver(leader: NodeDriver, group: number): Promise<boolean> {
  const members = leader.replica(group)?.membership.members ?? [];
  const rankOf = (node: number): number => Number(leader.leadsLast(node));
  for (const { node, role } of members.toSorted((a, b) => rankOf(a.node) - rankOf(b.node))) {
    if (role !== 'voter' || node === leader.self.node) continue;
    if (await leader.transfer(group, node)) return true;
  }
  return false;
}

/**
 * The changes that are allowed next, the best one first; empty when the target is reached. New
 * members learn, then vote, and only then others are removed, so a move never lowers the replicas.
 */
export function changesTo(
  wanted: readonly MemberName[],
  membership: Membership,
): MembershipChange[] {
  const joining = wanted.flatMap((name): MembershipChange[] => {
    const member = memberOf(membership, name.node);
    if (member === undefined || member.incarnation < name.incarnation) {
      return [{ type: 'addLearner', member: { node: name.node, incarnation: name.incarnation } }];
    }
    return member.role === 'learner' ? [{ type: 'promote', node: name.node }] : [];
  });
  if (joining.length > 0) return joining;
  const isWanted = (member: Member): boolean => wanted.some(({ node }) => node === member.node);
  return membership.members
    .filter((member) => !isWanted(member))
    .map(({ node }) => ({ type: 'remove', node }));
}
