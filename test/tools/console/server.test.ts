/** The console's server: its guards, the key browser, and plans before actions. */
// real-time: it serves on a socket
import { execFileSync } from 'node:child_process';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { applicationView, type Themis } from '../../../src/api/database/index.ts';
import { openFiles } from '../../../src/modules/files/index.ts';
import { type Role, roles } from '../../../src/network/security/index.ts';
import { listingOf, type TransactionStatus } from '../../../src/protocols/transaction/index.ts';
import { must, ThemisError } from '../../../src/runtime/base/index.ts';
import { nodeClock, nodeTimers } from '../../../src/runtime/io/index.ts';
import type { GroupHealth, Health, NodeHealth } from '../../../src/store/contract/index.ts';
import { rangeOfWords } from '../../../src/tools/cli/collection/records.ts';
import { type ConsoleTarget, serveConsole } from '../../../src/tools/console/index.ts';
import type { ConsoleAction } from '../../../src/tools/console/model.ts';
import { clusterForecast } from '../../../src/tools/console/server/cluster-forecasts.ts';
import * as fc from '../../fixtures/properties.ts';
import { Machine } from '../cli/in-process.ts';
import { PageClient, type Sent } from './page-client.ts';
import { stockShop } from './shop.ts';

type Shop = Awaited<ReturnType<typeof stockShop>>;

interface Served {
  readonly page: PageClient;
  readonly store: Themis;
  readonly machine: Machine;
  /** The printed addresses. */
  readonly urls: readonly string[];
  readonly changes: readonly ConsoleAction[];
  /** The nodes that do not answer. */
  readonly silent: Set<number>;
  readonly transactions: Map<string, TransactionStatus>;
  /** Those of the console's certificate. */
  readonly held: Set<Role>;
}

/** Nodes 1 to 3 hold shard 1 and the metadata; node 4 is empty, in the zone of node 1. */
function clusterHealth(silent: ReadonlySet<number>): Pick<Health, 'nodes' | 'groups'> {
  const members = [1, 2, 3];
  const mayFail = members.filter((node) => !silent.has(node)).length - 2;
  const nodes = [...members, 4].map(
    (node): NodeHealth => ({
      ...{ node, address: `n${node}:1`, zone: 'abca'.charAt(node - 1), version: null, why: '' },
      incarnation: 1,
      state: 'ACTIVE',
      condition: silent.has(node) ? 'silent' : 'ok',
      leads: node === 1 ? [1] : [],
      holds: node === 4 ? [] : [1],
      whyNotStop: mayFail > 0 ? null : 'Shard 1 would stop.',
    }),
  );
  const groups = [0, 1].map(
    (group): GroupHealth => ({
      ...{ group, leader: 1, nodes: members, slots: 64, committed: 9, mayFail, behind: 0 },
      isReadable: mayFail >= 0,
      isWritable: mayFail >= 0,
      replicas: members.map((node) => ({
        ...{ node, applied: 9, lag: 0, isVoter: true, counts: !silent.has(node), problem: null },
        role: 'follower',
      })),
    }),
  );
  return { nodes, groups };
}

const blocked = {
  id: '2-7-4',
  protocol: 'two-phase',
  state: 'prepared',
  home: 2,
  shards: [2, 5],
  ageMs: 900,
  waiting: 3,
} as const;

function served(work: (served: Served) => Promise<void>): Promise<void> {
  const machine = new Machine();
  const transactions = new Map<string, TransactionStatus>([[blocked.id, blocked]]);
  machine.transactions = {
    list: async () => listingOf([blocked], [3]),
    get: async (id) => transactions.get(id),
    resolve: async () => 'aborted',
  };
  return machine.use(async (store) => {
    const [urls, changes, silent] = [[] as string[], [] as ConsoleAction[], new Set<number>()];
    const held = new Set(roles);
    const target: ConsoleTarget = {
      location: 'n1:1',
      flags: ['--endpoints', 'n1:1'],
      cluster: {
        rights: async () => ({ roles: held, confinement: null }),
        async change(action) {
          changes.push(action);
          return null;
        },
        async rehearseFence(node) {
          if (node === 3) throw new ThemisError('THEMIS_FENCE_REFUSED', 'It has the only copy.');
        },
      },
      health: async () => ({ ...(await store.health()), ...clusterHealth(silent) }),
      events: (limit) => store.events({ limit }),
      withStore: (use) => use(store),
    };
    const deps = { clock: nodeClock(), timers: nodeTimers(), fileSystem: machine.files };
    const running = await serveConsole({
      ...deps,
      target,
      rangeOfWords,
      port: 0,
      signedIn: (url) => urls.push(url),
    });
    try {
      urls.push(running.url);
      await work({
        page: await PageClient.signIn(running.url),
        store,
        machine,
        urls,
        changes,
        silent,
        transactions,
        held,
      });
    } finally {
      await running.close();
    }
  });
}

