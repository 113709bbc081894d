/** A state that takes no writes any more for its damage is built anew while the store is used. */
import { closeSync, openSync, readdirSync, readSync, renameSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, type Themis } from '../../src/index.ts';
import { codeOf, MiB, messageOf, must, ThemisError } from '../../src/runtime/base/index.ts';
import { SystemError, seededRandom } from '../../src/runtime/io/index.ts';
import { testAddon } from '../fixtures/addon.ts';
import { tablesOf, wreckTable } from '../fixtures/table-damage.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import {
  bytesOf,
  finished,
  location,
  newMachine,
  openOn,
  statePath,
  contentsOf as storedIn,
} from './memory-machine.ts';
import { StoreWorkload } from './store-workload.ts';

const options = { segmentBytes: MiB } as const;
const [first, last] = ['', '~'];
const keys = 400;
/** Writes until the state must have been built: some seconds of them. */
const writesMax = 50_000;

/** Writes through the store, and keeps what was acknowledged. */
class Writer {
  readonly acknowledged = new Map<string, string>();
  readonly #db: Themis;
  #serial = 0;

  constructor(db: Themis) {
    this.#db = db;
  }

  async write(key: string): Promise<void> {
    const value = `${this.#serial++} `.repeat(20);
    await this.#db.put(key, value);
    this.acknowledged.set(key, value);
  }

  async writeAll(): Promise<void> {
    for (let key = 0; key < keys; key += 4) {
      await Promise.all([0, 1, 2, 3].map((more) => this.write(`key-${key + more}`)));
    }
  }
}

/** Paths of the files with this ending, in the order of their names. */
function filesIn(folder: string, ending: string): string[] {
  const names = readdirSync(folder).filter((name) => name.endsWith(ending));
  return names.sort().map((name) => join(folder, name));
}

function flipBit(path: string | undefined, offset: number): void {
  const file = openSync(must(path, 'a file to damage'), 'r+');
  const byte = Buffer.alloc(1);
  readSync(file, byte, 0, 1, offset);
  byte[0] = (byte[0] as number) ^ 1;
  writeSync(file, byte, 0, 1, offset);
  closeSync(file);
}

/** A store whose tables have unread damage beyond their parity, and writes to merge with it. */
async function damagedStore(folder: string) {
  const db = await open(folder, options);
  const writer = new Writer(db);
  await writer.writeAll();
  await db.compactRange(first, last);
  for (const table of tablesOf(join(folder, 'state'))) wreckTable(table, 0.01);
  return { db, writer };
}

async function contentsOf(db: Themis): Promise<Map<string, string>> {
  return new Map(await db.iterator().all());
}

test('damage that a compaction meets is healed while the store is written', async () => {
  const folder = temporaryFolder();
  const { db, writer } = await damagedStore(folder);
  const snapshot = db.snapshot();
  const before = new Map(writer.acknowledged);
  const iterator = db.iterator();
  await writer.writeAll();
  await db.compactRange(first, last);
  for (let writes = 0; (await db.info()).stateRebuilds === 0; writes++) {
    assert.ok(writes < writesMax, JSON.stringify(await db.health()));
    await writer.write(`key-${writes % keys}`);
  }
  assert.equal(await contentsOf(db), writer.acknowledged);
  for (const [key, value] of before) assert.is(await db.get(key, { snapshot }), value, key);
  const scanned = await iterator.all().catch(codeOf);
  if (scanned !== 'THEMIS_SNAPSHOT_EXPIRED') assert.equal(new Map(scanned as never), before);
  await iterator.close();
  await snapshot.close();
  assert.match(await db.metrics(), /^themis_state_rebuilds_total 1$/m);
  const { verdict, findings } = await db.health();
  assert.is(verdict, 'degraded');
  assert.match(findings.join(), /The state was rebuilt: LevelDB found damage/);
  await writer.writeAll();
  await db.compactRange(first, last);
  await db.close();
  const again = await open(folder, options);
  assert.is((await again.info()).recovery.rebuilt, null, 'the new state is that of the next open');
  assert.equal(await contentsOf(again), writer.acknowledged);
  await again.close();
  assert.not.ok(
    readdirSync(folder).some((name) => name.startsWith('state.')),
    'nothing is left',
  );
});

