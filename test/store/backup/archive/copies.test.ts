/** Of several copies of a store, each continuation is archived in a branch of its own. */
// long: each case archives a store and its copies
import { cpSync, readdirSync, renameSync, rmSync, statSync } from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, restore, restoreFrom } from '../../../../src/api/database/index.ts';
import { backupPorts, openAnyStore } from '../../../../src/api/database/open-any-store.ts';
import { KiB, MiB, messageOf, ThemisError } from '../../../../src/runtime/base/index.ts';
import { validateOptions } from '../../../../src/runtime/config/index.ts';
import { probeKeysStart } from '../../../../src/storage/state/index.ts';
import {
  backUp,
  openArchive,
  restorePointAt,
  sourceOfStore,
} from '../../../../src/store/backup/index.ts';
import { skipLostVersions } from '../../../../src/store/contract/index.ts';
import { runCli } from '../../../tools/cli/spawn-cli.ts';
import {
  bytes,
  codeFrom,
  inFolder,
  optionsFor,
  Stepped,
  small,
  stateAt,
  statesOf,
} from './archived.ts';

const stateOf = ({ archiver }: Stepped) => archiver.status().state;

/** A copy that cannot know it, like one that has the path of its original in a container. */
function copyUnseen(from: string, to: string): void {
  cpSync(from, to, { recursive: true });
  rmSync(`${to}/archive.json`);
}

/** The store `db`, which runs, and its folder `copy` from before. */
async function withCopy(at: (name: string) => string, options = {}): Promise<Stepped> {
  const archive = at('archive');
  await (await Stepped.open(at('db'), { archive, isEmbedded: true }, options)).close();
  copyUnseen(at('db'), at('copy'));
  return Stepped.open(at('db'), { archive }, options);
}

for (const options of [{}, { replicas: 3, shards: 1 }]) {
  test(`a stale copy counts from its first write on, ${JSON.stringify(options)}`, () =>
    inFolder(async (at) => {
      const archive = at('archive');
      const original = await withCopy(at, options);
      await original.store.put(bytes('n'), bytes('1'));
      const before = await original.step();
      const copy = await Stepped.open(at('copy'), { archive }, options, before + 1_000);
      assert.equal([stateOf(copy), copy.eventNames[0]], ['shipping', 'archive branched']);
      assert.equal(await stateAt(archive, null), { n: '1' });
      // It passes the version that the archive has, with other writes.
      for (const value of '12345') await copy.store.put(bytes('a'), bytes(value));
      await copy.close();
      for (const value of '23456789') await original.store.put(bytes('n'), bytes(value));
      await original.step();
      await original.close();
      assert.not(original.eventNames.includes('archive branched'));
      assert.equal(await statesOf(archive), [{ n: '9' }, { a: '5' }]);
      assert.is(await codeFrom(stateAt(archive, null)), 'THEMIS_ARCHIVE_AMBIGUOUS');
      assert.equal(await stateAt(archive, before), { n: '1' });
      const again = await Stepped.open(at('copy'), { archive }, options, before + 2_000);
      await again.close();
      assert.not(again.eventNames.includes('archive branched'), 'it continues its branch');
    }));
}

async function writeAll({ store }: Stepped, entries: Record<string, string>): Promise<void> {
  for (const [key, value] of Object.entries(entries)) await store.put(bytes(key), bytes(value));
}

for (const options of [{}, { replicas: 3, shards: 1 }]) {
  test(`copies that end with the same write are told apart, ${JSON.stringify(options)}`, () =>
    inFolder(async (at) => {
      const archive = at('archive');
      await (await Stepped.open(at('db'), { archive }, options)).close();
      rmSync(at('db/archive.json'));
      cpSync(at('db'), at('copy'), { recursive: true });
      for (const name of ['copy', 'db']) {
        const db = await open(at(name), optionsFor(options));
        await db.put('order', name.slice(0, 2));
        await db.put('job', 'done');
        await db.close();
      }
      await (await Stepped.open(at('copy'), { archive }, options)).close();
      const original = await Stepped.open(at('db'), { archive }, options);
      await writeAll(original, { later: '1' });
      await original.step(10_000);
      await original.close();
      assert.equal(await statesOf(archive), [
        { job: 'done', order: 'co' },
        { job: 'done', later: '1', order: 'db' },
      ]);
    }));
}

