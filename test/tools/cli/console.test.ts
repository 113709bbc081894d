/** themis console, as a process: on a store that a program has open, and on a cluster. */
// real-time: the shipped command serves a store and nodes over real sockets
import { once } from 'node:events';
import { existsSync, watch } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { PassThrough } from 'node:stream';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../../src/api/database/index.ts';
import { must } from '../../../src/runtime/base/index.ts';
import type { Health } from '../../../src/store/contract/index.ts';
import type { ConsoleAction } from '../../../src/tools/console/model.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { onSockets } from '../../worlds/nodes.ts';
import { eventually, PageClient } from '../console/page-client.ts';
import { parkSaga } from '../console/parked-saga.ts';
import { finished, startCli } from './spawn-cli.ts';

const small = { segmentBytes: 8 * 2 ** 20, computeThreads: 1 };
const views = ['events', 'usage', 'traffic', 'objectives', 'capacity', 'archive'] as const;
const viewsOfData = [
  'transactions',
  'sagas',
  'leases',
  'keys',
  'contents',
  'queues',
  'buckets',
] as const;

async function onConsole(words: string[], work: (page: PageClient) => Promise<void>) {
  // Kubernetes sets this variable for a service named themis.
  const options = { cwd: temporaryFolder(), env: { THEMIS_PORT: 'tcp://127.0.0.1:7101' } };
  const child = startCli(['console', '-o', 'json', ...words], options);
  const result = finished(child);
  try {
    const lines = createInterface({ input: must(child.stdout, 'a pipe') });
    const [line] = await Promise.race([once(lines, 'line'), result.then(({ err }) => [err])]);
    await work(await PageClient.signIn(JSON.parse(line).url));
  } finally {
    child.kill('SIGINT');
  }
  const { exit, err } = await result;
  assert.equal([exit, err], [0, '']);
}

async function done(page: PageClient, action: ConsoleAction): Promise<string> {
  const { state, text } = await page.perform(action);
  assert.is(state, 'done', text);
  return text;
}

test('it acts on a store in use, and lets its program start again', async () => {
  const root = temporaryFolder();
  let store = await open(join(root, 'data'), small);
  await store.put('large', 'x'.repeat(100_000));
  const removeCause = await parkSaga(store, '<b>');
  await onConsole(['--dir', store.location], async (page) => {
    for (const name of [...views, ...viewsOfData]) await page.view(name);
    assert.is((await page.view('sagas'))[0]?.state, 'parked');
    removeCause();
    await done(page, { kind: 'resume', id: '<b>' });
    assert.is.not((await store.sagas.get('<b>'))?.state, 'parked');
    for (const kind of ['repair', 'scrub'] as const) {
      assert.is(await done(page, { kind }), '1 large value checked, 0 repaired.');
    }
    assert.match(await done(page, { kind: 'backup', folder: join(root, 'copy') }), /^Complete/);
    assert.is((await page.send('/api/plan', { body: { kind: 'drain', node: 1 } })).status, 400);
    await store.close();
    assert.is((await page.view('health')).verdict, 'healthy');
    store = await open(join(root, 'data'), small);
    await store.put('later', 'x');
    assert.match(JSON.stringify(await page.view('keys')), 'later');
  }).finally(() => store.close());
});

test('a program starts beside a console that was there first, also during a request', async () => {
  const folder = temporaryFolder();
  await (await open(folder, small)).close();
  await onConsole(['--dir', folder], async (page) => {
    for (const key of ['first', 'second']) {
      const asking = page.send('/api/health');
      const store = await open(folder, small);
      await store.put(key, 'x');
      assert.is((await asking).status, 200);
      await store.close();
      assert.match(JSON.stringify(await page.view('keys')), key);
    }
  });
});

test('a program waits for a command that has its folder', async () => {
  const folder = temporaryFolder();
  const stdin = new PassThrough();
  const child = startCli(['put', 'key', '--dir', folder], { cwd: temporaryFolder(), stdin });
  const result = finished(child);
  stdin.write(Buffer.alloc(2 ** 20));
  await eventually(async () => existsSync(join(folder, 'identity')));
  // A caller touches this file to ask for the holder of the lock.
  const watcher = watch(join(folder, 'lock', 'LOCK'), () => stdin.end());
  await using store = await open(folder, small).finally(() => {
    watcher.close();
    stdin.end();
  });
  assert.is((await store.stat('key'))?.bytes, 2 ** 20);
  assert.is((await result).exit, 0);
});

test('it acts on a cluster, and shows it while a majority is down', () => {
  return onSockets(3, async (addresses, nodes) => {
    await onConsole(['--endpoints', `${addresses[0]}`, '--insecure'], async (page) => {
      const until = (holds: (health: Health) => unknown): Promise<Health> =>
        eventually(async () => {
          const health = await page.view('health');
          return Boolean(holds(health)) && health;
        });
      await until(({ verdict }) => verdict === 'healthy');
      for (const name of [...views, ...viewsOfData]) await page.view(name);
      await done(page, { kind: 'split', shard: 1 });
      await until(({ sentence }) => sentence.startsWith('Healthy: 3 nodes, 3 shards'));
      assert.match(await done(page, { kind: 'drain', node: 1 }), /^Node 1 leads nothing any more/);
      await until((health) => health.nodes[0]?.condition === 'draining');
      // The console was given this node alone.
      await nodes[0]?.stop();
      await until(({ verdict }) => verdict === 'degraded');
      await done(page, { kind: 'leave', node: 3 });
      await until((health) => health.nodes[2]?.state === 'DRAINING');
      await done(page, { kind: 'stay', node: 3 });
      assert.is((await page.plan({ kind: 'fence', node: 2 })).id, null);
      await done(page, { kind: 'fence', node: 1 });
      await until((health) => health.nodes[0]?.isFenced);
      await nodes[1]?.stop();
      const health = await until(({ verdict }) => verdict === 'failed');
      assert.equal(
        health.nodes.map(({ condition }) => condition === 'silent'),
        [true, true, false],
      );
      for (const name of views) await page.view(name);
      assert.match(`${(await page.plan({ kind: 'fence', node: 2 })).refusal}`, /cluster recover/);
    });
  });
});

test.run();
