/** A loss is announced as it will be, is no larger than it must be, and is never forgotten. */
// own process: it sets the sizes of all tables

import { readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, type ThemisOptions } from '../../src/index.ts';
import { codeOf, KiB, messageOf } from '../../src/runtime/base/index.ts';
import { validateOptions } from '../../src/runtime/config/index.ts';
import { loadLevelCalls } from '../../src/runtime/kernel/index.ts';
import type { Backend } from '../../src/store/core/backend/backend.ts';
import { createNodeBackend } from '../../src/store/core/backend/backend-node.ts';
import { openStoreOn } from '../../src/store/core/plain/open-store.ts';
import { useTinyTables } from '../fixtures/tiny-tables.ts';
import { type Fault, inject, keys, options, type SoundStore, soundStore } from './fault-pairs.ts';
import { copyOf, keyAt, valueAt } from './large-state.ts';

useTinyTables({ writeBufferBytes: 512 * KiB, fileBytes: 256 * KiB });
const sound = loadLevelCalls(undefined) === null ? null : await soundStore();
const accepting = { ...options, recovery: 'accept-loss' } as const;

function testFaults(
  title: string,
  faults: readonly Fault[],
  run: (folder: string, sound: SoundStore) => Promise<void>,
): void {
  test([title, ...faults].join(', '), async () => {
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

/** The refusal of an open, or what health() says once every key was read. */
async function refusalOf(folder: string): Promise<string> {
  const db = await open(folder, options).catch(messageOf);
  if (typeof db === 'string') return db;
  await Promise.allSettled(keys.map((key) => db.get(key)));
  const { findings } = await db.health();
  await db.close();
  return findings.join(' ');
}

const segmentsOf = (folder: string) =>
  readdirSync(join(folder, 'log'))
    .filter((name) => name.endsWith('.wal'))
    .sort();

const logHarms: Record<string, (folder: string, sound: SoundStore) => void> = {
  'a damaged log': (folder, { files }) => inject(folder, files.log, 'damaged'),
  'a log that only the snapshot needs': (folder) =>
    inject(folder, `log/${segmentsOf(folder).at(-3)}`, 'missing'),
};
for (const [harm, harmLog] of Object.entries(logHarms)) {
  testFaults(`a sound snapshot is preferred, with ${harm}`, [], async (folder, sound) => {
    // The next open moves the records of LevelDB's own log into a table.
    await visit(folder, options);
    const later = readdirSync(join(folder, 'state')).filter((name) => {
      return name.endsWith('.ldb') && statSync(join(folder, 'state', name)).nlink === 1;
    });
    for (const name of later) inject(folder, `state/${name}`, 'missing');
    harmLog(folder, sound);
    assert.match(await refusalOf(folder), /discards ALL writes after record \d+\./);
    const { values } = await visit(folder, accepting);
    const [, inSnapshot = [], newest = []] = sound.rounds;
    const isKept = (at: number) => values[at] === inSnapshot[at] || values[at] === newest[at];
    assert.is(keys.filter((_, at) => !isKept(at)).length, 0);
  });
}

testFaults(
  'a refusal of the log announces damaged keys that no open has read',
  ['lower damaged', 'parity missing'],
  async (folder) => {
    inject(folder, `log/${segmentsOf(folder).at(-1)}`, 'missing');
    const refusal = await refusalOf(folder);
    const [, ranges, end] =
      /discards the (keys .*), and ALL writes after (.*)\.$/.exec(refusal) ?? [];
    assert.ok(ranges, refusal);
    const { damages } = await visit(folder, accepting);
    assert.match(damages, `The ${ranges} were damaged`);
    assert.match(damages, `Writes after ${end} may be lost`);
  },
);

testFaults(
  'a running store announces no cost, and the next open announces the right one',
  ['lower damaged', 'parity missing'],
  async (folder) => {
    assert.not.match(await refusalOf(folder), 'discards');
    const [, ranges] = /discards the (keys .*?)\. /.exec(await refusalOf(folder)) ?? [];
    assert.match((await visit(folder, accepting)).damages, `The ${ranges} were damaged`);
  },
);

testFaults(
  'after a compaction has met the damage, scans beside it have every acknowledged write',
  ['lower damaged', 'parity missing'],
  async (folder) => {
    const db = await open(folder, options);
    const acknowledged: string[] = [];
    const roundsMax = 10_000;
    for (let round = 0; round < roundsMax; round++) {
      const key = `~${String(round).padStart(9, '0')}`;
      // New keys all over the store, so that no level can grow without passing the damaged table.
      const scattered = `${keyAt((round * 271) % keys.length)}+${round}`;
      const written = db.batch([
        { type: 'put', key: scattered, value: valueAt(round, 32 * KiB) },
        { type: 'put', key, value: '' },
      ]);
      if ((await written.catch(() => 'refused')) === 'refused') break;
      acknowledged.push(key);
    }
    assert.ok(acknowledged.length < roundsMax, 'a compaction has ended the writes');
    const { appliedIndex, committedIndex } = await db.info();
    assert.ok(appliedIndex < committedIndex, 'some writes wait in the log');
    const found = await db.keys({ gte: '~' }).all();
    // The outcome of the last write is unknown: it may commit at any time.
    assert.equal(found.slice(0, acknowledged.length), acknowledged);
    assert.is(await db.count({ gte: '~', lte: acknowledged.at(-1) }), acknowledged.length);
    assert.is(await db.keys().all().then(String, codeOf), 'THEMIS_RANGE_DAMAGED');
    await db.close();
  },
);

const superblockHarms = {
  missing: rmSync,
  zeroed: (path: string) => writeFileSync(path, Buffer.alloc(statSync(path).size)),
};
for (const [harm, harmFile] of Object.entries(superblockHarms)) {
  testFaults(`a ${harm} superblock leaves the end of the log open`, [], async (folder, sound) => {
    harmFile(join(folder, 'superblock'));
    assert.match(await refusalOf(folder), /last writes may be lost.*discards any writes after/);
    const { values, damages } = await visit(folder, accepting);
    assert.match(damages, /Writes after record \d+ may be lost/);
    const newest = sound.rounds.at(-1) ?? [];
    assert.ok(values.every((value, at) => value === newest[at]));
    assert.is((await visit(folder, options)).damages, '');
  });
}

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
  assert.match(await refusalOf(folder), 'ALL writes after record');
});

test.run();
