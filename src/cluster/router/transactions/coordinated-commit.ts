/**
 * Commits a transaction over leaders in several processes. The node that leads its home shard runs
 * this.
 */

import {
  allEnded,
  type CommittingShard,
  CommitWaves,
  commandBytesOf,
  commitOnePart,
  commitProtocols,
  isNeverLogged,
  type WriteCheck,
  weightOf,
  withDeadlines,
} from '../../../protocols/transaction/index.ts';
import { harmless, isThemisError, must, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { type CallMeter, kinds, untimed } from '../../../runtime/slo/index.ts';
import { isReserved, isUserWrite } from '../../../storage/state/index.ts';
import {
  notLeader,
  type ShardService,
  type TransactionCommit,
} from '../../../store/contract/index.ts';
import { throttledBytes, type WriteLimits } from '../../../store/writes/index.ts';
import type { Route } from '../routes/shard-route.ts';
import { commitAtOneLeader, type NodeCommitDeps, type NumberedPart } from './one-round-commit.ts';

type RouteTo = (shard: number) => Route;

const unchecked: WriteCheck = { check: () => undefined };

/** Throws THEMIS_NOT_LEADER synchronously unless this node leads the first shard. */
export function coordinate(
  transaction: TransactionCommit,
  deps: NodeCommitDeps,
  writeLimits?: WriteLimits,
): Promise<ThemisError | null> {
  const { parts } = transaction;
  const [first, second] = parts;
  if (first === undefined) return Promise.resolve(null);
  const commit = () => coordinateAt(ownReplica(first.shard, deps.routeTo), transaction, deps);
  if (writeLimits === undefined) return commit();
  const bytes = parts.reduce((sum, { operations }) => sum + throttledBytes(operations), 0);
  if (second === undefined || bytes < limits.archiveLargeWriteBytes) {
    return writeLimits.throttle.delayAnswer(bytes, commit());
  }
  // A follower refuses at once, so that the commit waits at one node only.
  ownReplica(first.shard, deps.routeTo).transactionShard();
  return writeLimits.commits.run(bytes, commit).catch(asRefusal);
}

export function ownReplica(shard: number, routeTo: RouteTo): ShardService {
  const own = routeTo(shard).leader.services.find(({ isRemote }) => !isRemote);
  if (own === undefined) throw notLeader(null);
  return own;
}

function asRefusal(error: unknown): ThemisError {
  if (isThemisError(error)) return error;
  throw error;
}

/** `home` is a replica of the first shard in this process. */
export function coordinateAt(
  home: ShardService,
  transaction: TransactionCommit,
  deps: NodeCommitDeps,
): Promise<ThemisError | null> {
  const [, second] = transaction.parts;
  // Throws unless this replica leads.
  const { ballot, participant } = home.transactionShard();
  if (ballot !== (transaction.ballot ?? ballot)) return Promise.resolve(notLeader(null));
  const graceMs = second && participant.grace.msOf(transaction.parts.map(weightOfPart));
  const isStaged = second !== undefined && transaction.deadlines === undefined && !graceMs;
  const atHome = () => commitAtHome(withDeadlines(transaction), home, deps, graceMs);
  const commit = (isStaged ? commitAtOneLeader(transaction, deps, atHome) : null) ?? atHome();
  return (graceMs ? participant.grace.observe(commit) : commit).then(() => null, asRefusal);
}

function weightOfPart({ operations, reads }: NumberedPart): number {
  return weightOf(operations, reads.tracked?.keys.length ?? 0);
}

/** Times the commit. A refusal is a result, not a rejection, so it is inspected too. */
export function timedCommit(
  calls: CallMeter | undefined,
  { parts }: Pick<TransactionCommit, 'parts'>,
  commit: () => Promise<ThemisError | null>,
): Promise<ThemisError | null> {
  const isCall = parts.some(({ operations }) => isUserWrite(operations));
  if (calls === undefined || !isCall) return commit();
  const beganMs = calls.beginAttempt(kinds.transaction);
  const written = beganMs === untimed ? [] : parts.flatMap(({ operations }) => operations);
  const subject = { keys: written.filter(({ key }) => !isReserved(key)), client: calls.client };
  return calls.endAttempt(kinds.transaction, beganMs, commit(), (refusal) => refusal, subject);
}

/**
 * `home` is this node's replica of the first shard. Its writes are numbered, so that the next
 * leader can report whether they are in the log.
 */
async function commitAtHome(
  transaction: TransactionCommit,
  home: ShardService,
  { routeTo, timers }: NodeCommitDeps,
  graceMs: number | undefined,
): Promise<void> {
  const { name, protocol, deadlines, isContended } = transaction;
  const parts = graceMs
    ? transaction.parts.map((part) => ({ ...part, graceMs }))
    : transaction.parts;
  const first = must(parts[0], 'a commit has a part');
  const shard = home.transactionShard();
  const { ballot, participant } = shard;
  const { commits } = routeTo(first.shard);
  if (parts.length === 1) {
    return commitOnePart(shard, transaction, (...write) => commits.write(ballot, ...write));
  }
  const routed = partAt(first, routeTo);
  let isWritten = false;
  const own: CommittingShard = {
    ...routed,
    lock: async (id) => {
      await home.commits.prepare(id, { ...first, home: null });
      // It may have waited for other locks, and a commit is valid under one ballot only.
      if (home.transactionShard().ballot !== ballot) throw notLeader(null);
    },
    decide: async (id, others) => {
      // Longer writes go into the record first, whose size limit is the same at every shard.
      const writes = commandBytesOf(first.operations) <= limits.decisionWritesBytesMax;
      await commits.write(ballot, unchecked, (check) =>
        participant.decide(id, others, check, writes),
      );
      isWritten = writes;
    },
    finish: async (id, isCommitted) => (isWritten ? undefined : routed.finish(id, isCommitted)),
    stage: (id, at, others) => {
      return commits.write(ballot, unchecked, (check) => participant.stage(id, at, others, check));
    },
  };
  const { commitWaveBytes, commitWaveMsMax, sharedWaveBytes, sharedWaveMsMax } = limits;
  const waves = [
    ...(isContended ? [new CommitWaves(timers, sharedWaveBytes, sharedWaveMsMax)] : []),
    ...(graceMs ? [new CommitWaves(timers, commitWaveBytes, commitWaveMsMax)] : []),
  ];
  const paced = (steps: CommittingShard, part: NumberedPart): CommittingShard =>
    waves.reduce((inner, outer) => outer.paced(inner, weightOfPart(part)), steps);
  const others = parts.slice(1).map((part) => paced(partAt(part, routeTo), part));
  const outlast = deadlines && (() => outlastAll(transaction, routeTo));
  return commitProtocols[protocol].commit({ name, home: paced(own, first), others, outlast });
}

function outlastAll({ parts, deadlines }: TransactionCommit, routeTo: RouteTo): Promise<unknown> {
  const asked = parts.flatMap(({ shard }) => {
    const held = deadlines?.held.get(shard);
    return held === undefined ? [] : [routeTo(shard).calls.outlast(held)];
  });
  return allEnded(asked);
}

/** A part of a transaction at whichever node leads its shard. */
function partAt({ shard: number, ...part }: NumberedPart, routeTo: RouteTo): CommittingShard {
  const commits = routeTo(number).calls;
  return {
    number,
    lock: (name) => commits.prepare(name, { ...part, home: null }),
    prepare: (name, home) => commits.prepare(name, { ...part, home }),
    decide: (name, others) => {
      return confirmed(commits.decide(name, others), () => commits.areCommitted([name]));
    },
    stage: (name, home, others) => {
      return confirmed(commits.stage(name, home, others), () => commits.areStaged([name]));
    },
    finish: (name, isCommitted) => commits.finishAll([{ transaction: name, isCommitted }]),
    forget: (name) => commits.forget(name),
    ask: (name, message) => commits.ask(name, message),
  };
}

/** If the outcome of a call is unknown, asks the shard whether the call took effect. */
async function confirmed(call: Promise<void>, areDone: AreDone): Promise<void> {
  try {
    await call;
  } catch (error) {
    if (isNeverLogged(error)) throw error;
    await unlessDone(error, areDone);
  }
}

type AreDone = () => Promise<readonly boolean[]>;

/** The shard may have deleted the record of an ended transaction, so only a yes is certain. */
export async function unlessDone(cause: unknown, areDone: AreDone): Promise<void> {
  const [isDone = false] = (await areDone().catch(harmless('the outcome stays unknown'))) ?? [];
  if (isDone) return;
  const message =
    'The connection was lost before the commit was answered; all of the transaction is written, ' +
    'or nothing. Read before you write again.';
  throw new ThemisError('THEMIS_OUTCOME_UNKNOWN', message, cause);
}
