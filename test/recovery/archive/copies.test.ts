/** Of several copies of a store, only the one with the archive's history writes to it. */
import { cpSync } from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, restore, restoreFrom } from '../../../src/engine/index.js';
import { openArchive, releaseArchive, restorePointAt } from '../../../src/recovery/index.js';
import { skipLostVersions } from '../../../src/shard/index.js';
import { bytes, codeFrom, inFolder, Stepped, small, stateAt } from './archived.js';

const stateOf = ({ archiver }: Stepped) => archiver.status().state;

/** The store `db`, which runs, and its folder `copy` from before. */
async function withCopy(at: (name: string) => string, options = {}): Promise<Stepped> {
  const archive = at('archive');
  await (await Stepped.open(at('db'), { archive }, options)).close();
  cpSync(at('db'), at('copy'), { recursive: true });
  return Stepped.open(at('db'), { archive }, options);
}

for (const options of [{}, { replicas: 3, shards: 1 }]) {
  test(`a stale copy is fenced until the archive is released, ${JSON.stringify(options)}`, () =>
    inFolder(async (at) => {
      const archive = at('archive');
      const original = await withCopy(at, options);
      await original.store.put(bytes('n'), bytes('1'));
      const copy = await Stepped.open(at('copy'), { archive }, options, await original.step());
      assert.is(stateOf(copy), 'fenced');
      assert.match(copy.archiver.status().problem ?? '', 'themis archive release');
      // It passes the version that the archive has, with other writes.
      for (const value of '12345') await copy.store.put(bytes('a'), bytes(value));
      for (let second = 0; second < 6; second++) await copy.step();
      await original.store.put(bytes('n'), bytes('2'));
      const before = await original.step();
      assert.equal([stateOf(original), stateOf(copy)], ['shipping', 'fenced']);
      for (const value of '3456789') await original.store.put(bytes('n'), bytes(value));
      await original.step();
      await original.close();
      assert.equal(await stateAt(archive, null), { n: '9' });

      await releaseArchive(await openArchive(archive));
      await copy.stepUntil(() => stateOf(copy) === 'shipping');
      await copy.close();
      // The longer log of the original does not continue a chain that has no write yet.
      const former = await Stepped.open(at('db'), { archive }, options, copy.time.nowMs + 1);
      assert.is(stateOf(former), 'fenced');
      await former.close();
      assert.equal(await stateAt(archive, before), { n: '2' });
      assert.equal(await stateAt(archive, null), { a: '5' });
    }));
}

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

test('a recovery that accepts a loss goes on, and fences those that it gave up', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    const givenUp = await withCopy(at);
    for (const value of '123') await givenUp.store.put(bytes('lost'), bytes(value));
    const survivor = await Stepped.open(at('copy'), { archive }, {}, await givenUp.step());
    await skipLostVersions(survivor.store, Date.now());
    await survivor.stepUntil(() => stateOf(survivor) === 'shipping');
    assert.ok(survivor.eventNames.includes('archive gap'));
    await survivor.close();
    await givenUp.store.put(bytes('late'), bytes('1'));
    await givenUp.stepUntil(() => stateOf(givenUp) === 'fenced');
    await givenUp.close();
    assert.equal(await stateAt(archive, null), {});
  }));

test('after a takeover, the newest moment is the one that was restored', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    const former = await Stepped.open(at('db'), { archive });
    await former.store.put(bytes('n'), bytes('right'));
    const atMs = await former.step();
    await former.store.put(bytes('n'), bytes('undone'));
    const laterMs = await former.step();
    await former.close();
    const choice = { atMs, range: null, takesOver: true };
    const { source, beforeFinish } = await restorePointAt(await openArchive(archive), choice);
    await restoreFrom(source, at('new'), { store: small, beforeFinish });
    assert.equal(await stateAt(archive, null), { n: 'right' });
    const heir = await Stepped.open(at('new'), { archive }, {}, laterMs + 1_000);
    await heir.store.put(bytes('n'), bytes('new'));
    await heir.close();
    assert.equal(await stateAt(archive, null), { n: 'new' });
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
    const choice = { atMs: null, range, takesOver: false };
    const { source } = await restorePointAt(await openArchive(at('archive')), choice);
    const backup = await open(at('backup'));
    assert.is((await restoreFrom(source, backup, { range })).written, 0);
    await backup.close();
    const again = await open(at('db'), small);
    assert.is(await codeFrom(again.backup(at('backup'))), 'ok');
    await again.close();
  }));

test.run();