test('a copy that ships the writes of a crashed store does not fence it', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    const crashed = await withCopy(at);
    await crashed.archiver.abort();
    await writeAll(crashed, { a: '1', b: '2' });
    await crashed.store.close();
    copyUnseen(at('db'), at('same'));
    await (await Stepped.open(at('same'), { archive })).close();
    const original = await Stepped.open(at('db'), { archive });
    await writeAll(original, { c: '3' });
    assert.is(await settled(original), 'shipping');
    await original.close();
    assert.equal(await stateAt(archive, null), { a: '1', b: '2', c: '3' });
  }));

test('a first segment that arrives after the next attempt does not fence its store', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    for (const attempt of ['first', 'second']) {
      const store = await Stepped.open(at('db'), { archive });
      await store.archiver.abort();
      await writeAll(store, { [attempt]: '1' });
      await store.store.close();
      renameSync(at('archive/log'), at(attempt));
      rmSync(at('archive/bases'), { recursive: true, force: true });
    }
    renameSync(at('first'), at('archive/log'));
    const store = await Stepped.open(at('db'), { archive });
    assert.is(await settled(store), 'shipping');
    await store.close();
    assert.equal(await stateAt(archive, null), { first: '1', second: '1' });
  }));

test('with trimmed logs, the store goes on from a new base and its stale copy in a branch', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    const first = await withCopy(at);
    await writeAll(first, { n: '1' });
    await first.close();
    rmSync(at('db/archive.json'));
    for (const name of ['copy', 'db']) {
      const db = await open(at(name), { ...small, snapshotLogBytes: 1 * MiB });
      const isKept = () => codeFrom(db.watch({ since: 1 })[Symbol.asyncIterator]().next());
      do {
        for (let i = 0; i < 64; i++) await db.put('n', name.padEnd(32 * KiB));
        await db.takeSnapshot();
      } while ((await isKept()) === 'ok');
      await db.put('n', name);
      await db.close();
      const stepped = await Stepped.open(at(name), { archive });
      assert.is(await settled(stepped), 'shipping');
      assert.is(stepped.eventNames.includes('archive gap'), name === 'db');
      await stepped.close();
    }
    assert.equal(await statesOf(archive), [{ n: 'db' }, { n: 'copy' }]);
  }));

for (const options of [{}, { replicas: 3, shards: 2 }]) {
  test(`a store that could not record its history goes on, ${JSON.stringify(options)}`, () =>
    inFolder(async (at) => {
      const archive = at('archive');
      const first = await Stepped.open(at('db'), { archive }, options);
      const refused = () => Promise.reject(new ThemisError('THEMIS_DISK_FULL', 'No space.'));
      Object.assign(first.store.watches.logs ?? {}, { writeRecord: refused });
      await writeAll(first, { a: '1', large: 'x'.repeat(99 * KiB) });
      await upkeep(first, 'a', 'expiry');
      await upkeep(first, 'a', 'probe');
      await first.store.write([...'bcdef'].map((key) => ({ type: 'del', key: bytes(key) })));
      await writeAll(first, { b: '22' });
      await first.close();
      assert.equal(await stateAt(archive, null), { a: '1', b: '22', large: '101376 x 120' });
      const second = await Stepped.open(at('db'), { archive }, options);
      assert.is(stateOf(second), 'shipping');
      assert.not(second.eventNames.includes('archive gap'));
      await second.close();
    }));
}

test('an archive that is put back from a copy does not fence its store', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    await (await Stepped.open(at('db'), { archive })).close();
    cpSync(archive, at('saved'), { recursive: true });
    let stepped = await Stepped.open(at('db'), { archive });
    for (const restarts of [false, true]) {
      for (const n of '123') {
        await writeAll(stepped, { n });
        await stepped.step();
      }
      await stepped.archiver.job;
      if (restarts) await stepped.close();
      rmSync(archive, { recursive: true });
      cpSync(at('saved'), archive, { recursive: true });
      if (restarts) stepped = await Stepped.open(at('db'), { archive });
      assert.is(await settled(stepped), 'shipping');
      assert.equal(await stateAt(archive, null), { n: '3' });
    }
    await stepped.close();
  }));