test('a token works once, and no data is served without a session', () => {
  return served(async ({ page, urls }) => {
    const [used = '', next = ''] = urls;
    assert.match(used, /^http:\/\/127\.0\.0\.1:\d+\/#token=[\w-]{32}$/);
    const stranger = await PageClient.signIn(used);
    const asToken = { authorization: `Bearer ${next.split('=')[1]}` };
    for (const path of ['about', 'health', 'keys', 'key', 'jobs', 'plan', 'run']) {
      for (const sent of [{}, { body: { kind: 'repair' } }, { headers: asToken }]) {
        const { status, code } = await stranger.send(`/api/${path}`, sent);
        assert.equal([status, code], [401, 'THEMIS_UNAUTHENTICATED'], path);
      }
    }
    await (await PageClient.signIn(next)).view('health');
    await page.view('health');
    assert.is(new Set(urls).size, 3);
  });
});

const denied = [403, 'THEMIS_PERMISSION_DENIED'] as const;
const invalid = [400, 'THEMIS_USAGE'] as const;
const absent = [404, 'THEMIS_KEY_NOT_FOUND'] as const;
const repair = { kind: 'repair' };

const requests: readonly (readonly [string, Sent, number, string?])[] = [
  ['/', { headers: { host: 'other.example' } }, ...denied],
  ['/api/health', { headers: { host: 'localhost.other.example:80' } }, ...denied],
  ['/api/health', { headers: { host: 'localhost:8000' } }, 200],
  ['/api/health', { headers: { origin: 'http://other.example' } }, ...denied],
  ['/api/plan', { headers: { origin: 'http://127.0.0.1:1' }, body: repair }, ...denied],
  ['/api/plan', { headers: { origin: 'null' }, body: repair }, ...denied],
  ['/api/plan', { method: 'OPTIONS', headers: { origin: 'http://other.example' } }, ...denied],
  ['/page.js', { headers: { 'sec-fetch-site': 'same-site' } }, ...denied],
  ['/', { headers: { 'sec-fetch-site': 'cross-site', 'sec-fetch-dest': 'iframe' } }, ...denied],
  ['/', { headers: { 'sec-fetch-site': 'cross-site', 'sec-fetch-dest': 'document' } }, 200],
  ['/api/plan', { headers: { 'content-type': 'text/plain' }, body: repair }, ...invalid],
  ['/api/plan', { body: { ...repair, more: 'x'.repeat(20_000) } }, 413, 'THEMIS_VALUE_TOO_LARGE'],
  ['/api/session', { body: { token: 'x'.repeat(20_000) } }, 413, 'THEMIS_VALUE_TOO_LARGE'],
  ['/api/session', { body: { token: 7 } }, ...invalid],
  ['/api/plan', { body: '{' }, ...invalid],
  ['/api/plan', { body: 'null' }, ...invalid],
  ['/api/plan', { body: { kind: 'clear' } }, ...invalid],
  ['/api/plan', { body: { kind: 'drain', node: '1' } }, ...invalid],
  ['/api/plan', { body: { kind: 'move', shard: 1, from: 1.5, to: 4 } }, ...invalid],
  ['/api/plan', { body: { kind: 'backup', folder: 'relative' } }, ...invalid],
  ['/api/run', { body: { kind: 'drain', node: 1 } }, ...invalid],
  ['/api/run', { body: { plan: 'unknown' } }, 409, 'THEMIS_PLAN_OUTDATED'],
  ['/api/run?plan=unknown', {}, ...absent],
  ['/api/constructor', {}, ...absent],
  ['/api/key?key=none', {}, ...absent],
  ['/api/records?collection=none', {}, ...absent],
  ['/api/contents?application=a!b', {}, ...invalid],
  ['/api/queueJob?queue=mails&id=none', {}, ...absent],
  ['/api/queueJobs?queue=mails&status=lost', {}, 400, 'THEMIS_CONFIG_INVALID'],
  ['/api/plan', { body: { kind: 'retry', queue: 'mails', id: 'a', application: 7 } }, ...invalid],
  ['/..%2f..%2fpackage.json', {}, ...absent],
];

test('other hosts and origins, large bodies and wrong input get typed errors', () => {
  return served(async ({ page, changes }) => {
    for (const [path, sent, status, code] of requests) {
      const answer = await page.send(path, sent);
      const name = `${path} ${JSON.stringify(sent).slice(0, 100)}`;
      assert.equal([answer.status, answer.code], [status, code], name);
      assert.match(`${answer.headers['content-security-policy']}`, /^default-src 'none'; /, name);
      assert.not.match(JSON.stringify(answer.headers), /unsafe|access-control|cookie/, name);
    }
    assert.equal(changes, []);
  });
});

test('the page is under 150 kB, and names no other server', () => {
  return served(async ({ page }) => {
    const { text: html } = await page.send('/');
    let all = html;
    for (const [, name] of html.matchAll(/(?:href|src)="([^"]+)"/g)) {
      const { status, text } = await page.send(`/${name}`);
      assert.is(status, 200, name);
      all += text;
    }
    assert.ok(Buffer.byteLength(all) > 50_000 && Buffer.byteLength(all) < 150_000);
    // Those are the names of XML namespaces.
    assert.not.match(all, /https?:\/\/(?!www\.w3\.org\/)/);
  });
});

