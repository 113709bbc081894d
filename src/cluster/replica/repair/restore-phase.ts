/**
 * The work between the open of a replica's state and its use.
 *
 *   settled     none: the state receives the commits, or there is no state
 *   feeding     the state reads entries from the disk, and new commits pass it by. It may not lead
 *   repairing   from the first survey for the state's ranges in doubt, until the next state is open
 *
 * A failure (state-failure.ts) can interrupt each phase, and does not end it.
 */
import type { RestoreStep } from '../../../store/contract/index.ts';
import type { RangeRepair } from './range-repair.ts';
import type { StateFailure } from './state-failure.ts';

export type RestorePhase =
  | { readonly kind: 'settled' }
  | { readonly kind: 'feeding' }
  | { readonly kind: 'repairing'; readonly repair: RangeRepair };

export const settled: RestorePhase = { kind: 'settled' };

/** Stops the work on a state that closes. A repair goes on: it fetches into a closed state. */
export function afterClose(phase: RestorePhase): RestorePhase {
  if (phase.kind !== 'repairing') return settled;
  phase.repair.close();
  return phase;
}

/** The step of a replica whose state is not whole. */
export function reportOf(
  phase: RestorePhase,
  failure: Pick<StateFailure, 'isActive' | 'awaitsCopy'>,
  isOpen: boolean,
): RestoreStep {
  if (failure.isActive) return { step: failure.awaitsCopy ? 'copying' : 'rebuilding' };
  if (phase.kind !== 'repairing') return { step: isOpen ? 'replaying' : 'rebuilding' };
  const { fetchedBytes: bytes, awaitedPeers: peers } = phase.repair;
  return isOpen ? { step: 'asking', peers } : { step: 'fetching', bytes };
}
