/**
 * Runs every promise against one store of one form. An argument selects promises by a pattern of
 * their names, and prints each result with its processor time:
 * `node dist/test/promises/connect.test.js watch:`.
 */
import { setTimeout } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { Themis, ThemisSnapshot } from '../../src/index.js';
import { meantIn } from './differences.js';
import { changing, type Form, LeaderChanges, openBy, Site } from './forms.js';
import { spreadKeys } from './keys.js';
import { knownFailures } from './known-failures.js';
import { promises } from './topics.js';
import { type Check, codeOf, type Trial, until } from './trial.js';

const trialMs = 150_000;
/** Runs of a check that a change of leader ends in a documented way. */
const runsMax = 8;
/** Passes in a row that show a known failure to be mended. */
const passesMin = 3;

const filter = process.argv[2];
let trials = 0;

export function runPromises(form: Form): void {
  let site: Site;
  let changes: LeaderChanges | null = null;
  const atEnd: (() => void)[] = [];
  test.before(async () => {
    site = await Site.start(form);
    // The first promises count calls, which a change of leader would repeat.
    await until('the leaders are together', () => site.nodes?.hasOneLeader ?? true);
    if (changing.includes(form)) changes = new LeaderChanges();
  });
  test.after(async () => {
    await changes?.stop();
    await site.close();
  });
  for (const [name, check] of promises) {
    if (!new RegExp(filter ?? '').test(name) || check.forms?.includes(form) === false) continue;
    // Options are checked before a write reaches a leader.
    if (changing.includes(form) && name.startsWith('options:')) continue;
    let verdict = Promise.resolve();
    test(name, async () => {
      changes?.hurry();
      verdict = judge(form, name, () => failureOf(site, check, changes));
      if (check.isSlow === true) void Promise.allSettled([verdict]);
      else await verdict;
    });
    if (check.isSlow === true) atEnd.push(() => test(`${name} (result)`, () => verdict));
  }
  for (const register of atEnd) register();
  if (changing.includes(form) && filter === undefined) {
    test('every group changed its leader many times', () => {
      assert.ok(Math.min(...(changes?.moves ?? [0])) >= 10, `moves by group: ${changes?.moves}`);
    });
  }
  test.run();
}

/** A promise must hold, unless it is a known failure: then it must fail. */
async function judge(form: Form, name: string, run: () => Promise<Error | null>): Promise<void> {
  const known = knownFailures.find(
    (one) => one.promises.includes(name) && one.forms.includes(form),
  );
  const mustFail = known !== undefined && known.isRace !== true;
  const start = process.cpuUsage();
  let error = await run();
  for (let passes = 1; mustFail && error === null && passes < passesMin; passes++)
    error = await run();
  if (filter !== undefined) {
    const result = error === null ? 'holds' : `${known ? 'known' : 'FAILS'}: ${textOf(error)}`;
    const { user, system } = process.cpuUsage(start);
    console.log(`${Math.round((user + system) / 1000)} ms ${name}: ${result}`);
  }
  if (error !== null && known === undefined) throw error;
  assert.not(mustFail && error === null, `It holds in "${form}": update known-failures.ts.`);
}

function textOf(error: Error & { actual?: unknown; expects?: unknown }): string {
  const values = 'actual' in error ? JSON.stringify([error.actual, error.expects]) : '';
  return `${codeOf(error)} ${error.message} ${values} ${error.cause ?? ''}`.slice(0, 400);
}

/** A busy machine causes elections in every cluster, so this applies to the steady forms, too. */
async function failureOf(
  site: Site,
  check: Check,
  changes: LeaderChanges | null,
): Promise<Error | null> {
  const meant = meantIn(site.access.kind);
  const excused = [
    meant('Snapshot or iterator whose node is lost'),
    meant('Commit whose node dies'),
  ];
  for (let run = 1; ; run++) {
    try {
      // A check that takes longer than the pause between two moves gets fewer with each run.
      const moves = (check.hasOneMove === true ? [1] : [Infinity, Infinity, 1])[run - 1] ?? 0;
      const trial = () => runTrial(site, check);
      await (changes?.limitedTo(moves, trial) ?? trial());
      return null;
    } catch (error) {
      if (run === runsMax || !excused.includes(codeOf(error))) return error as Error;
      if (filter !== undefined) console.log(`again after ${textOf(error as Error)}`);
      // Reads go on during a transfer of leadership, while a new snapshot is refused until its end.
      await Promise.allSettled([site.db.hasMany([...spreadKeys('')]), setTimeout(100 * run)]);
    }
  }
}

async function usableSnapshot(db: Themis, { keys, own, meant }: Trial): Promise<ThemisSnapshot> {
  for (let tries = 1; ; tries++) {
    try {
      const snapshot = own(db.snapshot());
      await db.hasMany([...keys], { snapshot });
      return snapshot;
    } catch (error) {
      if (tries === runsMax || codeOf(error) !== meant('Snapshot or iterator whose node is lost'))
        throw error;
      // This waits for the leaders.
      await db.hasMany([...keys]);
    }
  }
}

async function runTrial(site: Site, check: Check): Promise<void> {
  const name = `t${++trials}`;
  const owned: { close(): Promise<unknown> }[] = [];
  const own: Trial['own'] = (resource) => {
    owned.unshift(resource);
    return resource;
  };
  const trial: Trial = {
    site,
    db: site.db,
    prefix: `${name}:`,
    range: { gte: `${name}:`, lt: `${name};` },
    keys: spreadKeys(`${name}:`),
    meant: meantIn(site.access.kind),
    own,
    takeSnapshot: (db = site.db) => usableSnapshot(db, trial),
    another: async () => (site.isExclusive ? site.db : own(await openBy(site.access))),
    late: async () => {
      if (site.nodes === null)
        return { db: site.db, hold: () => () => undefined, areApart: () => true };
      own(await site.nodes.spreadLeaders(site.db));
      const client = await site.nodes.lateClient();
      own(client.db);
      return client;
    },
  };
  const limit = new AbortController();
  const late = setTimeout(trialMs, null, limit).then(() => assert.unreachable('It did not end.'));
  try {
    await Promise.race([check(trial), late]);
  } finally {
    limit.abort();
    for (const resource of owned) await resource.close();
  }
}