test('every key is listed once, as printable text that leads back to it', () => {
  return served(async ({ page, store }) => {
    const seed = Date.now();
    const odd = ['<img src=x>', '\\x41', 'A', '\u001b[2J', '\u202eé', '\ufeffa', 'a+b&c=%20?#'];
    const bytes = await fc.sample(fc.uint8Array({ minLength: 1, maxLength: 4 }), {
      numRuns: 60,
      seed,
    });
    const given = [
      ...odd.map((text) => Buffer.from(text)),
      ...bytes.map((one) => Buffer.from(one)),
    ];
    const hexes = [...new Set(given.map((key) => key.toString('hex')))].sort();
    for (const hex of hexes) await store.put(hex, hex, { keyEncoding: 'hex' });
    const first = await page.view('keys');
    const second = await page.view('keys', { after: must(first.rows.at(-1), 'a full page').key });
    const rows = [...first.rows, ...second.rows];
    assert.equal([first.hasMore, second.hasMore], [true, false]);
    assert.equal(
      rows.map(({ preview }) => preview),
      hexes,
      `seed ${seed}`,
    );
    for (const { key, preview } of rows) {
      assert.not.match(key, /\p{C}/u);
      assert.is((await page.view('key', { key })).text, preview, `seed ${seed}`);
    }
    const found = await page.view('keys', { prefix: '<im\\x67' });
    assert.equal(
      found.rows.map(({ key }) => key),
      ['<img src=x>'],
    );
  });
});

test('only the beginning of a long value is sent', () => {
  return served(async ({ page, store }) => {
    await store.put('large', '€'.repeat(100_000));
    await store.put('long', '€'.repeat(10_000));
    const { rows } = await page.view('keys');
    assert.equal(rows, [
      { key: 'large', bytes: 300_000, preview: null },
      { key: 'long', bytes: 30_000, preview: `${'€'.repeat(40)}…` },
    ]);
    for (const { key } of rows) {
      const { text, isCut } = await page.view('key', { key });
      assert.equal([text, isCut], ['€'.repeat(5_461), true]);
    }
  });
});

test('ordinary text stays text, and controls are escaped', () => {
  return served(async ({ page, store }) => {
    const kept = ['👩‍👩‍👧', 'می\u200cخواهم', 'a\r\nb\tc', '🏴\u{e0067}\u{e0062}\u{e007f}'];
    const escaped = { 'a\rb': 'a\\x0db', '\u202eab': '\\xe2\\x80\\xaeab', '\u001b': '\\x1b' };
    for (const [value, text] of [...kept.map((one) => [one, one]), ...Object.entries(escaped)]) {
      await store.put('key', `${value}`);
      assert.is((await page.view('key', { key: 'key' })).text, text);
    }
  });
});

/** The keys of all pages of a search, as the page labels them. */
async function foundOrders(page: PageClient, search: Record<string, string>): Promise<number[]> {
  const ids: number[] = [];
  for (let after = ''; ;) {
    const { rows, hasMore } = await page.view('records', {
      collection: 'orders',
      ...search,
      after,
    });
    ids.push(...rows.map(({ label }) => Number(label)));
    if (!hasMore) return ids;
    after = must(rows.at(-1), 'a full page').position;
  }
}

