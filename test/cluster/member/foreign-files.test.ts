/** A new node replaces no file that it has not written. */
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, startNode } from '../../../src/index.ts';
import { codeOf, messageOf } from '../../../src/runtime/base/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';

test('a folder with a file events.log of others is refused', async () => {
  const directory = temporaryFolder();
  const path = join(directory, 'events.log');
  writeFileSync(path, 'mine');
  const started = startNode({ directory, listen: '127.0.0.1:0', certificates: null });
  assert.is(await started.then((node) => node.stop(), codeOf), 'THEMIS_FOLDER_INVALID');
  assert.is(readFileSync(path, 'utf8'), 'mine');
});

test('a file or folder of others with a name of Themis is refused; nothing is added', async () => {
  for (const entry of ['node/', 'identity/', 'node', 'identity', 'lock', 'state']) {
    const directory = temporaryFolder();
    const name = entry.replace('/', '');
    if (name === entry) writeFileSync(join(directory, name), 'mine');
    else mkdirSync(join(directory, name));
    const started = startNode({ directory, listen: '127.0.0.1:0', certificates: null });
    assert.match(await started.then(String, messageOf), `holds ${name}, but no Themis database`);
    assert.match(await open(directory).then(String, messageOf), `holds ${name}, but no Themis`);
    assert.equal(readdirSync(directory), [name]);
  }
});

test('a folder in which a node failed to start takes replicas', async () => {
  const directory = temporaryFolder();
  const taken = createServer().listen(0, '127.0.0.1');
  await once(taken, 'listening');
  const listen = `127.0.0.1:${(taken.address() as AddressInfo).port}`;
  const failure = await startNode({ directory, listen, certificates: null }).catch(messageOf);
  taken.close();
  assert.match(String(failure), 'it is taken');
  for (const options of [{ replicas: 3, segmentBytes: 1 << 20 }, {}] as const) {
    const db = await open(directory, options);
    if ('replicas' in options) await db.put('key', 'value');
    assert.is(await db.get('key'), 'value');
    await db.close();
  }
});

test('the folder of a node that lacks its file node is no plain store', async () => {
  const directory = temporaryFolder();
  const engine = { segmentBytes: 1 << 20 };
  const node = await startNode({ directory, listen: '127.0.0.1:0', certificates: null, engine });
  await node.whenReady();
  await node.stop();
  rmSync(join(directory, 'node'));
  for (const options of [{}, { readOnly: true }, { recovery: 'accept-loss' }] as const) {
    assert.match(await open(directory, options).then(String, messageOf), 'has lost its file node');
  }
});

test.run();
