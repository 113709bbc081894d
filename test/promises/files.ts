/** docs/learn/FILES.md. test/modules has the seeded model, and the table of HTTP answers. */
import { Blob } from 'node:buffer';
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { buffer, text } from 'node:stream/consumers';
import * as assert from 'uvu/assert';
import { open, restore, type Themis } from '../../src/index.ts';
import { type Files, listBuckets, openFiles } from '../../src/modules/files/index.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { lasting } from './forms.ts';
import { runChild } from './run-child.ts';
import {
  alone,
  asAnother,
  chunks,
  errorOf,
  failure,
  large,
  MiB,
  marked,
  once,
  outcome,
  protocols,
  refused,
  type Topic,
  until,
  wrong,
} from './trial.ts';

const conflict = 'THEMIS_VERSION_CONFLICT';
const notFound = 'THEMIS_KEY_NOT_FOUND';
const tooLarge = 'THEMIS_VALUE_TOO_LARGE';
const invalid = 'THEMIS_CONFIG_INVALID';

async function read(files: Files, name: string): Promise<string | undefined> {
  await using file = await files.open(name);
  return file && (await text(file.stream()));
}

/** The stored keys of a bucket. */
function keysOf(db: Themis, bucket: string): Promise<string[]> {
  return db.keys({ prefix: `!$$files$${bucket}!` }).all();
}

async function uploaded(files: Files, ...pieces: string[]): Promise<{ upload: string }> {
  let { id, bytes: offset } = await files.uploads.create();
  for (const piece of pieces) offset = (await files.uploads.append(id, piece, { offset })).bytes;
  return { upload: id };
}

