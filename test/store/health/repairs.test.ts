/** Each repair of a file leaves an event and a count, in every form, and a sound start none. */
// long: each case writes a store, and starts it again
// real-time: it damages the real files of stores and nodes
import { createHash } from 'node:crypto';
import { readdirSync, rmSync, statSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, open, startNode, type Themis } from '../../../src/index.ts';
import { KiB, MiB, must, type ThemisEvent } from '../../../src/runtime/base/index.ts';
import type { ThemisOptions } from '../../../src/runtime/config/index.ts';
import { eventually } from '../../deploy/eventually.ts';
import { changeFile, rotTable, tablesOf, wreckTable } from '../../fixtures/table-damage.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';

const engine = { computeThreads: 1, segmentBytes: 8 * MiB };

function noise(seed: number, bytes: number): string {
  return createHash('shake128', { outputLength: bytes / 2 })
    .update(`${seed}`)
    .digest('hex');
}

interface Running {
  readonly db: Pick<Themis, 'put' | 'get' | 'compactRange' | 'takeSnapshot' | 'events'>;
  metrics(): Promise<string>;
  close(): Promise<void>;
}

async function embedded(folder: string, options: ThemisOptions = {}) {
  const db = await open(folder, { ...engine, ...options });
  return { db, metrics: () => db.metrics(), close: () => db.close() };
}

async function node(directory: string): Promise<Running> {
  const options = { listen: '127.0.0.1:0', certificates: null, shards: 1, engine };
  const running = await startNode({ directory, ...options });
  await running.whenReady();
  const db = await connect(running.address, { insecure: true });
  return {
    db,
    metrics: () => running.metrics(),
    close: () => db.close().then(() => running.stop()),
  };
}

const forms = {
  plain: { start: embedded, own: '', shard: '' },
  replicas: {
    start: (folder: string) => embedded(folder, { replicas: 3 }),
    own: 'node-2',
    shard: 'node-2/shards/group-1',
  },
  node: { start: node, own: '', shard: 'shards/group-1' },
};

/** The kinds of the repairs so far, sorted. Asserts that events and counts agree. */
async function repairsOf({ db, metrics }: Running): Promise<string[]> {
  const series = (await metrics()).matchAll(/^themis_file_repairs_total\{kind="(\w+)"\} (\d+)/gm);
  const counted = [...series].flatMap(([, kind = '', count]) => Array(Number(count)).fill(kind));
  assert.equal(kindsIn(await db.events()), counted.sort());
  return counted;
}

function kindsIn(events: readonly ThemisEvent[]): unknown[] {
  return events
    .flatMap(({ event, details }) => (event === 'file repaired' ? details['kind'] : []))
    .sort();
}

function flip(path: string, offset = 30): void {
  changeFile(path, (bytes) => bytes.writeUInt8(bytes.readUInt8(offset) ^ 1, offset));
}

function lastIn(folder: string, ending: string): string {
  const names = readdirSync(folder).filter((name) => name.endsWith(ending));
  return join(folder, must(names.sort().at(-1), `${folder} has a ${ending}`));
}

function flipInLog(folder: string): void {
  changeFile(lastIn(`${folder}/log`, '.wal'), (bytes) => {
    bytes.write('x', bytes.indexOf('after the snapshot'));
  });
}

type Folders = Record<'root' | 'own' | 'shard', string>;
type Row = [name: string, kinds: string[], damage: (at: Folders) => void, only?: string[]];

