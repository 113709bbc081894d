/** Archives that are cut, altered, foreign or lack a piece, wrong keys, and wrong times. */
import * as fs from 'node:fs';
import { zstdDecompressSync } from 'node:zlib';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../../../src/api/database/index.ts';
import { KiB, must } from '../../../../src/runtime/base/index.ts';
import { appendSegment, readHead } from '../../../../src/store/backup/archive/segments.ts';
import { commandOf } from '../../../../src/store/backup/archive/sorted-runs.ts';
import {
  openArchive,
  parseTime,
  rehearse,
  restorePointAt,
} from '../../../../src/store/backup/index.ts';
import { bytes, codeFrom, handOver, inFolder, Stepped, small, stateAt } from './archived.ts';

const verify = async (location: string, keyFile?: string) => {
  return rehearse(await openArchive(location, { keyFile }), () => undefined);
};

/** A base with entries, and a log with a large value. Returns the time before the last write. */
async function written(folder: string, archive: string, archiveKeyFile?: string): Promise<number> {
  const db = await open(folder, small);
  await db.put('in the base', 'a secret');
  await db.close();
  const stepped = await Stepped.open(folder, { archive, archiveKeyFile });
  await stepped.store.put(bytes('large'), Buffer.alloc(99 * KiB, 'a secret'));
  const timeMs = await stepped.step();
  await stepped.store.put(bytes('last'), bytes('a secret'));
  await stepped.step();
  await stepped.close();
  return timeMs;
}

function filesOf(archive: string): string[] {
  const names = fs.readdirSync(archive, { recursive: true, encoding: 'utf8' }).sort();
  return names.map((name) => `${archive}/${name}`).filter((path) => fs.statSync(path).isFile());
}

/** Looks at the bytes of an object, and at its contents as an envelope without a cipher has them. */
function showsSecret(file: string): boolean {
  const sealed = fs.readFileSync(file);
  try {
    return (
      sealed.includes('a secret') ||
      zstdDecompressSync(sealed.subarray(8, -32)).includes('a secret')
    );
  } catch {
    return false;
  }
}

for (const isEncrypted of [false, true]) {
  test(`damage to any object is found${isEncrypted ? ', with encryption' : ''}`, () =>
    inFolder(async (at) => {
      const archive = at('archive');
      const keyFile = isEncrypted ? at('key') : undefined;
      fs.writeFileSync(at('key'), `${'ab'.repeat(32)}\n`);
      await written(at('db'), archive, keyFile);
      const files = filesOf(archive);
      const newest = files.findLast((file) => file.includes('/log/'));
      assert.is(files.some(showsSecret), !isEncrypted);
      for (const [index, file] of files.entries()) {
        const whole = fs.readFileSync(file);
        const flipped = whole.map((byte, place) => (place === whole.length >> 1 ? byte ^ 1 : byte));
        const other = fs.readFileSync(files.at(index - 1) as string);
        for (const damaged of [whole.subarray(0, -2), whole.subarray(0, 0), flipped, other, null]) {
          if (damaged === null) fs.rmSync(file);
          else fs.writeFileSync(file, damaged);
          // Without its newest segment, an archive is one that lags.
          const lacking =
            file === newest ? 'ok' : file.includes('/bases/') ? 'THEMIS_ARCHIVE_SPAN' : null;
          const expected = (damaged === null ? lacking : null) ?? 'THEMIS_ARCHIVE_CORRUPT';
          assert.is(await codeFrom(verify(archive, keyFile)), expected, file);
        }
        fs.writeFileSync(file, whole);
      }
      assert.is((await verify(archive, keyFile)).entries, 3);
    }));
}

