/**
 * The programs of docs/learn and the example service, embedded and on one cluster of three nodes.
 *
 * A block that begins with `// name.mjs` is a file for the programs of its page. Every other block
 * is a program, which must print what its `// =>` comments say.
 */
// real-time: the programs of the manual run in real processes, on real nodes

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { buildSync } from 'esbuild';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { connect } from '../../src/index.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { blocksOf, isLesson, pages, root, runnable } from '../manual/pages.ts';
import { patient } from '../promises/access.ts';
import { NodeWorld } from '../worlds/nodes.ts';

const forms = ['embedded', 'on nodes'] as const;
type Form = (typeof forms)[number];

const lessons = [...pages].filter(([path]) => isLesson(path));
const recipes = join(root, 'examples', 'recipes');
const nameOf = (block: string): string | undefined => /^\/\/ ([\w.-]+\.m[jt]s)\n/.exec(block)?.[1];

/** Ends a program that hangs. */
const hangMs = 240_000;

const world = await NodeWorld.onSockets(3, { shards: undefined, engine: patient });
const endpoints = (): string => world.peers.join(',');

test.before(async () => void (await world.startAll([1, 2, 3])));
test.after(() => world.close());

/** A user's project, with an empty store in either form. */
async function newProject(form: Form): Promise<string> {
  const folder = temporaryFolder();
  const installed = join(folder, 'node_modules');
  mkdirSync(installed);
  symlinkSync(root, join(installed, 'themis-engine'), 'dir');
  for (const name of ['express', 'express-session', 'fastify', '@fastify', '@tus']) {
    symlinkSync(join(root, 'node_modules', name), join(installed, name), 'dir');
  }
  if (form === 'on nodes') {
    const db = await connect(endpoints(), { insecure: true });
    await db.clear().finally(() => db.close());
  }
  return folder;
}

/** The only change that the manual asks for: `connect` in place of `open`. */
function inForm(program: string, form: Form): string {
  if (form === 'embedded') return program;
  const imported = /import \{ open(, typed)? \} from 'themis-engine';/;
  assert.match(program, imported);
  return program.replace(
    imported,
    `import { connect$1 } from 'themis-engine';
     const open = (_, options) => connect('${endpoints()}', { ...options, insecure: true });`,
  );
}

/** A warning or a logged error fails the program, too. */
async function runNode(folder: string, ...words: string[]): Promise<string> {
  const options = { cwd: folder, timeout: hangMs };
  const { stdout, stderr } = await promisify(execFile)(process.execPath, words, options);
  assert.is(stderr, '');
  return stdout;
}

async function runProgram(folder: string, program: string, form: Form): Promise<string> {
  writeFileSync(join(folder, 'try.mjs'), runnable(inForm(program, form)));
  return runNode(folder, 'try.mjs');
}

test('the pages show every module of examples/recipes as it is', () => {
  const shown = lessons.flatMap(([, text]) => blocksOf(text, 'js'));
  for (const name of readdirSync(recipes)) {
    const blocks = shown.filter((block) => nameOf(block) === name);
    assert.equal(blocks, [readFileSync(join(recipes, name), 'utf8')], name);
  }
  assert.is(lessons.filter(([path]) => path.includes('/recipes/')).length, 10);
});

