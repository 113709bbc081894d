/** Why `getSync` is refused where the store is behind a connection. */
import { ThemisError } from '../base/index.js';

export function noSyncReads(): never {
  const message = 'getSync() works where the store is open, not over a connection; use get().';
  throw new ThemisError('LEVEL_LOCKED', message);
}
