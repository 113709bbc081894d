/** Programs on one shared folder that block, idle, exit, or run as another user. */
// real-time: programs share a real folder through its lock and socket
import { spawnSync } from 'node:child_process';
import { chownSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { Registry } from 'prom-client';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../../../src/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import { codeOfFailure } from '../../../fixtures/failures.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { testIf } from '../../../runner/skip.ts';

const options = { shared: true, segmentBytes: 1 << 20, computeThreads: 1 };
const shipped = new URL('../../../fixtures/shipped.ts', import.meta.url);

/** Blocks the event loop until the script has ended. */
function runScript(folder: string, script: string): void {
  const source = `const { open } = await import('${shipped}');
    const db = await open(${JSON.stringify(folder)}, { shared: true }); ${script}`;
  const words = ['--input-type=module', '-e', source];
  const { status, stderr } = spawnSync(process.execPath, words, { encoding: 'utf8' });
  assert.equal({ status, stderr }, { status: 0, stderr: '' });
}

/** Only an owner has metrics in its registry. */
function owns(registry: Registry): boolean {
  return registry.getMetricsAsArray().length > 0;
}

test('an owner whose event loop is blocked serves its child process', async () => {
  const folder = temporaryFolder();
  const db = await open(folder, options);
  runScript(folder, `await db.put('a', '1'); await db.close();`);
  assert.is(await db.get('a').finally(() => db.close()), '1');
});

test('a program that ends without close leaves no socket', () => {
  const folder = temporaryFolder();
  for (const end of ['', 'process.exit();']) {
    runScript(folder, `await db.put('a', '1'); ${end}`);
    assert.not(readdirSync(folder).includes('socket'));
  }
});

test('an idle handle leaves the folder to a restarted service', async () => {
  const [folder, registry] = [temporaryFolder(), new Registry()];
  const service = await open(folder, options);
  const idle = await open(folder, { ...options, registry });
  await service.close();
  const restarted = await open(folder, options);
  await idle.put('a', '1');
  const isOwner = owns(registry);
  await Promise.all([idle.close(), restarted.close()]);
  assert.not(isOwner);
});

test('an idle owner hands over to a busy handle', async () => {
  const [folder, ofIdle, ofBusy] = [temporaryFolder(), new Registry(), new Registry()];
  const idle = await open(folder, { ...options, registry: ofIdle });
  const busy = await open(folder, { ...options, registry: ofBusy });
  let count = 0;
  for (; !owns(ofBusy) || owns(ofIdle); count++) await busy.update('a', (text = '') => `${text}+`);
  const { length } = (await idle.get('a')) ?? '';
  await Promise.all([idle.close(), busy.close()]);
  assert.is(length, count);
});

test('an idle owner stays while a script is attached', async () => {
  const [folder, registry] = [temporaryFolder(), new Registry()];
  const idle = await open(folder, { ...options, registry });
  const [script, busy] = [await open(folder, { attach: true }), await open(folder, options)];
  const endMs = performance.now() + 2 * limits.sharedReports * limits.sharedVersionMs;
  while (performance.now() < endMs) await busy.put('a', '1');
  const read = await script.get('a').catch(String);
  await script.close();
  while (owns(registry)) await busy.put('a', '1');
  await Promise.all([idle.close(), busy.close()]);
  assert.is(read, '1');
});

test('an owner with an open transaction is not idle', async () => {
  const folder = temporaryFolder();
  const owner = await open(folder, options);
  const busy = await open(folder, options);
  const endMs = performance.now() + 2 * limits.sharedReports * limits.sharedVersionMs;
  const writing = async () => {
    while (performance.now() < endMs) await busy.put('a', '1');
  };
  const written = writing();
  let runs = 0;
  await owner.transaction(
    async (tx) => {
      runs++;
      await written;
      await tx.put('b', '1');
    },
    { timeoutMs: 600_000 },
  );
  await Promise.all([owner.close(), busy.close()]);
  assert.is(runs, 1);
});

testIf(process.geteuid?.() === 0, 'root')(
  'another user calls the owner, and never becomes it',
  async () => {
    const folder = temporaryFolder();
    const service = await open(folder, options);
    chownSync(join(folder, 'identity'), 65_534, 65_534);
    const guest = await open(folder, options);
    await guest.put('a', '1');
    await service.close();
    const code = await codeOfFailure(guest.get('a')).finally(() => guest.close());
    assert.is(code, 'THEMIS_FOLDER_INVALID');
  },
);

test.run();
