/** The takeover of everything that a closed store or node shares with its copies. */
import { Undo } from '../../../runtime/base/index.ts';
import { systemFailure } from '../../../runtime/io/index.ts';
import { type TakeOverReport, takeOverDevices } from '../../../storage/device/index.ts';
import { identityIn } from './folder.ts';
import { decisionAt, invalidFolder } from './folder-doors.ts';
import { inspectFolder } from './folder-kind.ts';
import { acquireFolderLock } from './folder-lock.ts';
import { linkOwnersOf, nodeFoldersIn, ownerFiles, takeOverLinks } from './shared-files.ts';

/**
 * `paths`: devices that the folder does not remember. Throws LEVEL_LOCKED while this folder or the
 * present owner is open, THEMIS_FOLDER_INVALID, and THEMIS_FOLDER_FOREIGN for a foreign device.
 */
export async function takeOverFolder(
  location: string,
  paths: readonly string[],
  kernel?: string,
): Promise<TakeOverReport> {
  const files = ownerFiles(kernel);
  const { fileSystem } = files;
  const lockFolder = async (path: string) => (await acquireFolderLock(path, kernel)).release;
  const undo = new Undo();
  try {
    if (decisionAt('doctor', inspectFolder(fileSystem, location)) !== 'use') {
      throw invalidFolder(location, 'holds no store or node. Check the path and its permissions.');
    }
    const folders = [location, ...nodeFoldersIn(fileSystem, location)];
    const owners = folders.flatMap((folder) => linkOwnersOf(files, folder));
    for (const folder of new Set([location, ...owners])) undo.add(await lockFolder(folder));
    const reports: TakeOverReport[] = [];
    for (const directory of folders) {
      const identity = identityIn(fileSystem, directory, files.kernel);
      if (identity !== null) {
        reports.push(await takeOverDevices(files, { ...identity, directory, paths, lockFolder }));
      }
      reports.push({ taken: takeOverLinks(files, directory), missed: [] });
    }
    const taken = new Set(reports.flatMap((report) => report.taken));
    return { taken: [...taken], missed: reports.flatMap(({ missed }) => missed) };
  } catch (error) {
    throw systemFailure(`The takeover by ${location}`, error);
  } finally {
    await undo.run();
  }
}
