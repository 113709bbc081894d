// rate-limit.mjs
/** Allows each client `limit` calls in a window that begins with its first call. */
export function rateLimit(db, name, { limit, windowMs }) {
  const windows = db.sublevel(['limits', name]);
  return async (client) => {
    if ((await windows.increment(client, 1, { ttlMs: windowMs })) <= limit)
      return { allowed: true };
    return { allowed: false, resetMs: (await windows.getEntry(client))?.expiresMs ?? Date.now() };
  };
}