for (const application of ['', 'shop/eu']) {
  const stocked = (work: (page: PageClient, shop: Shop) => Promise<void>) =>
    served(async ({ page, store }) => {
      await using own = application === '' ? null : await applicationView(store, application);
      await (own ?? store).put('!carts!ada', 'tea');
      await (own ?? store).put('!a/b!key', '');
      await work(page, await stockShop(own ?? store, 'x'.repeat(20_000), '-1'));
    });

  test(`the pages of a search in "${application}" have each of its records once`, () => {
    return stocked(async (page) => {
      const all = Array.from({ length: 500 }, (_, at) => at + 1);
      const [ada = [], grace = [], linus = []] = [0, 1, 2].map((n) =>
        all.filter((id) => id % 3 === n),
      );
      const index = 'byCustomer';
      const searches: [Record<string, string>, number[]][] = [
        [{}, all],
        [{ reverse: 'true' }, all.toReversed()],
        [{ prefix: '250' }, [250]],
        [{ prefix: '501' }, []],
        [{ gte: '90', lt: '200' }, all.slice(89, 199)],
        [{ index }, [...ada, ...grace, ...linus]],
        [{ index, prefix: 'grace', reverse: 'true' }, grace.toReversed()],
        [{ index, startsWith: 'li' }, linus],
        [{ index, prefix: 'ada', lt: '["ada", "2026-01-01T07:00:00Z"]' }, [3, 6]],
      ];
      for (const [search, ids] of searches) {
        assert.equal(
          await foundOrders(page, { application, ...search }),
          ids,
          JSON.stringify(search),
        );
      }
      for (const [reverse, after] of [
        ['', 'AA'],
        ['true', '_w'],
      ] as const) {
        const query = { application, collection: 'orders', prefix: '7', reverse, after };
        assert.equal(
          (await page.view('records', query)).rows.map(({ key }) => key),
          ['[7]'],
        );
      }
    });
  });

  test(`a record in "${application}" is shown with its fields, until it is deleted`, () => {
    return stocked(async (page, { orders }) => {
      const { collections, sublevels } = await page.view('contents', { application });
      assert.equal(
        collections.map(({ name, key }) => [name, key]),
        [['orders', ['id']]],
      );
      const [path, prefix] = application === '' ? ['', ''] : ['shop/eu/', '!shop!!eu!'];
      assert.equal(sublevels.rows, [
        { application: '', prefix: `${prefix}!a/b!` },
        { application: `${path}carts`, prefix: `${prefix}!carts!` },
      ]);
      const query = { application, collection: 'orders', key: '[250]' };
      const { columns, rows } = await page.view('records', { ...query, gte: '249', lt: '251' });
      assert.equal(columns, ['customer', 'product', 'placed', 'note', 'lines']);
      assert.equal(rows[0]?.cells, ['ada', 'mug', '2026-01-11T09:00:00.000Z', null, null]);
      assert.is(rows[1]?.cells?.[3], `${'x'.repeat(120)}…`);
      const { fields } = await page.view('record', query);
      assert.equal(
        fields.rows.map(({ name, type, isCut }) => `${name} ${type}${isCut ? ' cut' : ''}`),
        [
          'id number',
          'customer string',
          'product string',
          'placed date',
          'note string cut',
          'lines array',
        ],
      );
      await orders.del([250]);
      assert.is((await page.send(`/api/record?${new URLSearchParams(query)}`)).status, 404);
    });
  });

  test(`the files of "${application}" are listed by bucket and prefix`, () => {
    return served(async ({ page, store }) => {
      await using own = application === '' ? null : await applicationView(store, application);
      const files = openFiles(own ?? store, 'documents');
      for (const name of ['ada/a', 'bob/b']) await files.put(name, name);
      assert.equal((await page.view('buckets', { application })).rows, ['documents']);
      const { rows } = await page.view('files', { application, bucket: 'documents', prefix: 'b' });
      assert.equal(
        rows.map(({ name, bytes }) => [name, bytes]),
        [['bob/b', 5]],
      );
    });
  });

  test(`a failed job in "${application}" is shown with its causes, and retried once`, () => {
    return stocked(async (page, { mails }) => {
      const job = { application, queue: 'mails', id: '-1' };
      const [counts] = (await page.view('queues', { application })).rows;
      assert.equal([counts?.name, counts?.failed, counts?.waiting], ['mails', 1, 0]);
      const { rows } = await page.view('queueJobs', { ...job, status: 'failed' });
      assert.equal(
        rows.map(({ id, error }) => [id, error]),
        [['-1', 'Error: No mail for -1']],
      );
      const { failed } = await page.view('queueJob', job);
      assert.equal(JSON.parse(`${failed?.data.text}`), { to: 'ada@example.org' });
      assert.match(`${failed?.stack.text}`, 'Caused by: Error: the mailbox is full');
      const action = { kind: 'retry', ...job } as const;
      await mails.add({ to: 'other' }, { id: '-1' });
      assert.match(`${(await page.plan(action)).refusal}`, 'Another job has this id');
      await mails.remove('-1');
      const flags = `${application && '--sublevel shop/eu '}--endpoints n1:1`;
      assert.is((await page.plan(action)).command, `themis queue retry mails ${flags} -- -1`);
      assert.is((await page.perform(action)).state, 'done');
      assert.equal((await mails.get('-1'))?.data, { to: 'ada@example.org' });
      assert.is((await page.plan(action)).refusal, 'No failed job has this id.');
    });
  });
}

