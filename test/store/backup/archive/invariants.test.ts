/** The invariants of archive-states.ts, and the costs of an archive, with real stores and commands. */
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { setImmediate } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, restoreFrom } from '../../../../src/api/database/index.ts';
import { openAnyStore } from '../../../../src/api/database/open-any-store.ts';
import { Deferred, KiB, messageOf, must } from '../../../../src/runtime/base/index.ts';
import { type ThemisOptions, validateOptions } from '../../../../src/runtime/config/index.ts';
import { EventLog } from '../../../../src/runtime/events/index.ts';
import { keepProcessAlive, systemRandom } from '../../../../src/runtime/io/index.ts';
import {
  Archiver,
  openArchive,
  rehearse,
  restorePointAt,
  timeText,
} from '../../../../src/store/backup/index.ts';
import { ManualClock, memoryTimers } from '../../../doubles/index.ts';
import { Machine } from '../../../tools/cli/in-process.ts';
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
import { keys, startBucket, type TestBucket } from './s3-servers.ts';

const dayMs = 86_400_000;
const verify = async (location: string) => rehearse(await openArchive(location), () => undefined);

/** Takes the branch over, as containers do, and as 0.5.0 did for any time. */
async function restoreTo(
  archive: string,
  atMs: number | null,
  folder: string,
  store: ThemisOptions = small,
) {
  const choice = { atMs, range: null, takesOver: true };
  const { source, beforeFinish } = await restorePointAt(await openArchive(archive), choice);
  await restoreFrom(source, folder, { store, beforeFinish });
}

async function put(stepped: Stepped, key: string, value: string, stepMs?: number): Promise<number> {
  await stepped.store.put(bytes(key), bytes(value));
  const timeMs = await stepped.step(stepMs);
  await stepped.archiver.job;
  return timeMs;
}

test('restored stores continue without a base, in any layout and from any time', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    const first = await Stepped.open(at('first'), { archive }, {}, Date.now() - 3_000);
    await first.store.put(bytes('large'), Buffer.alloc(99 * KiB, 2));
    const atMs = await put(first, 'n', 'kept');
    await put(first, 'n', 'undone');
    await first.close();
    const expected: Record<string, string> = { large: '101376 x 2', n: 'kept' };
    for (const [name, layout] of Object.entries({
      second: { replicas: 3, shards: 2 },
      third: {},
    })) {
      await restoreTo(archive, name === 'second' ? atMs : null, at(name), optionsFor(layout));
      const db = await open(at(name), { ...optionsFor(layout), archive });
      await db.put(name, 'paid');
      await db.close();
      expected[name] = 'paid';
      assert.equal(await stateAt(archive, null), expected);
    }
    assert.is(fs.readdirSync(`${archive}/bases`).length, 1);
    assert.is((await verify(archive)).entries, 4);
  }));

for (const layout of [{}, { replicas: 3, shards: 2 }, { inlineBytesMax: 0 }]) {
  test(`without an answer only a used store opens, and warns, ${JSON.stringify(layout)}`, () =>
    inFolder(async (at) => {
      const options = { ...optionsFor(layout), archive: at('archive') };
      await (await open(at('used'), options)).close();
      fs.rmSync(options.archive, { recursive: true });
      fs.writeFileSync(options.archive, 'not a folder');
      const refusal = await open(at('empty'), options).then(String, messageOf);
      assert.match(refusal, /reading themis-archive.json failed: .*setting archive/);
      const warnings: string[] = [];
      const { emitWarning } = process;
      process.emitWarning = (warning) => void warnings.push(String(warning));
      try {
        const used = await open(at('used'), options);
        assert.is(await codeFrom(used.close()), 'THEMIS_ARCHIVE_UNAVAILABLE');
      } finally {
        process.emitWarning = emitWarning;
      }
      assert.match(warnings.join('\n'), /cannot be used.*\n.*may lack writes/s);
    }));
}

