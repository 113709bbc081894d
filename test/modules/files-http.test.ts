/** The answers of `files.respond`, and the release of what they hold. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { openMemory } from '../../src/index.ts';
import { openFiles, type RespondOptions } from '../../src/modules/files/index.ts';
import { limits } from '../../src/runtime/config/index.ts';
import { refused, until, wrong } from '../promises/trial.ts';

const db = await openMemory();
const files = openFiles(db, 'http');
test.after(() => db.close());

const ask = (name: string, init: RequestInit = {}, options?: RespondOptions) =>
  files.respond(new Request('http://127.0.0.1/', init), name, options);
const holdsSnapshot = async () => Boolean((await db.info()).oldestSnapshot);

test('conditions and ranges follow RFC 9110', async () => {
  const { version, modifiedMs } = await files.put('digits', '0123456789');
  const etag = `"${version}"`;
  const [now, earlier] = [0, 5_000].map((ms) => new Date(modifiedMs - ms).toUTCString());
  const all = '200 10 null 0123456789';
  const rows: [Record<string, string | undefined>, string, string?][] = [
    [{}, all],
    [{ range: 'bytes=2-4' }, '206 3 bytes 2-4/10 234'],
    [{ range: 'bytes=7-' }, '206 3 bytes 7-9/10 789'],
    [{ range: 'bytes=-2' }, '206 2 bytes 8-9/10 89'],
    [{ range: 'bytes=8-99' }, '206 2 bytes 8-9/10 89'],
    [{ range: 'bytes=0-1,2-3' }, '206 4 bytes 0-3/10 0123'],
    [{ range: 'bytes=0-1,5-6' }, all],
    [{ range: 'bytes=10-' }, '416 null bytes */10 '],
    [{ range: 'bytes=x' }, all],
    [{ range: 'lines=1-2' }, all],
    [{ range: 'bytes=2-4', 'if-range': etag }, '206 3 bytes 2-4/10 234'],
    [{ range: 'bytes=2-4', 'if-range': '"other"' }, all],
    [{ range: 'bytes=2-4', 'if-range': now }, all],
    [{ 'if-none-match': `"other", W/${etag}` }, '304 null null '],
    [{ 'if-none-match': '"other"', 'if-modified-since': now }, all],
    [{ 'if-modified-since': now }, '304 null null '],
    [{ 'if-modified-since': earlier }, all],
    [{ 'if-match': etag }, all],
    [{ 'if-match': '"other"' }, '412 null null '],
    [{ 'if-unmodified-since': earlier }, '412 null null '],
    [{ range: 'bytes=2-4' }, '200 10 null ', 'HEAD'],
    [{}, '405 null null ', 'POST'],
  ];
  for (const [given, expected, method = 'GET'] of rows) {
    const response = await ask('digits', { method, headers: wrong(given) });
    const { status, headers } = response;
    const found = `${status} ${headers.get('content-length')} ${headers.get('content-range')}`;
    assert.is(`${found} ${await response.text()}`, expected, JSON.stringify(given));
  }
  for (const name of ['other', '', 'x'.repeat(2_000)]) assert.is((await ask(name)).status, 404);
  await files.put('empty', '');
  assert.is(await (await ask('empty', { headers: { range: 'bytes=-5' } })).text(), '');
  await refused('THEMIS_CONFIG_INVALID', files.respond(wrong({ headers: {} }), 'digits'));
  assert.not(await holdsSnapshot());
});

test('an uploaded page does not run in the origin, and names and types stay text', async () => {
  const opaque = 'application/octet-stream attachment sandbox';
  for (const [contentType, expected] of [
    ['image/png', 'image/png inline null'],
    ['Video/MP4; codecs=avc1', 'video/mp4;codecs=avc1 inline null'],
    ['text/html', 'text/html attachment sandbox'],
    ['image/svg+xml', 'image/svg+xml attachment sandbox'],
    ['video/x+xml', 'video/x+xml attachment sandbox'],
    ['text/plain;a=b,text/html', 'text/plain;a="b,text/html" inline null'],
    ['image/png,text/html', opaque],
    ['image/png\r\nset-cookie: a=b', opaque],
    [null, opaque],
  ] as const) {
    await files.put('typed', '<script>', { contentType });
    const { headers } = await ask('typed', { method: 'HEAD' });
    const [type, disposition, policy] = ['type', 'disposition', 'security-policy'].map((name) =>
      headers.get(`content-${name}`),
    );
    assert.is(`${type} ${disposition?.split(';')[0]} ${policy}`, expected);
    assert.is(headers.get('x-content-type-options'), 'nosniff');
  }
  const name = 'folder/a"; b=\r\n€.html';
  await files.put(name, '', { contentType: 'text/html' });
  const { headers } = await ask(name, { method: 'HEAD' }, { disposition: 'inline' });
  assert.is(
    headers.get('content-disposition'),
    `inline; filename="a\\"; b=???.html"; filename*=UTF-8''a%22%3B%20b%3D%0D%0A%E2%82%AC.html`,
  );
  assert.is(headers.get('content-security-policy'), 'sandbox');
});

test('a response that is cancelled or dropped releases its snapshot', async () => {
  await files.put('long', Buffer.alloc(3 * limits.fileHeadBytes));
  for (const isBegun of [false, true]) {
    const reader = (await ask('long')).body?.getReader();
    if (isBegun) await reader?.read();
    assert.ok(await holdsSnapshot());
    await reader?.cancel();
    await until('the snapshot is closed', async () => !(await holdsSnapshot()));
  }
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  assert.is((await ask('long')).status, 200);
  await until('the body is collected', async () => {
    collect();
    return !(await holdsSnapshot());
  });
});

test('an abandoned upload is deleted without a call', async () => {
  const { mock } = await import('node:test');
  mock.timers.enable({ apis: ['setTimeout', 'Date'], now: Date.now() });
  try {
    const { uploads } = openFiles(db, 'abandoned');
    const { id } = await uploads.create({ ttlMs: 1.5 * limits.uploadSweepMs });
    await uploads.append(id, 'bytes', { offset: 0 });
    const keys = () => db.count({ prefix: '!$$files$abandoned!' });
    let minutes = 0;
    for (; (await keys()) > 0; minutes++) {
      assert.ok(minutes < 100, 'no sweep has deleted it');
      mock.timers.tick(limits.uploadSweepMs);
      await new Promise(setImmediate);
    }
    assert.ok(minutes >= 2);
  } finally {
    mock.timers.reset();
  }
});

test.run();
