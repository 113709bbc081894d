/** Removes the files of a log up to a segment: segments, their history, and recycled spares. */

import type { Log } from '../../../storage/wal/index.ts';
import type { ErasureWaits, Obstacle } from '../../contract/index.ts';
import type { Backend } from '../backend/backend.ts';

export interface LogErasureDeps {
  readonly backend: Pick<Backend, 'compute'>;
  readonly log: Log;
  readonly folder: { readonly directory: string; readonly kernel: string | undefined };
  readonly waits: ErasureWaits;
  /** Makes the sealed segments needless. It is called again while one of them is left. */
  readonly release: () => Promise<void>;
}

/** Seals the current segment, and resolves with null when no file has a record of it or before. */
export async function eraseLog(deps: LogErasureDeps): Promise<Obstacle | null> {
  const { backend, log, folder, waits, release } = deps;
  const { sequence } = await log.status();
  await log.sealSegment();
  let left: readonly string[] = [];
  await release();
  let polls = 0;
  const isErased = await waits.until('log', async () => {
    const { sequence: newest, segments } = await log.status();
    if (polls++ > 0 && newest - segments < sequence) await release();
    await log.dropHistory();
    left = await backend.compute('list-old-log', { ...folder, sequence });
    return left.length === 0;
  });
  return isErased ? null : { cause: 'log', why: `The log still needs ${left[0]}; see health().` };
}