test('an empty store that has shipped segments, but no base, opens only with its base', () =>
  inFolder(async (at) => {
    const options = { ...small, archive: at('archive') };
    // Leaves a new archive that takes segments, but no base.
    await (await open(at('other'), options)).close();
    for (const name of fs.readdirSync(options.archive)) {
      if (name !== 'themis-archive.json') fs.rmSync(at(`archive/${name}`), { recursive: true });
    }
    fs.symlinkSync(at('unmounted/bases'), at('archive/bases'));
    const failed = await Stepped.open(at('db'), { archive: options.archive });
    for (let segments = 0; segments < 3; segments++) await failed.step(60_000);
    // A change makes the store record its history again, now after several segments.
    await failed.store.put(bytes('key'), bytes('value'));
    await failed.store.delete(bytes('key'));
    await failed.close();
    const reopen = () => codeFrom(open(at('db'), options).then((db) => db.close()));
    assert.is(await reopen(), 'THEMIS_ARCHIVE_UNAVAILABLE');
    fs.rmSync(at('archive/bases'));
    assert.is(await reopen(), 'ok');
    assert.equal(await stateAt(options.archive, null), {});
  }));

test('short processes keep the retention of the archive, until one shortens it', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    let nowMs = Date.now();
    const run = async (archiveRetentionSeconds?: number): Promise<Stepped> => {
      nowMs += dayMs + 1_000;
      const stepped = await Stepped.open(at('db'), { archive, archiveRetentionSeconds }, {}, nowMs);
      await stepped.close();
      return stepped;
    };
    const first = await Stepped.open(
      at('db'),
      { archive, archiveRetentionSeconds: 30 * 86_400 },
      {},
      nowMs,
    );
    const firstMs = await put(first, 'n', '1');
    for (let day = 0; day < 10; day++)
      await first.step(dayMs + 1_000).then(() => first.archiver.job);
    await first.close();
    nowMs = first.time.nowMs - dayMs;
    assert.not((await run()).eventNames.includes('archive retention shortened'));
    assert.equal(await stateAt(archive, firstMs), { n: '1' });
    assert.ok((await run(2 * 86_400)).eventNames.includes('archive retention shortened'));
    assert.is(await codeFrom(stateAt(archive, firstMs)), 'THEMIS_ARCHIVE_SPAN');
  }));

test('retention keeps the base from which a restored store began', () =>
  inFolder(async (at) => {
    const options = { archive: at('archive'), archiveRetentionSeconds: 86_400 };
    const [{ archive }, stepMs] = [options, 6.5 * 3_600_000];
    const former = await Stepped.open(at('former'), options, {}, Date.now() - 4.2 * stepMs);
    const atMs = await put(former, 'n', 'restored');
    for (const value of '1234') await put(former, 'n', value, stepMs);
    await former.close();
    await restoreTo(archive, atMs, at('heir'));
    const restoredMs = Date.now();
    const heir = await Stepped.open(at('heir'), options, {}, restoredMs + 60_000);
    await heir.archiver.job;
    for (const value of '567') await put(heir, 'n', value, stepMs);
    for (const value of '89') await put(heir, 'n', value);
    await heir.close();
    assert.equal(await stateAt(archive, restoredMs), { n: 'restored' });
  }));

test('an unchanged store sends its compressed base once, unless that is damaged', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    const stepped = await Stepped.open(at('db'), { archive, archiveRetentionSeconds: 86_400 });
    for (let n = 0; n < 4; n++) await stepped.store.put(bytes(`${n}`), Buffer.alloc(50 * KiB, n));
    await stepped.store.put(bytes('large'), Buffer.alloc(99 * KiB, 7));
    const days = async (count: number): Promise<string[]> => {
      for (let step = 0; step < 4 * count; step++) {
        await stepped.step(dayMs / 4);
        await stepped.archiver.job;
      }
      return fs.readdirSync(`${archive}/parts`);
    };
    const parts = await days(1);
    const firstMs = stepped.time.nowMs;
    assert.ok(fs.statSync(`${archive}/parts/${parts[0]}`).size < 10 * KiB);
    assert.equal(await days(4), parts);
    assert.is(await codeFrom(stateAt(archive, firstMs)), 'THEMIS_ARCHIVE_SPAN');
    assert.is((await verify(archive)).entries, 5);
    fs.truncateSync(`${archive}/parts/${parts[0]}`, 10);
    assert.not.equal(await days(3), parts);
    await stepped.close();
    assert.is((await verify(archive)).entries, 5);
  }));

