/** docs/run/BACKUP.md, without the command line. */
import { existsSync, readdirSync, rmdirSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as assert from 'uvu/assert';
import { type BackupProgress, open, restore, type Themis } from '../../src/index.js';
import { codeOf, ThemisError } from '../../src/runtime/base/index.js';
import { temporaryFolder } from '../fixtures/temporary-folder.js';
import { lasting } from './forms.js';
import { engine } from './nodes.js';
import { runChild } from './run-child.js';
import {
  all,
  failure,
  fill,
  gate,
  hourMs,
  large,
  marked,
  numbered,
  refused,
  type Topic,
  type Trial,
} from './trial.js';

const invalid = 'THEMIS_FOLDER_INVALID';

function newFolder(): string {
  return join(temporaryFolder(), 'copy');
}

async function inCopy<T>(folder: string, read: (copy: Themis) => Promise<T>): Promise<T> {
  const copy = await open(folder, { createIfMissing: false });
  return read(copy).finally(() => copy.close());
}

/** A backup, restored into a store of the trial's own layout. */
async function restored({ site, own }: Trial, backup: string): Promise<Themis> {
  const folder = newFolder();
  const layout = site.access.kind === 'replicas' ? { replicas: 3, shards: 2 } : {};
  const { entries, written } = await restore(backup, folder, { store: { ...engine, ...layout } });
  assert.is(written, entries);
  await refused(invalid, restore(backup, folder));
  return own(await open(folder));
}

export const backup: Topic = {
  'it has the moment of its call, with large values and times, and is restored': marked(
    { hasOneMove: true },
    async (trial) => {
      const { db, keys, prefix } = trial;
      const [folder, expiresMs] = [newFolder(), Date.now() + hourMs];
      await all([fill(db, keys, 'before'), db.put(`${prefix}large`, large, { expiresMs })]);
      const count = (await db.keys().all()).length;
      const progress: BackupProgress[] = [];
      const report = db.backup(folder, { onProgress: (step) => progress.push(step) });
      await all<unknown>([report, ...keys.map((key) => db.put(key, 'after'))]);
      const { entries, written, deleted } = await report;
      assert.ok(
        entries === count && written > 0 && deleted === 0,
        `${[entries, written, deleted]}`,
      );
      assert.equal([...new Set(progress.map(({ phase }) => phase))], ['copy', 'verify']);
      const check = async (copy: Themis) => {
        const values = await copy.getMany([...keys]);
        // A backup whose snapshot ends with its leader takes a later one: that needs another run.
        if (values.every((value) => value === 'after')) throw failure('THEMIS_UNAVAILABLE');
        assert.equal(
          values,
          keys.map(() => 'before'),
        );
        const entry = await copy.getEntry(`${prefix}large`);
        assert.equal([entry?.value === large, entry?.expiresMs], [true, expiresMs]);
      };
      await inCopy(folder, check);
      await check(await restored(trial, folder));
      await db.del(`${prefix}large`);
    },
  ),

  'an aborted one leaves the earlier one, and the next writes only what is new': marked(
    { hasOneMove: true },
    async ({ db, prefix }) => {
      const [folder, keys] = [newFolder(), numbered(prefix, 100)];
      const [changed = '', removed = ''] = keys;
      await fill(db, keys, 'old');
      const first = await db.backup(folder);
      await all([db.put(changed, 'new'), db.del(removed)]);
      const abort = new AbortController();
      await refused(
        'THEMIS_ABORTED',
        db.backup(folder, { signal: abort.signal, onProgress: () => abort.abort() }),
      );
      const read = (copy: Themis) => copy.getMany([changed, removed]);
      assert.equal(await inCopy(folder, read), ['old', 'old']);
      const { entries, written, deleted } = await db.backup(folder);
      assert.ok(
        entries === first.entries - 1 && written <= 1 && deleted <= 1,
        `${[entries, written, deleted]}`,
      );
      assert.not(existsSync(`${folder}.themis-new`));
      await inCopy(folder, async (copy) => {
        assert.equal(await read(copy), ['new', undefined]);
        await refused('LEVEL_LOCKED', db.backup(folder));
        await copy.put('written', 'by somebody');
      });
      await refused(invalid, db.backup(folder));
    },
  ),

  'the folder of an aborted first one does not open as an empty store': async ({ db, keys }) => {
    const [folder, abort] = [newFolder(), new AbortController()];
    await fill(db, keys, 'v');
    const aborted = db.backup(folder, { signal: abort.signal, onProgress: () => abort.abort() });
    await refused('THEMIS_ABORTED', aborted);
    await refused('THEMIS_RESTORE_UNFINISHED', open(folder));
    assert.not(existsSync(folder));
  },

  'an error of onProgress is passed on, whatever its code': async ({ db, keys }) => {
    await fill(db, keys, 'v');
    for (const error of [
      Object.assign(new Error('own'), { code: 'OWN' }),
      new ThemisError('THEMIS_UNAVAILABLE', 'Of another store.'),
    ]) {
      const onProgress = (): never => {
        throw error;
      };
      assert.is(await db.backup(newFolder(), { onProgress }).catch((thrown) => thrown), error);
      assert.is(await db.scrub({ onProgress }).catch((thrown) => thrown), error);
    }
  },

  'a program that waits for nothing else stays alive during long calls': marked(
    { forms: lasting },
    async (trial) => assert.equal((await runChild(trial, 'long calls')).lines, ['done']),
  ),

  'a renewed one is private, and is restored without its empty folders': async (trial) => {
    const [{ db, keys }, folder] = [trial, newFolder()];
    await fill(db, keys, 'v');
    await db.backup(folder);
    await db.backup(folder);
    assert.is(statSync(folder).mode & 0o077, 0);
    for (const name of readdirSync(folder)) {
      const path = join(folder, name);
      if (statSync(path).isDirectory() && readdirSync(path).length === 0) rmdirSync(path);
    }
    assert.is(await (await restored(trial, folder)).get(keys[0]), 'v');
  },

  'a link that leads nowhere is refused as its folder': async ({ db }) => {
    const link = newFolder();
    symlinkSync(`${link}-not-mounted`, link);
    await refused(invalid, db.backup(link));
    assert.not(existsSync(`${link}.themis-new`));
  },

  'a folder that holds something else is refused, and so are bad options': async ({ db }) => {
    const folder = temporaryFolder();
    writeFileSync(join(folder, 'letter'), 'dear');
    await refused(invalid, db.backup(folder));
    await refused(invalid, db.backup(join(folder, 'no', 'parent')));
    await refused(invalid, restore(folder, newFolder()));
    assert.equal(readdirSync(folder), ['letter']);
    await refused('THEMIS_CONFIG_INVALID', db.backup(newFolder(), { bytesPerSecond: 0 }));
    await refused('THEMIS_ABORTED', db.backup(newFolder(), { signal: AbortSignal.abort() }));
  },

  'it keeps sagas, finished or not': marked({ forms: lasting }, async ({ db, prefix }) => {
    const [called, done, folder] = [gate(), gate(), newFolder()];
    const run = ({ input }: { input: unknown }) => {
      if (input !== 'waits') return null;
      called.open();
      return done.opened;
    };
    db.registerSaga(prefix, { steps: [{ name: 'step', run }] });
    const ids = [`${prefix}finished`, `${prefix}waits`];
    await db.saga(prefix, null, { id: `${prefix}finished` });
    const waiting = db.saga(prefix, 'waits', { id: `${prefix}waits` });
    await all<unknown>([waiting, called.opened.then(() => db.backup(folder)).finally(done.open)]);
    const found = await inCopy(folder, (copy) => all(ids.map((id) => copy.sagas.get(id))));
    assert.equal(
      found.map((saga) => saga?.state),
      ['completed', 'running'],
    );
  }),

  'it keeps leases, refuses their earlier tokens, and hands out higher ones': marked(
    { forms: lasting },
    async ({ db, prefix }) => {
      const folder = newFolder();
      const kept = await db.lease(`${prefix}kept`, { ttlMs: 3_600_000 });
      await db.backup(folder);
      const later = await db.lease(prefix);
      await Promise.all([kept.release(), later.release()]);
      await restore(folder, `${folder}-restored`);
      await inCopy(`${folder}-restored`, async (copy) => {
        const lease = { name: kept.name, token: kept.token };
        assert.is(await copy.put(prefix, 'late', { lease }).catch(codeOf), 'THEMIS_FENCED');
        assert.is(await copy.lease(kept.name, { waitMs: 0 }).catch(codeOf), 'THEMIS_LEASE_HELD');
        assert.ok((await copy.lease(prefix)).token > later.token);
      });
    },
  ),

  'versions after a restore are above all earlier ones': marked(
    { forms: lasting },
    async (trial) => {
      const {
        db,
        keys: [a],
      } = trial;
      const folder = newFolder();
      for (const value of numbered('', 30)) await db.put(a, value);
      const before = (await db.getEntry(a))?.version ?? 0;
      await db.backup(folder);
      await restore(folder, `${folder}-restored`);
      const after = await inCopy(`${folder}-restored`, async (copy) => {
        await copy.put(a, 'after the restore');
        return (await copy.getEntry(a))?.version ?? 0;
      });
      assert.ok(after > before, `${after} after ${before}`);
    },
  ),
};
