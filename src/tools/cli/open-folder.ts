/** Opens a folder of this machine for a command. */
import { open, type Themis } from '../../api/database/index.js';
import type { ThemisOptions } from '../../runtime/config/index.js';
import { nodeFileSystem } from '../../runtime/io/index.js';
import { excludeWriters, inspectFolder } from '../../store/core/index.js';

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
