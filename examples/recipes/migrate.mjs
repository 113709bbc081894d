// migrate.mjs
/** Rewrites a sublevel or a collection with `upgrade`. After a crash it resumes. */
export async function migrate(db, name, level, upgrade, limit = 100) {
  const migrations = db.sublevel('migrations', { valueEncoding: 'json' });
  const isCollection = 'page' in level;
  const options = isCollection ? {} : { keyEncoding: 'hex' }; // hex lets JSON store any key

  async function nextKeys(records, after) {
    if (isCollection) {
      const page = await records.page({ cursor: after, limit });
      const keys = page.records.map((record) => level.key.map((field) => record[field]));
      return { keys, after: page.cursor, done: page.cursor === undefined };
    }
    const keys = await records.keys({ gt: after, limit, ...options }).all();
    return { keys, after: keys.at(-1), done: keys.length < limit };
  }

  async function step(tx) {
    const { after, done = false } = (await tx.in(migrations).get(name)) ?? {};
    if (done) return true;
    const records = tx.in(level);
    const { keys, ...position } = await nextKeys(records, after);
    const change = (old) => (old === undefined ? old : upgrade(old));
    // `update` keeps the TTL of a value, which `put` would drop.
    await Promise.all(keys.map((key) => records.update(key, change, options)));
    await tx.in(migrations).put(name, position);
    return false;
  }

  let done = false;
  while (!done) done = await db.transaction(step);
}
