/**
 * Finds out how a commit has ended whose answer was lost.
 *
 * A commit is valid under one ballot of its home shard. While that ballot lasts, its leader has the
 * outcome in memory (recent-commits.ts). Afterwards the log has it: among its writes at home, the
 * commit deletes a *receipt*, a key with its name that never exists. So the outcome is unknown only
 * while no leader can be asked, and it takes no space in the state.
 */

import {
  type OnVersion,
  receiptKey,
  type TrackedPoint,
  versionLost,
} from '../../../protocols/transaction/index.ts';
import {
  harmless,
  isThemisError,
  must,
  probe,
  type ThemisError,
} from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { Clock } from '../../../runtime/io/index.ts';
import { Runs } from '../../../storage/state/index.ts';
import type {
  NodeCoordinator,
  ShardService,
  TransactionCommit,
} from '../../../store/contract/index.ts';
import { findReceipt } from '../routes/command-sender.ts';
import type { Route } from '../routes/shard-route.ts';
import { notWritten } from '../routes/transaction-writes.ts';

/** How long a client asks a node that is gone: long enough to try a relay, too. */
const askMs = 2 * limits.relayAfterMs;
const askPauseMs = 50;
/** The age up to which a point is reused. It bounds the log that is searched for a receipt. */
const pointMsMax = 5_000;
const noReads = { keys: [], span: null, withVersions: true, keepMs: 0 } as const;

/** The commit with a receipt. */
export function withReceipt(transaction: TransactionCommit): TransactionCommit {
  const [home, ...others] = transaction.parts;
  const { operations, ...part } = must(home, 'a commit has a part');
  const receipt = { type: 'del', key: receiptKey(transaction.name) } as const;
  return { ...transaction, parts: [{ ...part, operations: [...operations, receipt] }, ...others] };
}

interface RecentPoint {
  readonly node: number;
  readonly atMs: number;
  readonly point: Promise<TrackedPoint>;
}

/** Points for commits that have read nothing at their home shard, so that few ask for one. */
export class RecentPoints {
  readonly #clock: Clock;
  readonly #byShard = new Map<number, RecentPoint>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  at(leader: ShardService): Promise<TrackedPoint> {
    const { group, node } = leader;
    const atMs = this.#clock.monotonicMs();
    const known = this.#byShard.get(group);
    if (known?.node === node && atMs - known.atMs < pointMsMax) return known.point;
    const point = leader.commits.track(noReads).then((read) => read.point);
    point.catch(() => this.drop(group));
    this.#byShard.set(group, { node, atMs, point });
    return point;
  }

  drop(shard: number): void {
    this.#byShard.delete(shard);
  }
}

export interface LostAnswer {
  readonly coordinator: NodeCoordinator;
  readonly name: string;
  readonly sentMs: number;
  /** The commit's ballot, and a version before its receipt. Null for a commit without either. */
  readonly point: TrackedPoint | null;
  readonly error: ThemisError;
  /** The error is the coordinator's answer: it has given the commit up without an outcome. */
  readonly hasEnded: boolean;
}

export function isUnknown(error: unknown): error is ThemisError {
  return isThemisError(error, 'THEMIS_OUTCOME_UNKNOWN');
}

/** Resolves like `NodeCoordinator.commit`; with the lost answer's error if nobody knows. */
export async function askedOutcome(
  { coordinator, name, sentMs, point, error, hasEnded }: LostAnswer,
  home: Pick<Route, 'leader' | 'calls'>,
  clock: Pick<Clock, 'monotonicMs'>,
): Promise<ThemisError | null> {
  const askedAgain = harmless('it is asked again, and in the end the caller gets the first error');
  const endMs = clock.monotonicMs() + (point === null ? askMs : limits.leaderWaitMs);
  for (let isOver = hasEnded; clock.monotonicMs() < endMs && !home.leader.isClosed;) {
    if (point !== null) {
      isOver ||= (await isBallotOver(home, point).catch(askedAgain)) === true;
      const isWritten = isOver ? await isLogged(home, name, point).catch(askedAgain) : null;
      if (typeof isWritten === 'boolean') return isWritten ? null : notWritten(error);
    }
    const outcome = await coordinator.outcomeOf(name).catch(askedAgain);
    if (outcome) {
      // The node may have restarted, or dropped the outcome.
      const isForgotten = (outcome.knownMs ?? Infinity) <= clock.monotonicMs() - sentMs;
      if (!isForgotten && !isUnknown(outcome.failure)) return outcome.failure;
      if (point === null) break;
      isOver ||= !isForgotten;
    }
    await home.leader.pause(askPauseMs);
  }
  return error;
}

/** For a commit that took effect: reports the version of its receipt. Resolves like `askedOutcome`. */
export async function askedVersion(
  { name, point, error }: LostAnswer,
  { leader }: Pick<Route, 'leader'>,
  onVersion: OnVersion,
): Promise<ThemisError | null> {
  const asked =
    point &&
    Promise.all([findReceipt(leader, name, point.version), Runs.read((key) => leader.get(key))]);
  const [logged, runs] = (await asked?.catch(harmless('the first error counts'))) ?? [];
  if (!logged || !runs) return versionLost(error);
  onVersion(runs.floorAt(logged[0]) + logged[0]);
  return null;
}

/** A leader that has served under a later ballot proves it, even if it is deposed by now. */
async function isBallotOver({ calls }: Pick<Route, 'calls'>, sent: TrackedPoint): Promise<boolean> {
  return ((await calls.track(noReads)).point ?? sent).ballot > sent.ballot;
}

/** Whether a commit that its coordinator cannot continue took effect. */
async function isLogged(
  { leader, calls }: Pick<Route, 'leader' | 'calls'>,
  name: string,
  sent: TrackedPoint,
): Promise<boolean> {
  probe('commit outcome read from the log');
  // A part that home has logged ends now. Afterwards nothing can write the receipt.
  if ((await calls.resolve(name)) === true) return true;
  return (await findReceipt(leader, name, sent.version)) !== null;
}