test('a copy that is up to date, and is only opened, does not keep the archive', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    const original = await withCopy(at);
    await (await Stepped.open(at('copy'), { archive })).close();
    await original.store.put(bytes('n'), bytes('1'));
    for (let second = 0; second < 3; second++) await original.step(10_000);
    assert.is(stateOf(original), 'shipping');
    await original.close();
    assert.equal(await stateAt(archive, null), { n: '1' });
  }));

/** Logs what a store logs by itself: a probe, or the expiry of `key`. */
function upkeep({ store }: Stepped, key: string, kind: 'probe' | 'expiry'): Promise<unknown> {
  if (kind === 'probe') return store.put(Buffer.concat([probeKeysStart, bytes(key)]), bytes('1'));
  return store.write([{ type: 'del', key: bytes(key), expiresMs: 1_000_000_000_000 }]);
}

async function settled(stepped: Stepped): Promise<string> {
  // A fenced store looks at its archive with every fifth step.
  for (let round = 0; round < 6; round++) await stepped.step(10_000);
  await stepped.archiver.job;
  return stateOf(stepped);
}

for (const [term, writes] of [
  [1, '1'],
  [0, '123456789'],
] as const) {
  test(`the elections of a copy neither fence the original nor hide its writes, term ${term}`, () =>
    inFolder(async (at) => {
      const [archive, options] = [at('archive'), { replicas: 3, shards: 1 }];
      const original = await withCopy(at, options);
      for (let start = 0; start < 3; start++) {
        await (await Stepped.open(at('copy'), { archive }, options, Date.now(), term)).close();
      }
      for (const key of writes) await original.store.put(bytes(key), bytes('x'));
      assert.is(await settled(original), 'shipping');
      await original.close();
      assert.equal(Object.keys(await stateAt(archive, null)), [...writes]);
    }));
}

for (const kind of ['probe', 'expiry'] as const) {
  test(`a copy's ${kind} is no write, and does not make up for one`, () =>
    inFolder(async (at) => {
      const archive = at('archive');
      const first = await withCopy(at);
      await first.store.put(bytes('n'), bytes('1'));
      await upkeep(first, 'first', kind);
      await first.close();
      copyUnseen(at('db'), at('equal'));
      const equal = await Stepped.open(at('equal'), { archive });
      for (const key of 'abc') await upkeep(equal, key, kind);
      await equal.close();
      const original = await Stepped.open(at('db'), { archive });
      assert.is(await settled(original), 'shipping');
      await original.close();
      for (let start = 0; start < 2; start++) {
        const stale = await Stepped.open(at('copy'), { archive });
        for (const key of 'abcde') await upkeep(stale, key, kind);
        await settled(stale);
        await stale.close();
      }
      assert.equal(await statesOf(archive), [{ n: '1' }, {}]);
      assert.equal(await stateAt(archive, null), { n: '1' });
    }));
}

test('of two idle copies one gives way, until the other stops or it is written to', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    const original = await withCopy(at);
    const copy = await Stepped.open(at('copy'), { archive });
    const gapsOf = ({ eventNames }: Stepped) => eventNames.filter((one) => one === 'archive gap');
    for (let round = 0; round < 4; round++) {
      for (const [name, one] of Object.entries({ copy, original })) {
        await upkeep(one, name, 'probe');
        await one.step();
        await one.step();
        await one.archiver.job;
      }
    }
    assert.equal([stateOf(original), stateOf(copy)], ['shipping', 'fenced']);
    // The copy begins a chain, too, if the original had logged a record of its base by then.
    assert.equal([gapsOf(original).length, gapsOf(copy).length <= 1], [1, true]);
    for (let round = 0; round < 2; round++) await settled(copy);
    assert.is(stateOf(copy), 'shipping');
    await original.store.put(bytes('n'), bytes('1'));
    assert.equal([await settled(original), await settled(copy)], ['shipping', 'shipping']);
    await Promise.all([original.close(), copy.close()]);
    assert.equal(await statesOf(archive), [{ n: '1' }, {}]);
    assert.equal(await stateAt(archive, null), { n: '1' });
  }));

