// migrate.mjs
/** Rewrites every value of `level` with `upgrade`. After a crash it resumes where it stopped. */
export async function migrate(db, name, level, upgrade, limit = 100) {
  const migrations = db.sublevel('migrations', { valueEncoding: 'json' });

  async function step(tx) {
    const { after, done = false } = (await tx.in(migrations).get(name)) ?? {};
    if (done) return true;
    const records = tx.in(level);
    const asHex = { keyEncoding: 'hex' }; // hex lets JSON store any key
    const keys = await records.keys({ gt: after, limit, ...asHex }).all();
    const change = (old) => (old === undefined ? old : upgrade(old));
    // `update` keeps the TTL of a value, which `put` would drop.
    await Promise.all(keys.map((key) => records.update(key, change, asHex)));
    await tx.in(migrations).put(name, { after: keys.at(-1), done: keys.length < limit });
    return false;
  }

  let done = false;
  while (!done) done = await db.transaction(step);
}
