/** The HTTP port of nodes: readiness for maintenance, and the admin API with its guards. */
// real-time: HTTP and TLS on real sockets
import { readFileSync, rmSync } from 'node:fs';
import { request as plain } from 'node:http';
import { request as secure } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { connect } from '../../../src/api/client/index.ts';
import type { Schema } from '../../../src/api/server/admin-api/schemas.ts';
import { adminApis, nodePages, startNode } from '../../../src/api/server/index.ts';
import type { RunningNode } from '../../../src/cluster/member/index.ts';
import { must } from '../../../src/runtime/base/index.ts';
import { serveHttpPages } from '../../../src/runtime/io/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { runCli } from '../../tools/cli/spawn-cli.ts';
import { onSockets } from '../../worlds/nodes.ts';

interface Asked {
  readonly body?: string;
  readonly headers?: Record<string, string>;
  readonly tls?: { ca: Buffer; cert?: Buffer; key?: Buffer };
}

/** Serves a node's pages as `themis node` does. `call`: `GET /path`. */
async function pagesOf(node: RunningNode) {
  const host = '127.0.0.1';
  const server = await serveHttpPages(
    host,
    0,
    nodePages(() => node),
  );
  server.mount(must(adminApis.get(node), 'a node has an API')(host));
  const ask = (call: string, { body, headers = {}, tls }: Asked = {}) => {
    const [method, path] = call.split(' ');
    const options = { host, port: server.port, method, path, headers, agent: false, ...tls };
    return new Promise<{ status: number; raw: string; json: ReturnType<typeof JSON.parse> }>(
      (resolve, reject) => {
        const sent = (tls ? secure : plain)(options, async (answer) => {
          const raw = await text(answer);
          const json =
            answer.headers['content-type'] === 'application/json' ? JSON.parse(raw) : null;
          resolve({ status: answer.statusCode ?? 0, raw, json });
        });
        sent.on('error', reject).end(body);
      },
    );
  };
  return { ask, close: () => server.close() };
}

async function until(holds: () => Promise<boolean>): Promise<void> {
  while (!(await holds())) await setTimeout(50);
}

function checkShape(schema: Schema, value: unknown, path: string): void {
  const kind = value === null ? 'null' : Array.isArray(value) ? 'array' : typeof value;
  const kinds = Number.isInteger(value) ? ['integer', 'number'] : [kind];
  assert.ok(
    [schema.type].flat().some((type) => kinds.includes(type)),
    `${path} is ${kind}`,
  );
  assert.ok(schema.enum?.some((one) => one === value) ?? true, `${path} is ${value}`);
  for (const one of Array.isArray(value) ? value : [])
    checkShape(must(schema.items, path), one, path);
  for (const name of schema.required ?? []) {
    checkShape(
      must(schema.properties?.[name], name),
      Reflect.get(Object(value), name),
      `${path}.${name}`,
    );
  }
}

const refusals: [call: string, Asked, status: number, code: string][] = [
  ['GET /admin/nothing', {}, 404, 'THEMIS_CALL_UNKNOWN'],
  ['GET /admin/repair/scan', {}, 405, 'THEMIS_CALL_UNKNOWN'],
  ['GET /admin/repair/repair-1', {}, 404, 'THEMIS_JOB_UNKNOWN'],
  ['GET /admin/events?limit=-1', {}, 400, 'THEMIS_CONFIG_INVALID'],
  ['GET /admin/health?full', {}, 400, 'THEMIS_CONFIG_INVALID'],
  ['POST /admin/repair', { body: '{' }, 400, 'THEMIS_CONFIG_INVALID'],
  ['POST /admin/repair', { body: '{"shard":1}' }, 400, 'THEMIS_CONFIG_INVALID'],
  ['POST /admin/repair', { body: '{"shard_id":"9"}' }, 400, 'THEMIS_CONFIG_INVALID'],
  ['POST /admin/repair', { body: ' '.repeat(5_000) }, 413, 'THEMIS_REQUEST_TOO_LARGE'],
  ['POST /admin/repair', { headers: { origin: 'null' } }, 403, 'THEMIS_PERMISSION_DENIED'],
  ['GET /admin/sagas', { headers: { host: 'other.test' } }, 403, 'THEMIS_PERMISSION_DENIED'],
  [
    'GET /admin/sagas',
    { headers: { 'sec-fetch-site': 'cross-site' } },
    403,
    'THEMIS_PERMISSION_DENIED',
  ],
];

