/** Builds the committer of one log together with its expiry sweeper. */

import { nameOf } from '../../protocols/transaction/index.js';
import { ThemisError } from '../../runtime/base/index.js';
import {
  type Expiry,
  earliestExpiries,
  haveExpiries,
  lapsedHeader,
} from '../../storage/state/index.js';
import type { Backend } from './backend/backend.js';
import type { OpenState } from './backend/open-state.js';
import { Committer, type CommitterOptions } from './committer.js';
import { ExpirySweeper } from './expiry-sweeper.js';
import type { StateClient } from './state/state-client.js';

export interface ExpiringCommitterDeps
  extends Omit<CommitterOptions, 'expiring' | 'timers' | 'isStalled'> {
  readonly backend: Pick<
    Backend,
    'expiryClock' | 'callTiming' | 'timers' | 'kernel' | 'events' | 'background'
  >;
  readonly state: Pick<OpenState, 'store'> & {
    readonly client: Pick<StateClient, 'whenApplied' | 'isStalled'>;
  };
  /** False for a key that a split has copied, while another shard owns it. Default: true. */
  readonly owns?: (key: Uint8Array) => boolean;
}

export function createExpiringCommitter(deps: ExpiringCommitterDeps): {
  readonly committer: Committer;
  readonly expiries: ExpirySweeper;
} {
  const { backend, state, log } = deps;
  const committer = new Committer({
    ...deps,
    timers: backend.timers,
    isStalled: () => state.client.isStalled,
    expiring: (expiresMs) => expiries.schedule(expiresMs),
  });
  const expiries: ExpirySweeper = new ExpirySweeper({
    clock: backend.expiryClock,
    timers: (backend.callTiming ?? backend).timers,
    background: backend.background,
    isOnCallerTime: backend.callTiming !== undefined,
    whenApplied: async () => {
      await committer.whenCommitted(log.proposedIndex);
      await state.client.whenApplied(log.committedIndex);
    },
    earliest: (count, after) => earliestExpiries(state.store, count, after),
    expire: async (due) => {
      if (!(await expire(deps, committer, due))) expiries.schedule(0);
    },
    failed: (error) => backend.events.workFailed('The deletion of expired values', error),
  });
  return { committer, expiries };
}

/**
 * Writes one command that removes the due entries from the expiry list. Entries whose value is
 * still current come first, and delete it (see `lapsedHeader`). Returns false if some entries
 * remain for a later round, because their keys were written meanwhile or belong to another shard.
 */
async function expire(
  { backend, state, log, owns = () => true }: ExpiringCommitterDeps,
  committer: Committer,
  due: readonly Expiry[],
): Promise<boolean> {
  const { recentWrites } = committer;
  const { ballot } = log;
  const reader = committer.beginTransaction();
  const isSettled = ({ key }: Expiry): boolean => {
    return owns(key) && recentWrites.isKeyUnwritten(reader.version, nameOf(key));
  };
  const overtaken = new ThemisError('THEMIS_TRANSACTION_CONFLICT', 'An expired key was written.');
  try {
    await committer.whenCommitted(reader.version);
    await state.client.whenApplied(reader.version);
    const areCurrent = await haveExpiries(state.store, backend.kernel.kernel, due);
    const lapsed = due.filter((expiry, at) => areCurrent[at] && isSettled(expiry));
    const replaced = due.filter((_, at) => !areCurrent[at]);
    if (lapsed.length + replaced.length === 0) return false;
    const expiries = [lapsedHeader(lapsed.length), ...lapsed, ...replaced];
    const check = (): void => {
      if (log.ballot !== ballot || !lapsed.every(isSettled)) throw overtaken;
    };
    const operations = expiries.map((expiry) => ({ type: 'del', ...expiry }) as const);
    await committer.writeChecked(operations, { check });
    return lapsed.length + replaced.length === due.length;
  } catch (error) {
    if (error === overtaken) return false;
    throw error;
  } finally {
    recentWrites.end(reader);
  }
}
