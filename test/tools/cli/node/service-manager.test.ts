/** What systemd hears of a node, by way of a program that notes its arguments. */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { keepProcessAlive } from '../../../../src/runtime/io/index.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { Machine } from '../in-process.ts';
import { PlayedNode } from './played-node.ts';

const release = keepProcessAlive();
const words = ['node', '--dir', 'd', '--insecure'];

/** Runs a node until `isHeard`, then stops it; returns everything that was said. */
async function runUnder(env: Record<string, string>, isHeard: () => boolean) {
  const machine = new Machine();
  machine.files.makeDirectory('/work/d');
  const node = new PlayedNode();
  node.becomeReady();
  const controller = new AbortController();
  const { signal } = controller;
  const outcome = machine.run(words, { env, signal, startNode: node.start });
  while (!isHeard()) await new Promise((resolve) => setImmediate(resolve));
  controller.abort();
  return outcome;
}

test('systemd hears of start, state, life and stop, and the node forks once', async () => {
  const folder = temporaryFolder();
  const heard = join(folder, 'heard');
  fs.writeFileSync(heard, '');
  const script = `#!/bin/sh\necho "$PPID $@" >> '${heard}'\n`;
  fs.writeFileSync(join(folder, 'systemd-notify'), script, { mode: 0o755 });
  const read = (): string => fs.readFileSync(heard, 'utf8');
  const env = { PATH: `${folder}:/usr/bin:/bin`, NOTIFY_SOCKET: '/run/s', WATCHDOG_USEC: '20000' };
  const said = ['READY=1\n', 'STATUS=Ready.\n', 'WATCHDOG=1\n'];
  const { exit } = await runUnder(env, () => said.every((text) => read().includes(text)));
  assert.is(exit, 0);
  while (!read().includes('STOPPING=1')) await new Promise((resolve) => setImmediate(resolve));
  const [sender, ...others] = new Set(read().match(/^\d+/gm));
  assert.equal(others, []);
  assert.is.not(Number(sender), process.pid);
});

test('without the program a node runs, and says once that systemd learns nothing', async () => {
  const env = { PATH: temporaryFolder(), NOTIFY_SOCKET: '/run/s' };
  let turns = 0;
  const { exit, err } = await runUnder(env, () => turns++ > 1000);
  assert.is(exit, 0);
  assert.match(
    err,
    /^themis: systemd learns nothing of this node: systemd-notify is not on the PATH\n$/,
  );
});

test.after(release);
test.run();
