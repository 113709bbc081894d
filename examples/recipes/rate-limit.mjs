// rate-limit.mjs
/** Allows each client `limit` calls in a window that begins with its first call. */
export function rateLimit(db, name, { limit, windowMs }) {
  const sublevel = db.sublevel(['limits', name]);
  return async (key) => {
    try {
      await db.commit([{ type: 'increment', sublevel, key, max: limit, ttlMs: windowMs }]);
      return { allowed: true };
    } catch (error) {
      if (error.code !== 'THEMIS_COMMIT_REFUSED') throw error;
      return { allowed: false, resetMs: (await sublevel.getEntry(key))?.expiresMs ?? Date.now() };
    }
  };
}
