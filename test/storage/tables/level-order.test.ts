/**
 * Folders in which LevelDB 1.20 has left a key's newer version below an older one, or has split its
 * versions over two tables: every read gives the newest version, through either binding.
 */
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { ClassicLevel } from 'classic-level';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, MiB, must } from '../../../src/runtime/base/index.ts';
import {
  keepAlivePause,
  keepProcessAlive,
  nodeFileSystem,
  nodeTimers,
} from '../../../src/runtime/io/index.ts';
import { type KeyValueStore, levelStores } from '../../../src/storage/state/index.ts';
import { answer } from '../../../src/storage/state/kv/query-memory.ts';
import { checkState, tableDeps, tablesIn } from '../../../src/storage/tables/index.ts';
import { FaultyFileSystem } from '../../doubles/index.ts';
import { testAddon, testKernel } from '../../fixtures/addon.ts';
import * as fc from '../../fixtures/properties.ts';
import { editOf, type Table, type Write, writeFolder } from './leveldb-folder-bytes.ts';
import { fragment } from './leveldb-log-bytes.ts';

const root = fs.mkdtempSync(path.join(os.tmpdir(), 'themis-order-'));
let folders = 0;
const nextPath = (): string => path.join(root, `state-${folders++}`);
const bindings = { addon: undefined, 'classic-level': 'portable' } as const;
const keys = [...'abcdefgh'];
const everything = [Uint8Array.of(0), Uint8Array.of(255)] as const;

/** Opens a folder as a store does: after its check. */
function open(folder: string, kernel: string | undefined): Promise<KeyValueStore> {
  assert.is.not(checkState(folder, tableDeps(nodeFileSystem(), kernel)).kind, 'damaged');
  const memory = { blockCacheBytes: MiB, memtableBytes: 65_536 };
  return levelStores(nodeFileSystem(), kernel, { memory, compression: false }).open(folder);
}

async function write(store: KeyValueStore, key: string, value: string | undefined): Promise<void> {
  const batch = store.batch();
  if (value === undefined) batch.delete(Buffer.from(key));
  else batch.put(Buffer.from(key), Buffer.from(value));
  await store.write(batch, { sync: false });
}

async function compare(store: KeyValueStore, model: ReadonlyMap<string, string | undefined>) {
  const wanted = keys.map((key) => model.get(key));
  const stored = keys.map((key) => Buffer.from(key));
  const texts = (values: (Buffer | undefined)[]) => values.map((value) => value?.toString());
  assert.equal(texts(await store.getMany(stored)), wanted);
  assert.equal(texts(stored.map((key) => store.getSync(key))), wanted);
  const peeked = stored.map((key) => {
    if (store.loopReader?.get(key) !== true) return store.getSync(key);
    return answer.count === 0 ? undefined : answer.value(0);
  });
  assert.equal(texts(peeked), wanted);
  const scan = store.iterate({});
  const scanned: Buffer[] = [];
  for (let page = await scan.nextv(100); page.length > 0; page = await scan.nextv(100)) {
    scanned.push(...page.map(([, value]) => value));
  }
  await scan.close();
  assert.equal(
    texts(scanned),
    wanted.filter((value) => value !== undefined),
  );
}

/** Writes in their order, each at any level. `isCut` ends a table after it. */
const layouts = fc.array(
  fc.record({
    key: fc.constantFrom(...keys),
    // Some values need several fragments of LevelDB's log.
    bytes: fc.constantFrom(-1, -1, 0, 0, 0, 0, 40_000),
    level: fc.integer({ min: 0, max: 4 }),
    isCut: fc.boolean(),
  }),
  { minLength: 10, maxLength: 40 },
);

type Layout = typeof layouts extends fc.Arbitrary<infer Value> ? Value : never;

function folderOf(layout: Layout) {
  const writes = layout.map(({ bytes, ...rest }, i) => {
    return { ...rest, sequence: i + 1, value: bytes < 0 ? undefined : `${i}`.padEnd(bytes, '.') };
  });
  const sorted = writes.toSorted(
    (a, b) => a.level - b.level || a.key.localeCompare(b.key) || b.sequence - a.sequence,
  );
  const tables: (Table & { writes: Write[] })[] = [];
  for (const [i, one] of sorted.entries()) {
    const before = sorted[i - 1];
    if (before === undefined || before.isCut || before.level !== one.level) {
      tables.push({ level: one.level, number: tables.length + 2, writes: [] });
    }
    tables.at(-1)?.writes.push(one);
  }
  const folder = nextPath();
  writeFolder(folder, tables);
  return { folder, model: new Map(writes.map(({ key, value }) => [key, value])) };
}

const key = fc.constantFrom(...keys);
const steps = fc.array(
  fc.oneof(
    fc.record({ kind: fc.constant('compact' as const), key }),
    fc.record({ kind: fc.constant('check' as const), steps: fc.integer({ min: 1, max: 12 }) }),
    fc.record({
      kind: fc.constant('write' as const),
      key,
      value: fc.constantFrom('new', undefined),
    }),
    fc.record({
      kind: fc.constant('reopen' as const),
      kernel: fc.constantFrom(...Object.values(bindings)),
    }),
  ),
  { maxLength: 6 },
);

