/** Real stores are written, copied, put back, backed up and restored at random. */
// long: it opens stores some hundred times
import assert from 'node:assert/strict';
import { cpSync, renameSync, rmSync } from 'node:fs';
import { test } from 'uvu';
import { open, restore, storeOf, type Themis } from '../../../src/api/database/index.js';
import { codeOf, KiB, MiB, must } from '../../../src/runtime/base/index.js';
import { limits, type ThemisOptions } from '../../../src/runtime/config/index.js';
import { seededRandom } from '../../../src/runtime/io/index.js';
import { Runs, runsKey } from '../../../src/storage/state/index.js';
import { withLostRuns } from '../../fixtures/lost-runs.js';
import { temporaryFolder } from '../../fixtures/temporary-folder.js';

interface Write {
  readonly value: string;
  readonly version: number;
  readonly position: string;
}

interface ModelStore {
  readonly folder: string;
  /** All writes in its past, oldest first. */
  writes: readonly Write[];
  /** How many of them came by a restore, which keeps neither versions nor positions. */
  restored: number;
}

const compacted = 'THEMIS_REVISION_COMPACTED';

class CopiesModel {
  readonly #root = temporaryFolder();
  readonly #backup = `${this.#root}/backup`;
  readonly #options: ThemisOptions;
  readonly stores = [0, 1].map((at): ModelStore => {
    return { folder: `${this.#root}/${at}`, writes: [], restored: 0 };
  });
  readonly #all: Write[] = [];
  #backedUp: readonly Write[] = [];
  readonly outcomes = new Set<string>();

  constructor(options: ThemisOptions) {
    this.#options = { segmentBytes: 4 * MiB, ...options };
  }

  /** Also checks the version and the position of the newest write of any store. */
  write(store: ModelStore): Promise<void> {
    return this.#use(store, async (db) => {
      const own = store.writes.slice(store.restored);
      if (own.length > 0) assert.equal((await db.getEntry('key'))?.version, own.at(-1)?.version);
      const [value, earlier] = [`${this.#all.length}`, this.#all.at(-1)];
      const watch = db.watch({ prefix: 'key' });
      const version = await db.putVersioned('key', value);
      const commit = must((await watch.next()).value, 'the commit');
      await watch.close();
      assert.equal(commit.version, version);
      assert.ok(this.#all.every((write) => write.version !== version));
      const write = { value, version, position: commit.position };
      this.#all.push(write);
      store.writes = [...store.writes, write];
      if (earlier === undefined) return;
      for (const { position: since } of [earlier, ...own.slice(0, 1)]) {
        const resumed = db.watch({ prefix: 'key', since });
        const outcome = await resumed.next().then(() => 'resumed', codeOf);
        await resumed.close();
        const isPast = own.some(({ position }) => position === since);
        if (isPast) assert.equal(outcome, 'resumed');
        else assert.match(`${outcome}`, /_COMPACTED|_FOREIGN/);
        this.outcomes.add(`${outcome}`);
      }
    });
  }

  copy(from: ModelStore, to: ModelStore): void {
    rmSync(to.folder, { recursive: true, force: true });
    cpSync(from.folder, to.folder, { recursive: true });
    Object.assign(to, { writes: from.writes, restored: from.restored });
  }