const forecasts: readonly (readonly [ConsoleAction, silent: number[], RegExp])[] = [
  [{ kind: 'drain', node: 1 }, [], /^runs .*leaders of shard 1\./],
  [{ kind: 'drain', node: 1 }, [2], /^runs .*Do not stop it afterwards\. Shard 1 would stop/],
  [{ kind: 'drain', node: 2 }, [2], /^refused Node 2 does not answer/],
  [{ kind: 'drain', node: 9 }, [], /^refused The cluster has no node 9/],
  [{ kind: 'leave', node: 1 }, [], /^runs (?!.*until you add a node)/],
  [{ kind: 'leave', node: 1 }, [4], /^runs .*until you add a node or start node 4 again/],
  [{ kind: 'repair' }, [1, 2], /^runs .*leaves out shard 1/],
  [{ kind: 'leave', node: 1 }, [2, 3], /^refused .*themis cluster recover/],
  [{ kind: 'stay', node: 1 }, [], /^refused Node 1 is not leaving/],
  [{ kind: 'fence', node: 2 }, [], /^runs .*undone.*still answers.*one more failure stops shard 1/],
  [{ kind: 'fence', node: 4 }, [4], /^runs (?!.*(still answers|failure stops))/],
  [{ kind: 'fence', node: 3 }, [], /^refused It has the only copy/],
  [{ kind: 'move', shard: 1, from: 1, to: 4 }, [], /^runs .*another one takes over\.$/],
  [
    { kind: 'move', shard: 1, from: 2, to: 4 },
    [],
    /^runs .*both in zone a.*undone.*nodes 2, 3 and 4/,
  ],
  [{ kind: 'move', shard: 1, from: 1, to: 2 }, [], /^refused Node 2 has a replica/],
  [{ kind: 'move', shard: 1, from: 1, to: 4 }, [4], /^refused Node 4 takes no replicas/],
  [{ kind: 'split', shard: 1 }, [], /^runs Half of the 64 slots.*undone/],
  [{ kind: 'split', shard: 1 }, [4], /^refused A split needs all nodes; start node 4/],
  [{ kind: 'backup', folder: '/work/new' }, [], /^runs (?!.*not empty)/],
  [{ kind: 'backup', folder: '/work' }, [], /^runs .*not empty/],
  [{ kind: 'backup', folder: '/work/file' }, [], /^refused This is no folder/],
  [{ kind: 'backup', folder: '/work/file/new' }, [], /^refused A part of this path is a file/],
  [{ kind: 'backup', folder: '/work/new' }, [1, 2], /^refused Not every shard can be read/],
  [{ kind: 'resume', id: 'none' }, [], /^refused This saga is not parked/],
  [{ kind: 'resolve', id: '1-1-1' }, [], /^refused This transaction has ended/],
];

test('the plan of a leave names the majority that it waits for', () => {
  const { nodes, groups } = clusterHealth(new Set([2, 3]));
  const recording = groups.map((one) => (one.group === 0 ? { ...one, mayFail: 0 } : one));
  const plan = clusterForecast(
    { kind: 'leave', node: 1 },
    {
      nodes,
      groups: recording,
      activities: [],
    },
  );
  assert.not.match(plan.effects.join(), /clients go on/);
  assert.match(plan.warnings.join(), /^The leave waits for a majority of shard 1\./);
});

