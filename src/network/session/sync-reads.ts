/** Refuses `getSync` on a remote store. */
import { ThemisError } from '../../runtime/base/index.js';

export function noSyncReads(): never {
  const message = 'getSync() works where the store is open, not over a connection; use get().';
  throw new ThemisError('LEVEL_LOCKED', message);
}
