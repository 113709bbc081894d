/**
 * Erases the fragments of unreferenced values at one node.
 *
 * Upkeep spares a value for `unnamedValueMs` after its last use, because a write may be about to
 * name it. An erasure does not wait that long, and proves instead that no write will:
 *
 * - The node has neither stored nor located the value since the erasure began.
 * - After that, no node was writing, reading or keeping the value.
 * - After that, every leader has confirmed that its shard does not name the value.
 *
 * A write can name such a value only after a leader has located its fragments. That search either
 * comes before the deletion, and prevents it by the first rule, or does not count the fragment.
 */
import type { BusyValues, ErasureWaits, Obstacle } from '../../../store/contract/index.ts';
import { type Backend, eraseDevices, visitFragments } from '../../../store/core/index.ts';
import { inParts, type ValueFilter } from './fragment-upkeep.ts';
import type { LocalFragments } from './local-fragments.ts';

export interface FragmentErasureDeps {
  readonly backend: Backend;
  readonly fragments: LocalFragments;
  readonly waits: ErasureWaits;
  /** Monotonic time before any node has reported `busy`. */
  readonly beganMs: number;
  readonly busy: BusyValues;
  /** Filters for the values that some shard names. */
  readonly named: ValueFilter;
  /** Filters for the values that no shard names, and that no snapshot or write needs. */
  readonly unneeded: ValueFilter;
}

const valueInUse: Obstacle = {
  cause: 'reader',
  why: 'A large value that no key names is kept for a snapshot, stream or upload; let it end.',
};

export async function eraseFragments(deps: FragmentErasureDeps): Promise<Obstacle[]> {
  const { backend, fragments, waits, beganMs, busy } = deps;
  const devices = await fragments.openIfUsed();
  if (devices === null) return [];
  const [written, used] = [new Set(busy.written), new Set(busy.used)];
  return eraseDevices({
    backend,
    devices,
    waits,
    unnamed: async (values) => {
      const named = new Set(await inParts(values, deps.named));
      return values.filter((value) => !named.has(value) && !written.has(value));
    },
    collect: async (values) => {
      const idle = values.filter((value) => !used.has(value));
      const garbage = new Set(await inParts(idle, deps.unneeded));
      await visitFragments(devices, backend, (name, place) => {
        const mayGo = garbage.has(name.blob) && !fragments.recent.hasSince(name.blob, beganMs);
        if (mayGo) devices.forgetFragment(name, place);
      });
    },
    obstacleOf: () => valueInUse,
  });
}
