/** PostgreSQL through pg, one prepared statement a call: a `LoneCalls` (cluster/accounts.ts). */
import { createRequire } from 'node:module';
import pg from 'pg';

export const { version } = createRequire(import.meta.url)('pg/package.json');

const statements = {
  load: 'INSERT INTO kv SELECT unnest($1::text[]), $2',
  get: 'SELECT v FROM kv WHERE k = $1',
  put: 'INSERT INTO kv VALUES ($1, $2) ON CONFLICT (k) DO UPDATE SET v = excluded.v',
  insert: 'INSERT INTO kv VALUES ($1, $2)',
  increment: 'UPDATE kv SET v = v::bigint + 1 WHERE k = $1 RETURNING v',
  transfer: 'UPDATE kv SET v = v::bigint + CASE k WHEN $1 THEN -1 ELSE 1 END WHERE k IN ($1, $2)',
  scan: 'SELECT k, v FROM kv WHERE k >= $1 AND k < $2 ORDER BY k',
};

export async function connect(primary) {
  const client = new pg.Client(`postgres://bench@${primary}/postgres`);
  await client.connect();
  await client.query('CREATE TABLE kv (k text COLLATE "C" PRIMARY KEY, v text)');
  // Otherwise it plans each scan anew.
  await client.query('SET plan_cache_mode = force_generic_plan');
  const run = async (name, ...values) => {
    return (await client.query({ name, text: statements[name], values, rowMode: 'array' })).rows;
  };
  return {
    load: (keys, value) => run('load', keys, value).then(() => client.query('ANALYZE kv')),
    get: async (key) => (await run('get', key))[0]?.[0],
    put: (key, value) => run('put', key, value),
    putIfAbsent: (key, value) => run('insert', key, value),
    increment: (key) => run('increment', key),
    transfer: (from, to) => run('transfer', from, to),
    scan: (gte, lt) => run('scan', gte, lt),
    close: () => client.end(),
  };
}
