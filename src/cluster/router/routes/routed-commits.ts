/** The part of a shard in transactions over several, at whichever node leads it. */

import { groupOf } from '../../../protocols/metadata/index.ts';
import {
  type ShardCommits,
  type UnfinishedTransactions,
  unfinishedOver,
} from '../../../protocols/transaction/index.ts';
import { isThemisError, must, ThemisError } from '../../../runtime/base/index.ts';
import type { Timers } from '../../../runtime/io/index.ts';
import { readThrough } from '../../../storage/state/index.ts';
import { closeRange, type ShardService } from '../../../store/contract/index.ts';
import type { ShardLeader } from './shard-leader.ts';

export function unfinishedAt(
  leaders: () => Promise<readonly ShardLeader[]>,
  timers: Timers,
): UnfinishedTransactions {
  return unfinishedOver(async () => {
    return new Map((await leaders()).map((one) => [groupOf(one.group), shownParts(one)]));
  }, timers);
}

/** Replaces shard numbers by group numbers: users do not see the generations of a split. */
function shownParts(leader: ShardLeader): Pick<ShardCommits, 'parts' | 'resolve'> {
  const { parts, resolve } = routedCommits(leader);
  return {
    resolve,
    parts: async (wanted) => {
      return (await parts(wanted)).map(({ home, others, ...part }) => {
        return { ...part, home: home === null ? null : groupOf(home), others: others.map(groupOf) };
      });
    },
  };
}

type CommitStep = (service: ShardService) => Promise<void>;

export function routedCommits(
  leader: Pick<ShardLeader, 'call' | 'callToEnd' | 'unlessDeposed' | 'read' | 'isLost'>,
): ShardCommits {
  /**
   * Makes a call without retries, and throws the result of `failed` for its error. A retry would be
   * refused where the first call succeeded, and a late one would lock keys for an aborted
   * transaction.
   */
  const once = async (work: CommitStep, failed = (error: unknown) => error): Promise<void> => {
    const failure = await leader.callToEnd(async (service) => {
      try {
        await work(service);
        return null;
      } catch (error) {
        // The next call goes to another node.
        leader.isLost(service, error);
        return { error };
      }
    });
    if (failure !== null) throw failed(failure.error);
  };
  const preparing = (work: CommitStep): Promise<void> => {
    return once((service) => leader.unlessDeposed(service, work(service)), notPrepared);
  };
  return {
    track: (request) => {
      if (request.scan === undefined) return leader.read(({ commits }) => commits.track(request));
      return leader.call(async (service) => {
        const { cursor, ...read } = await service.commits.track(request);
        const own = must(cursor, 'a scan has a cursor');
        return {
          ...read,
          cursor: readThrough(own, (step) => leader.unlessDeposed(service, step())),
        };
      }, closeRange);
    },
    takeTurn: (keys) => leader.call(({ commits }) => commits.takeTurn(keys)),
    leaveTurn: (ticket) => leader.call(({ commits }) => commits.leaveTurn(ticket)),
    checkReads: (reads) => leader.read(({ commits }) => commits.checkReads(reads)),
    prepare: (name, request) => preparing(({ commits }) => commits.prepare(name, request)),
    outlast: (held) => preparing(({ commits }) => commits.outlast(held)),
    decide: (name, others) => once(({ commits }) => commits.decide(name, others)),
    stage: (name, home, others) => once(({ commits }) => commits.stage(name, home, others)),
    forget: (transaction) => leader.call(({ commits }) => commits.forget(transaction)),
    areCommitted: (transactions) => {
      return leader.call(({ commits }) => commits.areCommitted(transactions));
    },
    areStaged: (transactions) => leader.call(({ commits }) => commits.areStaged(transactions)),
    ask: (transaction, message) => leader.call(({ commits }) => commits.ask(transaction, message)),
    finishAll: (ends) => leader.call(({ commits }) => commits.finishAll(ends)),
    parts: (wanted) => leader.call(({ commits }) => commits.parts(wanted)),
    resolve: (transaction) => leader.call(({ commits }) => commits.resolve(transaction)),
  };
}

/** The transaction is aborted, and runs again at the next leader. */
function notPrepared(error: unknown): unknown {
  if (!isThemisError(error, 'THEMIS_UNAVAILABLE')) return error;
  const message = 'The connection to a shard was lost before the commit; nothing was written.';
  return new ThemisError('THEMIS_NOT_LEADER', message, error);
}
