/**
 * A process loses the ability to start threads while its store is open. Small writes go on, other
 * calls fail with the cause, and all work again once that is gone.
 */
// real-time: programs with real threads and files
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { test } from 'uvu';
import { open } from '../../../src/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { testUnix } from '../../runner/skip.ts';

const root = fileURLToPath(new URL('../../../', import.meta.url));

/** A copy of the package, which a program may move away. */
function installed(): string {
  const folder = join(temporaryFolder(), 'package');
  mkdirSync(folder);
  const filter = (path: string) =>
    !/\.map$|[/](types|bench|console)$/.test(path.slice(root.length));
  for (const part of ['package.json', 'prebuilds', 'dist/bundle']) {
    const from = join(root, part);
    if (existsSync(from)) cpSync(from, join(folder, part), { recursive: true, filter });
  }
  symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'));
  return folder;
}

const troubles = {
  'the package is moved away': {
    begin: `fs.renameSync(home, home + '-away')`,
    end: `fs.renameSync(home + '-away', home)`,
    cause: /Cannot find module|ENOENT/,
  },
  'the working directory is removed': {
    begin: `fs.mkdirSync(folder + '-cwd'); process.chdir(folder + '-cwd'); fs.rmdirSync(folder + '-cwd')`,
    end: `process.chdir('/')`,
    cause: /working directory/,
  },
  'the system refuses threads': {
    begin: 'isRefused = true',
    end: 'isRefused = false',
    cause: /EAGAIN/,
  },
} as const;

function run(folder: string, options: object, body: string): void {
  const home = body.includes("-away'") ? installed() : root;
  const program = `import assert from 'node:assert';
    import fs from 'node:fs';
    import threads from 'node:worker_threads';
    let isRefused = false;
    threads.Worker = class extends threads.Worker {
      constructor(...given) {
        if (isRefused) throw Object.assign(new Error('EAGAIN'), { code: 'ERR_WORKER_INIT_FAILED' });
        super(...given);
      }
    };
    const [home, folder, options] = [process.argv[1], process.argv[2], ${JSON.stringify(options)}];
    const { open } = await import(home + '/dist/bundle/index.js');
    const large = 'x'.repeat(300_000);
    ${body}`;
  const words = ['--input-type=module', '-e', program, home, folder];
  execFileSync(process.execPath, words, { timeout: 120_000 });
}

testUnix('a thread that has missed the addon takes it once it is back', async () => {
  const body = `const db = await open(folder);
    const addons = fs.globSync(home + '/{build,prebuilds}/**/*.node');
    for (const file of addons) fs.renameSync(file, file + '-away');
    const early = await db.put('early', large).then(() => 'stored', ({ code }) => code);
    for (const file of addons) fs.renameSync(file + '-away', file);
    assert.match(early, /^stored|_KERNEL_UNAVAILABLE/);
    await db.put('late', large);
    assert.equal(await db.get('late'), large);
    assert.equal((await db.health()).verdict, 'healthy');
    await db.close()`;
  run(await closedStore({}, 'value'), {}, body);
});

async function closedStore(options: object, value: string): Promise<string> {
  const folder = join(temporaryFolder(), 'store');
  const db = await open(folder, options);
  await db.put('key', value);
  // A put need not wait for its last fragment.
  await db.repair();
  await db.close();
  return folder;
}

for (const [trouble, { begin, end, cause }] of Object.entries(troubles)) {
  const failure = `{ code: 'THEMIS_TASK_FAILED', message: ${cause} }`;

  for (const options of [{}, { replicas: 3, shards: 1 }]) {
    testUnix(`${trouble}: ${JSON.stringify(options)} writes megabytes, and closes`, async () => {
      const body = `let db = await open(folder, options);
        ${begin};
        for (let i = 0; i < 200; i++) await db.put('key ' + i, 'x'.repeat(30_000));
        await db.transaction(async (tx) => tx.put('key', (await tx.get('key')) + '!'));
        await db.close();
        ${end};
        db = await open(folder, options);
        assert.deepEqual([(await db.keys().all()).length, await db.get('key')], [201, 'value!']);
        await db.close()`;
      run(await closedStore(options, 'value'), options, body);
    });
  }

  for (const [devices, value] of Object.entries({ new: 'value', used: 'y'.repeat(300_000) })) {
    testUnix(`${trouble}: a large put on ${devices} devices fails alone`, async () => {
      const body = `const db = await open(folder);
        ${begin};
        for (const key of ['first', 'second']) await assert.rejects(db.put(key, large), ${failure});
        await db.put('small', '1');
        ${end};
        await db.put('large', large);
        assert.equal((await db.get('key')).length, ${value.length});
        const { large: { fragments, present } } = await db.stat('large');
        assert.equal(present, fragments);
        const health = await db.health();
        assert.equal(health.verdict, 'healthy', JSON.stringify(health));
        await db.close()`;
      run(await closedStore({}, value), {}, body);
    });
  }

  testUnix(`${trouble}: an open fails with the cause, and the next one succeeds`, async () => {
    const body = `${begin};
      await assert.rejects(open(folder), (error) => ${cause}.test([error, error.cause]));
      ${end};
      const db = await open(folder);
      await db.put('key', 'other');
      await db.close()`;
    run(await closedStore({}, 'value'), {}, body);
  });
}

testUnix('code that loads late fails like a thread while the package is away', async () => {
  const { begin, end, cause } = troubles['the package is moved away'];
  const body = `const db = await open(folder);
    ${begin};
    const failure = { name: 'ThemisError', code: 'THEMIS_TASK_FAILED', message: ${cause} };
    await assert.rejects(db.collection('c', { key: ['id'] }), failure);
    await assert.rejects(db.dropCollection('c'), failure);
    await assert.rejects(open(folder + '-replicas', { replicas: 3 }), failure);
    ${end};
    await (await db.collection('c', { key: ['id'] })).put({ id: 1 });
    await db.close()`;
  run(await closedStore({}, 'value'), {}, body);
});

test.run();
