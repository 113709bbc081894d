/** Opens the state of a test, or builds an empty one. */
import {
  buildState,
  examineState,
  type StateFolderDeps,
} from '../../../src/storage/state/index.ts';
import type { OpenedState } from '../../../src/storage/state/state-folder.ts';

export async function openState(folder: Omit<StateFolderDeps, 'logStart'>): Promise<OpenedState> {
  const deps = { ...folder, logStart: 0 };
  const found = await examineState(deps);
  if (found.kind === 'usable') return found;
  deps.stores.remove(deps.path);
  return buildState({ index: 0, ballot: 0, entries: () => [] }, deps);
}
