// rate-limit.mjs
/** Allows each client `limit` calls in a window that begins with its first call. */
export function rateLimit(db, name, { limit, windowMs }) {
  const windows = db.sublevel(['limits', name], { valueEncoding: 'json' });
  return (client) =>
    windows.transaction(async (tx) => {
      const window = await tx.getEntry(client);
      const used = window?.value ?? 0;
      const resetMs = window?.expiresMs ?? Date.now() + windowMs;
      if (used >= limit) return { allowed: false, resetMs };
      await tx.put(client, used + 1, { expiresMs: resetMs });
      return { allowed: true, resetMs };
    });
}
