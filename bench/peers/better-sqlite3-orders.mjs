/** Orders as JSON in SQLite, with two indexes and prepared statements, all within its cache. */
import Database from 'better-sqlite3';

export { version } from './sqlite-peer.mjs';
export const name = 'better-sqlite3';

export function open(folder) {
  const db = new Database(`${folder}/peer.sqlite`);
  for (const pragma of ['journal_mode = WAL', 'synchronous = FULL', 'cache_size = -262144'])
    db.pragma(pragma);
  // Only macOS has such syncs, and no other sync is durable there.
  db.pragma('fullfsync = ON');
  db.exec(`CREATE TABLE orders (
      id INTEGER PRIMARY KEY, customer TEXT, status TEXT, placed INTEGER, json TEXT);
    CREATE INDEX by_customer ON orders (customer, placed);
    CREATE INDEX by_status ON orders (status, placed);`);
  const insert = db.prepare('INSERT OR REPLACE INTO orders VALUES (?, ?, ?, ?, ?)');
  const query = (rest) => db.prepare(`SELECT json FROM orders WHERE ${rest}`).pluck();
  const page = query('status = ? AND placed >= ? ORDER BY placed LIMIT 20');
  const latest = query('customer = ? ORDER BY placed DESC LIMIT 5');
  const count = db.prepare('SELECT count(*) FROM orders WHERE status = ?').pluck();
  const parse = (json) => JSON.parse(json);
  const save = (one) =>
    insert.run(one.id, one.customer, one.status, one.placed, JSON.stringify(one));
  return {
    save,
    saveMany: db.transaction((orders) => orders.map(save)),
    page: (status, placed) => page.all(status, placed).map(parse),
    latest: (customer) => latest.all(customer).map(parse),
    count: (status) => count.get(status),
    close: () => db.close(),
  };
}
