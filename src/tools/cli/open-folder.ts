/** Opens a folder of this machine for a command. */
import { opened, openFolder, Themis } from '../../api/database/index.ts';
import { type ThemisOptions, validateOptions } from '../../runtime/config/index.ts';
import { nodeFileSystem } from '../../runtime/io/index.ts';
import {
  claimForCommand,
  excludeWriters,
  type FolderLock,
  inspectFolder,
} from '../../store/core/index.ts';

/** A command needs no archive: the program's next `open` ships its writes. */
function open(folder: string, options: ThemisOptions): Promise<Themis> {
  validateOptions(folder, options);
  return opened(new Themis(folder, options, openFolder));
}

/** A reader must get LEVEL_LOCKED beside every writer, because it then asks that process. */
async function lockOfReader(folder: string, options: ThemisOptions): Promise<FolderLock | null> {
  if (options.readOnly !== true) return null;
  const { kind } = inspectFolder(nodeFileSystem(), folder);
  // The open refuses other folders, which must not get a lock file.
  return kind === 'store' || kind === 'replicas' ? excludeWriters(folder, options.kernel) : null;
}

export async function openForCommand(folder: string, options: ThemisOptions): Promise<Themis> {
  const unclaim = await claimForCommand(folder);
  let lock: FolderLock | null = null;
  const release = async (): Promise<void> => {
    await lock?.release();
    await unclaim?.();
  };
  try {
    lock = await lockOfReader(folder, options);
    const db = await open(folder, options);
    db.once('closed', () => void release());
    return db;
  } catch (error) {
    await release();
    throw error;
  }
}
