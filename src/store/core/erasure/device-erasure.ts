/**
 * Removes the fragments of unreferenced large values from devices. A deletion only takes a fragment
 * out of the index, so each volume with such garbage is then compacted into a new one.
 */

import { limits } from '../../../runtime/config/index.ts';
import { keepAlivePause } from '../../../runtime/io/index.ts';
import type { DeviceSet } from '../../../storage/device/index.ts';
import type { Identity } from '../../../storage/wal/index.ts';
import type { ErasureWaits, Obstacle } from '../../contract/index.ts';
import type { Backend } from '../backend/backend.ts';

export interface DeviceErasureDeps {
  readonly backend: Backend;
  readonly devices: DeviceSet;
  readonly waits: ErasureWaits;
  /** Filters for the values that no key names, and that are not being written. */
  readonly unnamed: (values: readonly number[]) => Promise<readonly number[]>;
  /** Deletes those that may go. Absent where every such value is deleted as soon as it may. */
  readonly collect?: (values: readonly number[]) => Promise<void>;
  /** The reason why these values stay. */
  readonly obstacleOf: (values: readonly number[]) => Obstacle;
}

export async function eraseDevices(deps: DeviceErasureDeps): Promise<Obstacle[]> {
  const { backend, devices, waits, unnamed, collect } = deps;
  let left: readonly number[] = [...(await valuesOn(devices, backend))];
  const isCollected = await waits.until('reader', async () => {
    left = await unnamed(left);
    if (left.length === 0) return true;
    await collect?.(left);
    const present = await valuesOn(devices, backend);
    left = left.filter((value) => present.has(value));
    return left.length === 0;
  });
  const unpurged = (await devices.purge()).map(({ path, why }): Obstacle => {
    const reason = why === '' ? 'it has changed meanwhile' : why;
    return {
      cause: 'device',
      why: `The device ${path} was not cleared (${reason}); see health().`,
    };
  });
  return isCollected ? unpurged : [deps.obstacleOf(left), ...unpurged];
}

/**
 * Reports the folders of replaced and removed devices inside the data folder. It deletes none: such
 * a folder may have the only copy of a fragment.
 */
export async function formerDevices(
  backend: Backend,
  folder: { directory: string; identity: Identity; kernel: string | undefined },
  devices: () => readonly { readonly path: string }[],
): Promise<Obstacle[]> {
  const paths = () => devices().map(({ path }) => path);
  const found = await backend.compute('find-former-devices', { ...folder, current: paths() });
  // A device may have been added during the search.
  const former = found.filter((path) => !paths().includes(path));
  return former.map((path) => ({
    cause: 'device',
    why:
      `${path} is no device of the store, but may have its large values; run \`themis repair\`, ` +
      'and if that succeeds, delete the folder.',
  }));
}

async function valuesOn(devices: DeviceSet, backend: Backend): Promise<Set<number>> {
  const values = new Set<number>();
  await visitFragments(devices, backend, ({ blob }) => void values.add(blob));
  return values;
}

/** Yields to the event loop between steps. */
export async function visitFragments(
  devices: DeviceSet,
  backend: Backend,
  visit: Parameters<DeviceSet['visit']>[2],
): Promise<void> {
  for (let cursor: number | null = 0; cursor !== null;) {
    cursor = devices.visit(cursor, limits.garbageStepEntries, visit);
    if (cursor !== null) await keepAlivePause(backend, 0);
  }
}