test('a recovery that accepts a loss replaces those that it gave up, unless they run again', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    const givenUp = await withCopy(at);
    for (const value of '123') await givenUp.store.put(bytes('lost'), bytes(value));
    const timeMs = await givenUp.step();
    const recovered = await openAnyStore(validateOptions(at('copy'), small));
    await skipLostVersions(recovered, timeMs).finally(() => recovered.close());
    const survivor = await Stepped.open(at('copy'), { archive }, {}, timeMs);
    const { loss } = await sourceOfStore(survivor.store, '').lineage();
    await survivor.close();
    assert.equal(await stateAt(archive, null), {});
    const choice = { atMs: null, range: null };
    const point = await restorePointAt(await openArchive(archive), choice);
    assert.ok(loss !== null);
    assert.is((await point.source.lineage()).loss, loss, 'a restored store inherits the loss');
    await point.close();
    await givenUp.store.put(bytes('late'), bytes('1'));
    await givenUp.close();
    assert.equal(await stateAt(archive, null), { late: '1', lost: '3' });
  }));

test('a recovered copy replaces no store that has run since the recovery', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    const original = await withCopy(at);
    const recovered = await openAnyStore(validateOptions(at('copy'), small));
    await skipLostVersions(recovered, await original.step()).finally(() => recovered.close());
    await original.store.put(bytes('n'), bytes('1'));
    const timeMs = await original.step();
    await original.close();
    const copy = await Stepped.open(at('copy'), { archive }, {}, timeMs);
    await copy.store.put(bytes('n'), bytes('rehearsal'));
    await copy.close();
    assert.is(await codeFrom(stateAt(archive, null)), 'THEMIS_ARCHIVE_AMBIGUOUS');
  }));

function changeTimesBelow(folder: string) {
  const files = readdirSync(folder, { recursive: true, withFileTypes: true });
  const paths = files.filter((one) => one.isFile()).map((one) => `${one.parentPath}/${one.name}`);
  return Object.fromEntries(paths.map((path) => [path, statSync(path).mtimeMs]));
}

test('a command that writes without the archive of its store says so', () =>
  inFolder(async (at) => {
    await (await open(at('db'), { archive: at('archive'), segmentBytes: 8 * MiB })).close();
    const put = (...flags: string[]) =>
      runCli(['put', 'n', '1', '--dir', 'db', ...flags], { cwd: at('') });
    assert.match((await put()).err, /gets the changes of this command/);
    assert.is((await put('--archive', at('archive'))).err, '');
    assert.equal(await stateAt(at('archive'), null), { n: '1' });
  }));

test('a prefix comes only from the past of its store, unless the branch is named', () =>
  inFolder(async (at) => {
    const write = async (folder: string, values: string, archive?: string) => {
      const db = await open(at(folder), { archive, segmentBytes: 8 * MiB });
      for (const value of values) await db.put('n', value);
      await db.close();
    };
    const restoreInto = async (folder: string, ...flags: string[]) => {
      const words = ['restore', 'archive', '--dir', folder, '--prefix', 'n', '--dry-run', ...flags];
      const { out, err } = await runCli(words, { cwd: at('') });
      return (out + err).replace(/\s+/g, ' ');
    };
    await write('db', '1', at('archive'));
    copyUnseen(at('db'), at('copy'));
    // The copy continues the branch without a new base, and the original passes its log index.
    await write('copy', '2', at('archive'));
    rmSync(at('db/archive.json'));
    await write('db', '3456789');
    const before = changeTimesBelow(at('copy'));
    assert.match(await restoreInto('copy'), 'dry run');
    assert.equal(changeTimesBelow(at('copy')), before, 'a dry run only reads');
    assert.match(await restoreInto('db'), 'is not in the past');
    assert.match(await restoreInto('db', '--branch', 'main'), 'dry run');
  }));

test('a store from the archive replaces only the backups up to its restore point', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    const db = await Stepped.open(at('db'), { archive });
    const times: number[] = [];
    for (const day of ['monday', 'tuesday']) {
      await db.store.put(bytes('n'), bytes(day));
      const source = { store: db.store, location: at('db') };
      await backUp(backupPorts(), source, { folder: at(day), options: {} }, {});
      times.push(await db.step());
    }
    await db.close();
    rmSync(at('db'), { recursive: true });
    const outcomes: unknown[] = [];
    for (const atMs of times) {
      const choice = { atMs: atMs - 1, range: null };
      const point = await restorePointAt(await openArchive(archive), choice);
      await restoreFrom(point.source, at(`${atMs}`), {}).finally(point.close);
      const heir = await open(at(`${atMs}`));
      outcomes.push(await codeFrom(heir.backup(at('tuesday'))));
      await heir.close();
    }
    assert.equal(outcomes, ['THEMIS_FOLDER_INVALID', 'ok']);
  }));

