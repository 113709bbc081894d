/** The state's files move to another folder while a LevelDB that failed is still read. */
import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { nodeFileSystem } from '../../../../src/runtime/io/index.js';
import { loadKernel } from '../../../../src/runtime/kernel/index.js';
import { openLevelStore } from '../../../../src/storage/state/index.js';
import { adoptMovedState, copyState } from '../../../../src/store/core/state/state-copy.js';
import { temporaryFolder } from '../../../fixtures/temporary-folder.js';

const around = { fileSystem: nodeFileSystem(), kernel: loadKernel().kernel };

async function inFolder(use: (directory: string) => Promise<void>): Promise<void> {
  const directory = temporaryFolder();
  await use(directory);
}

test('a copy opens beside the state that it was made of, and is the state of the next open', () =>
  inFolder(async (directory) => {
    const [from, to] = [join(directory, 'state'), join(directory, 'state.1')];
    const [inTable, inLog] = [Buffer.from('in a table'), Buffer.from('in a log')];
    const store = await openLevelStore(from);
    for (const key of [inTable, inLog]) {
      const batch = store.batch();
      batch.put(key, key);
      await store.write(batch, { sync: false });
      if (key === inTable) await store.compact(Buffer.alloc(0), Buffer.from([0xff]));
    }
    writeFileSync(join(from, '000999.ldb'), 'begun');
    assert.is(await copyState({ directory, from, to, isSpaceShort: true }, around), true);
    assert.not.ok(existsSync(join(from, '000999.ldb')), 'no version names it');
    const copy = await openLevelStore(to);
    for (const key of [inTable, inLog]) {
      assert.equal(await copy.get(key), key);
      assert.equal(await store.get(key), key);
    }
    await store.close();
    await copy.close();
    mkdirSync(join(directory, 'state.copying'));
    adoptMovedState(around.fileSystem, directory);
    assert.equal(readdirSync(directory), ['state']);
    const adopted = await openLevelStore(from);
    assert.equal(await adopted.get(inLog), inLog);
    await adopted.close();
  }));

test.run();
