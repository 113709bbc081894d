/** A replaced node gets the real tables of its leader, with their parity and their MANIFEST. */

import { randomBytes } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../../../src/index.ts';
import { MiB, must, type ThemisError } from '../../../../src/runtime/base/index.ts';
import { nodeFileSystem } from '../../../../src/runtime/io/index.ts';
import { expiringStateFormat, writeStateMeta } from '../../../../src/storage/state/index.ts';
import { levelStores } from '../../../../src/storage/state/kv/key-value-store-leveldb.ts';
import { encodeCurrent } from '../../../../src/storage/state/records/state-record.ts';
import { tableDeps } from '../../../../src/storage/tables/index.ts';
import { tableCopyTasks as tasks } from '../../../../src/store/core/state-files/table-copy.ts';
import { testAddon } from '../../../fixtures/addon.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';

const options = { replicas: 3, shards: 1, snapshotLogBytes: MiB, valueEncoding: 'buffer' } as const;

testAddon(
  'a node without its folder installs the files of its leader, and has every key',
  async () => {
    const root = temporaryFolder();
    const values = Array.from({ length: 60 }, () => randomBytes(50_000));
    const first = await open<string, Buffer>(root, options);
    // The log is longer than the state, so a copy is cheaper.
    for (let round = 0; round < 2; round++) {
      await Promise.all(values.map((value, at) => first.put(`key ${at}`, value)));
    }
    await first.takeSnapshot();
    await first.close();
    rmSync(join(root, 'node-3'), { recursive: true });

    const db = await open<string, Buffer>(root, options);
    while ((await db.health()).mayFail < 1) await setTimeout(50);
    const events = await db.events();
    await db.close();
    const copies = events.filter(({ event }) => event.startsWith('copy '));
    assert.equal(new Set(copies.map(({ event }) => event)), new Set(['copy started']));
    const snapshots = join(root, 'node-3/shards/group-1/snapshots');
    const linked = readdirSync(snapshots).find((name) => name.endsWith('.linked'));
    const description = readFileSync(join(snapshots, must(linked, 'it has links'), 'description'));
    assert.ok(description.includes('copyId'), 'they are those that arrived');

    // Only the copy is left.
    for (const node of [1, 2]) rmSync(join(root, `node-${node}`), { recursive: true });
    const last = await open<string, Buffer>(root, { ...options, recovery: 'unsafe-recover' });
    const found = await last.getMany(values.map((_, at) => `key ${at}`));
    await last.close();
    assert.ok(found.every((value, at) => value?.equals(must(values[at], 'a value'))));
  },
);

testAddon(
  'each end refuses a wrong record in sound blocks, unless the list allows it',
  async () => {
    const fileSystem = nodeFileSystem();
    const deps = { ...tableDeps(fileSystem, undefined), stores: levelStores(fileSystem) };
    const identity = { clusterId: new Uint8Array(16), nodeId: new Uint8Array(16) };
    const source = { directory: temporaryFolder(), identity, to: 2, copyId: 1 };
    const target = { directory: temporaryFolder(), identity };
    for (const { directory } of [source, target]) mkdirSync(join(directory, 'snapshots'));
    const store = await deps.stores.open(join(source.directory, 'state'));
    const batch = store.batch();
    const key = Buffer.from('tea');
    batch.put(key, encodeCurrent(deps.kernel, Buffer.from('another key'), 1, key, 0));
    await store.write(batch, { sync: false });
    const applied = { appliedIndex: 1, appliedBallot: 1 };
    await writeStateMeta(store, deps.kernel, {
      format: expiringStateFormat,
      ...identity,
      ...applied,
    });
    await store.close();
    const list = must(await tasks['link-outgoing'](source, deps), 'the addon links');
    tasks['open-incoming']({ ...target, list, mayBeAdopted: false }, deps);
    const copy = (checker: 'source' | 'target' | 'none'): void => {
      for (const file of list.files) {
        const read = { ...source, file, offset: 0, checksRecords: checker === 'source' };
        const part = { ...target, file, offset: 0, checksRecords: checker === 'target' };
        tasks['write-incoming']({ ...part, bytes: tasks['read-outgoing'](read, deps) }, deps);
        tasks['keep-incoming'](part, deps);
      }
    };
    assert.throws(() => copy('target'), /a record in/);
    assert.is(tasks['missing-incoming'](target, deps).length, 1);
    copy('none');
    assert.equal(tasks['missing-incoming'](target, deps), []);
    assert.throws(
      () => copy('source'),
      ({ hints }: ThemisError) => hints.isWrongRecord === true,
    );
  },
);

test.run();