for (const [name, kernel] of Object.entries(bindings)) {
  testKernel(kernel)(`${name}: reads give the newest version, wherever it lies`, async () => {
    const property = fc.property(layouts, steps, async (layout, later) => {
      const { folder, model } = folderOf(layout);
      let store = await open(folder, kernel);
      try {
        await compare(store, model);
        for (const step of later) {
          if (step.kind === 'compact') {
            await store.compact(Buffer.from(step.key), Buffer.from(step.key));
          } else if (step.kind === 'check') {
            for (let i = 0; i < step.steps; i++) await store.tables?.checkOrder(1);
          } else if (step.kind === 'write') {
            await write(store, step.key, step.value);
            model.set(step.key, step.value);
          } else {
            await store.close();
            store = await open(folder, step.kernel);
          }
          await compare(store, model);
        }
        await store.compact(...everything);
        await compare(store, model);
      } finally {
        await store.close();
        fs.rmSync(folder, { recursive: true });
      }
    });
    await fc.assert(property, { numRuns: 25, endOnFailure: true });
  });
}

/** A deletion of `b` at the end of one table, and its older value at the start of the next. */
function splitTables(level: number, sequence: number): [Table, Table] {
  const deletion = { key: 'b', sequence: sequence + 1, value: undefined };
  return [
    { level, number: 90, writes: [{ key: 'a', sequence: sequence - 1, value: 'a' }, deletion] },
    { level, number: 91, writes: [{ key: 'b', sequence, value: 'old' }] },
  ];
}

for (const [name, kernel] of Object.entries(bindings)) {
  testKernel(kernel)(
    `${name}: a key that is split over two tables outlasts the compaction of one`,
    async () => {
      const folder = nextPath();
      // With a table at level 2, LevelDB would widen the compaction to both.
      const below = { level: 3, number: 80, writes: [{ key: 'a', sequence: 1, value: 'old' }] };
      writeFolder(folder, [...splitTables(1, 3), below]);
      const store = await open(folder, kernel);
      await store.compact(Buffer.from('a'), Buffer.from('a'));
      await compare(store, new Map([['a', 'a']])).finally(() => store.close());
    },
  );
}

/** The keys that a whole pass fixes, and its steps. */
async function pass(store: KeyValueStore): Promise<{ fixed: string; steps: number }> {
  for (let [fixed, steps] = ['', 1]; ; steps++) {
    const step = await must(store.tables, 'the addon').checkOrder(1);
    fixed += step.fixed?.toString() ?? '';
    if (step.endsPass) return { fixed, steps };
  }
}

/** Each key has a value at level 3, and a newer one at level 2; but `c` and `f` an older one. */
function staleFolder(): string {
  const folder = nextPath();
  const table = (level: number): Table => {
    const writes = keys.map((one, i) => {
      const isNewer = (level === 2) !== 'cf'.includes(one);
      return { key: one, sequence: 1 + 2 * i + Number(isNewer), value: isNewer ? 'new' : 'old' };
    });
    return { level, number: level, writes };
  };
  // Tables of one key each, so that a compaction of one key moves no other.
  const tables = [table(2), table(3)].flatMap(({ level, writes }) => {
    return writes.map((one, i) => ({ level, number: 10 * level + i, writes: [one] }));
  });
  writeFolder(folder, tables);
  return folder;
}

testAddon('addon: a pass fixes the stale keys alone, and resumes after an open', async () => {
  const folder = staleFolder();
  let store = await open(folder, undefined);
  for (const _key of 'ab') assert.is((await store.tables?.checkOrder(1))?.fixed, null);
  // Waits for LevelDB's thread, which records the progress.
  await store.compact(Buffer.from('0'), Buffer.from('1'));
  await store.close();
  store = await open(folder, undefined);
  assert.equal(await pass(store), { fixed: 'cf', steps: 6 });
  assert.is((await pass(store)).fixed, '');
  await store.close();
  // This LevelDB trusts the order of levels.
  store = await levelStores(nodeFileSystem(), 'portable').open(folder);
  await compare(store, new Map(keys.map((one) => [one, 'new'])));
  await store.close();
});

testAddon(
  'addon: a pass vouches for a folder and its links, until another program opens',
  async () => {
    const [folder, linked] = [staleFolder(), nextPath()];
    /** Whether a get ends at the first level: the table below is removed meanwhile. */
    const isTrusted = async (where: string): Promise<boolean> => {
      const store = await levelStores(nodeFileSystem()).open(where);
      fs.renameSync(`${where}/000030.ldb`, `${where}/hidden`);
      const outcome = await store.get(Buffer.from('a')).then(String, codeOf);
      fs.renameSync(`${where}/hidden`, `${where}/000030.ldb`);
      await store.close();
      return outcome === 'new';
    };
    assert.is(await isTrusted(folder), false);
    const store = await open(folder, undefined);
    await pass(store);
    fs.mkdirSync(linked);
    await store.tables?.link(linked, Buffer.from('a'));
    fs.writeFileSync(`${linked}/CURRENT`, 'MANIFEST-000001\n');
    await store.close();
    assert.equal([await isTrusted(folder), await isTrusted(linked)], [true, true]);
    await (await levelStores(nodeFileSystem(), 'portable').open(folder)).close();
    assert.is(await isTrusted(folder), false);
  },
);

