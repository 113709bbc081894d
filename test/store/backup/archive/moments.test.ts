/** Every moment of an archive is a state that its store had, whatever happened in between. */
import { mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, restoreFrom } from '../../../../src/api/database/index.ts';
import { openAnyStore } from '../../../../src/api/database/open-any-store.ts';
import { open as openWithCollections } from '../../../../src/index.ts';
import { KiB, MiB } from '../../../../src/runtime/base/index.ts';
import { validateOptions } from '../../../../src/runtime/config/index.ts';
import { seededRandom } from '../../../../src/runtime/io/index.ts';
import {
  openArchive,
  readContents,
  rehearse,
  restorePointAt,
} from '../../../../src/store/backup/index.ts';
import { arenaText } from '../../../../src/store/core/index.ts';
import { runCli } from '../../../tools/cli/spawn-cli.ts';
import { bytes, codeFrom, inFolder, Stepped, shown, small, stateAt } from './archived.ts';

const verify = async (location: string) => rehearse(await openArchive(location), () => undefined);
const spansOf = async (location: string) => (await readContents(await openArchive(location))).spans;

for (const options of [{}, { replicas: 3, shards: 2 }]) {
  test(`each second has the state of a model, with ${JSON.stringify(options)}`, () =>
    inFolder(async (at) => {
      const seed = Date.now() % 100_000;
      const random = seededRandom(seed).stream('writes');
      const archive = at('archive');
      let stepped = await Stepped.open(at('db'), { archive }, options);
      const model: Record<string, string> = {};
      const moments: [number, Record<string, string>][] = [];
      for (let second = 0; second < 6; second++) {
        const operations = Array.from({ length: 6 }, (_, index) => {
          const key = `k${index}${random.below(3)}`;
          delete model[key];
          if (random.chance(0.3)) return { type: 'del', key: bytes(key) } as const;
          const size =
            index > 0 ? 20 : ([20, 1_100 * KiB, second === 5 ? 4 * MiB : 20][second % 3] as number);
          const value = Buffer.alloc(size, 65 + second);
          model[key] = shown(value);
          const expiresMs = index === 1 ? Date.now() + 10 ** 9 : undefined;
          return { type: 'put', key: bytes(key), value, expiresMs } as const;
        });
        await stepped.store.write(operations.slice(0, 1));
        await stepped.store.write(operations.slice(1));
        if (second === 3) {
          // As in a crash, the archive lacks the last writes.
          await stepped.archiver.abort();
          await stepped.store.close();
          stepped = await Stepped.open(at('db'), { archive }, options, stepped.time.nowMs + 500);
        }
        moments.push([await stepped.step(), { ...model }]);
      }
      await stepped.close();
      for (const [timeMs, state] of moments) {
        assert.equal(await stateAt(archive, timeMs), state, `seed ${seed}`);
      }
      assert.equal(await stateAt(archive, null, { sortBytes: 0 }), model, 'sorted in files');
      assert.is((await verify(archive)).spans.length, 1);
    }));
}

test('a replay reports each segment, and ends at its total', () =>
  inFolder(async (at) => {
    const stepped = await Stepped.open(at('db'), { archive: at('archive') });
    for (const key of ['a', 'b', 'c']) {
      await stepped.store.put(bytes(key), bytes('value'));
      await stepped.step();
    }
    await stepped.close();
    const left: number[] = [];
    const point = await restorePointAt(await openArchive(at('archive')), {
      atMs: null,
      range: null,
      onReplay: (segments, segmentsMax) => left.push(segmentsMax - segments),
    });
    await point.close();
    assert.equal(left.slice(-3), [2, 1, 0]);
  }));

test('a restored store has the sagas and the archive, and a range goes back into it', () =>
  inFolder(async (at) => {
    const options = { ...small, archive: at('archive') };
    const db = await open(at('db'), options);
    db.registerSaga('order', { steps: [{ name: 'only', run: () => 7 }] });
    await db.saga('order', null, { id: 'first' });
    await db.batch(['a1', 'a2', 'b'].map((key) => ({ type: 'put', key, value: 'old' })));
    await db.close();
    const archive = await openArchive(options.archive);
    const whole = await restorePointAt(archive, { atMs: null, range: null });
    await restoreFrom(whole.source, at('new'), { store: small, beforeFinish: whole.beforeFinish });
    const restored = await open(at('new'), options);
    assert.is((await restored.sagas.get('first'))?.state, 'completed');
    await restored.batch(['a1', 'a3', 'b'].map((key) => ({ type: 'put', key, value: 'new' })));
    const range = { gte: bytes('a'), lt: bytes('b') };
    const part = await restorePointAt(archive, { atMs: whole.timeMs, range });
    await restoreFrom(part.source, restored, { range });
    await restored.close();
    assert.equal(await stateAt(options.archive, null), { a1: 'old', a2: 'old', b: 'new' });
  }));

