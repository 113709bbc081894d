/** Each relative path means what it did at the call, although the process goes elsewhere at once. */
// real-time: it changes the working directory under real files and sockets
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, type NodeOptions, open, restore, startNode, Themis } from '../../../src/index.ts';
import { codeOf } from '../../../src/runtime/base/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { runCli } from '../../tools/cli/spawn-cli.ts';

const before = process.cwd();
// The sign ends a parameter of etcd.
const root = join(temporaryFolder(), 'a&b');
const engine = { computeThreads: 1, segmentBytes: 32 * 2 ** 20 };
const drives = (name: string) => [1, 2, 3, 4, 5, 6].map((number) => `${name}${number}`);
const closed = async (db: Promise<{ close(): Promise<void> }>) => (await db).close();
let address = '';
let etcdSource = '';

/** Answers the login and every other request alike. */
const etcd = createServer((_, response) => {
  const kvs = [{ key: btoa(`/themis/${address}`) }];
  response.end(JSON.stringify({ token: 'token', header: { revision: '1' }, kvs }));
});

function started(directory: string, options: Partial<NodeOptions>) {
  const listen = '127.0.0.1:0';
  return startNode({ directory, listen, certificates: null, shards: 1, engine, ...options });
}

async function stopped(directory: string, options: Partial<NodeOptions>): Promise<void> {
  await (await started(directory, options)).stop();
}

const trusted = () => ({ certificates: join(root, 'certs') });
const calls: Readonly<Record<string, () => Promise<unknown>>> = {
  'connect: certificates': () => closed(connect(address, { certificates: 'certs' })),
  'connect: a file of nodes': () => closed(connect('file:nodes', trusted())),
  'connect: the password of etcd': () => closed(connect(etcdSource, trusted())),
  'startNode: directory, certificates': () => stopped('n1', { certificates: 'certs' }),
  'startNode: the files of etcd': () => {
    const files = 'ca=certs/ca.crt&cert=certs/client.crt&key=certs/client.key';
    return stopped('n2', { announce: `${etcdSource.replace('etcd', 'etcds')}&${files}` });
  },
  'startNode: fenceAgent, fenceOptions': () =>
    stopped('n3', { fenceAgent: './agent', fenceOptions: 'fence' }),
  'startNode: archive, archiveKeyFile': () =>
    stopped('n4', { engine: { ...engine, archive: 'n4-archive', archiveKeyFile: 'key' } }),
  'open: archive, archiveKeyFile': () =>
    closed(open('s1', { ...engine, archive: 's1-archive', archiveKeyFile: 'key' })),
  'open: devices, spares': () =>
    closed(open('s2', { ...engine, devices: drives('s2-'), spares: ['s2-spare'] })),
  'backup of a store that opens': () => {
    const db = new Themis('s3', engine);
    return db.backup('s3-backup').finally(() => db.close());
  },
  'restore: both folders, devices': () =>
    restore('source', 's4', { store: { ...engine, devices: drives('s4-') } }),
};

test('no call reads or writes where the process works later', async () => {
  mkdirSync(root);
  assert.is((await runCli(['cert', 'init'], { cwd: root })).exit, 0);
  await closed(open(join(root, 'source'), engine));
  await once(etcd.listen(0, '127.0.0.1'), 'listening');
  const { port } = etcd.address() as AddressInfo;
  etcdSource = `etcd:127.0.0.1:${port}/themis?user=themis&passwordFile=key`;
  const node = await started(join(root, 'node'), trusted());
  const failures: string[] = [];
  try {
    await node.whenReady();
    address = node.address;
    const texts = { nodes: address, key: 'k'.repeat(32), agent: '#!/bin/sh\n', fence: 'n={node}' };
    for (const [name, text] of Object.entries(texts)) {
      writeFileSync(join(root, name), text, { mode: 0o700 });
    }
    for (const [name, call] of Object.entries(calls)) {
      const elsewhere = temporaryFolder();
      process.chdir(root);
      const done = call();
      process.chdir(elsewhere);
      await done.catch((error) => failures.push(`${name}: ${codeOf(error)} ${error.message}`));
      failures.push(...readdirSync(elsewhere).map((stray) => `${name}: wrote ${stray}`));
    }
  } finally {
    process.chdir(before);
    await node.stop();
    etcd.close().closeAllConnections();
  }
  assert.equal(failures, []);
  for (const name of ['n1', 's1-archive', 's3-backup', 's4']) {
    assert.ok(existsSync(join(root, name)), name);
  }
});

test.run();