async function followPage(blocks: readonly string[], form: Form): Promise<void> {
  const folder = await newProject(form);
  for (const block of blocks) {
    const name = nameOf(block);
    if (name === undefined) {
      const expected = [...block.matchAll(/\/\/ => (.*)$/gm)].map((match) => match[1]);
      const printed = await runProgram(folder, block, form);
      assert.equal(printed.split('\n').slice(0, -1), expected);
      continue;
    }
    writeFileSync(join(folder, name.replace('.mts', '.mjs')), runnable(block));
    if (name.endsWith('.test.mts') && form === 'embedded') {
      assert.match(await runNode(folder, '--test', '--test-reporter=tap'), /^# pass 1$/m);
    }
  }
}

function syncsOfNodes(): Promise<number[]> {
  return Promise.all(world.nodes.map(async (node) => syncsIn(await node.metrics())));
}

function syncsIn(metrics: string): number {
  const counts = [...metrics.matchAll(/^themis_log_sync_seconds_count\S* (\d+)$/gm)];
  return counts.reduce((sum, [, count]) => sum + Number(count), 0);
}

const jobs = 256;

/** Fills a queue, empties it, and asserts that every job ran once. The count includes the filling. */
async function syncsForJobs(workers: number, form: Form): Promise<number> {
  const folder = await newProject(form);
  const program = `
    import { open } from 'themis-engine';
    import { openQueue } from 'themis-engine/queue';
    const db = await open('./data');
    const queue = openQueue(db, 'counted');
    await db.transaction(async (tx) => {
      for (let job = 0; job < ${jobs}; job++) await tx.in(queue).add(job);
    });
    const stop = new AbortController();
    const done = [];
    const handle = ({ data }) => done.push(data) === ${jobs} && stop.abort();
    await queue.work(handle, { concurrency: ${workers}, signal: stop.signal });
    console.log(done.length, new Set(done).size, await queue.count());
    console.log(await db.metrics());
    await db.close();`;
  const before = await syncsOfNodes();
  const printed = await runProgram(folder, program, form);
  assert.is(printed.split('\n')[0], `${jobs} ${jobs} 0`);
  if (form === 'embedded') return syncsIn(printed);
  // A follower that lags syncs less often, so the busiest node counts.
  return Math.max(...(await syncsOfNodes()).map((syncs, at) => syncs - (before[at] ?? 0)));
}

/** The example service in a process of its own, and one browser with its cookie. */
class Shop {
  readonly #process;
  readonly #lines: string[] = [];
  readonly #output;
  readonly #closed;
  #errors = '';
  #cookie = '';

  constructor(folder: string, form: Form) {
    const store = form === 'embedded' ? [] : ['--endpoints', endpoints()];
    const [main, outfile] = [join(root, 'examples', 'shop', 'main.ts'), join(folder, 'shop.mjs')];
    buildSync({ entryPoints: [main], outfile, bundle: true, packages: 'external', format: 'esm' });
    const words = [outfile, '--port', '0', ...store];
    const limit = { timeout: hangMs, killSignal: 'SIGKILL' } as const;
    this.#process = spawn(process.execPath, words, { cwd: folder, ...limit });
    this.#closed = once(this.#process, 'close');
    this.#output = createInterface({ input: this.#process.stdout })[Symbol.asyncIterator]();
    this.#process.stderr.on('data', (text) => {
      this.#errors += text;
    });
  }

  /** The rest of the first line that begins so. */
  async printed(start: string): Promise<string> {
    for (;;) {
      const line = this.#lines.find((one) => one.startsWith(start));
      if (line !== undefined) return line.slice(start.length);
      const next = await this.#output.next();
      if (next.done) throw new Error(`the shop has ended: ${this.#errors}`);
      this.#lines.push(next.value);
    }
  }

  async fetch(path: string, body?: object, requestId = ''): Promise<Response> {
    const headers = { 'content-type': 'application/json', 'idempotency-key': requestId };
    const response = await fetch(`${await this.printed('listening on ')}${path}`, {
      headers: { ...headers, cookie: this.#cookie },
      ...(body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) }),
    });
    this.#cookie = response.headers.get('set-cookie')?.split(';')[0] ?? this.#cookie;
    return response;
  }

  async call(path: string, body?: object, requestId?: string): Promise<[number, unknown]> {
    const response = await this.fetch(path, body, requestId);
    return [response.status, await response.json()];
  }

  /** Kills the process, and starts another for the same browser. */
  async afterCrash(folder: string, form: Form): Promise<Shop> {
    await this.stop('SIGKILL');
    const next = new Shop(folder, form);
    next.#cookie = this.#cookie;
    return next;
  }

  async stop(signal: NodeJS.Signals): Promise<{ code: number | null; errors: string }> {
    this.#process.kill(signal);
    await this.#closed;
    return { code: this.#process.exitCode, errors: this.#errors };
  }
}

