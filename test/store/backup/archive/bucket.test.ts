/** An archive in a bucket whose server throttles, pages, fails, loses answers and hangs. */
// real-time: the bucket is a server on a real socket
import { cpSync, writeFileSync } from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, restoreFrom } from '../../../../src/api/database/index.ts';
import { KiB, messageOf } from '../../../../src/runtime/base/index.ts';
import { openArchive, rehearse, restorePointAt } from '../../../../src/store/backup/index.ts';
import { arenaText } from '../../../../src/store/core/index.ts';
import {
  bytes,
  codeFrom,
  handOver,
  inFolder,
  Stepped,
  small,
  stateAt,
  statesOf,
} from './archived.ts';
import { type Fault, impostors, isReal, keys, startBucket, type TestBucket } from './s3-servers.ts';

type At = (name: string) => string;

async function throughFaults(bucket: TestBucket, at: At): Promise<void> {
  const archive = 's3://backups/shop/a=1';
  const keyFile = at('key');
  writeFileSync(keyFile, 'k'.repeat(32));
  const faults: readonly Fault[] = ['throttle', 'lose', 'timeout', 'fail'];
  let requests = 0;
  bucket.faultOf = () => (++requests % 7 === 0 ? (faults[requests % 4] as Fault) : 'none');
  const options = { archive, archiveKeyFile: keyFile, archiveRetentionSeconds: isReal ? 10 : 60 };
  const stepped = await Stepped.open(at('db'), options);
  await stepped.stepUntil(() => stepped.archiver.status().state === 'shipping');
  await stepped.store.put(bytes('large'), Buffer.alloc(99 * KiB, 7));
  await stepped.store.put(bytes('n'), bytes('1'));
  const first = await stepped.step();
  await stepped.store.put(bytes('n'), bytes('2'));
  await stepped.step();
  assert.equal(await stateAt(archive, first, { keyFile }), { large: '101376 x 7', n: '1' });
  assert.match(await arenaText(stepped.archiver.metrics()), 'themis_archive_failures_total 0');
  bucket.faultOf = () => 'none';
  // Expiry takes many requests, and tests the server more than the client.
  if (isReal) await stepped.stepUntil(() => (stepped.archiver.status().earliestMs ?? 0) > first);
  const objects = await openArchive(archive, { keyFile });
  const point = await restorePointAt(objects, { atMs: null, range: null, takesOver: true });
  await handOver(point, at('heir'));
  await stepped.store.put(bytes('n'), bytes('3'));
  await stepped.stepUntil(() => stepped.eventNames.includes('archive branched'));
  await stepped.close();
  const taken = await stateAt(archive, null, { keyFile, branch: 'main' });
  assert.equal(taken, { large: '101376 x 7', n: '2' });
  if (isReal) assert.is((await rehearse(objects, () => undefined)).largeValues, 1);
  assert.ok(bucket.pagedLists > 0);
}

async function throughRollback(at: At): Promise<void> {
  const archive = 's3://backups/branched';
  await (await Stepped.open(at('first'), { archive, isEmbedded: true })).close();
  cpSync(at('first'), at('stale'), { recursive: true });
  const first = await Stepped.open(at('first'), { archive });
  await first.store.put(bytes('n'), bytes('first'));
  const before = await first.step();
  await first.close();
  const stale = await Stepped.open(at('stale'), { archive }, {}, before + 1_000);
  await stale.store.put(bytes('n'), bytes('stale'));
  await stale.close();
  assert.equal(await stateAt(archive, before), { n: 'first' });
  assert.equal(await statesOf(archive), [{ n: 'first' }, { n: 'stale' }]);
}

