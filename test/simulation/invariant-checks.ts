/**
 * Calls `checkInvariants` after every step of a node's consensus and log. The steps are wrapped
 * from outside, so that every level of the simulator has the checks and production has no hook.
 */
import { PaxosNode } from '../../src/protocols/consensus/index.ts';
import { Log, LogLoop } from '../../src/storage/wal/index.ts';

interface Checked {
  checkInvariants(): void;
}

/** Returns the function that removes the check. */
function checkAfter<T extends Checked>(prototype: T, method: keyof T): () => void {
  const step = prototype[method] as (...parameters: unknown[]) => unknown;
  function checked(this: T, ...parameters: unknown[]): unknown {
    const result = step.apply(this, parameters);
    this.checkInvariants();
    return result;
  }
  Object.assign(prototype, { [method]: checked });
  return () => Object.assign(prototype, { [method]: step });
}

/** Runs `work`, which must be synchronous, with the checks. */
export function withInvariants<T>(work: () => T): T {
  const removals = [
    checkAfter(PaxosNode.prototype, 'step'),
    checkAfter(LogLoop.prototype, 'step'),
    checkAfter(Log.prototype, 'append'),
  ];
  try {
    return work();
  } finally {
    for (const remove of removals) remove();
  }
}