const firstOrder = { id: 3, product: 'tea', cents: 300 };

async function placeOrders(shop: Shop): Promise<void> {
  const ada = { email: 'ada@example.org', city: 'London' };
  const tea = { product: 'tea' };
  assert.is((await shop.call('/orders'))[0], 401);
  assert.is((await shop.call('/users', { email: 1 }))[0], 400);
  assert.equal(await shop.call('/users', ada), [201, { id: 1, ...ada }]);
  assert.equal(await shop.call('/users', ada), [409, { error: 'this email is taken' }]);
  assert.equal(await shop.call('/orders', tea, 'a'), [201, firstOrder]);
  assert.equal(await shop.call('/orders', tea, 'a'), [201, firstOrder]);
  assert.is((await shop.call('/orders?cursor=x_x'))[0], 400);
  assert.is(await shop.printed('mail to ada@example.org: '), 'your tea is on its way');
  assert.match(await shop.printed('revenue: '), /^\d+ cents$/);
}

/** The session, the id of the request, the order and the stock have outlasted the crash. */
async function sellOut(shop: Shop): Promise<void> {
  const tea = { product: 'tea' };
  const events = (await shop.fetch('/events')).body?.pipeThrough(new TextDecoderStream());
  const reader = events?.getReader();
  let received = '';
  const receive = async (text: string): Promise<void> => {
    while (!received.includes(text)) {
      received += (await reader?.read())?.value ?? assert.unreachable(received);
    }
  };
  await receive('event: start');
  assert.equal(await shop.call('/orders', tea, 'a'), [201, firstOrder]);
  const secondOrder = { ...firstOrder, id: 102 };
  assert.equal(await shop.call('/orders', tea, 'b'), [201, secondOrder]);
  await receive('data: [{"product":"tea","stock":0}]');
  assert.equal(await shop.call('/orders', tea, 'c'), [409, { error: 'tea is sold out' }]);
  assert.match(
    JSON.stringify(await shop.call('/orders')),
    /^\[200,\{"records":\[\{"id":102,[^{]*\{"id":3,[^{]*$/,
  );
  assert.match(JSON.stringify(await shop.call('/products')), '{"id":"tea","stock":0,"cents":300}');
  const flood = await Promise.all(Array.from({ length: 21 }, () => shop.call('/users', {})));
  assert.ok(flood.some(([status]) => status === 429));
  assert.equal(await shop.stop('SIGTERM'), { code: 0, errors: '' });
}

/** An argument chooses the tests of the two forms: `node learn.test.ts 'QUEUE.*nodes'`. */
function check(name: string, run: () => Promise<void>): void {
  if (new RegExp(process.argv[2] ?? '').test(name)) test(name, run);
}

for (const form of forms) {
  for (const [path, text] of lessons) {
    const blocks = blocksOf(text, 'js', 'ts');
    if (blocks.length > 0) check(`${path}, ${form}`, () => followPage(blocks, form));
  }

  check(`more workers finish more jobs with each sync, ${form}`, async () => {
    const rates: number[] = [];
    for (const workers of [1, 4, 16]) {
      rates.push(Math.round((100 * jobs) / (await syncsForJobs(workers, form))));
    }
    console.log(`jobs for each 100 syncs with 1, 4 and 16 workers, ${form}: ${rates.join(', ')}`);
    const [alone = 0, , many = 0] = rates;
    assert.ok(many >= 2 * alone, rates.join(', '));
  });

  check(`the example service, ${form}`, async () => {
    const folder = await newProject(form);
    let shop = new Shop(folder, form);
    try {
      await placeOrders(shop);
      shop = await shop.afterCrash(folder, form);
      await sellOut(shop);
    } finally {
      await shop.stop('SIGKILL');
    }
  });
}

test.run();
