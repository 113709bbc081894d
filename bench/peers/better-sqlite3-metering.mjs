/** The metering of ../metering/events.ts in SQLite, with prepared statements. */
import Database from 'better-sqlite3';
import { groupCommit } from './group-commit.mjs';

export { version } from './sqlite-peer.mjs';

const kinds = ['rate', 'quota', 'tenant', 'endpoint'];
const tables = [
  'keys (id TEXT PRIMARY KEY, tenant TEXT, plan TEXT)',
  'plans (id TEXT PRIMARY KEY, rate INT, quota INT)',
  'seen (tenant TEXT, id TEXT, time INT, PRIMARY KEY (tenant, id))',
  `events (tenant TEXT, time INT, id TEXT, apiKey TEXT, endpoint TEXT, minute INT, day INT,
    units INT, PRIMARY KEY (tenant, time, id))`,
  ...kinds.map((kind) => `${kind} (period INT, name TEXT, value INT, PRIMARY KEY (period, name))`),
];

/** With `isGrouped`, the events that wait share a transaction. */
export function open(folder, isGrouped) {
  const db = new Database(`${folder}/peer.sqlite`, { timeout: 120_000 });
  // fullfsync: only macOS has such syncs, and no other sync is durable there.
  for (const pragma of [
    'journal_mode = WAL',
    'synchronous = FULL',
    'fullfsync = ON',
    'cache_size = -262144',
  ])
    db.pragma(pragma);
  for (const table of tables) db.exec(`CREATE TABLE IF NOT EXISTS ${table} WITHOUT ROWID`);
  const decide = decider(db);
  const decideAll = db.transaction((calls) => {
    for (const { call } of calls) call.verdict = decide(call.event);
  });
  const submit = groupCommit(decideAll.immediate);
  async function recordGrouped(event) {
    const call = { event, verdict: undefined };
    await submit({ call });
    return call.verdict;
  }
  const totalOf = (kind) =>
    db.prepare(`SELECT sum(value) sum, max(value) highest FROM ${kind}`).get();
  return {
    setUp: db.transaction((apiKeys, plans) => {
      for (const key of apiKeys)
        db.prepare('INSERT INTO keys VALUES (@id, @tenant, @plan)').run(key);
      for (const plan of plans)
        db.prepare('INSERT INTO plans VALUES (@id, @rate, @quota)').run(plan);
    }),
    record: isGrouped ? recordGrouped : db.transaction(decide).immediate,
    totals: () => ({
      events: db.prepare('SELECT count(*) FROM events').pluck().get(),
      counters: Object.fromEntries(kinds.map((kind) => [kind, totalOf(kind)])),
    }),
    close: () => db.close(),
  };
}

function decider(db) {
  const planOf = db.prepare(
    'SELECT tenant, rate, quota FROM keys JOIN plans ON plans.id = plan WHERE keys.id = ?',
  );
  const isSeen = db.prepare('SELECT 1 FROM seen WHERE tenant = ? AND id = ?').pluck();
  const see = db.prepare('INSERT INTO seen VALUES (?, ?, ?)');
  const store = db.prepare('INSERT INTO events VALUES (?, ?, ?, ?, ?, ?, ?, ?)');
  const [rates, quotas, tenants, endpoints] = kinds.map((kind) => ({
    read: db.prepare(`SELECT value FROM ${kind} WHERE period = ? AND name = ?`).pluck(),
    add: db.prepare(
      `INSERT INTO ${kind} VALUES (?, ?, ?) ON CONFLICT DO UPDATE SET value = value + excluded.value`,
    ),
  }));
  return ({ id, apiKey, endpoint, time, minute, day, units }) => {
    const { tenant, rate, quota } = planOf.get(apiKey);
    if (isSeen.get(tenant, id)) return 'duplicate';
    if ((rates.read.get(minute, apiKey) ?? 0) + 1 > rate) return 'rate';
    if ((quotas.read.get(day, tenant) ?? 0) + units > quota) return 'quota';
    see.run(tenant, id, time);
    rates.add.run(minute, apiKey, 1);
    quotas.add.run(day, tenant, units);
    tenants.add.run(0, tenant, units);
    endpoints.add.run(day, endpoint, units);
    store.run(tenant, time, id, apiKey, endpoint, minute, day, units);
    return 'accepted';
  };
}
