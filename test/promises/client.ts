/**
 * docs/CLIENT.md, and the promise of docs/internals/REPLICAS.md that a change of leader fails no
 * write.
 */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import * as assert from 'uvu/assert';
import { type ConnectOptions, connect, type Themis } from '../../src/index.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { changing, connected, type Form } from './forms.ts';
import { Nodes } from './nodes.ts';
import {
  all,
  beside,
  type Check,
  codeOf,
  fill,
  marked,
  refused,
  type Topic,
  type Trial,
  times,
  until,
  wrong,
} from './trial.ts';

/** A check of `connect` itself, which no embedded form has. */
function onNodes(
  check: (trial: Trial, nodes: Nodes) => Promise<void>,
  forms: readonly Form[] = connected,
): Check {
  return marked({ forms }, (trial) => {
    assert.ok(trial.site.nodes);
    return check(trial, trial.site.nodes);
  });
}

async function clientOf(
  { own, site: { access } }: Trial,
  endpoints: string | readonly string[],
  options: ConnectOptions = {},
): Promise<Themis> {
  const { certificates, sublevel }: ConnectOptions = access.kind === 'connect' ? access : {};
  const security = certificates === undefined ? { insecure: true } : { certificates, sublevel };
  return own(await connect<string, string>(endpoints, { ...security, ...options }));
}

/** Counts up every key during the work: no put fails, and a watch gets each of them once. */
async function countDuring({ db, keys, range }: Trial, work: () => Promise<void>): Promise<void> {
  const feed = db.watch(range);
  const [written, seen] = [new Map<string, number>(), new Map<string, number>()];
  const writers = keys.map((key) => async () => {
    const count = (written.get(key) ?? 0) + 1;
    assert.is(await db.put(key, `${count}`).catch(codeOf), undefined);
    assert.is(await db.get(key).catch(codeOf), `${count}`);
    written.set(key, count);
  });
  await beside(writers, work);
  for await (const { changes } of feed) {
    for (const { key, value } of changes) {
      assert.is(Number(value), (seen.get(key) ?? 0) + 1);
      seen.set(key, Number(value));
    }
    if (keys.every((key) => seen.get(key) === written.get(key))) break;
  }
}

export const client: Topic = {
  'a change of leader fails no write and repeats none': marked({ forms: changing }, (trial) => {
    const leaders = times(4, () => new Set<number>());
    return countDuring(trial, () =>
      until('every shard has had two leaders', async () => {
        for (const { group, leader } of (await trial.db.info()).groups ?? []) {
          if (leader !== null) leaders[group - 1]?.add(leader);
        }
        return leaders.every(({ size }) => size > 1);
      }),
    );
  }),

  'the loss of a node fails no write and repeats none': onNodes((trial, nodes) =>
    countDuring(trial, async () => {
      await fill(trial.db, [`${trial.range.lt}begun`]);
      const at = nodes.leaderOf(trial.keys[0]);
      await nodes.stop(at, 'abrupt');
      await trial.db.getMany([...trial.keys]).finally(() => nodes.start(at));
      await nodes.gatherLeaders(trial.db);
    }),
  ),

  'a new snapshot works after a leader was restarted': onNodes(
    async (trial, nodes) => {
      const [db, [a]] = [await trial.another(), trial.keys];
      await db.put(a, 'v');
      const at = nodes.leaderOf(a);
      await nodes.stop(at, 'drained');
      await nodes.start(at);
      const snapshot = trial.own(db.snapshot());
      assert.is(await db.get(a, { snapshot }), 'v');
      await nodes.gatherLeaders(trial.db);
    },
    ['connect'],
  ),

  'one address is enough, as a list, as text or in a file': onNodes(
    async (trial, { addresses }) => {
      await fill(trial.db, trial.keys);
      const file = join(temporaryFolder(), 'nodes');
      writeFileSync(file, `# one node\n${addresses[2]} zone-a\n`);
      for (const endpoints of [addresses.slice(0, 1), addresses.join(','), `file:${file}`]) {
        const db = await clientOf(trial, endpoints, { valueEncoding: 'hex' });
        assert.equal(
          await db.getMany([...trial.keys]),
          times(4, () => '76'),
        );
      }
    },
  ),

  'the nearest replica has what was acknowledged maxStalenessMs ago': onNodes(
    async (trial, { addresses }) => {
      const maxStalenessMs = 50;
      const db = await clientOf(trial, addresses, {
        readPreference: 'nearest',
        maxStalenessMs,
        zone: 'default',
      });
      for (const value of ['first', 'second']) {
        await fill(trial.db, trial.keys, value);
        const dueMs = performance.now() + maxStalenessMs;
        await until('the bound has passed', () => performance.now() > dueMs);
        assert.equal(
          await db.getMany([...trial.keys]),
          times(4, () => value),
        );
        assert.equal([await db.get(trial.keys[0]), await db.has(trial.keys[1])], [value, true]);
      }
    },
  ),

  'bad endpoints and options are refused': onNodes(
    async (trial, { addresses }) => {
      for (const options of [
        { insecure: false },
        { insecure: 'yes' },
        { certificates: './certs' },
        { zone: '' },
        { readPreference: 'random' },
        { maxStalenessMs: 5 },
        { readPreference: 'nearest', maxStalenessMs: 0 },
        { balancer: 'random' },
        { timeoutMs: 0 },
        { timeoutMs: '5' },
        { replicas: 3 },
      ]) {
        await refused('THEMIS_CONFIG_INVALID', clientOf(trial, addresses, wrong(options)));
      }
      for (const endpoints of ['', [], [5], 'no-port']) {
        await refused('THEMIS_CONFIG_INVALID', clientOf(trial, wrong(endpoints)));
      }
      const certificates = temporaryFolder();
      await refused(
        'THEMIS_CERTIFICATE_INVALID',
        clientOf(trial, addresses, { insecure: false, certificates }),
      );
    },
    ['connect'],
  ),

  'each documented balancer can be chosen': onNodes(
    async (trial, { addresses }) => {
      for (const balancer of ['power-of-two', 'round-robin', 'least-loaded', 'sticky'] as const) {
        await refused('ok', clientOf(trial, addresses, { balancer }));
      }
    },
    ['connect'],
  ),
};