test('an archive that is away stops no write, reports its lag, and then gets every second', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    const stepped = await Stepped.open(at('db'), { archive });
    renameSync(archive, at('away'));
    const times: number[] = [];
    for (let second = 0; second < 10; second++) {
      await stepped.store.put(bytes('n'), bytes(`${second}`));
      if (second === 5 || second === 7)
        await stepped.store.put(bytes('big'), Buffer.alloc(99 * KiB, second));
      times.push(await stepped.step(2_000));
    }
    const { state, lagMs, problem } = stepped.archiver.status();
    assert.equal([state, lagMs], ['failing', 20_000]);
    assert.match(problem ?? '', 'lags by 20 s');
    assert.match(await arenaText(stepped.archiver.metrics()), 'themis_archive_lag_seconds 20');
    assert.not.ok(readdirSync(at('')).includes('archive'), 'it is not begun again');
    renameSync(at('away'), archive);
    await stepped.stepUntil(() => stepped.archiver.status().problem === null);
    await stepped.close();
    assert.equal(await stateAt(archive, times[3] as number), { n: '3' });
    // The first large value was replaced before it could be shipped.
    assert.equal(await stateAt(archive, times[6] as number), { n: '4' });
    assert.equal(await stateAt(archive, times[9] as number), { n: '9', big: '101376 x 7' });
  }));

test('a restart does not reset the gauge of the lag', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    await (await Stepped.open(at('db'), { archive })).close();
    renameSync(archive, at('away'));
    writeFileSync(archive, 'not a folder');
    const stepped = await Stepped.open(at('db'), { archive });
    const text = await arenaText(stepped.archiver.metrics());
    await stepped.close();
    assert.match(text, 'themis_archive_lag_seconds +Inf');
  }));

test('nothing is shipped into an empty folder that stands in for the archive', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    const stepped = await Stepped.open(at('db'), { archive });
    renameSync(archive, at('away'));
    mkdirSync(archive);
    const times: number[] = [];
    for (let second = 0; second < 4; second++) {
      await stepped.store.put(bytes('n'), bytes(`${second}`));
      times.push(await stepped.step());
    }
    assert.equal([stepped.archiver.status().state, readdirSync(archive)], ['failing', []]);
    renameSync(at('away'), archive);
    await stepped.stepUntil(() => stepped.archiver.status().state === 'shipping');
    await stepped.close();
    assert.equal(await stateAt(archive, times[2] as number), { n: '2' });
  }));

test('times follow a clock that steps either way, and none is lost', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    const stepped = await Stepped.open(at('db'), { archive, archiveRetentionSeconds: 3_600 });
    const times: number[] = [];
    for (const [n, wrongMs] of [0, 3e10, 3e10, 0, -3e10, 0].entries()) {
      stepped.time.wrongMs = wrongMs;
      await stepped.store.put(bytes('n'), bytes(`${n}`));
      times.push((await stepped.step()) + wrongMs);
      assert.is(stepped.archiver.status().problem, null);
    }
    await stepped.close();
    for (const [n, timeMs] of times.entries()) {
      assert.equal(await stateAt(archive, timeMs), { n: `${n}` });
    }
    assert.equal(await stateAt(archive, (times[0] as number) + 500), { n: '0' });
    assert.is((await verify(archive)).spans.length, 5);
  }));

test('a log that was truncated before it was shipped leaves a gap, and a new base follows', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    const options = { segmentBytes: 256 * KiB };
    const earlier = await Stepped.open(at('db'), { archive }, options);
    await earlier.store.put(bytes('n'), bytes('before'));
    const before = await earlier.step();
    await earlier.archiver.abort();
    for (let round = 0; round < 3; round++) {
      for (let put = 0; put < 10; put++)
        await earlier.store.put(bytes('n'), Buffer.alloc(60_000, round));
      await earlier.store.takeSnapshot();
    }
    await earlier.store.close();
    const stepped = await Stepped.open(at('db'), { archive }, options, before + 10_000);
    await stepped.close();
    assert.ok(stepped.eventNames.includes('archive gap'));
    assert.equal(await stateAt(archive, before), { n: 'before' });
    assert.is(await codeFrom(stateAt(archive, before + 5_000)), 'THEMIS_ARCHIVE_SPAN');
    assert.equal(await stateAt(archive, null), { n: '60000 x 2' });
  }));

