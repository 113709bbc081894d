/** The application uses up all file descriptors: durable writes go on meanwhile, and afterwards. */
import { spawnSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { testAddon } from '../fixtures/addon.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';

const entry = new URL('../../dist/bundle/index.js', import.meta.url).href;
const before = `await db.put('before', '1');`;
/** Enough for the log to begin new segments several times, and less than a memtable. */
const programAfter = (first: string, last = '') => `
  import { closeSync, openSync } from 'node:fs';
  import { open } from ${JSON.stringify(entry)};
  const db = await open(process.argv[1]);
  ${first}
  const taken = [];
  try { for (;;) taken.push(openSync('/dev/null')); } catch {}
  const value = 'x'.repeat(50_000);
  for (let i = 0; i < 120; i++) await db.put('key ' + i, value);
  ${last}
  for (const descriptor of taken) closeSync(descriptor);
  await db.put('after', '1');
  await db.close();
  const again = await open(process.argv[1]);
  console.log((await again.keys().all()).length);
  await again.close();
`;

function assertGoesOn(programs: readonly string[]): void {
  if (process.platform === 'win32') {
    console.log('skip: the log goes on without a free file descriptor: needs ulimit');
    return;
  }
  const folder = temporaryFolder();
  const run = programs
    .map((program) => {
      const node = [process.execPath, '--input-type=module', '-e', program, folder];
      const words = ['-c', 'ulimit -n 256; exec "$@"', 'sh', ...node];
      return spawnSync('sh', words, { encoding: 'utf8', timeout: 60_000 });
    })
    .at(-1);
  rmSync(folder, { recursive: true });
  assert.is(run?.stdout.trim(), '122', run?.stderr);
}

test('the log goes on without a free file descriptor', () => {
  assertGoesOn([programAfter(before)]);
});

testAddon('a store that has only read writes without a free file descriptor', () => {
  const writer = `import { open } from ${JSON.stringify(entry)};
    const db = await open(process.argv[1]);
    ${before}
    await db.close();`;
  assertGoesOn([writer, programAfter('')]);
});

testAddon('a state whose flush has failed waits for a thread to open it again', () => {
  const failedStarts = `db.compactRange('a', 'z').catch(() => undefined);
    await db.put('key 0', '1');
    await db.put('key 1', '1');
    let starts = 0;
    process.on('worker', () => starts++);
    while (starts < 3) await db.put('key 0', '1');`;
  assertGoesOn([programAfter(before, failedStarts)]);
});

test.run();