test('a gap is shown, refused unless allowed, and a dry run changes nothing', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    const first = await Stepped.open(at('db'), { archive }, {}, Date.now() - 3_600_000);
    const beforeMs = (await put(first, 'order/1', 'shipped')) - 1;
    await first.archiver.abort();
    await first.store.put(bytes('order/2'), bytes('in the gap'));
    await first.store.close();
    await (await Stepped.open(at('db'), { archive }, {}, beforeMs + 60_000)).close();
    // Downtime without writes is no gap.
    await (await Stepped.open(at('db'), { archive }, {}, beforeMs + 120_000)).close();
    assert.is(Object.keys(await stateAt(archive, beforeMs + 90_000)).length, 2);
    const status = (age: string) =>
      new Machine().run(['archive', 'status', archive, '--max-age', age, '--json']);
    const [fresh, stale, wrong] = await Promise.all(['2h', '5m', '5'].map(status));
    assert.equal([fresh?.exit, stale?.exit, wrong?.exit], [0, 3, 2]);
    const [gap, ...others] = JSON.parse(fresh?.out ?? '').gaps;
    assert.equal([gap.to, others], [timeText(beforeMs + 60_000), []]);
    assert.match((await new Machine().run(['archive', 'verify', archive])).out, /^gap +after/m);

    const words = ['restore', archive, '--at', timeText(beforeMs + 30_000), '--prefix', 'order/'];
    const restore = (...more: string[]) => {
      return runCli([...words, '--dir', 'db', '--segment-bytes', '1MiB', ...more], { cwd: at('') });
    };
    assert.match(
      (await restore()).err,
      /--allow-gap.*THEMIS_ARCHIVE_SPAN|THEMIS_ARCHIVE_SPAN.*--allow-gap/s,
    );
    const dry = await restore('--allow-gap', '--dry-run');
    assert.match(dry.err, /^warning: .* has no restore point after/);
    assert.match(dry.out, 'would write 0 of 1 entries and delete 1');
    assert.match((await restore('--allow-gap')).out, '(0 written, 1 deleted)');
    assert.not.match(dry.err, 'no key had this prefix');
    words.splice(-1, 1, 'absent/');
    assert.match((await restore('--allow-gap')).err, 'warning: no key had this prefix');
  }));

test('the command line tells when a clear of a running embedded store began', () =>
  inFolder(async (at) => {
    const db = await open(at('db'), {});
    await db.put('user', 'ada');
    await db.clear();
    const { out } = await runCli(['cluster', 'events', '--dir', 'db'], { cwd: at('') }).finally(
      () => db.close(),
    );
    assert.match(out, /A clear, begun at \S+, deleted 1 key/);
  }));

