/** Opens a folder of this machine for a command. */
import { opened, openFolder, Themis } from '../../api/database/index.js';
import { type ThemisOptions, validateOptions } from '../../runtime/config/index.js';
import { nodeFileSystem } from '../../runtime/io/index.js';
import { excludeWriters, inspectFolder } from '../../store/core/index.js';

/** A command needs no archive: the program's next `open` ships its writes. */
function open(folder: string, options: ThemisOptions): Promise<Themis> {
  validateOptions(folder, options);
  return opened(new Themis(folder, options, openFolder));
}

/** A reader must get LEVEL_LOCKED beside every writer, because it then asks that process. */
export async function openForCommand(folder: string, options: ThemisOptions): Promise<Themis> {
  if (options.readOnly !== true) return open(folder, options);
  const { kind } = inspectFolder(nodeFileSystem(), folder);
  // The open refuses other folders, which must not get a lock file.
  if (kind !== 'store' && kind !== 'replicas') return open(folder, options);
  const lock = await excludeWriters(folder, options.kernel);
  try {
    const db = await open(folder, options);
    db.once('closed', () => void lock.release());
    return db;
  } catch (error) {
    await lock.release();
    throw error;
  }
}