test('a plan states the consequences in the present state, and changes nothing', () => {
  return served(async ({ page, machine, changes, silent }) => {
    machine.write('/work/file', 'text');
    for (const [action, down, expected] of forecasts) {
      silent.clear();
      for (const node of down) silent.add(node);
      const { id, refusal, effects, warnings } = await page.plan(action);
      const said = id === null ? ['refused', refusal] : ['runs', ...effects, ...warnings];
      assert.match(said.join(' '), expected, `${JSON.stringify(action)}: ${said}`);
    }
    assert.equal([changes, await page.view('jobs')], [[], []]);
  });
});

test('a plan runs once, and not after its consequences have changed', () => {
  return served(async ({ page, changes, silent }) => {
    const run = async (plan: unknown) => (await page.send('/api/run', { body: { plan } })).status;
    const { id } = await page.plan({ kind: 'split', shard: 1 });
    assert.equal((await Promise.all([run(id), run(id)])).sort(), [200, 409]);
    const harmless = await page.plan({ kind: 'drain', node: 1 });
    silent.add(2);
    assert.is(await run(harmless.id), 409);
    assert.equal(changes, [{ kind: 'split', shard: 1 }]);
  });
});

test('a plan names the role that the certificate lacks', () => {
  return served(async ({ page, held }) => {
    held.clear();
    held.add('read');
    assert.match((await page.plan({ kind: 'fence', node: 2 })).refusal ?? '', 'the role admin;');
    assert.match((await page.plan({ kind: 'scrub' })).refusal ?? '', 'the role write;');
    assert.is((await page.plan({ kind: 'backup', folder: '/work/new' })).refusal, null);
  });
});

test('the plan to keep a node holds while its replicas move away', () => {
  return served(async ({ store }) => {
    const health = { ...(await store.health()), ...clusterHealth(new Set()) };
    const [before, after] = [[1, 2], [2]].map((holds) => {
      const nodes = health.nodes.map((node): NodeHealth => ({ ...node, state: 'DRAINING', holds }));
      return clusterForecast({ kind: 'stay', node: 1 }, { ...health, nodes });
    });
    assert.equal([after, after?.refusal], [before, null]);
  });
});

test('a transaction is resolved as its plan says', () => {
  return served(async ({ page }) => {
    const action = { kind: 'resolve', id: blocked.id } as const;
    assert.equal(await page.view('transactions'), { listed: [blocked], missingShards: [3] });
    assert.match((await page.plan(action)).effects.join(' '), /Shard 2 decides.*shards 2 and 5/);
    assert.is((await page.perform(action)).text, 'It is aborted in all shards.');
  });
});

test('the plan to resolve warns while the shards that decide cannot be written', () => {
  return served(async ({ page, silent, transactions }) => {
    for (const node of [2, 3]) silent.add(node);
    for (const [protocol, home, shards, warnings, state = 'preparing'] of [
      ['two-phase', 1, [1, 2], 1],
      ['two-phase', 2, [1, 2], 0],
      ['three-phase', 2, [1, 2], 1],
      ['three-phase', 1, [1, 2, 3], 0],
      ['percolator', 2, [1, 2, 3], 1],
      ['percolator', 2, [2, 3], 0],
      ['percolator', 2, [1, 2], 0, 'prepared'],
      ['percolator', 2, [1, 2], 0, 'committed'],
    ] as const) {
      transactions.set(blocked.id, { ...blocked, protocol, home, shards, state });
      const plan = await page.plan({ kind: 'resolve', id: blocked.id });
      const warning = 'Nothing is decided while shard 1 cannot be written.';
      assert.equal(plan.warnings, warnings === 0 ? [] : [warning], `${protocol} ${shards}`);
    }
  });
});

test('the command of a plan gives a shell an id as one word', () => {
  return served(async ({ page }) => {
    for (const id of ['a b', "'$(echo no)'", '<b>&', "\u001b[2J\n\\'"]) {
      const { command } = await page.plan({ kind: 'resume', id });
      assert.not.match(command, /\p{C}/u);
      const printed = execFileSync('bash', ['-c', `themis() { printf %s "$3"; }; ${command}`]);
      assert.is(printed.toString(), id);
    }
  });
});

test.run();