test('a restore only reads, and lists the branches if two stores have gone on', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    const running = await Stepped.open(at('db'), { archive });
    await put(running, 'n', '1');
    const run = (...words: string[]) => runCli(words, { cwd: at('') });
    const restore = (name: string, ...more: string[]) => {
      return run('restore', archive, '--dir', at(name), '--segment-bytes', '1MiB', ...more);
    };
    const files = () => fs.readdirSync(archive, { recursive: true }).sort();
    const before = files();
    assert.equal([(await restore('drill')).exit, files()], [0, before]);

    const drill = await Stepped.open(at('drill'), { archive });
    await put(running, 'n', '2');
    assert.equal(await stateAt(archive, null), { n: '2' }, 'the drill has no write yet');
    await put(drill, 'n', 'fixture');
    await Promise.all([drill.close(), running.close()]);
    const listing = /--branch and one of: main \(store \w+ in .*\); \w{12} \(/;
    for (const { err } of [await restore('new'), await run('archive', 'status', archive)]) {
      assert.match(err.replace(/\s+/g, ' '), listing);
    }
    const container = { ...small, archive, restore: 'if-missing' } as const;
    assert.is(await codeFrom(open(at('container'), container)), 'THEMIS_ARCHIVE_AMBIGUOUS');
    assert.match((await restore('new', '--branch', 'other')).err, 'no branch "other"');

    assert.match((await restore('new', '--branch', 'main')).out, 'from the branch main');
    await (await open(at('new'), { ...small, archive })).close();
    assert.match((await run('archive', 'status', archive)).out, /^also has +main/m);
    assert.is((await run('archive', 'verify', archive)).exit, 0);
    for (const name of ['first', 'second']) {
      const db = await open(at(name), container);
      await db.put(name, 'x').finally(() => db.close());
    }
    assert.equal(await stateAt(archive, null), { first: 'x', n: '2', second: 'x' });
  }));

for (const runsAgain of [false, true]) {
  test(`retention removes only a replaced branch; its store runs again: ${runsAgain}`, () =>
    inFolder(async (at) => {
      const archive = at('archive');
      const former = await Stepped.open(at('former'), { archive, archiveRetentionSeconds: 86_400 });
      await former.store.put(bytes('large'), Buffer.alloc(99 * KiB, 1));
      await put(former, 'n', 'former');
      const point = await restorePointAt(await openArchive(archive), { atMs: null, range: null });
      await restoreFrom(point.source, at('heir'), {
        store: small,
        beforeFinish: point.beforeFinish,
      });
      if (runsAgain) await put(former, 'n', 'later');
      await former.archiver.abort().then(() => former.store.close());
      const heir = await Stepped.open(at('heir'), { archive }, {}, former.time.nowMs + 1_000);
      for (let step = 0; step < 12; step++) await put(heir, 'n', 'heir', dayMs / 4);
      await heir.close();
      const left = (await statesOf(archive)).map(({ n }) => n);
      assert.equal(left, runsAgain ? ['later', 'heir'] : ['heir']);
      assert.is(fs.readdirSync(`${archive}/values`).length, Number(runsAgain));
      const empty = open(at('empty'), { ...small, archive });
      assert.is(await codeFrom(empty), 'THEMIS_ARCHIVE_FOREIGN');
    }));
}

test('a time after the newest moment does not fall into the jump of an earlier clock', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    const startMs = Date.now() - 3_600_000;
    for (const nowMs of [startMs, startMs + 365 * dayMs]) {
      await (await Stepped.open(at('db'), { archive }, {}, nowMs)).close();
    }
    const right = await Stepped.open(at('db'), { archive }, {}, startMs + 60_000);
    const atMs = (await put(right, 'n', 'later')) + 30_000;
    await right.close();
    assert.is(await codeFrom(stateAt(archive, atMs)), 'THEMIS_ARCHIVE_SPAN');
    assert.equal(await stateAt(archive, atMs, { allowsGap: true }), { n: 'later' });
  }));

test('a restored store does not depend on idle segments after its moment', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    const former = await Stepped.open(at('former'), { archive }, {}, Date.now() - 60_000);
    const atMs = await put(former, 'n', '1');
    for (let idle = 0; idle < 4; idle++) await former.step();
    await former.close();
    const log = `${archive}/log/000000000`;
    fs.truncateSync(`${log}/${fs.readdirSync(log).sort().at(-2)}`, 10);
    await restoreTo(archive, atMs, at('heir'));
    assert.equal(await stateAt(archive, null), { n: '1' });
  }));