test('a restored store replaces the former one once it runs with the archive', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    const former = await Stepped.open(at('db'), { archive });
    await former.store.put(bytes('n'), bytes('right'));
    const atMs = await former.step();
    await former.store.put(bytes('n'), bytes('undone'));
    const laterMs = await former.step();
    await former.close();
    const choice = { atMs, range: null };
    const { source, beforeFinish } = await restorePointAt(await openArchive(archive), choice);
    await restoreFrom(source, at('new'), { store: small, beforeFinish });
    assert.equal(await stateAt(archive, null), { n: 'undone' });
    const heir = await Stepped.open(at('new'), { archive }, {}, laterMs + 1_000);
    assert.equal(await stateAt(archive, null), { n: 'right' });
    assert.equal(await stateAt(archive, laterMs - 1), { n: 'undone' });
    await heir.store.put(bytes('n'), bytes('new'));
    await heir.close();
    assert.equal(await stateAt(archive, null), { n: 'new' });
  }));

/** A store `db` that has shipped a write and closed, and its copy under another path. */
async function closedWithCopy(at: (name: string) => string): Promise<number> {
  const original = await Stepped.open(at('db'), { archive: at('archive') });
  await writeAll(original, { n: 'real' });
  const timeMs = await original.step();
  await original.close();
  cpSync(at('db'), at('copy'), { recursive: true });
  return timeMs;
}

test('the retention of a copy removes no restore point of its original', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    const timeMs = await closedWithCopy(at);
    let nowMs = timeMs;
    for (const [name, own] of [
      ['copy', { archiveRetentionSeconds: 10 }],
      ['db', {}],
    ] as const) {
      const stepped = await Stepped.open(at(name), { archive, ...own }, {}, nowMs);
      for (let round = 0; round < 3; round++) {
        await settled(stepped);
        if (name === 'db') await writeAll(stepped, { n: `${round}` });
      }
      nowMs = await stepped.step();
      await stepped.close();
      if (name === 'copy') nowMs = timeMs + 1_000;
    }
    assert.equal(await stateAt(archive, timeMs - 1, { branch: 'main' }), { n: 'real' });
  }));

test('a moved store is followed, until the store that it was copied from runs', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    const timeMs = await closedWithCopy(at);
    const moved = await Stepped.open(at('copy'), { archive }, {}, timeMs + 1_000);
    await writeAll(moved, { n: 'moved' });
    await moved.close();
    assert.equal(await stateAt(archive, null), { n: 'moved' });
    assert.equal(await stateAt(archive, timeMs - 1), { n: 'real' });
    await (await Stepped.open(at('db'), { archive }, {}, timeMs + 2_000)).close();
    assert.is(await codeFrom(stateAt(archive, null)), 'THEMIS_ARCHIVE_AMBIGUOUS');
  }));

for (const isSeen of [true, false]) {
  test(`a copy that writes does not pass for its idle original, seen: ${isSeen}`, () =>
    inFolder(async (at) => {
      const archive = at('archive');
      const timeMs = await closedWithCopy(at);
      if (!isSeen) rmSync(at('copy/archive.json'));
      const original = await Stepped.open(at('db'), { archive }, {}, timeMs + 60_000);
      const copy = await Stepped.open(at('copy'), { archive }, {}, timeMs + 61_000);
      await writeAll(copy, { n: 'staging' });
      await copy.close();
      const refusal = async (): Promise<string> => {
        const state = stateAt(archive, null);
        assert.is(await codeFrom(state), 'THEMIS_ARCHIVE_AMBIGUOUS');
        return state.then(String, messageOf);
      };
      if (isSeen) assert.match(await refusal(), 'a replaced store that may still run');
      await settled(original);
      await original.close();
      assert.match(await refusal(), 'several stores that have continued one history');
    }));
}

