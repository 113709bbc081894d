// real-time: the addon's threads audit LevelDB's real files
/** Stores in which LevelDB 1.20 has left newer versions below older ones, through the public API. */
import * as fs from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../../../src/index.ts';
import { Deferred } from '../../../../src/runtime/base/index.ts';
import { bodyOf } from '../../../../src/runtime/codec/index.ts';
import { keepProcessAlive, nodeFileSystem, withFile } from '../../../../src/runtime/io/index.ts';
import { portableKernel } from '../../../../src/runtime/kernel/index.ts';
import { levelStores } from '../../../../src/storage/state/index.ts';
import { tableName, tablesIn } from '../../../../src/storage/tables/index.ts';
import { blockEntries, dataBlocks } from '../../../../src/storage/tables/leveldb-table.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { fragment } from '../../../storage/tables/leveldb-log-bytes.ts';

type OpenOptions = NonNullable<Parameters<typeof open<string, string>>[1]>;

const files = nodeFileSystem();

function statesOf(folder: string): string[] {
  const paths = fs.readdirSync(folder, { recursive: true, encoding: 'utf8' });
  const currents = paths.filter((path) => path.endsWith('state/CURRENT'));
  return currents.map((path) => join(folder, dirname(path)));
}

/** The first and the last internal key of a table. */
function boundsOf(path: string, bytes: number): Buffer[] {
  const entries = withFile(files, path, { access: 'read' }, (file) => {
    const blocks =
      dataBlocks(file, portableKernel, { number: Number.parseInt(basename(path), 10), bytes }) ??
      [];
    return blocks.flatMap((block) => blockEntries(file, portableKernel, block) ?? []);
  });
  return [...entries.slice(0, 1), ...entries.slice(-1)].map(({ key, sequence, isDeletion }) => {
    const trailer = Buffer.alloc(8);
    trailer.writeBigUInt64LE(BigInt(sequence * 256 + Number(!isDeletion)));
    return Buffer.concat([key, trailer]);
  });
}

/** Moves the newest table to the last level, in a MANIFEST that another LevelDB has begun. */
async function sinkNewestTable(state: string): Promise<void> {
  // The open turns the log into a table.
  await (await levelStores(files, 'portable').open(state)).close();
  fs.rmSync(join(state, 'ORDER'));
  const tables = tablesIn(files, state, portableKernel)?.live ?? [];
  const [table] = tables.toSorted((a, b) => b.number - a.number);
  if (table === undefined) return;
  const { level, number, bytes } = table;
  const edit = bodyOf((body) => {
    for (const field of [6, level, number, 7, 6, number, bytes]) body.varint(field);
    for (const key of boundsOf(join(state, tableName(table)), bytes)) body.blob(key);
  });
  const manifest = fs.readFileSync(join(state, 'CURRENT'), 'latin1').trim();
  fs.appendFileSync(join(state, manifest), fragment(1, edit));
}

async function touchedStore(options: OpenOptions): Promise<string> {
  const folder = join(temporaryFolder(), 'db');
  let db = await open(folder, options);
  await db.batch(['changed', 'deleted'].map((key) => ({ type: 'put', key, value: 'old' })));
  await db.close();
  db = await open(folder, options);
  await db.batch().put('changed', 'new').del('deleted').write();
  await db.close();
  for (const state of statesOf(folder)) await sinkNewestTable(state);
  return folder;
}

const forms: Record<string, OpenOptions> = { plain: {}, replicas: { replicas: 3, shards: 1 } };

for (const [name, form] of Object.entries(forms)) {
  test(`${name}: reads are right at once, and the audit fixes and reports the keys`, async () => {
    const folder = await touchedStore(form);
    const fixed = new Deferred<unknown>();
    const db = await open(folder, {
      ...form,
      onEvent: ({ event, details }) => {
        if (event === 'stale key fixed') fixed.resolve(details?.['key']);
      },
    });
    assert.equal(await db.getMany(['changed', 'deleted']), ['new', undefined]);
    const key = await fixed.promise.finally(keepProcessAlive());
    // A follower may apply both batches in one life. Only its internal keys are stale then.
    if (form.replicas === undefined) assert.is(key, 'changed');
    assert.match((await db.health()).findings.join(), 'had an outdated version');
    await db.close();
    const again = await open(folder, form);
    assert.equal(await again.getMany(['changed', 'deleted']), ['new', undefined]);
    await again.close();
  });
}

const readers: Record<string, OpenOptions> = {
  'without the addon': { kernel: 'portable' },
  'read-only': { readOnly: true },
  'read-only and without the addon': { readOnly: true, kernel: 'portable' },
};

for (const [name, options] of Object.entries(readers)) {
  test(`${name}: reads are right at once`, async () => {
    const db = await open(await touchedStore({}), options);
    assert.equal(await db.getMany(['changed', 'deleted']), ['new', undefined]);
    await db.close();
  });
}

test.run();