/** Runs `work` with a bucket that the environment names. */
function inBucket(work: (bucket: TestBucket, at: (name: string) => string) => Promise<void>) {
  return inFolder(async (at) => {
    const bucket = await startBucket(at('weed'));
    Object.assign(process.env, {
      AWS_ENDPOINT_URL_S3: bucket.endpoint,
      AWS_ACCESS_KEY_ID: keys.accessKeyId,
      AWS_SECRET_ACCESS_KEY: keys.secretAccessKey,
    });
    await work(bucket, at).finally(() => bucket.close());
  });
}

test('an empty store has a base when it opens, also if the bucket is slow', () =>
  inBucket(async (bucket, at) => {
    let refusals = 5;
    bucket.faultOf = (method, url) => {
      return method === 'PUT' && url.includes('/bases/') && refusals-- > 0 ? 'throttle' : 'none';
    };
    const db = await open(at('db'), { ...small, archive: 's3://backups/new' });
    const { archive } = await db.info().finally(() => db.close());
    assert.type(archive?.baseMs, 'number');
  }));

test('a store that never shipped stays shut out of the archive that another has begun', () =>
  inBucket(async (bucket, at) => {
    const options = { ...small, archive: 's3://backups/begun', onEvent: () => undefined };
    bucket.faultOf = (method, url) => (method === 'PUT' && url.includes('/log/') ? 'deny' : 'none');
    assert.is(await codeFrom(open(at('first'), options)), 'THEMIS_ARCHIVE_UNAVAILABLE');
    bucket.faultOf = () => 'none';
    await (await open(at('second'), options)).close();
    bucket.faultOf = () => 'deny';
    const again = open(at('first'), options).then((db) => db.close());
    assert.is(await codeFrom(again), 'THEMIS_ARCHIVE_UNAVAILABLE');
  }));

test('close waits for an upload that begins after it, as long as its bytes need', () =>
  inBucket(async (bucket, at) => {
    const clock = new ManualClock();
    const timers = { ...memoryTimers(clock), every: () => ({ cancel: () => undefined }) };
    const deps = { clock, timers, random: systemRandom(), keepAlive: keepProcessAlive };
    const archive = 's3://backups/slow';
    const archiver = must(await Archiver.of(at('db'), { archive }, deps), 'it has an archive');
    const store = await openAnyStore(validateOptions(at('db'), small));
    archiver.start({ events: new EventLog(clock), store: () => store, term: () => 0 });
    await archiver.flush();
    const uploading = new Deferred();
    bucket.faultOf = (method) => {
      if (method === 'PUT') uploading.resolve();
      return method === 'PUT' ? 'hang' : 'none';
    };
    await store.put(bytes('large'), randomBytes(640_000));
    let isClosed = false;
    const closed = archiver.close().then(() => {
      isClosed = true;
    });
    await uploading.promise;
    while (!isClosed) {
      clock.advance(100);
      await setImmediate();
    }
    await closed.finally(() => store.close());
    const seconds = clock.monotonicMs() / 1_000;
    assert.ok(seconds >= 15 && seconds < 20, `close gave up after ${seconds} s`);
  }));

test('a restore downloads each object once', () =>
  inBucket(async (bucket, at) => {
    const archive = 's3://backups/once';
    const db = await open(at('db'), small);
    for (const key of ['small', 'large'])
      await db.put(key, 'x'.repeat(key === 'large' ? 99 * KiB : 1));
    await db.close();
    await (await open(at('db'), { ...small, archive })).close();
    for (const [name, flags] of Object.entries({ streamed: [], spooled: ['--skip-lost'] })) {
      const read: string[] = [];
      bucket.faultOf = (method, url) => {
        if (method === 'GET' && /once\/(parts|values|log)/.test(url)) read.push(url);
        return 'none';
      };
      const words = ['restore', archive, '--dir', at(name), '--segment-bytes', '1MiB', ...flags];
      assert.match((await new Machine().run(words)).out, '2 entries (2 written)');
      assert.ok(read.length > 2);
      assert.equal(read, [...new Set(read)], name);
    }
  }));

test.run();
