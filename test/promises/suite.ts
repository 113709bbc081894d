/**
 * Runs every promise once against one store of one form. An argument selects promises by a pattern
 * of their names, and prints each failure at once and the processor time while each was awaited:
 * `node test/promises/connect.test.ts watch:`.
 */
import { availableParallelism, loadavg } from 'node:os';
import { setTimeout } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { Themis, ThemisSnapshot } from '../../src/index.ts';
import { skip } from '../runner/skip.ts';
import { meantIn } from './differences.ts';
import { changing, type Form, openBy, Site } from './forms.ts';
import { spreadKeys } from './keys.ts';
import { LeaderChanges } from './leader-changes.ts';
import { topics } from './topics.ts';
import { type Check, codeOf, type Trial } from './trial.ts';

/** Names a check that hangs, before the runner ends its file. */
const trialMs = 300_000;
/**
 * Checks that run side by side, and so share syncs and packets. Each takes longer for it, so a busy
 * host runs fewer: its calls must still meet their deadlines.
 */
const checksAtOnce = Math.ceil(12 / Math.max(1, (loadavg()[0] ?? 0) / availableParallelism()));

const filter = process.argv[2];
let trials = 0;

type Named = readonly [name: string, check: Check];

/** Runs the promises of a form in a sublevel, beside the data of neighbours. */
export interface InSublevel {
  /** Patterns of the promises that do not apply there, by the reason. */
  readonly except: Readonly<Record<string, RegExp>>;
}

export function runPromises(form: Form): void;
export function runPromises(form: 'plain' | 'connect', inSublevel: InSublevel): void;
export function runPromises(form: Form, inSublevel?: InSublevel): void {
  let site: Site;
  let changes: LeaderChanges | null = null;
  const atEnd: (() => void)[] = [];
  test.before(async () => {
    // uvu swallows an error of this hook.
    const starting = inSublevel ? Site.startInSublevel(form as 'plain') : Site.start(form);
    site = await starting.catch((error: unknown) => {
      console.log(error);
      throw error;
    });
    if (changing.includes(form)) changes = new LeaderChanges(meantIn(site.access.kind));
  });
  test.after(async () => {
    await changes?.stop();
    await site.close();
  });
  const run = async ([name, check]: Named): Promise<void> => {
    if (check.lacks !== undefined) return skip(name, check.lacks);
    const trial = () => runTrial(site, check, changes);
    await (changes?.during(name, check.movesMax ?? Infinity, trial) ?? trial());
  };
  for (const group of groupsIn(form, Object.values(inSublevel?.except ?? {}))) {
    let verdicts: Promise<void>[] | undefined;
    for (const [at, [name, check]] of group.entries()) {
      test(name, async () => {
        const start = process.cpuUsage();
        verdicts ??= group.map(run);
        void Promise.allSettled(verdicts);
        if (check.isSlow === true) return;
        if (filter !== undefined) await print(name, start, verdicts[at]);
        await verdicts[at];
      });
      if (check.isSlow === true) atEnd.push(() => test(`${name} (result)`, () => verdicts?.[at]));
    }
  }
  for (const register of atEnd) register();
  if (inSublevel) test('the neighbours have their data', () => site.checkNeighbours());
  if (changing.includes(form) && filter === undefined) {
    test('every group changed its leader many times, and that ended few checks', () => {
      const { moves = [0], interrupted = [] } = changes ?? {};
      assert.ok(Math.min(...moves) >= 10, `moves by group: ${moves}`);
      assert.ok(interrupted.length <= trials / 10, interrupted.join('\n'));
    });
  }
  test.run();
}

async function print(name: string, start: NodeJS.CpuUsage, verdict?: Promise<void>): Promise<void> {
  const failure = await verdict?.catch((error: Error & { details?: string }) => {
    return `: FAILS with ${codeOf(error)} ${error.message} ${error.details ?? error.cause ?? ''}`;
  });
  const { user, system } = process.cpuUsage(start);
  console.log(`${Math.round((user + system) / 1000)} ms ${name}${failure ?? ''}`);
}

/** The checks of a form in their order. Those of one group run side by side. */
function groupsIn(form: Form, excepted: readonly RegExp[]): Named[][] {
  const isChanging = changing.includes(form);
  const isWanted = ([name, { forms }]: Named): boolean => {
    // Options are checked before a write reaches a leader.
    if (isChanging && name.startsWith('options:')) return false;
    if (excepted.some((pattern) => pattern.test(name))) return false;
    return new RegExp(filter ?? '').test(name) && forms?.includes(form) !== false;
  };
  // While leaders change, each check gets moves of its own.
  const isAlone = ([, check]: Named) => isChanging || check.isAlone === true;
  return topics.flatMap((topic) => {
    const wanted = topic.filter(isWanted);
    const shared = wanted.filter((one) => !isAlone(one));
    const groups: Named[][] = [];
    while (shared.length > 0) groups.push(shared.splice(0, checksAtOnce));
    return [...groups, ...wanted.filter(isAlone).map((one) => [one])];
  });
}

export async function runTrial(
  site: Site,
  check: Check,
  changes: LeaderChanges | null,
): Promise<void> {
  const name = `t${++trials}`;
  const owned: { close(): Promise<unknown> }[] = [];
  const own: Trial['own'] = (resource) => {
    owned.unshift(resource);
    return resource;
  };
  const takeSnapshot = async (db: Themis = site.db): Promise<ThemisSnapshot> => {
    const isExcused = changes?.excuses();
    try {
      const snapshot = own(db.snapshot());
      await db.hasMany([...trial.keys], { snapshot });
      return snapshot;
    } catch (error) {
      if (isExcused?.(codeOf(error)) !== true) throw error;
      // This waits for the leaders.
      await db.hasMany([...trial.keys]);
      return takeSnapshot(db);
    }
  };
  const trial: Trial = {
    site,
    db: site.db,
    prefix: `${name}:`,
    range: { gte: `${name}:`, lt: `${name};` },
    keys: spreadKeys(`${name}:`),
    meant: meantIn(site.access.kind),
    own,
    takeSnapshot,
    another: async () => (site.isExclusive ? site.db : own(await openBy(site.access))),
    late: async () => {
      if (site.nodes === null)
        return { db: site.db, delay: () => () => undefined, areApart: () => true };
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
