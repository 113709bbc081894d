/**
 * npm run test:console [-- folder for screenshots]: every view in Chromium, in both themes and at
 * the width of a phone, on a demo cluster that loses its nodes and on a store that loses a device.
 */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import * as assert from 'uvu/assert';
import { connect, open, type Themis } from '../../../src/index.js';
import { must } from '../../../src/runtime/base/index.js';
import { temporaryFolder } from '../../fixtures/temporary-folder.js';
import { startCli } from '../cli/spawn-cli.js';
import { BrowserPage, looks, startChromium } from './browser-page.js';
import { parkSaga } from './parked-saga.js';

const markup = '<img src=x onerror=alert(1)>';
const storeViews = [
  'Overview',
  'Events',
  'Traffic',
  'Objectives',
  'Capacity',
  'Storage',
  'Archive',
];
const clusterViews = [...storeViews, 'Nodes', 'Shards', 'Transactions', 'Sagas', 'Leases', 'Keys'];
const allLooks = Object.keys(looks) as (keyof typeof looks)[];
const screenshots = process.argv[2];
const root = temporaryFolder();
const children: ChildProcess[] = [];

/** Starts a command that runs until a signal, and returns its first line. */
async function start(words: readonly string[]) {
  const child = startCli([...words, '-o', 'json'], { cwd: root, env: { TMPDIR: root } });
  children.push(child);
  child.stderr?.pipe(process.stderr);
  const lines = createInterface({ input: must(child.stdout, 'a pipe') });
  const [line] = await Promise.race([once(lines, 'line'), once(lines, 'close')]);
  return JSON.parse(must(line, `themis ${words[0]} has started`));
}

async function tour(tab: BrowserPage, state: string, views: string[], inLooks = allLooks) {
  for (const view of views) {
    await tab.visit(view);
    for (const look of inLooks) {
      await tab.look(look);
      await tab.check(`${state}-${view.toLowerCase()}-${look}`);
    }
  }
  await tab.look('light');
}

async function addData(store: Themis): Promise<() => void> {
  await store.put(markup, markup);
  await store.put('backup.tar', 'x'.repeat(2 * 2 ** 20));
  await store.lease(markup, { holder: markup, ttlMs: 3_600_000 });
  return parkSaga(store, markup);
}

/** By keyboard alone. */
async function act(tab: BrowserPage, button: string, verb: string): Promise<void> {
  await tab.press(button);
  await tab.untilText('What will happen', 'dialog');
  await tab.check(`plan-${verb.toLowerCase()}`);
  await tab.press(verb);
  await tab.untilText(`done ${verb}`, '.jobs');
  await tab.page.click('.job button');
}

async function onCluster(): Promise<string[]> {
  const demo = await start(['demo', '--stay']);
  const store = await connect(demo.endpoints, { certificates: demo.certificates });
  const removeCause = await addData(store);
  const tab = await BrowserPage.open(browser, demo.console, screenshots);
  await tab.untilText('Healthy: 3 nodes');
  assert.not.match(tab.page.url(), 'token');
  await tour(tab, 'healthy', clusterViews.toReversed());
  await tab.visit('Keys');
  await tab.press(markup);
  await tab.untilText(markup, 'pre');
  await tab.check('healthy-value');
  await tab.visit('Sagas');
  removeCause();
  await act(tab, `Resume ${markup}`, 'Resume');
  await store.close();
  await tab.visit('Nodes');
  await tab.press('Fence node 2');
  await tab.untilText('cannot be undone', 'dialog');
  await tab.check('plan-fence');
  await tab.page.keyboard.press('Escape');
  await tab.until(`document.activeElement.ariaLabel === 'Fence node 2'`);
  await tab.visit('Shards');
  await act(tab, 'Split shard 1', 'Split');
  await tab.untilText('Healthy: 3 nodes, 5 shards');
  await tour(tab, 'split', ['Overview'], ['light']);

  process.kill(demo.nodes[0].pid, 'SIGKILL');
  await tab.untilText('no further node may fail');
  await tour(tab, 'degraded', ['Nodes', 'Shards', 'Events', 'Overview'], ['light']);
  process.kill(demo.nodes[1].pid, 'SIGKILL');
  await tab.untilText('cannot be read or written');
  await tour(tab, 'failed', clusterViews.toReversed(), ['dark']);
  await tour(tab, 'failed', ['Overview'], ['light', 'phone']);
  await tab.visit('Keys');
  await tab.untilText('THEMIS_', '.notice');
  await tab.page.close();
  return tab.problems;
}

async function onStore(): Promise<string[]> {
  const devices = [1, 2, 3, 4, 5, 6].map((number) => join(root, `drive-${number}`));
  for (const device of devices) mkdirSync(device);
  const store = await open(join(root, 'data'), { devices, archive: join(root, 'archive') });
  await addData(store);
  const { url } = await start(['console', '--dir', store.location]);
  const tab = await BrowserPage.open(browser, url, screenshots);
  await tour(tab, 'store', storeViews.toReversed(), ['light']);
  rmSync(must(devices[0], 'a device'), { recursive: true });
  await store.scrub();
  await tab.untilText('Degraded');
  await tour(tab, 'damaged', ['Storage']);
  const server = must(children.at(-1), 'the console runs');
  server.kill('SIGSTOP');
  await tab.untilText('The console does not answer').finally(() => server.kill('SIGCONT'));
  await store.close();
  await tab.untilText('The store does not answer');
  await tab.visit('Overview');
  await tab.untilText('Availability, –');
  await tab.check('ended');
  await tab.page.evaluate('localStorage.clear()');
  await tab.untilText('Not signed in');
  await tab.check('signed-out');
  return tab.problems;
}

async function stopChildren(): Promise<void> {
  const running = children.splice(0).filter((child) => child.kill('SIGINT'));
  await Promise.all(running.map((child) => once(child, 'exit')));
}

if (screenshots !== undefined) mkdirSync(screenshots, { recursive: true });
const browser = await startChromium();
try {
  const problems = [...(await onCluster().finally(stopChildren)), ...(await onStore())];
  console.log(problems.length === 0 ? 'No problems.' : problems.join('\n'));
  process.exitCode = problems.length === 0 ? 0 : 1;
} finally {
  await browser.close();
  await stopChildren();
}
