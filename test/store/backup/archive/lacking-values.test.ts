/** Large values that the store cannot read stop nothing else, and no restore hides their lack. */
import { cpSync, existsSync, readdirSync, rmSync } from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, restoreFrom } from '../../../../src/api/database/index.ts';
import { KiB, messageOf, ThemisError } from '../../../../src/runtime/base/index.ts';
import {
  lackingKeys,
  openArchive,
  rehearse,
  restorePointAt,
} from '../../../../src/store/backup/index.ts';
import { bytes, codeFrom, inFolder, Stepped, small, stateAt, statesOf } from './archived.ts';

const large = (fill: number): Buffer => Buffer.alloc(99 * KiB, fill);

/** Reads of large values fail as they do without enough fragments. */
function hideFragments({ store: { blobs } }: Stepped): void {
  const next = () => Promise.reject(new ThemisError('THEMIS_BLOB_LOST', 'Too few fragments.'));
  blobs.readStream = () => ({ [Symbol.asyncIterator]: () => ({ next }) });
}

function loseDevices(folder: string): void {
  for (const name of readdirSync(folder).filter((one) => one.startsWith('device-'))) {
    const volumes = `${folder}/${name}/volumes`;
    for (const volume of readdirSync(volumes)) rmSync(`${volumes}/${volume}`);
  }
}

async function lackedAtNewest(location: string): Promise<string[]> {
  return (await rehearse(await openArchive(location), () => undefined)).lacking.map(String);
}

test('a base goes on without lost values, and a restore names them or leaves them out', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    const db = await open<string, Buffer>(at('db'), { ...small, valueEncoding: 'buffer' });
    for (const key of ['a', 'b']) await db.put(key, large(1));
    await db.close();
    loseDevices(at('db'));
    const stepped = await Stepped.open(at('db'), { archive, archiveRetentionSeconds: 10 });
    await stepped.store.put(bytes('n'), bytes('1'));
    await stepped.step();
    assert.is(stepped.archiver.status().state, 'shipping');
    assert.match(stepped.archiver.status().problem ?? '', /lacks .*("a", "b"|"b", "a")/);
    assert.ok(stepped.eventNames.includes('archive lacks value'));
    assert.equal(await lackedAtNewest(archive), ['a', 'b']);
    const objects = await openArchive(archive);
    assert.equal((await lackingKeys(objects)).map(String), ['a', 'b']);

    const { source } = await restorePointAt(objects, { atMs: null, range: null });
    assert.match(await restoreFrom(source, at('new'), {}).then(String, messageOf), '"a", "b"');
    assert.not.ok(existsSync(at('new')));
    await source.requireWhole?.({ gte: bytes('c') });
    const lost: string[] = [];
    const onLost = (key: Buffer) => void lost.push(String(key));
    assert.is((await restoreFrom(source, at('new'), { store: small, onLost })).entries, 1);
    assert.equal(lost, ['a', 'b']);

    for (const key of ['a', 'b']) await stepped.store.delete(bytes(key));
    await stepped.stepUntil(() => stepped.archiver.status().problem === null);
    assert.equal(await stateAt(archive, null), { n: '1' });
    await stepped.stepUntil(() => readdirSync(`${archive}/lacking`).length === 0);
    await stepped.close();
    assert.equal(await lackedAtNewest(archive), []);
  }));

test('a value that was only away completes the earlier moments, also under the next writer', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    let stepped = await Stepped.open(at('db'), { archive });
    hideFragments(stepped);
    await stepped.store.put(bytes('away'), large(7));
    await stepped.store.put(bytes('n'), bytes('1'));
    const timeMs = await stepped.step();
    assert.is(stepped.archiver.status().lagMs, 0);
    assert.is(await codeFrom(stateAt(archive, timeMs)), 'THEMIS_BLOB_LOST');
    await stepped.close();
    stepped = await Stepped.open(at('db'), { archive }, {}, timeMs + 1_000);
    await stepped.stepUntil(() => readdirSync(`${archive}/lacking`).length === 0);
    await stepped.close();
    assert.equal(await stateAt(archive, timeMs), { away: '101376 x 7', n: '1' });
  }));

test('a value that the archive had before the store lost it and other writes stays in it', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    const first = await Stepped.open(at('db'), { archive });
    await first.store.put(bytes('big'), large(3));
    await first.close();
    const filter = (path: string) => !path.endsWith('.volume');
    cpSync(at('db'), at('survivor'), { recursive: true, filter });
    const ahead = await Stepped.open(at('db'), { archive });
    await ahead.store.put(bytes('lost'), bytes('1'));
    const timeMs = await ahead.step();
    await ahead.close();
    const survivor = await Stepped.open(at('survivor'), { archive }, {}, timeMs + 1_000);
    assert.is(await codeFrom(survivor.store.get(bytes('big'))), 'THEMIS_BLOB_LOST');
    await survivor.store.put(bytes('n'), bytes('1'));
    await survivor.step();
    await survivor.close();
    assert.equal((await statesOf(archive)).at(-1), { big: '101376 x 3', n: '1' });
  }));

test.run();