export const files: Topic = {
  'every kind of body becomes a file, with its type and metadata': async ({ db, prefix }) => {
    const own = openFiles<{ at: Date }>(db, prefix);
    const metadata = { at: new Date(7) };
    const bytes = new TextEncoder().encode('bödy');
    const bodies = ['bödy', bytes, bytes.buffer, new Blob([bytes]), chunks('bö', 'dy')];
    for (const [at, body] of bodies.entries()) await own.put(`short/${at}`, body, { metadata });
    const blob = new Blob([large], { type: 'text/plain' });
    const written = await own.put('long', blob);
    assert.equal(await own.stat('long'), written);
    assert.equal([written.bytes, written.contentType], [large.length, 'text/plain']);
    assert.ok((await read(own, 'long')) === large);
    const listed = await Array.fromAsync(
      own.list({ prefix: 'short/', after: 'short/0', limit: 3 }),
    );
    assert.equal(
      listed.map((one) => [one.name, one.bytes, one.contentType, one.metadata]),
      [1, 2, 3].map((at) => [`short/${at}`, 5, 'application/octet-stream', metadata]),
    );
    assert.is(await read(own, 'short/4'), 'bödy');
    assert.ok((await listBuckets(db)).includes(prefix));
  },

  'a body that fails, is cut or is too long leaves the old file, and no key': async ({
    db,
    prefix,
  }) => {
    const own = openFiles(db, prefix);
    const { version } = await own.put('f', 'old');
    const before = await keysOf(db, prefix);
    for (const head of ['short', large]) {
      const cut = Object.assign(new PassThrough().end(head), { truncated: true });
      await refused(tooLarge, own.put('f', cut));
      await refused('BROKEN', own.put('f', chunks(head, failure('BROKEN'))));
      await refused(tooLarge, own.put('f', chunks(head, '!'), { bytesMax: head.length }));
      await refused(conflict, own.put('f', head, { ifAbsent: true }));
      await refused(conflict, own.put('f', head, { ifVersion: `${version}!` }));
      await refused('THEMIS_FENCED', own.put('f', head, { lease: { name: prefix, token: 1 } }));
    }
    await refused('THEMIS_ABORTED', own.put('f', 'new', { signal: AbortSignal.abort() }));
    const long = Buffer.alloc(4 * MiB + 1);
    await refused(
      tooLarge,
      db.transaction((tx) => tx.in(own).put('f', long)),
    );
    for (const body of [null, undefined, 7, {}]) await refused(invalid, own.put('f', wrong(body)));
    for (const options of [{ ttlMs: 1 }, { ifVersion: undefined }, { ifVersion: 7 }]) {
      await refused(invalid, own.put('f', 'new', wrong(options)));
    }
    await refused(invalid, own.put('', 'new'));
    assert.equal([await read(own, 'f'), await keysOf(db, prefix)], ['old', before]);
  },

  'a file commits with its record, also when the transaction is repeated': async ({
    db,
    prefix,
    keys: [a, b],
  }) => {
    const own = openFiles(db, prefix);
    for (const protocol of protocols) {
      const [upload, stream] = [await uploaded(own, large, 'end'), chunks('thumb', 'nail')];
      const interfere = once(() => asAnother(() => db.put(a, 'other')));
      let runs = 0;
      const store = (fails: boolean) =>
        db.transaction(
          async (tx) => {
            runs++;
            await tx.get(a);
            const { bytes } = await tx.in(own).put(protocol, upload);
            await tx.in(own).put(`${protocol}/small`, stream);
            assert.is((await tx.in(own).stat(protocol))?.bytes, bytes);
            assert.is((await Array.fromAsync(tx.in(own).list({ prefix: protocol }))).length, 2);
            if (fails) throw failure('NO');
            await interfere();
            await tx.batch([a, b].map((key) => ({ type: 'put', key, value: `${bytes}` })));
          },
          { protocol },
        );
      await refused('NO', store(true));
      assert.is(await own.stat(protocol), undefined);
      await store(false);
      assert.ok(runs >= 3 && (await read(own, protocol)) === `${large}end`);
      assert.equal(
        [await read(own, `${protocol}/small`), await db.get(b)],
        ['thumbnail', `${large.length + 3}`],
      );
      await refused(notFound, own.put('again', upload));
    }
  },

  'commit writes files with a quota, or nothing': async ({ db, prefix, keys: [used] }) => {
    const files = openFiles(db, prefix);
    const source = await uploaded(files, 'one ', 'two');
    const store = (max: number) =>
      db.commit([
        { type: 'put', files, name: 'a', source, ifAbsent: true, contentType: 'text/plain' },
        { type: 'put', files, name: 'b', source: large },
        { type: 'copy', files, from: 'a', to: 'c' },
        { type: 'rename', files, from: 'b', to: 'd' },
        { type: 'increment', key: used, by: 7, max },
      ]);
    assert.is((await errorOf(store(6))).hints.reason, 'limit');
    assert.equal(await Array.fromAsync(files.list()), []);
    assert.is((await store(7)).sums[4], 7);
    assert.equal(await Array.fromAsync(files.list(), ({ name }) => name), ['a', 'c', 'd']);
    assert.ok((await read(files, 'c')) === 'one two' && (await read(files, 'd')) === large);
    const stale = db.commit([{ type: 'del', files, name: 'a', ifVersion: 'other' }]);
    assert.is((await errorOf(stale)).hints.reason, 'changed');
    await db.commit(['a', 'c', 'd'].map((name) => ({ type: 'del', files, name }) as const));
    assert.equal(await keysOf(db, prefix), []);
  },

  'copies share their bytes, which go with the last name': async ({ db, prefix, another }) => {
    const [own, other] = [openFiles(db, prefix), openFiles(await another(), prefix)];
    await own.put('0', large, { metadata: 'first' });
    const parts = async () => (await keysOf(db, prefix)).filter((key) => key.includes('!parts!'));
    const before = await parts();
    await Promise.all(['1', '2', '3', '4'].map((to, at) => (at % 2 ? own : other).copy('0', to)));
    assert.is((await own.rename('0', '5')).metadata, 'first');
    await refused(conflict, own.rename('5', '1', { ifAbsent: true }));
    await refused(notFound, own.copy('0', '6'));
    await Promise.all(['1', '2', '3', '4'].map((name, at) => (at % 2 ? own : other).del(name)));
    assert.ok((await read(own, '5')) === large);
    assert.equal(await parts(), before);
    assert.is((await own.del('5'))?.bytes, large.length);
    assert.equal(await keysOf(db, prefix), []);
  },

  'an open file and a response keep their version, whatever replaces it': async ({
    db,
    prefix,
    another,
  }) => {
    const [own, other] = [openFiles(db, prefix), openFiles(await another(), prefix)];
    const { version } = await own.put('f', await uploaded(own, large, '|', large));
    await using file = await own.open('f');
    const range = `bytes=${large.length - 2}-${large.length + 2}`;
    const response = await own.respond({ method: 'GET', headers: new Headers({ range }) }, 'f');
    await other.put('f', 'new');
    await other.del('f');
    assert.equal(await keysOf(db, prefix), []);
    assert.equal([response.status, response.headers.get('etag')], [206, `"${version}"`]);
    assert.is(await response.text(), 'e |la');
    assert.ok(file && (await text(file.stream())) === `${large}|${large}`);
  },

  'an upload keeps the bytes of a broken append, and a later append takes over': async ({
    db,
    prefix,
    another,
  }) => {
    const [own, other] = [openFiles(db, prefix), openFiles(await another(), prefix)];
    const { id } = await own.uploads.create({ bytesTotal: large.length + 4 });
    const append = own.uploads.append;
    await refused('BROKEN', append(id, chunks(large, failure('BROKEN')), { offset: 0 }));
    const offset = large.length;
    assert.is((await other.uploads.get(id))?.bytes, offset);
    await refused('THEMIS_UPLOAD_INCOMPLETE', own.put('f', { upload: id }));
    await refused(conflict, append(id, 'x', { offset: 0 }));
    await refused(tooLarge, append(id, chunks('four', '!'), { offset }));

    const stalled = new PassThrough();
    stalled.write('ol');
    const overtaken = outcome(append(id, stalled, { offset }));
    await until('the first append reads', () => stalled.readableLength === 0);
    assert.ok((await other.uploads.append(id, 'new!', { offset })).isComplete);
    await other.put('f', { upload: id });
    stalled.end('d!');
    assert.is(await overtaken, conflict);
    assert.ok((await read(own, 'f')) === `${large}new!`);
    await own.del('f');
    assert.equal(await keysOf(db, prefix), []);
  },

  'an abandoned upload expires, and a file outlasts the TTL of its sublevel': async ({
    db,
    prefix,
  }) => {
    const level = db.sublevel(prefix, { ttlMs: 1 });
    const own = openFiles(level, 'bucket');
    await own.put('f', await uploaded(own, 'stays'));
    const before = await level.keys().all();
    const { id } = await own.uploads.create({ ttlMs: 1 });
    await outcome(own.uploads.append(id, 'goes', { offset: 0 }));
    await until('it has expired', async () => (await own.uploads.get(id)) === undefined);
    await refused(notFound, own.put('g', { upload: id }));
    assert.is(await own.uploads.deleteExpired(), 1);
    assert.equal([await read(own, 'f'), await level.keys().all()], ['stays', before]);
  },

  'another process resumes the upload of one that was killed': marked(
    { forms: lasting, isAlone: true },
    async (trial) => {
      const { lines, db } = await runChild(trial, 'upload', 3);
      const own = openFiles(db, trial.prefix);
      const piece = (at: number) => `${at}`.padEnd(large.length, large);
      // The store may still finish a write that the child has sent.
      let count = 0;
      await until('the upload is resumed', async () => {
        const offset = Number((await own.uploads.get('id'))?.bytes);
        assert.ok(offset >= Number(lines.at(-1)), 'acknowledged bytes are durable');
        count = offset / large.length;
        return (await outcome(own.uploads.append('id', 'end', { offset }))) === 'ok';
      });
      await own.put('f', { upload: 'id' });
      const whole = Array.from({ length: count }, (_, at) => piece(at)).join('');
      assert.ok((await read(own, 'f')) === `${whole}end`);
      await own.del('f');
      assert.equal(await keysOf(db, trial.prefix), []);
    },
  ),
};

