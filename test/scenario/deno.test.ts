/** The package under Deno, whose threads receive bytes in another way (src/runtime/pool/envelope.ts). */
// real-time: it runs programs in processes of Deno
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { deno, describeNeed, isMet, needs } from '../runner/needs.ts';
import { type Register, testLinux } from '../runner/skip.ts';

const bundle = new URL('../../dist/bundle/index.js', import.meta.url);

const program = `
  import assert from 'node:assert/strict';
  import { randomBytes } from 'node:crypto';
  import { open } from '${bundle}';

  const options = { ...JSON.parse(Deno.args[0]), valueEncoding: 'buffer' };
  const entries = [['large', randomBytes(8_000_000)], ['small', randomBytes(10)]];
  const written = await open('./data', options);
  for (const [key, value] of entries) await written.put(key, value);
  await written.transaction(async (tx) => tx.put('twin', await tx.get('small')));
  await written.close();
  const read = await open('./data', options);
  assert.deepEqual(await read.iterator().all(), [...entries, ['twin', entries[1][1]]]);
  // An idle store must not keep the program alive.
  console.log('read back');
`;

const forms = {
  plain: {},
  devices: { devices: ['a', 'b', 'c'], redundancy: '2+1' },
  shared: { shared: true },
  replicas: { replicas: 3 },
};

/** Without the addon the lock is a record lock, which any close of its file would drop. */
const locking = `
  import { readFileSync, statSync } from 'node:fs';
  import { open } from '${bundle}';

  const db = await open('./data', { kernel: 'portable' });
  const refused = await open('./data', { kernel: 'portable', readOnly: true }).catch(() => true);
  const { ino } = statSync('./data/lock/LOCK');
  console.log(refused, readFileSync('/proc/locks', 'latin1').includes(':' + ino + ' '));
  await db.close();
`;

for (const [name, options] of Object.entries(forms)) {
  testProgram(`${name}: a store reopens, and the program ends`, program, 'read back', options);
}
testProgram(
  'without the addon, a refused open leaves the lock',
  locking,
  'true true',
  {},
  testLinux,
);

function testProgram(
  name: string,
  text: string,
  printed: string,
  options = {},
  register: Register = test,
): void {
  register(name, () => {
    if (!isMet(needs.deno)) {
      return console.log(`skip: ${name} under Deno: needs ${describeNeed(needs.deno)}`);
    }
    const cwd = temporaryFolder();
    writeFileSync(join(cwd, 'program.mjs'), text);
    // Without this file, Deno would not load CommonJS from node_modules in a thread.
    writeFileSync(join(cwd, 'package.json'), '{}');
    const env = {
      ...process.env,
      NO_COLOR: '1',
      DENO_DIR: join(cwd, 'deno'),
      DENO_NO_UPDATE_CHECK: '1',
    };
    const words = ['run', '--allow-all', 'program.mjs', JSON.stringify(options)];
    const ran = spawnSync(deno, words, { cwd, env, encoding: 'utf8', timeout: 80_000 });
    assert.equal([ran.stdout, ran.stderr, ran.status], [`${printed}\n`, '', 0]);
  });
}

test.run();
