/** Stored text cannot steer the terminal or forge a line, whichever command prints it. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { escapedText } from '../../../src/tools/cli/text/escapes.ts';
import * as fc from '../../fixtures/properties.ts';
import { Machine } from './in-process.ts';

const hostile = 'a\u001b[2J\u001b[31m\u009b2J\r\u202e\nforged';
/** Begins the progress bar. */
const redraw = '\r\u001b[2K';
const steering = /(?![\n\t])[\p{Control}\p{Bidi_Control}]/u;

async function machineWithText(): Promise<Machine> {
  const machine = new Machine();
  await machine.use(
    async (store) => {
      await store.put(hostile, hostile);
      await store.put('large', 'x'.repeat(100_000));
      const run = () => Promise.reject(Object.assign(new Error(hostile), { code: hostile }));
      store.registerSaga(hostile, { steps: [{ name: hostile, run }] });
      store.registerSaga('parks', { steps: [{ name: hostile, run: () => 1n, isPivot: true }] });
      await Promise.allSettled([
        store.saga(hostile, hostile, { id: 'failed' }),
        store.saga('parks', hostile, { id: hostile }),
      ]);
    },
    { redundancy: '1+1', devices: ['/work/1', `/work/${hostile}`] },
  );
  return machine;
}

test('no command prints control characters of stored text', async () => {
  const machine = await machineWithText();
  const oneLine = [
    ['saga', 'list'],
    ['saga', 'show', 'failed'],
    ['saga', 'show', hostile],
    ['saga', 'resume', hostile],
    ['scan'],
    ['export'],
    ['object', 'stat', hostile],
    ['device', 'list'],
    ['status'],
  ];
  const values = [
    ['get', hostile],
    ['get', hostile, '--encoding', 'utf8'],
    ['object', 'get', hostile],
  ];
  for (const words of [...oneLine, ...values]) {
    for (const output of ['table', 'json']) {
      const env = { NO_COLOR: '1' };
      const { out, err } = await machine.run([...words, '--dir', 'd', '-o', output], {
        tty: 500,
        env,
      });
      const where = JSON.stringify([words, output, out + err]).slice(0, 1_000);
      assert.not.match(out + err.replaceAll(redraw, ''), steering, where);
      if (output === 'table') assert.match(out, 'forged', where);
      if (oneLine.includes(words)) assert.not.match(out, /^\s*forged/m, where);
    }
  }
});

test('with colours, a cell cannot bring its own', async () => {
  const { out } = await (await machineWithText()).run(['device', 'list', '--dir', 'd'], {
    tty: 500,
  });
  assert.match(out, '\u001b[32mhealthy');
  assert.not.match(out, '\u001b[31m');
});

test('a pipe gets the exact value', async () => {
  const machine = await machineWithText();
  const get = async (...words: string[]) => (await machine.run([...words, '--dir', 'd'])).out;
  assert.is(await get('get', hostile), hostile);
  assert.is(await get('object', 'get', hostile), hostile);
  assert.is(await get('get', hostile, '--encoding', 'utf8'), `${hostile}\n`);
  assert.is(JSON.parse(await get('get', hostile, '-o', 'json')).value, hostile);
});

test('escaped JSON keeps its meaning', async () => {
  const unit = fc.constantFrom(...hostile, '\\', '"', '\u007f', '\u2028', '\0');
  await fc.assert(
    fc.property(
      fc.string({ unit }),
      (text) => JSON.parse(escapedText(JSON.stringify(text))) === text,
    ),
  );
});

test.run();
