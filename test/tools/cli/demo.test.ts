/** themis demo: the ledger that judges it, the writer that it kills, and a short run. */
// long: a whole demo starts and kills many processes
// real-time: the shipped command kills real processes
import * as fs from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf } from '../../../src/runtime/base/index.ts';
import { Ledger } from '../../../src/tools/cli/demo/ledger.ts';
import { workerWrite } from '../../../src/tools/cli/demo/writer.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { Machine } from './in-process.ts';
import { finished, runCli, startCli } from './spawn-cli.ts';

const { signal } = new AbortController();

/** Acknowledged value of the key `k`, the stored one, and whether they contradict. */
const histories: [name: string, acknowledged: string[], found: string | null, isFaulty: boolean][] =
  [
    ['right', ['v'], 'v', false],
    ['lost', ['v'], null, true],
    ['wrong', ['v'], 'w', true],
    ['old', ['old', 'new'], 'old', true],
    ['made up', [], 'v', true],
    ['deleted', ['v', ''], null, false],
    ['revived', ['v', ''], 'v', true],
  ];

test('the ledger finds every kind of fault, and nothing else', async () => {
  await new Machine().use(async (store) => {
    for (const [name, acknowledged, found, isFaulty] of histories) {
      const ledger = new Ledger();
      for (const text of acknowledged) {
        ledger.acknowledged('k', text === '' ? null : Buffer.from(text));
      }
      await (found === null ? store.del('k') : store.put('k', found));
      const verified = await ledger.verify(store, signal).catch(codeOf);
      assert.is(verified, isFaulty ? 'THEMIS_STATE_CORRUPT' : (found?.length ?? 0), name);
    }
  });
});

test('a write in flight may be there or not, and must then stay so', async () => {
  await new Machine().use(async (store) => {
    for (const [found, other] of [
      ['old', 'new'],
      ['new', 'old'],
    ] as const) {
      const ledger = new Ledger();
      ledger.acknowledged('k', Buffer.from('old'));
      ledger.inFlight('k', Buffer.from('new'));
      await store.put('k', found);
      assert.is(await ledger.verify(store, signal), 3);
      await store.put('k', other);
      assert.is(await ledger.verify(store, signal).catch(codeOf), 'THEMIS_STATE_CORRUPT');
    }
  });
});

test('a write that the killed writer reported is there', async () => {
  const cwd = temporaryFolder();
  await runCli(['put', 'k', 'v', '--dir', 'd'], { cwd });
  const writer = startCli(['demo-writer', '--dir', 'd', '--seed', '5', '--round', '2'], { cwd });
  writer.stdout?.on('data', (chunk: Buffer) => {
    if (chunk.includes('\n0.\n')) writer.kill('SIGKILL');
  });
  const { out } = await finished(writer);
  assert.match(out, /^opening\nopen\n(\d+\.\n)+/);
  const count = out.split('\n').filter((line) => line === '0.').length;
  const last = workerWrite(5, 2, 0, count - 1);
  const next = workerWrite(5, 2, 0, count);
  const found = await runCli(['get', last.key, '--dir', 'd'], { cwd });
  const allowed = next.key === last.key ? [last.value, next.value] : [last.value];
  const value = found.exit === 4 ? null : found.outBytes;
  assert.ok(allowed.some((one) => (one === null ? value === null : value?.equals(one))));
});

test('a short demo loses nothing and leaves nothing behind', async () => {
  const cwd = temporaryFolder();
  fs.mkdirSync(`${cwd}/from`);
  fs.mkdirSync(`${cwd}/tmp`);
  for (let i = 0; i < 40; i++) {
    fs.writeFileSync(`${cwd}/from/${i}.txt`, `file ${i} `.repeat(i * 40 + 1));
  }
  const words = ['demo', '--from', 'from', '--seconds', '2', '--json'];
  const { exit, out, err } = await runCli(words, { cwd, env: { TMPDIR: `${cwd}/tmp` } });
  assert.equal([exit, err], [0, '']);
  const answer = JSON.parse(out);
  assert.equal([answer.verdict, answer.crash.kills, answer.rot.noticed], ['ok', 3, 2]);
  assert.equal([answer.store.files, answer.store.bundles, answer.nodes.nodes], [40, 4, 3]);
  assert.ok(answer.heal.lostFragments > 0);
  assert.ok(answer.nodes.writes > 0 && answer.nodes.verifiedBytes > 0);
  assert.equal(fs.readdirSync(`${cwd}/tmp`), []);
});

test.run();