export const filesInBackups: Topic = {
  'a restore has the files, and resumes the uploads, of the time of its backup': alone(
    marked({ forms: lasting }, async ({ db, prefix, own }) => {
      const [source, bytes] = [openFiles(db, prefix), randomBytes(MiB + 7)];
      await source.put('f', bytes);
      await source.copy('f', 'g');
      const { upload } = await uploaded(source, 'durable ');
      const running = new PassThrough();
      running.write('unfinished');
      const appended = source.uploads.append(upload, running, { offset: 8 });
      await until('the append reads', () => running.readableLength === 0);
      const [backup = '', folder = ''] = ['backup', 'copy'].map((name) =>
        join(temporaryFolder(), name),
      );
      await db.backup(backup);
      running.end();
      await appended;
      await Promise.all([source.del('f'), source.del('g'), source.uploads.abort(upload)]);

      await restore(backup, folder);
      const copy = own(await open(folder));
      const restored = openFiles(copy, prefix);
      await refused('THEMIS_UPLOAD_INCOMPLETE', restored.put('h', { upload }));
      await restored.uploads.append(upload, 'resumed', { offset: 8 });
      await restored.put('h', { upload });
      await restored.del('f');
      await using file = await restored.open('g');
      assert.ok(file && bytes.equals(await buffer(file.stream())));
      assert.is(await read(restored, 'h'), 'durable resumed');
      await Promise.all([restored.del('g'), restored.del('h')]);
      assert.equal(await keysOf(copy, prefix), []);
    }),
  ),
};