  /** Writes first, so that each state of a backup is that of one write. */
  async backUp(store: ModelStore): Promise<void> {
    await this.write(store);
    const backUp = (db: Themis) => db.backup(this.#backup).then(() => 'replaced', codeOf);
    // All stores back up from one path, as in containers, so that only their runs tell them apart.
    const folder = `${this.#root}/mounted`;
    renameSync(store.folder, folder);
    const outcome = await this.#use({ ...store, folder }, backUp, { readOnly: true });
    renameSync(folder, store.folder);
    const isPast = this.#backedUp.every((write, at) => store.writes[at] === write);
    assert.equal(outcome, isPast ? 'replaced' : 'THEMIS_FOLDER_INVALID');
    this.outcomes.add(`${outcome}`);
    if (isPast) this.#backedUp = store.writes;
  }

  async restore(store: ModelStore): Promise<void> {
    rmSync(store.folder, { recursive: true });
    const { shared: _, ...options } = this.#options;
    await restore(this.#backup, store.folder, { store: options });
    Object.assign(store, { writes: this.#backedUp, restored: this.#backedUp.length });
    assert.equal(await this.#use(store, (db) => db.get('key')), this.#backedUp.at(-1)?.value);
  }

  async #use<T>({ folder }: ModelStore, work: (db: Themis) => Promise<T>, more?: ThemisOptions) {
    const db = await open(folder, { ...this.#options, ...more });
    return work(db).finally(() => db.close());
  }
}

const forms: [name: string, steps: number, options: ThemisOptions][] = [
  ['a plain store', 24, {}],
  ['a shared folder', 4, { shared: true }],
  ['a store with replicas', 4, { replicas: 3, shards: 2 }],
];

for (const [seed, [name, steps, options]] of forms.entries()) {
  test(`no copy of ${name} replaces a backup, or shares a version or a position`, async () => {
    const model = new CopiesModel(options);
    const [first, second] = model.stores as [ModelStore, ModelStore];
    await model.write(first);
    model.copy(first, second);
    await model.backUp(first);
    // The copy must have passed the log index of the backup.
    await model.write(second);
    await model.backUp(second);
    const random = seededRandom(seed).stream('copies');
    for (let step = 0; step < steps; step++) {
      const [one, other] = random.below(2) === 0 ? [first, second] : [second, first];
      const kind = random.below(6);
      if (kind < 2) await model.write(one);
      else if (kind < 4) await model.backUp(one);
      else if (kind < 5) model.copy(one, other);
      else await model.restore(one);
    }
    assert.ok(model.outcomes.has(compacted) && model.outcomes.has('THEMIS_FOLDER_INVALID'));
  });
}

for (const [name, , options] of forms) {
  test(`a copy of ${name} replaces a backup only once its original is gone`, async () => {
    const root = temporaryFolder();
    const backUp = async (folder: string) => {
      const db = await open(`${root}/${folder}`, options);
      await db.put('key', folder);
      return db.backup(`${root}/backup`).finally(() => db.close());
    };
    await backUp('db');
    cpSync(`${root}/db`, `${root}/copy`, { recursive: true });
    await assert.rejects(backUp('copy'), /is a copy of that store/);
    renameSync(`${root}/db`, `${root}/former`);
    await backUp('copy');
  });
}

test('the most runs fit the smallest segment, and an open without writes logs none', async () => {
  const folder = temporaryFolder();
  const options = { segmentBytes: 64 * KiB };
  let runs = new Runs();
  const random = seededRandom(1).stream('runs');
  for (let count = 0; count < limits.runsMax; count++) runs = runs.withRun(1, random, 0);
  const use = async (work: (db: Themis) => Promise<unknown>) => {
    const db = await open(folder, options);
    await work(db);
    const { committedIndex } = await db.info();
    await db.close();
    return committedIndex;
  };
  assert.equal(await use((db) => storeOf(db).put(runsKey, runs.record)), 1);
  assert.equal(await use((db) => db.get('key')), 1);
  assert.equal(await use((db) => db.put('key', 'value')), 3);
});

test('a store that cannot read its runs reuses no version, and replaces no backup', async () => {
  const root = temporaryFolder();
  await (await open(`${root}/db`)).close();
  cpSync(`${root}/db`, `${root}/copy`, { recursive: true });
  const db = await open(`${root}/db`);
  const version = await db.putVersioned('key', 'value');
  await db.backup(`${root}/backup`).finally(() => db.close());
  rmSync(`${root}/db`, { recursive: true });
  const copy = await withLostRuns(() => open(`${root}/copy`));
  for (let count = 0; count < 3; count++) assert.ok((await copy.putVersioned('a', '')) > version);
  await assert.rejects(copy.backup(`${root}/backup`), { code: 'THEMIS_FOLDER_INVALID' });
  await copy.close();
});

test.run();