/** An object that began with such a value would be taken for the page of a gateway. */
async function withMarkup(at: At): Promise<void> {
  const archive = 's3://backups/pages';
  const starts = ['<!DOCTYPE html>', '<html>', '<?xml version="1.0"?><Error>'];
  const pages = starts.map((start) => Buffer.alloc(99 * KiB, start));
  const stepped = await Stepped.open(at('pages'), { archive });
  for (const [n, page] of pages.entries()) await stepped.store.put(bytes(`${n}`), page);
  await stepped.step();
  await stepped.close();
  const objects = await openArchive(archive);
  assert.is((await objects.store.list('values')).length, pages.length);
  const point = await restorePointAt(objects, { atMs: null, range: null });
  await restoreFrom(point.source, at('restored'), { store: small }).finally(() => point.close());
  const db = await open<string, Buffer>(at('restored'), { ...small, valueEncoding: 'buffer' });
  const values = await db.getMany(['0', '1', '2']).finally(() => db.close());
  assert.ok(pages.every((page, n) => values[n]?.equals(page)));
}

async function throughImpostors(bucket: TestBucket): Promise<void> {
  const { store } = await openArchive('s3://backups/branched');
  for (const fault of Object.keys(impostors) as Fault[]) {
    const once = <T>(call: () => Promise<T>): Promise<T> => {
      const faults = [fault];
      bucket.faultOf = () => faults.pop() ?? 'none';
      return call();
    };
    // To a write or a list, 404 is a refusal.
    const unlessRefused = fault === 'no route' ? <T>(call: () => Promise<T>) => call() : once;
    assert.ok(await unlessRefused(() => store.create('other/one', bytes(fault))), fault);
    assert.is(String(await once(() => store.get('other/one'))), fault);
    assert.equal(await unlessRefused(() => store.list('other')), ['one'], fault);
    // Some servers confirm a removal with an empty 200.
    await (fault === 'empty' ? store.remove('other/one') : once(() => store.remove('other/one')));
    assert.not(await store.has('other/one'), fault);
    if (fault === 'page') assert.not(await once(() => store.has('other/one')));
  }
}

async function refusals(bucket: TestBucket, at: At): Promise<void> {
  const failureOf = (location: string) => openArchive(location).then(() => '', messageOf);
  assert.match(await failureOf('s3://absent/shop'), /NoSuchBucket|has no archive/);
  assert.is(await codeFrom(openArchive('s3://backups/empty')), 'THEMIS_ARCHIVE_FOREIGN');
  bucket.faultOf = () => 'deny';
  assert.match(await failureOf('s3://backups/shop'), '403 AccessDenied');
  bucket.faultOf = () => 'overwrite';
  const stepped = await Stepped.open(at('second'), { archive: 's3://backups/careless' });
  await stepped.step(20_000);
  assert.match(stepped.archiver.status().problem ?? '', 'If-None-Match');
  bucket.faultOf = () => 'hang';
  for (let tick = 0; tick < 4; tick++) stepped.time.tick();
  await stepped.store.put(bytes('n'), bytes('written meanwhile'));
  await stepped.archiver.abort();
  await stepped.close();
  bucket.faultOf = () => 'none';
  if (!isReal) return;
  process.env['AWS_SECRET_ACCESS_KEY'] = 'wrong';
  assert.match(await failureOf('s3://backups/shop'), 'SignatureDoesNotMatch');
}

test('it ships, restores, expires, and branches through faults, and names refusals', () =>
  inFolder(async (at) => {
    const bucket = await startBucket(at('weed'));
    Object.assign(process.env, {
      AWS_ENDPOINT_URL_S3: bucket.endpoint,
      AWS_ACCESS_KEY_ID: keys.accessKeyId,
      AWS_SECRET_ACCESS_KEY: keys.secretAccessKey,
      AWS_SESSION_TOKEN: '',
      AWS_REGION: 'us-east-1',
    });
    try {
      await throughFaults(bucket, at);
      await throughRollback(at);
      await withMarkup(at);
      await throughImpostors(bucket);
      await refusals(bucket, at);
    } finally {
      await bucket.close();
    }
  }));

test.run();