test('moments before a damaged segment are restored, as a copy', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    const atMs = await written(at('db'), archive);
    const newest = filesOf(archive).findLast((file) => file.includes('/log/'));
    fs.truncateSync(must(newest, 'it has segments'), 20);
    assert.is(await codeFrom(stateAt(archive, null)), 'THEMIS_ARCHIVE_CORRUPT');
    assert.equal(Object.keys(await stateAt(archive, atMs)), ['in the base', 'large']);
    const taking = restorePointAt(await openArchive(archive), {
      atMs,
      range: null,
      takesOver: true,
    });
    assert.is(await codeFrom(taking), 'THEMIS_ARCHIVE_CORRUPT');
  }));

test('a log with right checksums and a wrong write fails the rehearsal', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    await written(at('db'), archive);
    const objects = await openArchive(archive);
    const head = must(await readHead(objects), 'it has segments');
    const wrong = commandOf([{ type: 'del', key: bytes('last') }]);
    const header = { ...head.header, moments: [] };
    await appendSegment(objects, head, header, [wrong]);
    const stepped = await Stepped.open(at('db'), { archive }, {}, header.timeMs + 1_000);
    for (let quiet = 0; quiet < 4; quiet++) await stepped.step();
    await stepped.close();
    const error = await verify(archive).catch((failure: Error) => failure.message);
    assert.match(String(error), 'differs from the state of the store');
  }));

test('of two restores at once, one takes the archive', () =>
  inFolder(async (at) => {
    await written(at('db'), at('archive'));
    const archive = await openArchive(at('archive'));
    const choice = { atMs: null, range: null, takesOver: true };
    const points = [await restorePointAt(archive, choice), await restorePointAt(archive, choice)];
    const codes = points.map((point, heir) => codeFrom(handOver(point, at(`${heir}`))));
    assert.equal((await Promise.all(codes)).sort(), ['THEMIS_ARCHIVE_FENCED', 'ok']);
  }));

test('open refuses a wrong key, a foreign archive and options that contradict each other', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    fs.writeFileSync(at('key'), 'a'.repeat(32));
    fs.writeFileSync(at('other'), 'b'.repeat(32));
    fs.writeFileSync(at('short'), 'password');
    await written(at('db'), archive, at('key'));
    const before = filesOf(archive);
    const cases = [
      [{ archive }, 'THEMIS_ARCHIVE_KEY'],
      [{ archive, archiveKeyFile: at('other') }, 'THEMIS_ARCHIVE_KEY'],
      [{ archive: at('new'), archiveKeyFile: at('short') }, 'THEMIS_ARCHIVE_KEY'],
      [{ archive: at('new'), archiveKeyFile: at('absent') }, 'THEMIS_ARCHIVE_KEY'],
      [{ archive, archiveKeyFile: at('key') }, 'THEMIS_ARCHIVE_FOREIGN'],
      [{ archive: at('db') }, 'THEMIS_ARCHIVE_FOREIGN'],
      [{ archive: at('second/inside') }, 'THEMIS_CONFIG_INVALID'],
      [{ archive: 'gs://bucket' }, 'THEMIS_CONFIG_INVALID'],
      [{ archive, readOnly: true }, 'THEMIS_CONFIG_INVALID'],
      [{ archiveKeyFile: at('key') }, 'THEMIS_CONFIG_INVALID'],
    ] as const;
    for (const [options, code] of cases) {
      assert.is(await codeFrom(open(at('second'), { ...small, ...options })), code);
    }
    assert.equal(filesOf(archive), before);
  }));

test('a time needs its zone, and must exist', () => {
  const noon = Date.UTC(2031, 4, 4, 12);
  const right = ['2031-05-04T12:00Z', '2031-05-04 14:00:00+02', '2031-05-04T06:30:00.000-0530'];
  for (const text of right) assert.is(parseTime(text), noon, text);
  const wrong = [
    '2031-05-04T12:00:00',
    '2031-05-04',
    '2031-02-30T12:00Z',
    '2031-05-04T25:00Z',
    'now',
    '',
  ];
  for (const text of wrong) assert.throws(() => parseTime(text), /ISO time|time zone/, text);
});

test.run();
