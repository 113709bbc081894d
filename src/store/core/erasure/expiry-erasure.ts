/** Deletes the expired values of one state, and removes deleted keys from its expiry list. */

import { earliestExpiries } from '../../../storage/state/index.ts';
import type { ErasureWaits, Obstacle } from '../../contract/index.ts';
import type { Backend, OpenState } from '../backend/backend.ts';

export interface ExpiryErasureDeps {
  readonly backend: Pick<Backend, 'expiryClock'>;
  readonly state: OpenState;
  /** The sweeper of the state's log. */
  readonly expiries: { drain(): Promise<void> };
  readonly waits: ErasureWaits;
}

const unswept: Obstacle = {
  cause: 'log',
  why: 'Expired values are not deleted yet; see health(), and check the clock of each machine.',
};

/** Resolves with null when it is done. A follower waits for the deletions that its leader logs. */
export async function eraseExpired(deps: ExpiryErasureDeps): Promise<Obstacle | null> {
  const { backend, state, expiries, waits } = deps;
  const nowMs = backend.expiryClock.wallMs();
  await state.client.purgeExpiries();
  const isSwept = await waits.until('expiry', async () => {
    const [first] = await earliestExpiries(state.store, 1);
    if (first === undefined || first.expiresMs > nowMs) return true;
    await expiries.drain();
    return false;
  });
  return isSwept ? null : unswept;
}