test('the API answers as it is described, also while a majority is down', async () => {
  await onSockets(3, async (addresses, nodes) => {
    const { ask, close } = await pagesOf(must(nodes[0], 'node 1'));
    const mayStop = async () => (await ask('GET /readyz?maintenance')).status === 200;
    const db = await connect(addresses, { insecure: true });
    const markup = '<b>\x1b[2J';
    await new Promise((resolve) => {
      const run = () => new Promise(() => resolve(null));
      db.registerSaga('order', { steps: [{ name: 'endless', run }] });
      db.saga('order', null, { id: '<i>' }).catch(() => 'ends with the client');
    });
    await db.put(markup, 'value');
    await db.clear({ gte: markup });
    await db.close();
    await until(mayStop);
    const { job_id: id, shard_id } = (
      await ask('POST /admin/repair/scan', { body: '{"shard_id":2}' })
    ).json;
    await until(async () => (await ask(`GET /admin/repair/${id}`)).json.completed);
    assert.equal(
      [shard_id, (await ask(`GET /admin/repair/${id}`)).json.status],
      ['2', 'completed'],
    );
    const { paths } = (await ask('GET /admin/openapi.json')).json;
    for (const path of Object.keys(paths)) {
      const [method, code] = 'get' in paths[path] ? ['get', 200] : ['post', 202];
      const { status, json, raw } = await ask(
        `${method.toUpperCase()} ${path.replace('{id}', id)}`,
      );
      assert.is(status, code, raw);
      assert.not.match(raw, '<');
      checkShape(
        paths[path][method].responses[code].content['application/json'].schema,
        json,
        path,
      );
    }
    assert.is((await ask('GET /admin/sagas')).json.sagas[0].id, '<i>');
    for (const [call, asked, status, code] of refusals) {
      const { json, ...answer } = await ask(call, asked);
      assert.equal([answer.status, json.success, json.error.code], [status, false, code], call);
    }
    const { raw: events } = await ask('GET /admin/events');
    for (const event of ['leader elected', 'node joined', 'keys cleared', 'repair requested']) {
      assert.match(events, `"event":"${event}"`);
    }
    await nodes[2]?.stop();
    assert.match((await ask('GET /readyz?maintenance')).raw, /no majority \(node 3: silent\)/);
    await nodes[1]?.stop();
    const { status, may_fail, repair } = (await ask('GET /admin/health')).json;
    assert.equal([status, may_fail, repair.shards.length], ['failed', 0, 2]);
    assert.match((await ask('GET /metrics')).raw, /^themis_health_verdict 2$/m);
    assert.is((await ask('GET /admin/events')).json.missing.length, 2);
    await close();
  });
});

test('with certificates, calls need TLS and their role, and the pages stay plain', async () => {
  const cwd = temporaryFolder();
  await runCli(['cert', 'init'], { cwd });
  await runCli(['cert', 'issue', 'client', 'web', '--roles', 'read', '--out', 'web'], { cwd });
  const file = (path: string) => readFileSync(join(cwd, path));
  const ca = file('certs/ca.crt');
  const as = (folder: string): Asked => {
    return { tls: { ca, cert: file(`${folder}/client.crt`), key: file(`${folder}/client.key`) } };
  };
  const engine = { computeThreads: 1, segmentBytes: 32 * 2 ** 20 };
  const [directory, certificates] = [join(cwd, 'n1'), join(cwd, 'certs')];
  const node = await startNode({
    directory,
    certificates,
    listen: '127.0.0.1:0',
    shards: 1,
    engine,
  });
  await node.whenReady();
  const { ask, close } = await pagesOf(node);
  const calls: [call: string, Asked, status: number, audited: string | null][] = [
    ['GET /livez', {}, 200, null],
    ['GET /metrics', { headers: { host: 'other.test' } }, 200, null],
    ['GET /admin/health', {}, 200, null],
    ['GET /admin/health', { tls: { ca } }, 200, null],
    ['POST /admin/repair', {}, 401, 'unknown UNAUTHENTICATED'],
    ['GET /admin/events', { tls: { ca } }, 401, 'unknown UNAUTHENTICATED'],
    ['GET /admin/events', as('web'), 200, 'client web of themis OK'],
    ['POST /admin/repair', as('web'), 403, 'client web of themis PERMISSION_DENIED'],
    ['POST /admin/repair', as('certs'), 202, 'client admin of themis OK'],
  ];
  for (const [call, asked, status] of calls)
    assert.is((await ask(call, asked)).status, status, call);
  await close();
  await node.stop();
  const lines = file('n1/audit.log').toString().trimEnd().split('\n');
  assert.equal(
    lines
      .map((line) => JSON.parse(line))
      .map(({ what, who, outcome }) => `${what} ${who} ${outcome}`),
    calls.flatMap(([call, , , audited]) => (audited === null ? [] : `${call} ${audited}`)),
  );
  assert.match(file('n1/events.log').toString(), 'client admin of themis asked for a repair');
  rmSync(cwd, { recursive: true });
});

test.run();
