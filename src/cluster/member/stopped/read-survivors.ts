/**
 * Reads what the folders of stopped nodes hold, without a change to them: the nodes run in a
 * temporary folder with links to the immutable files, like a read-only cluster.
 */
import { isThemisError, ThemisError, Undo } from '../../../runtime/base/index.js';
import {
  makeTemporaryFolder,
  removeFolder,
  shadowFolder,
  systemFailure,
} from '../../../runtime/io/index.js';
import { acquireReadLock } from '../../../store/core/index.js';
import type { NodeMachine } from '../../replica/index.js';
import type { RoutedStore } from '../../router/index.js';
import { readingDevices, scratchUseOf } from './scratch.js';
import { readFolders, type SurvivingFolder } from './surviving-folders.js';
import { Survivors } from './survivors.js';

export interface ReadSurvivors {
  readonly folders: readonly SurvivingFolder[];
  readonly survivors: Survivors;
  readonly store: RoutedStore;
}

/** Throws LEVEL_LOCKED while one of the nodes runs, and as `readFolders` and `Survivors.open`. */
export async function readSurvivors<T>(
  machine: NodeMachine,
  directories: readonly string[],
  read: (found: ReadSurvivors) => Promise<T>,
): Promise<T> {
  const undo = new Undo();
  const copies: SurvivingFolder[] = [];
  try {
    const folders = readFolders(machine, directories);
    for (const { directory, membership } of folders) {
      const lock = stoppedLock(directory);
      undo.add(() => lock.release());
      const scratch = await makeTemporaryFolder();
      undo.add(() => removeFolder(scratch));
      copies.push({ directory: scratch, membership });
      await shadowFolder(directory, scratch, scratchUseOf);
    }
    const engine: NodeMachine['engine'] = (...given) => readingDevices(machine.engine(...given));
    const survivors = await Survivors.open({ ...machine, engine }, copies, undo);
    const result = await read({ folders, survivors, store: await survivors.start() });
    await undo.run();
    return result;
  } catch (error) {
    await undo.runAfterFailure();
    const failure = systemFailure(`Reading ${directories.join(', ')}`, error);
    if (!isThemisError(failure)) throw failure;
    const message = copies.reduce((text, { directory }, at) => {
      return text.replaceAll(directory, directories[at] ?? directory);
    }, failure.message);
    throw new ThemisError(failure.code, message, failure.cause);
  }
}

function stoppedLock(directory: string): ReturnType<typeof acquireReadLock> {
  try {
    return acquireReadLock(directory);
  } catch (error) {
    if (!isThemisError(error, 'LEVEL_LOCKED')) throw error;
    const advice = 'Stop it first, or use its cluster with --endpoints.';
    throw new ThemisError('LEVEL_LOCKED', `The node of ${directory} is running. ${advice}`);
  }
}