/** Each has nodes of its own, and mostly waits. */
function inOutage(check: Check): Check {
  return marked({ forms: ['connect'], isSlow: true }, check);
}

export const outages: Topic = {
  'getEntry and questions about sagas end by timeoutMs; a new cluster refuses old clients':
    inOutage(async (trial) => {
      const nodes = trial.own(await Nodes.found(1));
      const [old, [a]] = [await clientOf(trial, nodes.addresses), trial.keys];
      await old.put(a, 'in the first cluster');
      const { db, delay } = await nodes.lateClient({ timeoutMs: 1_000 });
      const send = delay(a);
      const error = await trial
        .own(db)
        .getEntry(a)
        .catch((error) => error);
      send();
      assert.is(codeOf(error), 'THEMIS_DEADLINE_EXCEEDED');
      assert.not.match(error.message, /write/);

      const { sagas } = await clientOf(trial, nodes.addresses, { timeoutMs: 300 });
      await nodes.stop(0, 'wiped');
      const calls = [sagas.list(), sagas.get('id'), sagas.resume('id')];
      const codes = await all(calls.map((call) => call.then(String, codeOf)));
      // The wait for a leader ends 30 ms before the deadline, which a busy host may reach first.
      for (const code of codes) assert.match(code, /^THEMIS_(UNAVAILABLE|DEADLINE_EXCEEDED)$/);

      await nodes.start(0);
      const fresh = await clientOf(trial, nodes.addresses);
      for (const value of times(5, String)) await fresh.put(a, value);
      await refused('THEMIS_CLUSTER_FOREIGN', old.put(a, 'late'));
      assert.is(await fresh.get(a), '4');
    }),

  'calls that failed are counted although a node was starting meanwhile': inOutage(
    async (trial) => {
      const nodes = trial.own(await Nodes.found(3));
      const db = await clientOf(trial, nodes.addresses, { timeoutMs: 1_500 });
      await all([0, 1, 2].map((at) => nodes.stop(at, 'abrupt')));
      const first = nodes.start(0);
      // The client has tried to tell of the first when the second ends.
      for (const key of ['a', 'b']) await db.get(key).catch(codeOf);
      await all([first, nodes.start(1), nodes.start(2)]);
      const counted = () => db.slo().then(({ failed_calls }) => failed_calls, codeOf);
      await until('a node counts them', async () => (await counted()) === 2);
    },
  ),

  'without a majority calls fail with the documented codes, and watches wait for one': inOutage(
    async (trial) => {
      const nodes = trial.own(await Nodes.found(1));
      const [db, [a, b]] = [await clientOf(trial, nodes.addresses), trial.keys];
      await db.put(a, 'v');
      const [watcher, key] = [await clientOf(trial, nodes.addresses), `${a} watched`];
      const keyOf = (watch: ReturnType<Themis['watch']>) =>
        watch.next().then(({ value }) => value?.changes[0]?.key, codeOf);
      const feed = watcher.watch({ gte: key, lte: key });
      await feed.started();
      const watched = [keyOf(feed)];
      await nodes.stop(0, 'abrupt');
      watched.push(keyOf(watcher.watch({ gte: key, lte: key })));
      const [read, write, ...others] = await all<unknown>([
        db.get(a).catch(codeOf),
        db.put(b, 'v').then(String, codeOf),
        db.getEntry(a).catch(codeOf),
        db.put(a, 'new', { ifAbsent: true }).catch(codeOf),
      ]);
      // The outage outlasts a watch's wait for a leader, too.
      await setTimeout(2_000);
      await nodes.start(0);
      await watcher.put(key, 'v');
      assert.equal(await all<unknown>(watched), [key, key]);
      assert.equal([read, await db.get(a)], ['THEMIS_UNAVAILABLE', 'v']);
      assert.equal(others, ['THEMIS_UNAVAILABLE', 'THEMIS_UNAVAILABLE']);
      await until('the node counts them', async () => (await db.slo()).failed_calls === 4);
      assert.match(`${write}`, /^THEMIS_(UNAVAILABLE|OUTCOME_UNKNOWN)$/);
      if (write === 'THEMIS_UNAVAILABLE') assert.is(await db.get(b), undefined);
    },
  ),
};