test('bases are renewed, and everything that the retention does not need is removed', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    const stepped = await Stepped.open(at('db'), { archive, archiveRetentionSeconds: 10 });
    await stepped.store.put(bytes('kept'), Buffer.alloc(99 * KiB, 1));
    await stepped.store.put(bytes('deleted'), Buffer.alloc(99 * KiB, 2));
    const first = await stepped.step();
    await stepped.store.delete(bytes('deleted'));
    await stepped.stepUntil(() => (stepped.archiver.status().earliestMs ?? 0) > first + 10_000);
    await stepped.close();
    const [span] = await spansOf(archive);
    assert.ok(span !== undefined && span.toMs - span.fromMs >= 10_000, 'the retention is kept');
    assert.is(await codeFrom(stateAt(archive, first)), 'THEMIS_ARCHIVE_SPAN');
    assert.equal(await stateAt(archive, span.fromMs), { kept: '101376 x 1' });
    assert.is(readdirSync(`${archive}/values`).length, 1);
    assert.is(Number(readdirSync(`${archive}/log/000000000`)[0]), span.bases[0]?.segment);
    assert.ok((await verify(archive)).hashes >= 3);
  }));

test('a restore says how many of its entries have expired', () =>
  inFolder(async (at) => {
    const options = validateOptions(at('db'), { ...small, archive: at('archive') });
    const store = await openAnyStore(options, { keepsExpired: true });
    await store.put(bytes('kept'), bytes('1'));
    const put = (key: string, expiresMs: number) => {
      return { type: 'put', key: bytes(key), value: bytes('1'), expiresMs } as const;
    };
    await store.write([put('later', 4e12), put('past', 1e12)]);
    await store.close();
    const { out } = await runCli(['restore', 'archive', '--dir', 'new'], {
      cwd: at(''),
    });
    assert.match(String(out), '3 entries, 1 of them expired (3 written)');
    const again = await runCli(['restore', 'archive', '--dir', 'new', '--prefix', 'p'], {
      cwd: at(''),
    });
    assert.match(String(again.out), '1 entry, 1 of them expired (0 written)');
  }));

test('a range from the archive of another store is refused', () =>
  inFolder(async (at) => {
    await (await Stepped.open(at('own'), { archive: at('archive') })).close();
    await (await open(at('other'), small)).close();
    const into = (dir: string) => {
      const flags = ['--dir', dir, '--prefix', 'p', '--segment-bytes', '1MiB'];
      return runCli(['restore', 'archive', ...flags], { cwd: at('') });
    };
    const [own, other] = await Promise.all([into('own'), into('other')]);
    assert.equal([own.exit, other.exit], [0, 1]);
    assert.match(
      own.err,
      /^note: the archive .* next open.*\nwarning: no key had this prefix.*\n$/,
    );
    assert.match(other.err, 'THEMIS_ARCHIVE_FOREIGN');
  }));

test('a range with a part of a collection is refused, and export and import restore it', () =>
  inFolder(async (at) => {
    const run = (line: string) => runCli(line.split(' '), { cwd: at('') });
    const openUsers = async (archive?: string) => {
      const db = await openWithCollections(at('db'), { ...small, archive });
      const indexes = { byName: { fields: ['name'], unique: true } } as const;
      return { db, users: await db.collection('users', { key: ['id'], indexes }) };
    };
    const first = await openUsers(at('archive'));
    await first.users.put({ id: 1, name: 'ada' }).finally(() => first.db.close());
    rmSync(at('db/archive.json'));
    const { db, users } = await openUsers();
    try {
      await users.clear();
      for (const prefix of ['!', '!$!', '!$users!', '!$users$byName!']) {
        const { exit, err } = await run(`restore archive --dir db --prefix ${prefix}`);
        assert.is(exit, 2, prefix);
        assert.match(err, 'would break the indexes of the collection users');
      }
      assert.is((await run('restore archive --dir db --prefix !$users2!')).exit, 0);
      assert.is(await users.count(), 0);
      await run('restore archive --dir look');
      writeFileSync(at('lines'), (await run('collection export users --dir look')).out);
      await run('collection import users lines --dir db');
      assert.equal(await users.by('byName').get(['ada']), { id: 1, name: 'ada' });
    } finally {
      await db.close();
    }
  }));

test.run();
