/** Restores as containers need them: at the open, into a volume, and by root. */
// real-time: it renames, mounts and changes the owner of real folders
import { spawnSync } from 'node:child_process';
import {
  chownSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { restoreFrom } from '../../../../src/api/database/restore.ts';
import { open, restore, type ThemisOptions } from '../../../../src/index.ts';
import { type Attempt, defaultBudget } from '../../../../src/protocols/transaction/index.ts';
import { KiB } from '../../../../src/runtime/base/index.ts';
import { archiveLocationOf, limits } from '../../../../src/runtime/config/index.ts';
import { nodeRuntime } from '../../../../src/runtime/io/index.ts';
import { ArchiveObjects, accessTo } from '../../../../src/store/backup/archive/archive-objects.ts';
import { openArchive, rehearse, restorePointAt } from '../../../../src/store/backup/index.ts';
import { testIf } from '../../../runner/skip.ts';
import { program, runCli } from '../../../tools/cli/spawn-cli.ts';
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

const large = 'x'.repeat(99 * KiB);
const nobody = 65_534;

/** Opens a store, counts this run in it, and returns the count. */
async function run(folder: string, options: ThemisOptions): Promise<number> {
  const db = await open(folder, optionsFor(options));
  try {
    const runs = Number((await db.get('runs')) ?? 0) + 1;
    if (runs === 1) await db.put('large', large);
    assert.is(await db.get('large'), large);
    await db.put('runs', String(runs));
    return runs;
  } finally {
    await db.close();
  }
}

test('if-missing creates, restores or opens, and each run has the writes of the last', () =>
  inFolder(async (at) => {
    const events: string[] = [];
    const options: ThemisOptions = {
      archive: at('archive'),
      restore: 'if-missing',
      onEvent: ({ level, event }) => event === 'archive restored' && events.push(level),
    };
    const first = { ...options, createIfMissing: false };
    assert.is(await codeFrom(run(at('a'), first)), 'THEMIS_FOLDER_INVALID');
    assert.is(await run(at('a'), options), 1);
    assert.is(await run(at('new/b'), { ...first, errorIfExists: true }), 2);
    assert.is(await run(at('new/b'), options), 3);
    mkdirSync(at('c'));
    assert.is(await run(at('c'), { ...options, replicas: 3 }), 4);
    const running = await open(at('d'), { ...small, ...options });
    assert.is(await run(at('e'), options).finally(() => running.close()), 5);
    assert.equal(events, ['info', 'info', 'info', 'warn']);
  }));

test('if-missing makes no empty store in place of one that it cannot restore', () =>
  inFolder(async (at) => {
    const options = { archive: at('archive'), restore: 'if-missing' } as const;
    assert.is(await codeFrom(open(at('b'), { restore: 'if-missing' })), 'THEMIS_CONFIG_INVALID');
    const away = { ...options, archive: at('unmounted/archive') };
    assert.is(await codeFrom(run(at('b'), away)), 'THEMIS_ARCHIVE_UNAVAILABLE');
    await run(at('a'), options);
    for (const name of ['bases', 'values']) {
      renameSync(at(`archive/${name}`), at(name));
      assert.match(`${await codeFrom(run(at('b'), options))}`, /^THEMIS_ARCHIVE_(CORRUPT|SPAN)$/);
      renameSync(at(name), at(`archive/${name}`));
    }
    assert.is(await run(at('b'), options), 2);
  }));

test('of empty stores that begin one archive at once, only its owner opens', () =>
  inFolder(async (at) => {
    const options = { ...small, archive: at('archive') };
    const opens = await Promise.allSettled(['a', 'b', 'c'].map((name) => open(at(name), options)));
    const opened = opens.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
    await Promise.all(opened.map((db) => db.close()));
    assert.is(opened.length, 1);
  }));

test('if-missing skips no write that is shipped during its restore', () =>
  inFolder(async (at) => {
    const options = { archive: at('archive'), restore: 'if-missing' } as const;
    await run(at('old'), options);
    const choice = { atMs: null, range: null, takesOver: true };
    const point = await restorePointAt(await openArchive(at('archive')), choice);
    assert.is(await run(at('old'), options), 2);
    const given = { store: small, beforeFinish: point.beforeFinish };
    const restored = restoreFrom(point.source, at('new'), given).finally(() => point.close());
    assert.is(await codeFrom(restored), 'THEMIS_ARCHIVE_FENCED');
    assert.is(await run(at('new'), options), 3);
    assert.is(await run(at('next'), options), 4);
  }));

test('a replaced container is fenced, and without if-missing it begins a branch', () =>
  inFolder(async (at) => {
    const quiet = { archive: at('archive'), onEvent: () => undefined };
    const options = { ...quiet, restore: 'if-missing' } as const;
    for (const name of ['old', 'new', 'new']) await run(at(name), options);
    assert.is(await codeFrom(run(at('old'), options)), 'THEMIS_ARCHIVE_FENCED');
    assert.is(await run(at('next'), options), 4);
    assert.is(await run(at('old'), quiet), 3);
    assert.equal(
      (await statesOf(quiet.archive)).map(({ runs }) => runs),
      ['4', '3'],
    );
  }));

/** An empty store that has begun the archive, as its last segment shows it. */
const emptyOwners: Record<string, [string, (at: (name: string) => string) => Promise<unknown>]> = {
  'failed at its first base': [
    'ok',
    async (at) => {
      const { signal } = new AbortController();
      const place = archiveLocationOf(at('archive'));
      await ArchiveObjects.findOrCreate(accessTo(place, null, nodeRuntime(), signal), 3);
      symlinkSync(at('unmounted/bases'), at('archive/bases'));
      const failed = open(at('former'), { ...small, archive: at('archive') });
      assert.is(await codeFrom(failed), 'THEMIS_ARCHIVE_UNAVAILABLE');
      rmSync(at('archive/bases'));
    },
  ],
  closed: ['ok', (at) => stepped(at).then((former) => former.close())],
  'fell silent': ['ok', (at) => stepped(at, Date.now() - 30_000).then(killed)],
  'may still run': ['THEMIS_ARCHIVE_FOREIGN', (at) => stepped(at, Date.now() + 9e6).then(killed)],
  'deleted its entry, and closed': [
    'THEMIS_ARCHIVE_FOREIGN',
    async (at) => {
      const former = await stepped(at);
      await former.store.put(bytes('key'), bytes('value'));
      await former.store.delete(bytes('key'));
      await former.close();
    },
  ],
};

async function stepped(at: (name: string) => string, nowMs?: number): Promise<Stepped> {
  const former = await Stepped.open(at('former'), { archive: at('archive') }, {}, nowMs);
  await former.step();
  return former;
}

function killed({ archiver, store }: Stepped): Promise<void> {
  return archiver.abort().then(() => store.close());
}

for (const [what, [expected, leave]] of Object.entries(emptyOwners)) {
  test(`after an empty store that ${what}, the next open ends with ${expected}`, () =>
    inFolder(async (at) => {
      await leave(at);
      const archive = at('archive');
      const restore = what.startsWith('failed') ? 'if-missing' : 'never';
      assert.is(await codeFrom(run(at('a'), { archive, restore })), expected);
      if (expected !== 'ok') return;
      assert.is(await run(at('b'), { archive, restore: 'if-missing' }), 2);
      await rehearse(await openArchive(archive), () => undefined);
    }));
}

for (const layout of [{}, { replicas: 3, shards: 2 }, { shared: true }]) {
  test(`close resolves only when the archive has every write, ${JSON.stringify(layout)}`, () =>
    inFolder(async (at) => {
      const archive = at('archive');
      const db = await open(at('a'), optionsFor({ ...layout, archive, onEvent: () => undefined }));
      renameSync(archive, at('away'));
      writeFileSync(archive, '');
      await db.put('paid', 'in the outage');
      for (const _ of [1, 2]) assert.is(await codeFrom(db.close()), 'THEMIS_ARCHIVE_UNAVAILABLE');
      assert.is(db.status, 'closed');
      rmSync(archive);
      renameSync(at('away'), archive);
      await db.close();
      assert.equal(await stateAt(archive, null), { paid: 'in the outage' });

      await db.open();
      await Promise.all([db.put('large', large), db.put('paid', 'at the close'), db.close()]);
      assert.equal(await stateAt(archive, null), { large: '101376 x 120', paid: 'at the close' });
    }));

  if ('shared' in layout) continue;
  test(`writes wait for an archive that lags, and then fail, ${JSON.stringify(layout)}`, () =>
    inFolder(async (at) => {
      const options = { archive: at('archive'), restore: 'if-missing' } as const;
      const container = await Stepped.open(at('a'), options, layout);
      const { store } = container;
      const ended: string[] = [];
      const commit = async (attempt: Attempt): Promise<void> => {
        const operations = [{ type: 'put', key: bytes('committed'), value: bytes('1') }] as const;
        const send = () => attempt.commit(operations);
        // The owner of a shared store commits for other processes without `order`.
        await ('replicas' in layout ? store.order.commit(operations, send) : send());
      };
      const lagBehind = async (ms: number) => {
        renameSync(options.archive, at('away'));
        await store.put(bytes('early'), bytes('1'));
        await container.step(ms);
        const put = store.put(bytes('put'), bytes('1'));
        const work = { run: async () => undefined, commit };
        const writes = [put, store.transactions.run(work, defaultBudget)].map(codeFrom);
        for (const write of writes) void write.then((code) => ended.push(`${code}`));
        await container.step();
        await store.get(bytes('early'));
        return () => Promise.all(writes);
      };
      const held = await lagBehind(limits.archivePauseMs + 1_000);
      assert.equal(ended, []);
      assert.is(container.time.holds.size, 1, 'waiting writes keep the process alive');
      renameSync(at('away'), options.archive);
      await container.step();
      await container.step();
      assert.equal(await held(), ['ok', 'ok']);

      const refused = await lagBehind(limits.archivePauseMs + 1_000);
      await container.step(limits.archiveRefuseMs);
      assert.equal(await refused(), ['THEMIS_ARCHIVE_UNAVAILABLE', 'THEMIS_ARCHIVE_UNAVAILABLE']);
      assert.is(container.time.holds.size, 0, 'a lag alone does not');
      await container.close();
    }));
}

test('close resolves in an outage if the archive has every write', () =>
  inFolder(async (at) => {
    const options = { archive: at('archive'), restore: 'if-missing' } as const;
    const db = await open(at('a'), { ...small, ...options, onEvent: () => undefined });
    renameSync(options.archive, at('away'));
    // Every request fails. A folder that is only missing may have been deleted.
    writeFileSync(options.archive, '');
    await db.close();
  }));

test('devices inside the folder are restored with it', () =>
  inFolder(async (at) => {
    const options = { archive: at('archive'), restore: 'if-missing' } as const;
    await run(at('a'), options);
    mkdirSync(at('volume'));
    for (const [runs, name] of [[2, 'volume'] as const, [3, 'new'] as const]) {
      const devices = [at(`${name}/one`), at(`${name}/two`)];
      assert.is(await run(at(name), { ...options, devices }), runs);
    }
  }));

test('a restore into an existing folder can be cut off after each of its renames', () =>
  inFolder(async (at) => {
    await run(at('a'), {});
    const [folder, store] = [at('volume'), at('volume/.themis-new/store')];
    mkdirSync(folder);
    const { ino } = statSync(folder);
    await restore(at('a'), folder, { store: small });
    const count = readdirSync(folder).length;
    for (const moved of [0, 2, count - 1]) {
      const names = readdirSync(folder).filter((name) => name !== 'identity');
      mkdirSync(store, { recursive: true });
      for (const name of [...names.slice(moved), 'identity']) {
        renameSync(`${folder}/${name}`, `${store}/${name}`);
      }
      assert.is(await codeFrom(open(folder)), 'THEMIS_RESTORE_UNFINISHED');
      await restore(at('a'), folder, { store: small });
    }
    assert.is(statSync(folder).ino, ino);
    assert.not(readdirSync(folder).includes('.themis-new'));
    // The crash came after the last rename.
    mkdirSync(store, { recursive: true });
    assert.is(await codeFrom(restore(at('a'), folder)), 'THEMIS_FOLDER_INVALID');
    assert.is(await run(folder, {}), 2);
  }));

const canMount = spawnSync('unshare', ['-rm', 'true']).status === 0;

testIf(canMount, 'the right to mount')('a restore fills a mount point', () =>
  inFolder(async (at) => {
    await run(at('a'), { archive: at('archive') });
    mkdirSync(at('volume'));
    const script = `mount -t tmpfs tmpfs volume &&
      "$@" restore archive --dir volume --segment-bytes 1MiB >&2 && "$@" get runs --dir volume`;
    const words = ['-rm', 'sh', '-c', script, 'sh', process.execPath, program];
    const { stdout, stderr } = spawnSync('unshare', words, { cwd: at(''), encoding: 'utf8' });
    assert.is(stdout.trim(), '1', stderr);
  }),
);

testIf(process.geteuid?.() === 0, 'root')('root leaves no file of its own behind', () =>
  inFolder(async (at) => {
    for (const name of ['archive', 'volume']) {
      mkdirSync(at(name));
      chownSync(at(name), nobody, nobody);
    }
    writeFileSync(at('volume/.keep'), '');
    await run(at('a'), { archive: at('archive') });
    const ofRoot = (folder: string) => {
      const names = readdirSync(folder, { recursive: true, encoding: 'utf8' });
      return names.filter((name) => statSync(`${folder}/${name}`).uid !== nobody);
    };
    for (const flags of [[], ['--prefix', 'r']]) {
      const words = ['restore', at('archive'), '--dir', at('volume'), ...flags];
      assert.match((await runCli(words, { cwd: at('') })).out, 'complete');
      assert.equal([ofRoot(at('archive')), ofRoot(at('volume'))], [[], ['.keep']], `${flags}`);
    }
  }),
);

test.run();
