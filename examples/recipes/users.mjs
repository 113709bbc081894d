// users.mjs
export function openUsers(db) {
  const users = db.sublevel('users', { valueEncoding: 'json' });
  const byEmail = db.sublevel('users-by-email'); // email → id
  const byCity = db.sublevel('users-by-city', { keyEncoding: 'tuple' }); // [city, id] → id

  async function remove(tx, id) {
    const user = await tx.in(users).get(id);
    if (user === undefined) return;
    await tx.in(users).del(id);
    await tx.in(byEmail).del(user.email);
    await tx.in(byCity).del([user.city, id]);
  }

  async function save(tx, user) {
    await remove(tx, user.id); // drops the index entries of the old record
    if (await tx.in(byEmail).has(user.email)) {
      throw Object.assign(new Error(`${user.email} is taken`), { code: 'EMAIL_TAKEN' });
    }
    await tx.in(users).put(user.id, user);
    await tx.in(byEmail).put(user.email, user.id);
    await tx.in(byCity).put([user.city, user.id], user.id);
  }

  async function findByEmail(tx, email) {
    const id = await tx.in(byEmail).get(email);
    return id === undefined ? undefined : tx.in(users).get(id);
  }

  async function findByCity(tx, city, limit = 100) {
    const ids = tx.in(byCity).values({ prefix: [city], limit });
    return tx.in(users).getMany(await ids.all());
  }

  return { save, remove, findByEmail, findByCity };
}
