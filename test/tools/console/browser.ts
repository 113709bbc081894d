/**
 * npm run test:console [-- folder for screenshots [part]]: every view in Chromium, in both themes
 * and at the width of a phone. `parts` has the stores and what happens to them.
 */
import type { ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import * as assert from 'uvu/assert';
import { connect, open, type Themis } from '../../../src/index.ts';
import { must } from '../../../src/runtime/base/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { finished, startCli } from '../cli/spawn-cli.ts';
import { BrowserPage, looks, startChromium } from './browser-page.ts';
import { parkSaga } from './parked-saga.ts';
import { stockShop } from './shop.ts';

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
const clusterViews = [
  ...storeViews,
  'Nodes',
  'Shards',
  'Transactions',
  'Sagas',
  'Leases',
  'Keys',
  'Collections',
  'Queues',
  'Files',
];
const allLooks = Object.keys(looks) as (keyof typeof looks)[];
const [screenshots, onlyPart] = process.argv.slice(2);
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

async function inEachLook(tab: BrowserPage, name: string, inLooks = allLooks): Promise<void> {
  for (const look of inLooks) {
    await tab.look(look);
    await tab.check(`${name}-${look}`);
  }
  await tab.look('light');
}

async function tour(tab: BrowserPage, state: string, views: string[], inLooks = allLooks) {
  for (const view of views) {
    await tab.visit(view);
    await inEachLook(tab, `${state}-${view.toLowerCase()}`, inLooks);
  }
}

async function addData(store: Themis): Promise<() => void> {
  await store.put(markup, markup);
  await store.put('backup.tar', 'x'.repeat(2 * 2 ** 20));
  await store.lease(markup, { holder: markup, ttlMs: 3_600_000 });
  return parkSaga(store, markup);
}

/** By keyboard alone. */
async function act(tab: BrowserPage, button: string, verb: string, outcome = ''): Promise<void> {
  await tab.press(button);
  await tab.untilText('What will happen', 'dialog');
  await tab.check(`plan-${verb.toLowerCase()}`);
  await tab.press(verb);
  await tab.untilText(`done ${verb}`, '.jobs');
  await tab.untilText(outcome, '.jobs');
  await tab.page.click('.job button');
  await tab.until(`!document.querySelector('.job')`);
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
  await tab.untilText('on 1 of 3 nodes only');
  await tour(tab, 'failed', ['Overview'], ['light', 'phone']);
  await tab.visit('Objectives');
  await tab.untilText('SLO VIOLATION: min_replicas', '.alerts');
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

/** Joined emoji, a non-joiner in Persian, and CR LF. */
const note = `👩‍👩‍👧 می\u200cخواهم\r\n${markup}`;

/** Finds and reads an order, and retries a job, in the application that the page is in. */
async function browseShop(tab: BrowserPage, state: string, inLooks = allLooks): Promise<void> {
  await tab.untilText('byCustomer (customer, placed)');
  await inEachLook(tab, `${state}-collections`, inLooks);
  await tab.press('orders');
  await tab.untilText('2026-01-01T01:00:00.000Z', 'tbody');
  await inEachLook(tab, `${state}-table`, ['light']);
  await tab.press('Next');
  await tab.untilText('51', 'tbody button');
  await tab.search({ prefix: '250' });
  await tab.untilText('250', 'tbody button');
  await tab.search({ index: 'byCustomer', prefix: 'grace', gte: '["grace", "2026-01-11T00:00Z"]' });
  await tab.untilText('241', 'tbody button');
  await tab.press('250');
  await tab.untilText(note, '.record');
  await tab.reload();
  await tab.untilText(note, '.record');
  await tab.until(`document.forms[0]?.index.value === 'byCustomer'`);
  await tab.untilText('241', 'tbody button');
  await inEachLook(tab, `${state}-records`, inLooks);
  await tab.search({ index: '', prefix: 'tea', gte: '' });
  await tab.untilText('THEMIS_USAGE', '.notice');
  await tab.page.evaluate('history.back()');
  await tab.until(`document.forms[0].prefix.value === 'grace'`);

  await tab.press('Queues');
  await tab.untilText('mails', 'tbody');
  await inEachLook(tab, `${state}-queues`, inLooks);
  await tab.press('1 failed in mails');
  await tab.press(markup);
  await tab.untilText('Caused by: Error: the mailbox is full');
  await inEachLook(tab, `${state}-failed-job`, inLooks);
  await act(tab, `Retry ${markup}`, 'Retry');
  await tab.untilText('There is no failed job.');
  await tab.press('Waiting');
  await tab.untilText(markup, 'tbody');
}

async function onShop(): Promise<string[]> {
  await using store = await open(join(root, 'shop'), { shared: true });
  await using shop = await open(store.location, { shared: true, sublevel: 'shop' });
  const { mails } = await stockShop(shop, note, markup);
  await shop.sublevel('carts').put('ada', 'tea');
  const long = ['a', 'b', 'c'].map((end) => `user/${'0'.repeat(60)}${end}`);
  for (const key of long) await store.put(key, note);
  const { url } = await start(['console', '--dir', store.location]);
  const tab = await BrowserPage.open(browser, url, screenshots);
  await tab.visit('Collections');
  await tab.press('shop');
  await browseShop(tab, 'shop');
  assert.is((await mails.get(markup))?.status, 'waiting');

  await tab.visit('Keys');
  await tab.search({ prefix: 'user/' });
  await tab.reload();
  await tab.untilText('user/', 'tbody button');
  await tab.until(`document.forms[0].prefix.value === 'user/'`);
  const buttons = `[...document.querySelectorAll('tbody button')]`;
  await tab.until(`${buttons}.every((one) => one.scrollWidth <= one.clientWidth)`);
  const key = must(long[1], 'a key');
  await tab.press(key);
  await tab.untilText(note, 'pre');
  await inEachLook(tab, 'shop-keys');
  await store.put(key, 'changed');
  await tab.press(key);
  await tab.untilText('changed', 'pre');
  await store.del(key);
  await tab.press(key);
  await tab.untilText('This key has no value.');
  await tab.until(`!document.querySelector('pre')`);
  await tab.page.close();
  return tab.problems;
}

/** The text of an element from left to right on the screen, with R for right-to-left letters. */
async function onScreen(tab: BrowserPage, selector: string): Promise<string> {
  const letters = await tab.page.evaluate(`{
    const element = document.querySelector('${selector}');
    const texts = document.createTreeWalker(element, NodeFilter.SHOW_TEXT);
    const [range, letters] = [new Range(), []];
    for (let text; (text = texts.nextNode()); ) {
      for (let at = 0; at < text.length; at++) {
        range.setStart(text, at);
        range.setEnd(text, at + 1);
        letters.push([range.getBoundingClientRect(), text.data[at]]);
      }
    }
    letters.sort(([a], [b]) => (Math.abs(a.y - b.y) > 8 ? a.y - b.y : a.x - b.x));
    letters.map(([, one]) => one).join('');
  }`);
  return String(letters).replace(/[\u0590-\u06ff]+/g, 'R');
}

/** The limit is shorter than the minute after which lists are read again anyway. */
async function soon(step: Promise<void>): Promise<void> {
  const beganMs = performance.now();
  await step;
  assert.ok(performance.now() - beganMs < 40_000, 'the page waited for its next poll');
}

/** Data that changes while the page is open, right-to-left text, and searches that are refused. */
async function onChanges(): Promise<string[]> {
  await using store = await open(join(root, 'changes'), { shared: true });
  await store.collection('old', { key: ['id'] });
  await store.put('שלום/10/20', '["علي",10,20]');
  const { url } = await start(['console', '--dir', store.location]);
  const tab = await BrowserPage.open(browser, url, screenshots);
  await tab.visit('Collections');
  await tab.untilText('old', 'tbody');
  await tab.page.evaluate(`location.hash = 'collections?collection=people'`);
  await tab.untilText('There is no collection', '.notice');
  const people = await store.collection('people', {
    key: ['name', 'n'],
    indexes: { byHash: ['hash'], byBirth: ['born'] },
  });
  const more = Object.fromEntries(Array.from({ length: 11 }, (_, at) => [`f${at}`, at]));
  const [hash, born] = [Buffer.from('MYjqbA==', 'base64'), new Date(0)];
  const person = { name: 'שלום', n: 1, line: ['علي', 10, 20], hash, born, says: 'שלום!', ...more };
  await people.put(person);
  await people.put({ name: 'zoe', n: 2, hash: Buffer.of(1), born });
  await soon(tab.until(`!!document.querySelector('form')`));
  await tab.untilText('Fields without a column: 3.');
  await tab.untilText('as of', '.browser .as-of');

  for (const [search, refusal] of [
    [{ index: 'byBirth', startsWith: '1970' }, '"Starts with" needs strings'],
    [{ index: 'byBirth', prefix: '1970-01-01', startsWith: '1' }, '"Equal to" leaves no field'],
    [{ index: 'byBirth', gte: '1970-01-01 10:00' }, 'give a date such as'],
    [{ prefix: '["zoe", "1,5"]' }, 'give a number such as'],
    [{ prefix: '["zoe", 12345678901234567891]' }, 'a long integer as'],
    [{ prefix: 'zoe', gte: '1' }, '"From" must begin with the values of "Equal to": ["zoe", …]'],
  ] as const) {
    await tab.search({ index: '', prefix: '', startsWith: '', gte: '', ...search });
    await tab.untilText(refusal, '.notice');
    assert.not.match(await onScreen(tab, '.notice'), '--');
  }
  await tab.search({ index: '', prefix: 'שלום', gte: '' });
  await tab.press('שלום, 1');
  await tab.untilText('says', '.record');
  for (const [selector, text] of Object.entries({
    'tbody button': 'R, 1',
    '.cell': '["R",10,20]',
    'td:nth-child(5) .cell': '!R',
    '.aside code': '["R",1]',
  })) {
    assert.is(await onScreen(tab, selector), text);
  }
  assert.match(
    (await onScreen(tab, '.record > :nth-child(3) dd')).replace(/\s/g, ''),
    '["R",10,20]',
  );
  await inEachLook(tab, 'changes-record');
  await people.put({ ...person, says: 'refunded' });
  await soon(tab.untilText('refunded', '.record'));
  await tab.search({ index: 'byHash', prefix: '{"$bytes":"AQ=="}' });
  await tab.untilText('zoe, 2{"$bytes":"AQ=="}', 'tbody');

  await store.collection('added', { key: ['id'] });
  await tab.press('Store');
  await soon(tab.untilText('added', 'tbody'));
  await tab.visit('Keys');
  await tab.search({ prefix: 'ש' });
  await tab.press('שלום/10/20');
  await tab.untilText('as of', '.panel + .panel .as-of');
  assert.is(await onScreen(tab, 'tbody button'), 'R/10/20');
  assert.is(await onScreen(tab, 'pre'), '["R",10,20]');
  await tab.page.close();
  return tab.problems;
}

async function onConfined(): Promise<string[]> {
  const demo = await start(['demo', '--stay']);
  const certificates = join(root, 'confined');
  const issue = ['cert', 'issue', 'client', 'shop', '--sublevel', 'shop=read+write,blog=read'];
  const words = [...issue, '--certs', demo.certificates, '--out', certificates];
  const { exit, err } = await finished(startCli(words, { cwd: root }));
  assert.is(exit, 0, err);
  await using shop = await connect(demo.endpoints, { certificates, sublevel: 'shop' });
  await using blog = await connect(demo.endpoints, {
    certificates: demo.certificates,
    sublevel: 'blog',
  });
  await stockShop(shop, note, markup);
  await stockShop(blog, note, 'digest');
  await shop.put('greeting', 'hello');
  const removeCause = await parkSaga(shop, 'parcel-1');
  const { url } = await start([
    'console',
    '--endpoints',
    demo.endpoints.join(),
    '--certs',
    certificates,
  ]);
  const tab = await BrowserPage.open(browser, url, screenshots);
  const refused = async (button: string, refusal: string): Promise<void> => {
    await tab.press(button);
    await tab.untilText(refusal, 'dialog');
    await tab.page.keyboard.press('Escape');
  };
  await tour(tab, 'confined', ['Overview', 'Leases', 'Transactions', 'Keys'], ['light']);
  await tab.search({ prefix: '!shop!g' });
  await tab.untilText('!shop!greetinghello', 'tbody');
  await tab.search({ prefix: 'user/' });
  await tab.untilText('may read only keys that begin with');
  await tour(tab, 'confined', ['Sagas'], ['light']);
  removeCause();
  await act(tab, 'Resume parcel-1', 'Resume');
  await tab.page.evaluate(`location.hash = 'collections?application=shop'`);
  await browseShop(tab, 'confined', ['light']);
  await tab.visit('Queues');
  await tab.page.evaluate(`location.hash = 'queues?application=blog&queue=mails'`);
  await refused('Retry digest', 'the role write in blog');
  await tab.visit('Archive');
  await tab.search({ folder: join(root, 'copy') });
  await tab.untilText('not confined to sublevels', 'dialog');
  await tab.page.close();

  const admin = await BrowserPage.open(browser, demo.console, screenshots);
  await admin.untilText('shop', '[aria-label=Applications] tbody');
  await admin.page.evaluate(
    `document.querySelector('[aria-label=Applications]').scrollIntoView({ block: 'center' })`,
  );
  await inEachLook(admin, 'applications', ['light', 'phone']);
  await admin.visit('Nodes');
  for (const node of [1, 2]) await act(admin, `Drain node ${node}`, 'Drain');
  await act(admin, 'Drain node 3', 'Drain', 'Node 3 still leads');
  await admin.untilText('4 of 4 shards');
  await admin.page.close();
  return [...tab.problems, ...admin.problems];
}

/** The same range of a table is damaged in all replicas, and no log has it any more. */
async function onLostKeys(): Promise<string[]> {
  const folder = join(root, 'lost');
  const store = await open(folder, { replicas: 3, shards: 1, segmentBytes: 2 ** 20 });
  for (let batch = 0; batch < 40; batch++) {
    const keys = Array.from({ length: 500 }, (_, at) => `key-${batch * 500 + at}`);
    await store.batch(
      keys.map((key) => ({ type: 'put', key, value: randomBytes(100).toString('hex') })),
    );
  }
  await store.compactRange('a', 'z');
  await store.takeSnapshot();
  await store.close();
  for (const file of globSync(`${folder}/*/log/*.old`)) rmSync(file);
  for (const file of globSync(`${folder}/*/shards/group-1/state/*.ldb`)) {
    const bytes = readFileSync(file);
    if (bytes.length > 500_000) writeFileSync(file, bytes.fill(7, 0, 400_000));
  }
  const { url } = await start(['console', '--dir', folder]);
  const tab = await BrowserPage.open(browser, url, screenshots);
  await tab.untilText('no program can open it', '.health');
  await tab.visit('Keys');
  await tab.visit('Overview');
  await tab.until(`document.querySelectorAll('.node.bad').length === 3`);
  await tab.check('lost-overview');
  await tab.visit('Objectives');
  await tab.untilText('keys of 1 shard lost');
  await tab.untilText('damaged_shards', '.alerts');
  await inEachLook(tab, 'lost-objectives');
  await tab.page.close();
  return tab.problems;
}

const parts = { onShop, onChanges, onConfined, onLostKeys, onCluster, onStore };

async function stopChildren(): Promise<void> {
  const running = children.splice(0).filter((child) => child.kill('SIGINT'));
  await Promise.all(running.map((child) => once(child, 'exit')));
}

if (screenshots !== undefined) mkdirSync(screenshots, { recursive: true });
const browser = await startChromium();
try {
  const problems: string[] = [];
  for (const [name, run] of Object.entries(parts)) {
    if ((onlyPart ?? name) === name) problems.push(...(await run().finally(stopChildren)));
  }
  console.log(problems.length === 0 ? 'No problems.' : problems.join('\n'));
  process.exitCode = problems.length === 0 ? 0 : 1;
} finally {
  await browser.close();
  await stopChildren();
}