testAddon(
  'classic-level: the tables are searched once, and again after another program',
  async () => {
    const folder = nextPath();
    writeFolder(folder, splitTables(3, 2));
    const isSearched = async (): Promise<boolean> => {
      const files = new FaultyFileSystem(nodeFileSystem());
      checkState(folder, tableDeps(files, 'portable'));
      await (await levelStores(nodeFileSystem(), 'portable').open(folder)).close();
      const opens = files
        .calls()
        .filter((call) => call.operation === 'open' && /90\.ldb$/.test(call.path));
      // The first is that of the checksums.
      return opens.length > 1;
    };
    assert.equal(
      [await isSearched(), await isSearched(), await isSearched()],
      [true, false, false],
    );
    await (await levelStores(nodeFileSystem()).open(folder)).close();
    assert.equal([await isSearched(), await isSearched()], [true, false]);
  },
);

test('classic-level: a write in the log outranks a stale key of the tables', async () => {
  const folder = staleFolder();
  // As a release whose addon still wrote LevelDB's log leaves the folder.
  const earlier = new ClassicLevel(folder);
  await earlier.put('c', 'newest');
  await earlier.close();
  const store = await open(folder, 'portable');
  await compare(store, new Map(keys.map((one) => [one, one === 'c' ? 'newest' : 'new'])));
  await store.close();
});

test('classic-level: after a compaction has separated a key, no call succeeds', async () => {
  const folder = nextPath();
  const store = await open(folder, 'portable');
  const manifest = `${folder}/${fs.readFileSync(`${folder}/CURRENT`, 'latin1').trim()}`;
  const [first, second] = splitTables(1, 2);
  const scan = store.iterate({});
  const calls = [
    () => store.get(Buffer.from('b')),
    () => store.getMany([Buffer.from('b')]),
    async () => store.getSync(Buffer.from('b')),
    () => scan.nextv(1),
    () => store.countKeys({}, 1),
  ];
  const outcomes = () => Promise.all(calls.map((call) => call().then(() => 'read', codeOf)));
  fs.appendFileSync(manifest, fragment(1, editOf([], [first, second])));
  assert.equal(
    await outcomes(),
    calls.map(() => 'read'),
  );
  fs.appendFileSync(manifest, fragment(1, editOf([first], [])));
  assert.equal(
    await outcomes(),
    calls.map(() => 'THEMIS_STATE_CORRUPT'),
  );
  assert.is(await write(store, 'c', 'c').then(() => 'written', codeOf), 'THEMIS_STATE_CORRUPT');
  await store.close();
  fs.appendFileSync(manifest, fragment(1, editOf([second], [])));
  assert.is(checkState(folder, tableDeps(nodeFileSystem(), 'portable')).kind, 'damaged');
});

test('classic-level: long readers keep their view, and no old version in the tables', async () => {
  const folder = nextPath();
  const store = await open(folder, 'portable');
  for (const one of keys) await write(store, one, 'first');
  const [iterator, snapshot] = [store.iterate({}), store.snapshot()];
  // The timer of the snapshot is older, and so fires first.
  await keepAlivePause({ timers: nodeTimers(), keepAlive: keepProcessAlive }, 10);
  for (let round = 0; round < 40; round++) {
    for (const one of keys) await write(store, one, `${round}`.padEnd(10_000));
  }
  await store.compact(...everything);
  const { kernel } = tableDeps(nodeFileSystem(), 'portable');
  const tables = tablesIn(nodeFileSystem(), folder, kernel)?.live ?? [];
  assert.ok(tables.reduce((sum, { bytes }) => sum + bytes, 0) < 100_000);
  const [c, f] = [Buffer.from('c'), Buffer.from('f')];
  const scans = new Map([
    [iterator, 'abcdefgh'],
    [snapshot.iterate({ gt: c }), 'defgh'],
    [snapshot.iterate({ gte: c, lt: f }), 'cde'],
    [snapshot.iterate({ reverse: true }), 'hgfedcba'],
    [snapshot.iterate({ gte: c, lt: f, reverse: true }), 'edc'],
    [snapshot.iterate({ gt: c, lte: f, reverse: true }), 'fed'],
  ]);
  const reads = [...scans].map(async ([scan, wanted]) => {
    const seen: string[] = [];
    for (let page = await scan.nextv(1); page.length > 0; page = await scan.nextv(2)) {
      seen.push(...page.map((entry) => entry.join('=')));
    }
    await scan.close();
    assert.equal(
      seen,
      [...wanted].map((one) => `${one}=first`),
    );
  });
  await Promise.all(reads);
  await snapshot.close();
  await store.close();
});

test.after(() => fs.rmSync(root, { recursive: true }));
test.run();
