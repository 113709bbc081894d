/** A loss is announced as it will be, is no larger than it must be, and is never forgotten. */
// own process: it sets the sizes of all tables

import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, type ThemisOptions } from '../../src/index.js';
import { KiB, messageOf } from '../../src/runtime/base/index.js';
import { validateOptions } from '../../src/runtime/config/index.js';
import { loadLevelCalls } from '../../src/runtime/kernel/index.js';
import type { Backend } from '../../src/store/core/backend/backend.js';
import { createNodeBackend } from '../../src/store/core/backend/backend-node.js';
import { openStoreOn } from '../../src/store/core/open-store.js';
import { useTinyTables } from '../fixtures/tiny-tables.js';
import { type Fault, inject, keys, options, type SoundStore, soundStore } from './fault-pairs.js';
import { copyOf } from './large-state.js';

useTinyTables({ writeBufferBytes: 512 * KiB, fileBytes: 256 * KiB });
const sound = loadLevelCalls(undefined) === null ? null : await soundStore();
const accepting = { ...options, recovery: 'accept-loss' } as const;

function testFaults(
  title: string,
  faults: readonly Fault[],
  run: (folder: string, sound: SoundStore) => Promise<void>,
): void {
  test(`${title}: ${faults.join(', ')}`, async () => {
    if (sound === null) return console.log(`skip: ${title}: needs the addon`);
    const folder = copyOf(sound.folder);
    for (const fault of faults) {
      const [target, harm] = fault.split(' ') as [keyof SoundStore['files'], string];
      inject(folder, sound.files[target], harm);
    }
    await run(folder, sound);
  });
}

async function visit(folder: string, given: ThemisOptions) {
  const db = await open(folder, given);
  try {
    const { damages } = (await db.info()).recovery;
    return { damages: damages.join(' '), values: await db.getMany(keys) };
  } finally {
    await db.close();
  }
}

const lossy: Fault[][] = [
  ['lower damaged', 'upper damaged'],
  ['manifest missing', 'log damaged'],
];
for (const faults of lossy) {
  testFaults('the loss of an interrupted open is reported by the next', faults, async (folder) => {
    const given = validateOptions(folder, accepting);
    const startState: Backend['startState'] = () => Promise.reject(new RangeError('interrupted'));
    const { kernel, coder, computeThreads, deviceThreads, compression } = given;
    const threads = { computeThreads, deviceThreads };
    const node = createNodeBackend({
      kernel,
      coder,
      ...threads,
      compression,
      cacheBytes: 64 * KiB,
    });
    const backend = { ...node, startState };
    assert.match(await openStoreOn(backend, given).then(String, messageOf), 'interrupted');
    const reported = /interrupted open has accepted a loss: (The keys from|Writes after record)/;
    assert.match((await visit(folder, { ...options, readOnly: true })).damages, reported);
    assert.match((await visit(folder, options)).damages, reported);
    assert.not.match((await visit(folder, options)).damages, reported);
  });
}

const refusalOf = (folder: string) => visit(folder, options).then(() => 'opened', messageOf);

testFaults('a sound snapshot is preferred to a salvage', ['own missing'], async (folder, sound) => {
  const later = readdirSync(join(folder, 'state')).filter((name) => {
    return name.endsWith('.ldb') && statSync(join(folder, 'state', name)).nlink === 1;
  });
  for (const name of later) inject(folder, `state/${name}`, 'missing');
  inject(folder, sound.files.log, 'damaged');
  assert.match(await refusalOf(folder), 'ALL writes after record');
  const { values } = await visit(folder, accepting);
  const [, inSnapshot = [], newest = []] = sound.rounds;
  const lost = keys.filter((_, at) => values[at] !== inSnapshot[at] && values[at] !== newest[at]);
  assert.is(lost.length, 0);
});

testFaults(
  'a total loss is called so',
  ['manifest missing', 'description damaged'],
  async (folder) => {
    assert.match(await refusalOf(folder), 'discards ALL keys');
    const { values, damages } = await visit(folder, accepting);
    assert.match(damages, 'ALL keys were discarded');
    assert.ok(values.every((value) => value === undefined));
  },
);

testFaults('a cut of the log is announced', ['manifest missing', 'log damaged'], async (folder) => {
  assert.match(await refusalOf(folder), 'ALL later writes');
});

test.run();
