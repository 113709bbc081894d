/** Damage is named and mended, and objects that expire under a reader are no damage. */
import * as fs from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { restoreFrom } from '../../../../src/api/database/index.ts';
import { KiB, MiB, must } from '../../../../src/runtime/base/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import { expireBefore, listBases } from '../../../../src/store/backup/archive/bases.ts';
import { identityOfManifest } from '../../../../src/store/backup/archive/large-values.ts';
import { segmentName } from '../../../../src/store/backup/archive/segments.ts';
import { scrubOrder } from '../../../../src/store/backup/archive/value-scrub.ts';
import {
  openArchive,
  readContents,
  rehearse,
  restorePointAt,
  wholeTimes,
} from '../../../../src/store/backup/index.ts';
import { bytes, codeFrom, inFolder, Stepped, small, stateAt } from './archived.ts';

const newest = { atMs: null, range: null };
const hourMs = 3_600_000;

test('a restore inherits the loss of an earlier restore that has left a value out', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    const stepped = await Stepped.open(at('db'), { archive }, {}, Date.now() - 3_000);
    await stepped.store.put(bytes('big'), Buffer.alloc(MiB, 1));
    await stepped.step();
    await stepped.close();
    for (const name of fs.readdirSync(`${archive}/values`)) fs.rmSync(`${archive}/values/${name}`);
    const lossOfNewest = async () => {
      const { source } = await restorePointAt(await openArchive(archive), newest);
      return (await source.lineage()).loss;
    };
    assert.is(await lossOfNewest(), null);
    const { source, beforeFinish } = await restorePointAt(await openArchive(archive), newest);
    await restoreFrom(source, at('new'), { store: small, beforeFinish, onLost: () => undefined });
    await (await Stepped.open(at('new'), { archive })).close();
    assert.type(await lossOfNewest(), 'string');
  }));

test('a damaged large value is named, can be left out, and is mended after the next base', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    const stepped = await Stepped.open(at('db'), { archive });
    await stepped.store.put(bytes('big'), Buffer.alloc(4 * MiB + 1, 1));
    await stepped.store.put(bytes('n'), bytes('1'));
    const timeMs = await stepped.step();
    const [first, second] = fs.readdirSync(`${archive}/values`).sort();
    fs.truncateSync(`${archive}/values/${first}`, 4_000);
    fs.rmSync(`${archive}/values/${second}`);
    const objects = await openArchive(archive);
    const { source } = await restorePointAt(objects, newest);
    assert.match(await rehearse(objects, () => undefined).then(String, String), '"big"');
    assert.match(await restoreFrom(source, at('new'), {}).then(String, String), '"big"');
    const lost: string[] = [];
    const onLost = (key: Buffer) => void lost.push(String(key));
    assert.is((await restoreFrom(source, at('new'), { store: small, onLost })).entries, 1);
    assert.equal(lost, ['big']);

    await stepped.archiver.job;
    for (let step = 0; step < 2; step++) await stepped.step(25 * hourMs);
    await stepped.archiver.job;
    await stepped.close();
    assert.ok(stepped.eventNames.includes('archive value mended'));
    for (const atMs of [timeMs, null]) {
      assert.equal(await stateAt(archive, atMs), { big: '4194305 x 1', n: '1' });
    }
  }));

test('the bases of a period read each value once, a share each', () => {
  const values = Array.from({ length: 700 }, (_, at) => {
    return { key: `${at}`, name: identityOfManifest(bytes(`${at}`)) };
  });
  const dayMs = limits.archiveScrubMs / 7;
  const shares = Array.from({ length: 7 }, (_, day) => {
    const fromMs = Date.UTC(2031, 4, 4, 12) + day * dayMs;
    return scrubOrder({ values, fromMs, toMs: fromMs + dayMs }).filter(({ isDue }) => isDue);
  });
  assert.equal(
    shares.flatMap((share) => share.map(({ key }) => key)).sort(),
    values.map(({ key }) => key).sort(),
  );
  assert.ok(shares.every(({ length }) => length < 140));
});

/** Three bases in one span, each with a large value of its own. */
async function withThreeBases(folder: string, archive: string): Promise<void> {
  const stepped = await Stepped.open(folder, { archive });
  while (fs.readdirSync(`${archive}/bases`).length < 3) {
    await stepped.store.put(bytes('big'), Buffer.alloc(99 * KiB, stepped.time.nowMs));
    await stepped.step(9 * hourMs);
    await stepped.archiver.job;
  }
  await stepped.close();
}

