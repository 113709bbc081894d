/** docs/run/BACKUP.md, without the command line. */
import { existsSync, readdirSync, rmdirSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as assert from 'uvu/assert';
import { type BackupProgress, open, restore, type Themis, ThemisError } from '../../src/index.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { engine, patient } from './access.ts';
import { call } from './arguments.ts';
import { lasting } from './forms.ts';
import { runChild } from './run-child.ts';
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
} from './trial.ts';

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
  const [folder, phases] = [newFolder(), new Set<string>()];
  const isReplicas = site.access.kind === 'replicas';
  const layout = isReplicas
    ? { replicas: 3, shards: 2, ...patient }
    : { devices: [newFolder()], redundancy: 'NONE' };
  const onProgress = ({ phase }: { phase: string }) => phases.add(phase);
  const options = { onProgress, store: { ...engine, ...layout } };
  const report = call<ReturnType<typeof restore>>({ restore }, 'restore', backup, folder, options);
  const { entries, written } = await report;
  assert.equal([written, phases.has('check')], [entries, true]);
  await refused(invalid, restore(backup, folder));
  return own(await open(folder, isReplicas ? patient : {}));
}

/** On Windows, a symbolic link needs a privilege. */
const withLinks = process.platform === 'win32' ? { lacks: 'Unix' } : {};

export const backup: Topic = {
  'a backup beside a clear has all of its keys or none': marked(
    { forms: lasting, isAlone: true },
    async ({ db, prefix, range }) => {
      const keys = numbered(prefix, 12_000);
      await fill(db, keys);
      const cleared = db.clear(range);
      while (await db.has(keys[0] ?? '')) await new Promise(setImmediate);
      const folder = newFolder();
      await all([db.backup(folder).then(() => undefined), cleared]);
      assert.is(await inCopy(folder, (copy) => copy.count(range)), 0);
    },
  ),

  // `call` overwrites the options of the backup and of the restore at once.
  'it has the moment of its call, with large values and times, and is restored': marked(
    { movesMax: 1 },
    async (trial) => {
      const { db, keys, prefix } = trial;
      const [folder, expiresMs] = [newFolder(), Date.now() + hourMs];
      await all([fill(db, keys, 'before'), db.put(`${prefix}large`, large, { expiresMs })]);
      const count = (await db.keys().all()).length;
      const progress: BackupProgress[] = [];
      const onProgress = (step: BackupProgress) => progress.push(step);
      const report = call<ReturnType<Themis['backup']>>(db, 'backup', folder, { onProgress });
      await all<unknown>([report, ...keys.map((key) => db.put(key, 'after'))]);
      const { entries, written, deleted } = await report;
      assert.ok(
        entries === count && written > 0 && deleted === 0,
        `${[entries, written, deleted]}`,
      );
      assert.equal([...new Set(progress.map(({ phase }) => phase))], ['copy', 'verify']);
      const check = async (copy: Themis) => {
        const values = await copy.getMany([...keys]);
        // A backup whose snapshot ends with its leader takes a later one. The runner judges that.
        if (values.every((value) => value === 'after')) throw failure('THEMIS_UNAVAILABLE');
        assert.equal(
          values,
          keys.map(() => 'before'),
        );
        const entry = await copy.getEntry(`${prefix}large`);
        assert.equal([entry?.value === large, entry?.expiresMs], [true, expiresMs]);
      };
      await inCopy(folder, check);
      // Tools that copy files often leave out empty folders.
      for (const path of readdirSync(folder).map((name) => join(folder, name))) {
        if (statSync(path).isDirectory() && readdirSync(path).length === 0) rmdirSync(path);
      }
      await check(await restored(trial, folder));
      await db.del(`${prefix}large`);
    },
  ),

  'an aborted one leaves the earlier one; the next is private, and writes only what is new': marked(
    { movesMax: 1 },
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
      // Windows has no modes.
      if (process.platform !== 'win32') assert.is(statSync(folder).mode & 0o077, 0);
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

  'a link that leads nowhere is refused as its folder': marked(withLinks, async ({ db }) => {
    const link = newFolder();
    symlinkSync(`${link}-not-mounted`, link);
    await refused(invalid, db.backup(link));
    assert.not(existsSync(`${link}.themis-new`));
  }),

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

  'it keeps sagas and leases; a restore fences their tokens, and raises all versions': marked(
    { forms: lasting },
    async ({ db, prefix, keys: [a] }) => {
      const [called, done, folder] = [gate(), gate(), newFolder()];
      const run = ({ input }: { input: unknown }) => {
        if (input !== 'waits') return null;
        called.open();
        return done.opened;
      };
      db.registerSaga(prefix, { steps: [{ name: 'step', run }] });
      await db.saga(prefix, null, { id: `${prefix}finished` });
      const kept = await db.lease(`${prefix}kept`, { ttlMs: hourMs });
      await all(numbered('', 30).map((value) => db.put(a, value)));
      const before = await db.putVersioned(a, 'before');
      const waiting = db.saga(prefix, 'waits', { id: `${prefix}waits` });
      await all<unknown>([waiting, called.opened.then(() => db.backup(folder)).finally(done.open)]);
      const later = await db.lease(prefix);
      await all([kept.release(), later.release()]);
      await restore(folder, `${folder}-restored`, { store: engine });
      await inCopy(`${folder}-restored`, async (copy) => {
        const stateOf = async (id: string) => (await copy.sagas.get(prefix + id))?.state;
        assert.equal(await all(['finished', 'waits'].map(stateOf)), ['completed', 'running']);
        const lease = { name: kept.name, token: kept.token };
        await refused('THEMIS_FENCED', copy.put(prefix, 'late', { lease }));
        await refused('THEMIS_LEASE_HELD', copy.lease(kept.name, { waitMs: 0 }));
        assert.ok((await copy.lease(prefix)).token > later.token);
        assert.ok((await copy.putVersioned(a, 'after')) > before);
      });
    },
  ),

  'a program that waits for nothing else stays alive during long calls': marked(
    { forms: lasting },
    async (trial) => assert.equal((await runChild(trial, 'long calls')).lines, ['done']),
  ),
};
