/** Real stores are written, copied, renamed, put back, backed up and restored at random. */
// long: it opens stores some hundred times
import assert from 'node:assert/strict';
import { cpSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { test } from 'uvu';
import { open, restore, storeOf, type Themis } from '../../../src/api/database/index.ts';
import { codeOf, KiB, MiB, messageOf, must } from '../../../src/runtime/base/index.ts';
import { limits, type ThemisOptions } from '../../../src/runtime/config/index.ts';
import { seededRandom } from '../../../src/runtime/io/index.ts';
import { Runs, runsKey } from '../../../src/storage/state/index.ts';
import { withLostRuns } from '../../fixtures/lost-runs.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';

interface Write {
  readonly value: string;
  readonly version: number;
  readonly position: string;
}

interface ModelStore {
  folder: string;
  /** Copies share it, and a restore gives a new one. */
  id: symbol;
  /** All writes in its past, oldest first. */
  writes: readonly Write[];
  /** How many of them came by a restore, which keeps neither versions nor positions. */
  restored: number;
}

const compacted = 'THEMIS_REVISION_COMPACTED';

function isInPast({ writes }: ModelStore, of: ModelStore): boolean {
  return writes.every((write, at) => of.writes[at] === write);
}

class CopiesModel {
  readonly #root = temporaryFolder();
  readonly #backup = `${this.#root}/backup`;
  readonly #options: ThemisOptions;
  readonly stores = [0, 1].map((at): ModelStore => {
    return { folder: `${this.#root}/${at}`, id: Symbol(), writes: [], restored: 0 };
  });
  readonly #all: Write[] = [];
  /** The store that wrote the backup, as it was then. */
  #writer: ModelStore = { folder: '', id: Symbol(), writes: [], restored: 0 };
  #renames = 0;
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
    Object.assign(to, { ...from, folder: to.folder });
  }

  rename(store: ModelStore, folder = `${this.#root}/renamed-${this.#renames++}`): void {
    renameSync(store.folder, folder);
    store.folder = folder;
  }

  swap(one: ModelStore, other: ModelStore): void {
    const [own, its] = [one.folder, other.folder];
    this.rename(one);
    this.rename(other, own);
    this.rename(one, its);
  }

  /** Writes first, so that each state of a backup is that of one write. */
  async backUp(store: ModelStore): Promise<void> {
    await this.write(store);
    const backUp = (db: Themis) => db.backup(this.#backup).then(() => 'replaced', codeOf);
    const outcome = await this.#use(store, backUp, { readOnly: true });
    const expected = this.#outcomeFor(store);
    assert.equal(outcome, expected === 'replaced' ? expected : 'THEMIS_FOLDER_INVALID', expected);
    this.outcomes.add(expected);
    if (expected === 'replaced') this.#writer = { ...store };
  }

  /** As in containers, which all have one path, so that only their runs tell them apart. */
  async backUpMounted(store: ModelStore): Promise<void> {
    const { folder } = store;
    this.rename(store, `${this.#root}/mounted`);
    await this.backUp(store);
    this.rename(store, folder);
  }

  #outcomeFor(store: ModelStore): string {
    const writer = this.#writer;
    if (!isInPast(writer, store)) return 'backup is ahead';
    const original = this.stores.find(({ folder, id }) => {
      const isRenamed = store.id !== id && store.folder !== writer.folder;
      return id === writer.id && (folder === writer.folder || isRenamed);
    });
    if (original === undefined || original === store) return 'replaced';
    if (original.id === store.id) return 'copy beside its original';
    return isInPast(original, store) ? 'restored beside its original' : 'original is ahead';
  }

  /** From the backup, or from another store. */
  async restore(store: ModelStore, from?: ModelStore): Promise<void> {
    rmSync(store.folder, { recursive: true });
    const { shared: _, ...options } = this.#options;
    await restore(from?.folder ?? this.#backup, store.folder, { store: options });
    const { writes } = from ?? this.#writer;
    Object.assign(store, { id: Symbol(), writes, restored: writes.length });
    assert.equal(await this.#use(store, (db) => db.get('key')), writes.at(-1)?.value);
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
    await model.backUpMounted(first);
    // The copy must have passed the log index of the backup.
    await model.write(second);
    await model.backUpMounted(second);
    await model.backUp(first);
    await model.restore(second);
    await model.write(first);
    await model.backUp(second);
    const random = seededRandom(seed).stream('copies');
    for (let step = 0; step < steps; step++) {
      const [one, other] = random.below(2) === 0 ? [first, second] : [second, first];
      const kinds = [
        () => model.write(one),
        () => model.backUp(one),
        () => model.backUpMounted(one),
        () => model.copy(one, other),
        () => model.rename(one),
        () => model.swap(one, other),
        () => model.restore(one),
        () => model.restore(one, other),
      ];
      await kinds[random.below(kinds.length)]?.();
      if (random.below(2) === 0) await model.backUp(random.below(2) === 0 ? one : other);
    }
    for (const outcome of [compacted, 'backup is ahead', 'original is ahead']) {
      assert.ok(model.outcomes.has(outcome), outcome);
    }
  });
}

for (const [name, , options] of forms) {
  test(`a restored copy of ${name} replaces a backup only as its successor`, async () => {
    const root = temporaryFolder();
    const at = (folder: string) => `${root}/${folder}`;
    const backUp = async (folder: string, to: string) => {
      await using db = await open(at(folder), { readOnly: true });
      return await db.backup(at(to)).then(() => 'replaced', messageOf);
    };
    const original = await open(at('db'), { segmentBytes: 4 * MiB, ...options });
    await original.put('order', '1');
    await original.backup(at('backup'));
    await restore(at('backup'), at('staging'));
    assert.match(await backUp('staging', 'backup'), /is still running/);
    await original.put('order', '2');
    await original.close();
    assert.match(await backUp('staging', 'backup'), /has writes that/);
    renameSync(at('db'), at('renamed'));
    const renamed = await open(at('renamed'), options);
    assert.match(await backUp('staging', 'backup'), /now in .*renamed, is still running/);
    await renamed.close();
    assert.match(await backUp('staging', 'backup'), /now in .*renamed, has writes that/);
    renameSync(at('renamed'), at('db'));

    cpSync(at('backup'), at('of-converted'), { recursive: true });
    const [same, other] = 'replicas' in options ? [{ replicas: 3 }, {}] : [{}, { replicas: 3 }];
    await restore(at('db'), at('twin'), { store: same });
    assert.match(await backUp('twin', 'backup'), /was restored from the store in/);
    await restore(at('db'), at('converted'), { store: other });
    assert.equal(await backUp('converted', 'of-converted'), 'replaced');

    const files = readdirSync(at('db'), { recursive: true, encoding: 'utf8' });
    for (const file of files.filter((path) => /\blog[\\/]/.test(path))) rmSync(at(`db/${file}`));
    assert.equal(await backUp('staging', 'backup'), 'replaced');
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