const rows: Row[] = [
  ['nothing', [], () => undefined],
  ['the identity', ['identity'], ({ own }) => flip(`${own}/identity`)],
  ['the superblock', ['superblock'], ({ own }) => flip(`${own}/superblock`)],
  ['a header of the log', ['log'], ({ own }) => flip(lastIn(`${own}/log`, '.wal'))],
  ['a record of the log', ['log'], ({ own }) => flipInLog(own), ['plain', 'replicas']],
  ['a table', ['table'], ({ shard }) => rotTable(lastIn(`${shard}/state`, '.ldb'))],
  [
    'a table and its parity',
    ['state'],
    ({ shard }) => wreckTable(lastIn(`${shard}/state`, '.ldb')),
  ],
  ['the whole state', ['state'], ({ shard }) => rmSync(`${shard}/state`, { recursive: true })],
  [
    'a snapshot',
    ['snapshot'],
    ({ shard }) => truncateSync(lastIn(`${shard}/snapshots`, '.snapshot'), KiB),
  ],
  ['a copy of the table of devices', ['device'], ({ own }) => flip(`${own}/devices`)],
  ['the table of devices', ['device'], ({ own }) => rmSync(`${own}/devices`)],
  ['the identity of a device', ['device'], ({ own }) => flip(`${own}/device-0/device`)],
  [
    'the index of a volume',
    ['device'],
    ({ own }) => flip(lastIn(`${own}/device-0/volumes`, '.index')),
  ],
  ['the file cluster', ['identity'], ({ root }) => flip(`${root}/cluster`), ['replicas']],
  ['a whole folder', ['rejoin'], ({ own }) => rmSync(own, { recursive: true }), ['replicas']],
];

async function written(start: (folder: string) => Promise<Running>): Promise<string> {
  const folder = temporaryFolder();
  const running = await start(folder);
  const { db } = running;
  await db.put('small', noise(1, 20 * KiB));
  // Each node of three gets a fragment of one of them.
  for (const seed of [2, 3, 4]) await db.put(`large ${seed}`, noise(seed, MiB + KiB));
  await db.takeSnapshot();
  for (const value of ['after the snapshot', 'later', 'last']) await db.put('more', value);
  await db.compactRange('a', 'z');
  assert.equal(await repairsOf(running).finally(running.close), []);
  return folder;
}

for (const [form, { start, own, shard }] of Object.entries(forms)) {
  for (const [name, kinds, damage, only = [form]] of rows) {
    if (!only.includes(form)) continue;
    test(`${form}: a start after damage to ${name}`, async () => {
      const root = await written(start);
      damage({ root, own: join(root, own), shard: join(root, shard) });
      const running = await start(root);
      try {
        assert.is(await running.db.get('small'), noise(1, 20 * KiB));
        assert.equal(await repairsOf(running), kinds);
      } finally {
        await running.close();
        rmSync(root, { recursive: true });
      }
    });
  }
}

for (const options of [{}, { replicas: 3 }]) {
  test(`a read-only open claims no repair: ${JSON.stringify(options)}`, async () => {
    const folder = temporaryFolder();
    await (await embedded(folder, options)).close();
    const own = join(folder, 'replicas' in options ? 'node-2' : '');
    for (const name of ['identity', 'superblock']) flip(join(own, name));
    const running = await embedded(folder, { ...options, readOnly: true });
    assert.equal(await repairsOf(running).finally(running.close), []);
  });
}

const finders: [string, typeof rotTable, (db: Themis) => Promise<unknown>, string][] = [
  ['a read repairs a table', rotTable, (db) => db.values().all(), 'table'],
  ['a snapshot repairs a table', rotTable, (db) => db.takeSnapshot(), 'table'],
  ['a read has the state rebuilt', wreckTable, (db) => db.values().all(), 'state'],
];

for (const [name, damage, find, kind] of finders) {
  test(`while a store is open, ${name}`, async () => {
    const folder = temporaryFolder();
    const running = await embedded(folder);
    const { db } = running;
    try {
      for (let key = 0; key < 100; key++) await db.put(`key ${key}`, noise(key, 40 * KiB));
      await db.compactRange('a', 'z');
      const [largest] = tablesOf(`${folder}/state`).sort(
        (a, b) => statSync(b).size - statSync(a).size,
      );
      damage(must(largest, 'a table'));
      await find(db);
      // The event needs no call of health() or metrics().
      await eventually(async () => assert.equal(kindsIn(await db.events()), [kind]));
      assert.equal(await repairsOf(running), [kind]);
    } finally {
      await running.close();
    }
  });
}

test.run();
