/** Makes a scan background work of the node that serves it: that of a backup, export or archive. */
import type { BackgroundPass, BackgroundScheduler } from '../../../runtime/background/index.js';
import { limits } from '../../../runtime/config/index.js';
import { readThrough, type StoreCursor } from '../../../storage/state/index.js';

/** The first page never waits, because internal lookups of a few keys carry the same flag. */
export function backgroundScan(cursor: StoreCursor, background: BackgroundScheduler): StoreCursor {
  const passes = new Set<BackgroundPass>();
  let pages = 0;
  const paced = readThrough(cursor, (read) => {
    if (pages++ === 0) return read();
    const pass = background.begin('backup', { passMs: limits.backgroundPageMs });
    passes.add(pass);
    return pass.step(read).finally(() => passes.delete(pass));
  });
  const close = (): Promise<void> => {
    for (const pass of passes) pass.end();
    return cursor.close();
  };
  return { ...paced, close };
}
