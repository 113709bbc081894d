/** A cursor that may be used before it is open. */
import type { StoreCursor } from '../../storage/state/index.js';

export function laterCursor(opening: Promise<StoreCursor>): StoreCursor {
  // `nextv` receives the rejection.
  const opened = opening.catch(() => null);
  let target: Uint8Array | null = null;
  return {
    nextv: async (count) => {
      const cursor = await opening;
      if (target !== null) cursor.seek(target);
      target = null;
      return cursor.nextv(count);
    },
    seek: (key) => {
      target = key;
    },
    close: async () => (await opened)?.close(),
  };
}