test('a rollback that has no base yet is not undone by the next restore', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    const former = await Stepped.open(at('db'), { archive });
    await writeAll(former, { n: 'right' });
    const atMs = await former.step();
    await writeAll(former, { n: 'undone' });
    const laterMs = await former.step();
    await former.close();
    const rollBack = async (name: string): Promise<void> => {
      const point = await restorePointAt(await openArchive(archive), { atMs, range: null });
      await restoreFrom(point.source, at(name), { store: small, beforeFinish: point.beforeFinish });
      await (await Stepped.open(at(name), { archive }, {}, laterMs + 1_000)).close();
    };
    await rollBack('killed');
    const [branch] = readdirSync(at('archive/branches'));
    rmSync(at(`archive/branches/${branch}/bases`), { recursive: true });
    assert.is(await codeFrom(stateAt(archive, null)), 'THEMIS_ARCHIVE_AMBIGUOUS');
    assert.equal(await stateAt(archive, null, { branch: 'main' }), { n: 'undone' });
    await rollBack('again');
    assert.equal(await stateAt(archive, null), { n: 'right' });
  }));

test('a copy that is only read expires no branch, and a container passes it', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    const own = { archive, archiveRetentionSeconds: 10 };
    const original = await Stepped.open(at('db'), own);
    await writeAll(original, { n: 'real' });
    const timeMs = await original.step();
    await original.close();
    cpSync(at('db'), at('copy'), { recursive: true });
    const copy = await Stepped.open(at('copy'), own, {}, timeMs + 1_000);
    for (let round = 0; round < 3; round++) await settled(copy);
    await copy.close();
    assert.equal(await stateAt(archive, null, { branch: 'main' }), { n: 'real' });
    const container = await open(at('new'), optionsFor({ archive, restore: 'if-missing' }));
    await container.put('n', 'paid').finally(() => container.close());
    rmSync(at('archive/branches'), { recursive: true });
    assert.equal(await stateAt(archive, null), { n: 'paid' });
  }));

test('a folder that was put back stops a restore before it has a base', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    let timeMs = await closedWithCopy(at);
    for (const name of ['db', 'copy']) {
      const stepped = await Stepped.open(at(name), { archive }, {}, timeMs + 1_000);
      await writeAll(stepped, { n: name });
      timeMs = await stepped.step();
      await stepped.close();
    }
    const [branch] = readdirSync(at('archive/branches'));
    rmSync(at(`archive/branches/${branch}/bases`), { recursive: true });
    assert.is(await codeFrom(stateAt(archive, null)), 'THEMIS_ARCHIVE_AMBIGUOUS');
    assert.equal(await stateAt(archive, null, { branch: 'main' }), { n: 'db' });
  }));

test('deleting an unwanted branch does not revive the one that it had replaced', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    let timeMs = await closedWithCopy(at);
    const write = async (name: string): Promise<void> => {
      const stepped = await Stepped.open(at(name), { archive }, {}, timeMs + 1_000);
      await writeAll(stepped, { n: name });
      timeMs = await stepped.step();
      await stepped.close();
    };
    await write('copy');
    const [unwanted] = readdirSync(at('archive/branches'));
    cpSync(at('copy'), at('real'), { recursive: true });
    for (const name of ['real', 'copy']) await write(name);
    assert.is(await codeFrom(stateAt(archive, null)), 'THEMIS_ARCHIVE_AMBIGUOUS');
    rmSync(at(`archive/branches/${unwanted}`), { recursive: true });
    assert.equal(await stateAt(archive, null), { n: 'real' });
  }));

test('archives, URLs and backups are not taken for each other', () =>
  inFolder(async (at) => {
    const db = await open(at('db'), { ...small, archive: at('archive') });
    await db.put('a', '1');
    await db.backup(at('backup'));
    assert.match(await db.backup('s3://bucket/x').then(String, String), 'is a URL');
    await db.close();
    assert.match(await restore(at('archive'), at('new')).then(String, String), 'is an archive');
    const range = { gte: bytes('a') };
    const choice = { atMs: null, range };
    const { source } = await restorePointAt(await openArchive(at('archive')), choice);
    const backup = await open(at('backup'));
    assert.is((await restoreFrom(source, backup, { range })).written, 0);
    await backup.close();
    const again = await open(at('db'), { ...small, archive: at('archive') });
    assert.is(await codeFrom(again.backup(at('backup'))), 'ok');
    await again.close();
  }));

test.run();
