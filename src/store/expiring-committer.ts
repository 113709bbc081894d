/** Builds the committer of one log together with its expiry sweeper. */
import { earliestExpiries, type KeyValueStore } from '../state/index.js';
import type { Backend } from './backend/backend.js';
import type { StateClient } from './backend/state-client.js';
import { Committer, type CommitterOptions } from './committer.js';
import { ExpirySweeper } from './expiry-sweeper.js';

export interface ExpiringCommitterDeps extends Omit<CommitterOptions, 'expiring'> {
  readonly backend: Pick<Backend, 'expiryClock' | 'timers'>;
  readonly state: Pick<StateClient, 'whenApplied'>;
  /** The applied state. */
  readonly store: KeyValueStore;
}

export function createExpiringCommitter({
  backend,
  state,
  store,
  ...options
}: ExpiringCommitterDeps): { readonly committer: Committer; readonly expiries: ExpirySweeper } {
  const committer = new Committer({
    ...options,
    expiring: (expiresMs) => expiries.schedule(expiresMs),
  });
  const expiries = new ExpirySweeper({
    clock: backend.expiryClock,
    timers: backend.timers,
    earliest: async (count, after) => {
      await committer.whenCommitted(options.log.proposedIndex);
      await state.whenApplied(options.log.committedIndex);
      return earliestExpiries(store, count, after);
    },
    expire: (due) => committer.write(due.map((expiry) => ({ type: 'del', ...expiry }))),
  });
  return { committer, expiries };
}
