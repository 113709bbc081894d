/** The state's files move to another folder while a LevelDB that failed is still read. */
import { existsSync, mkdirSync, readdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { nodeFileSystem } from '../../../../src/runtime/io/index.ts';
import { loadKernel } from '../../../../src/runtime/kernel/index.ts';
import { openLevelStore } from '../../../../src/storage/state/index.ts';
import { adoptMovedState, copyState } from '../../../../src/store/core/folder/state-copy.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';

const around = { fileSystem: nodeFileSystem(), kernel: loadKernel().kernel };

async function inFolder(use: (directory: string) => Promise<void>): Promise<void> {
  const directory = temporaryFolder();
  await use(directory);
}

test('a copy opens beside the state that it was made of, and is the state of the next open', () =>
  inFolder(async (directory) => {
    const [from, to] = [join(directory, 'state'), join(directory, 'state.1')];
    const [inTable, inMemory] = [Buffer.from('in a table'), Buffer.from('in memory')];
    const store = await openLevelStore(from);
    for (const key of [inTable, inMemory]) {
      const batch = store.batch();
      batch.put(key, key);
      await store.write(batch, { sync: false });
      if (key === inTable) await store.compact(Buffer.alloc(0), Buffer.from([0xff]));
    }
    writeFileSync(join(from, '000999.ldb'), 'begun');
    assert.is(await copyState({ directory, from, isSpaceShort: true }, around), true);
    renameSync(join(directory, 'state.copying'), to);
    assert.not.ok(existsSync(join(from, '000999.ldb')), 'no version names it');
    const copy = await openLevelStore(to);
    assert.equal(await copy.get(inTable), inTable);
    assert.equal(await store.getMany([inTable, inMemory]), [inTable, inMemory]);
    await store.close();
    await copy.close();
    mkdirSync(join(directory, 'state.copying'));
    adoptMovedState(around.fileSystem, directory);
    assert.equal(readdirSync(directory), ['state']);
    const adopted = await openLevelStore(from);
    assert.equal(await adopted.get(inTable), inTable);
    await adopted.close();
  }));

test.run();