test('the retention may overtake a reader at any read', () =>
  inFolder(async (at) => {
    await withThreeBases(at('db'), at('whole'));
    const bases = await listBases(await openArchive(at('whole')));
    const overtaken = async (reads: number) => {
      fs.cpSync(at('whole'), at('archive'), { recursive: true });
      const [archive, writer] = [
        await openArchive(at('archive')),
        await openArchive(at('archive')),
      ];
      const read = archive.read.bind(archive);
      let [left, expiry] = [reads, Promise.resolve()];
      archive.read = (name) => {
        if (left-- === 0) expiry = expireBefore(writer, must(bases[2], 'it has three'));
        return expiry.then(() => read(name));
      };
      return archive;
    };
    for (const reads of [0, 1, 5, 9, 14, 20, 27]) {
      const { spans } = await rehearse(await overtaken(reads), () => undefined);
      assert.is(spans[0]?.bases.at(-1)?.segment, bases[2]?.segment);
    }
    const atMs = must(bases[1], 'it has three').timeMs - 1;
    for (const reads of [0, 1, 3, 5]) {
      const restored = restorePointAt(await overtaken(reads), {
        ...newest,
        atMs,
        allowsGap: true,
      }).then((point) => {
        return restoreFrom(point.source, at('new'), { store: small, onLost: () => undefined });
      });
      assert.is(await codeFrom(restored), 'THEMIS_ARCHIVE_SPAN', `after ${reads} reads`);
    }
    const { source } = await restorePointAt(await openArchive(at('whole')), newest);
    fs.renameSync(at('whole'), at('unmounted'));
    assert.is(await codeFrom(restoreFrom(source, at('new'), {})), 'THEMIS_ARCHIVE_UNAVAILABLE');
  }));

test('the times that need a missing segment or part are not shown as restorable', () =>
  inFolder(async (at) => {
    const location = at('archive');
    await withThreeBases(at('db'), location);
    const archive = await openArchive(location);
    // The gaps between the steps are another matter.
    const spans = (await readContents(archive)).spans.map(({ last, ...span }) => {
      return { ...span, last: { ...last, header: { ...last.header, gaps: [] } } };
    });
    const { fromMs, toMs, bases } = must(spans[0], 'it has a span');
    const [first, second, third] = bases;
    assert.equal(await wholeTimes(archive, spans), { times: [{ fromMs, toMs }], damage: null });
    const hole = segmentName(must(first, 'it has three').segment + 3);
    fs.rmSync(`${location}/${hole}`);
    const { times, damage } = await wholeTimes(archive, spans);
    assert.match(damage?.message ?? '', `${hole} is missing`);
    assert.equal(times[1], { fromMs: second?.timeMs, toMs });
    const endMs = must(times[0], 'the base is whole').toMs;
    assert.is(await codeFrom(stateAt(location, endMs)), 'ok');
    assert.is(await codeFrom(stateAt(location, endMs + 1)), 'THEMIS_ARCHIVE_CORRUPT');
    fs.rmSync(`${location}/parts/${fs.readdirSync(`${location}/parts`).sort().at(-1)}`);
    assert.is((await wholeTimes(archive, spans)).times.at(-1)?.toMs, third?.timeMs);
  }));

test('an archive that is mounted in the place of another one is not written to', () =>
  inFolder(async (at) => {
    for (const name of ['archive', 'other']) await withThreeBases(at(`of ${name}`), at(name));
    const archive = await openArchive(at('archive'));
    fs.renameSync(at('archive'), at('hidden'));
    fs.renameSync(at('other'), at('archive'));
    const names = () => fs.readdirSync(at('archive'), { recursive: true }).sort();
    const before = names();
    const written = archive.write(segmentName(1_000), [bytes('late')]);
    assert.is(await codeFrom(written), 'THEMIS_ARCHIVE_UNAVAILABLE');
    assert.is(await codeFrom(archive.store.remove(segmentName(1))), 'THEMIS_ARCHIVE_UNAVAILABLE');
    assert.equal(names(), before);
  }));

test.run();