test('writes are refused when the log is damaged, too', async () => {
  const folder = temporaryFolder();
  const { db, writer } = await damagedStore(folder);
  // In the header of the first batch.
  flipBit(filesIn(join(folder, 'log'), '.wal')[0], 8_200);
  await writer.writeAll();
  await db.compactRange(first, last);
  let refusal: unknown = null;
  for (let writes = 0; refusal === null; writes++) {
    assert.ok(writes < writesMax, JSON.stringify(await db.health()));
    refusal = await writer.write(`key-${writes % keys}`).then(
      () => null,
      (error) => error,
    );
  }
  // A write that was in the log at the failure has an unknown outcome; the next one is refused.
  if (codeOf(refusal) === 'THEMIS_OUTCOME_UNKNOWN') {
    refusal = await writer.write('key-0').catch((error) => error);
  }
  assert.match(codeOf(refusal) ?? '', /^THEMIS_(LOG|SNAPSHOT)_CORRUPT$/);
  assert.match(messageOf(refusal), /LevelDB found damage.* It could not be rebuilt/);
  assert.is((await db.health()).verdict, 'failed');
  assert.is(await db.get('key-399'), writer.acknowledged.get('key-399'), 'reads go on');
  await db.close();
});

test('writes outlast a disk that fails the state and its rebuild for a while', async () => {
  const machine = newMachine();
  const { files, stores } = machine;
  const openFile = files.open.bind(files);
  let failedReads: number | null = null;
  files.open = (path, options) => {
    if (failedReads === null || !path.endsWith('.wal') || options.access !== 'read')
      return openFile(path, options);
    failedReads++;
    throw new SystemError('EIO', 'open', path);
  };
  const { store, clock } = await openOn(machine);
  const done = <T>(work: Promise<T>) => finished(work, () => clock.advance(100));
  const put = (key: string) => done(store.put(bytesOf(key), bytesOf('1')));
  await put('before');
  await done(storedIn(store));
  failedReads = 0;
  stores.failWrites(
    statePath,
    new ThemisError('THEMIS_IO', 'IO error: Input/output error', undefined, { errno: 'EIO' }),
  );
  for (let puts = 0; failedReads < 3; puts++) {
    assert.ok(puts < 100, 'the rebuild is tried again');
    await put('during');
    clock.advance(100);
  }
  failedReads = null;
  await put('after');
  await done(store.takeSnapshot());
  assert.equal([...(await done(storedIn(store))).keys()], ['after', 'before', 'during']);
  await done(store.close());
});

test('whatever is written, read and snapshotted while states break, nothing is lost', async () => {
  const all = { rebuilds: 0, kept: 0, lost: 0 };
  for (let seed = 1; seed <= 40; seed++) {
    const machine = newMachine();
    const random = seededRandom(seed).stream('damage');
    let rebuilds = 0;
    const between: ConstructorParameters<typeof StoreWorkload>[2]['between'] = async (store) => {
      if (store === null) return;
      rebuilds = Math.max(rebuilds, store.status().stateRebuilds);
      if (!random.chance(0.1)) return;
      const broken = new ThemisError('THEMIS_STATE_CORRUPT', 'A table is damaged.');
      for (let number = 0; number < 20; number++) {
        const path = number === 0 ? statePath : `${statePath}.${number}`;
        if (machine.stores.exists(path)) machine.stores.failWrites(path, broken);
      }
    };
    const workload = new StoreWorkload(machine, machine.files, { seed, operations: 80, between });
    await workload.run();
    assert.equal(workload.errors, [], `seed ${seed} in ${location}`);
    all.rebuilds += rebuilds;
    all.kept += workload.oldVersions.kept;
    all.lost += workload.oldVersions.lost;
  }
  assert.ok(all.rebuilds > 40 && all.kept > 20 && all.lost > 0, JSON.stringify(all));
});

testAddon('compactRange rejects if its flush fails, and no write is lost', async () => {
  const folder = temporaryFolder();
  let db = await open(folder, options);
  const writer = new Writer(db);
  await writer.writeAll();
  // A size waits until the state has all writes, so that only the flush meets the fault.
  await db.approximateSize('', '~');
  renameSync(join(folder, 'state'), join(folder, 'away'));
  assert.is(await db.compactRange(first, last).then(() => 'resolved', codeOf), 'THEMIS_IO');
  renameSync(join(folder, 'away'), join(folder, 'state'));
  await db.close();
  db = await open(folder, options);
  assert.equal(await contentsOf(db), writer.acknowledged);
  await db.close();
});

test.run();
