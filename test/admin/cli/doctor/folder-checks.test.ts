/** The checks of a folder while somebody has it open; run.test.ts has the rest. */
import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { Finding } from '../../../../src/admin/cli/doctor/finding.js';
import { open } from '../../../../src/engine/index.js';
import { temporaryFolder } from '../../../fixtures/temporary-folder.js';
import { runCli } from '../spawn-cli.js';

test('a store that is open is asked instead', async () => {
  const cwd = temporaryFolder();
  const db = await open(join(cwd, 'd'));
  const { exit, out } = await runCli(['doctor', '--dir', 'd', '--json'], { cwd });
  await db.close();
  assert.is(exit, 0);
  const findings: Finding[] = JSON.parse(out).findings;
  const { topic, text } = findings.at(-1) ?? {};
  assert.equal(
    [topic, text],
    ['store', 'another process has it open, and says that it is healthy'],
  );
});

test('any kernel finds the same', async () => {
  const cwd = temporaryFolder();
  await runCli(['put', 'k', 'v', '--dir', 'd'], { cwd });
  const words = ['doctor', '--dir', 'd', '--json', '--kernel', 'portable'];
  const portable = await runCli(words, { cwd });
  assert.is(portable.exit, 0);
  const findings: Finding[] = JSON.parse(portable.out).findings;
  const bad = findings.filter(({ verdict }) => verdict === 'FAIL');
  assert.equal(bad, []);
});

test('a state that moved to another folder is found there, and a lost log is missed', async () => {
  const cwd = temporaryFolder();
  await runCli(['put', 'k', 'v', '--dir', 'd'], { cwd });
  renameSync(join(cwd, 'd/state'), join(cwd, 'd/state.1'));
  renameSync(join(cwd, 'd/log/0000000000000001.wal'), join(cwd, 'moved'));
  const { out } = await runCli(['doctor', '--dir', 'd', '--json'], { cwd });
  const findings: Finding[] = JSON.parse(out).findings;
  assert.is(findings.find(({ topic }) => topic === 'state')?.verdict, 'OK');
  assert.is(findings.find(({ topic }) => topic === 'log')?.text, 'its files are missing');
});

test.run();
