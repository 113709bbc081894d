/**
 * Values from streams of every kind. What fails rejects with a code, keeps the value that the key
 * had and leaves nothing on the devices; keys are in the encodings of the database and sublevels.
 */
// real-time: device threads write and delete the fragments of its streams
import { addAbortSignal, PassThrough, Readable } from 'node:stream';
import { buffer, text } from 'node:stream/consumers';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, type Themis } from '../../../src/index.ts';
import { codeOf, MiB } from '../../../src/runtime/base/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { until } from '../../promises/trial.ts';

type Source = Parameters<Themis['putStream']>[1];
type Options = Parameters<Themis['putStream']>[2];

const old = Buffer.alloc(2 * MiB, 'old');
const part = Buffer.alloc(MiB, 'new');
const raw = { valueEncoding: 'buffer' } as const;
let db: Themis;
let liveBytes = 0;

test.before(async () => {
  db = await open(temporaryFolder());
  await db.put('key', old, raw);
  // A put does not wait for its last fragments on a slow disk; a close does.
  await db.close();
  await db.open();
  liveBytes = await liveBytesNow();
});
test.after(() => db.close());

async function liveBytesNow(): Promise<number> {
  return (await db.devices()).reduce((sum, device) => sum + device.liveBytes, 0);
}

/** The old value is there, and nothing else. */
async function assertUnchanged(what: string): Promise<void> {
  assert.ok((await db.get<string, Buffer>('key', raw))?.equals(old), what);
  // Devices may finish what they were writing before it is forgotten.
  await until(`${what} has left no bytes`, async () => (await liveBytesNow()) === liveBytes);
}

/** A source that the types forbid, as a program without types would give it. */
function wrong(source: unknown): Source {
  return source as Source;
}

async function* chunks(...all: readonly unknown[]): AsyncGenerator<unknown> {
  for (const one of all) {
    if (one instanceof Error) throw one;
    yield one;
  }
}

const mine = Object.assign(new Error('mine'), { code: 'MINE' });

function webStream(...all: readonly unknown[]): ReadableStream {
  return ReadableStream.from(chunks(...all)) as ReadableStream;
}

/** Gives some bytes and then nothing, for ever. */
function endless(bytes = MiB): PassThrough {
  const stream = new PassThrough();
  stream.on('error', () => undefined);
  stream.write(part.subarray(0, bytes));
  return stream;
}

async function readToItsEnd(): Promise<Readable> {
  const stream = Readable.from(['used']);
  await text(stream);
  return stream;
}

async function* half(): AsyncGenerator<Buffer> {
  yield part;
  throw mine;
}

const bad: readonly (readonly [string, () => unknown, string, Options?])[] = [
  ['fails at once', () => wrong(chunks(mine)), 'MINE'],
  ['fails midway', () => Readable.from(chunks(part, part, mine)), 'MINE'],
  ['a generator that throws', half, 'MINE'],
  ['a web stream that fails', () => webStream(part, mine), 'MINE'],
  ['destroyed before', () => new PassThrough().destroy(), 'ERR_STREAM_PREMATURE_CLOSE'],
  ['destroyed midway', () => destroyedSoon(), 'ERR_STREAM_PREMATURE_CLOSE'],
  ['destroyed by its own signal', () => abortedSoon(), 'ABORT_ERR'],
  ['gives objects', () => Readable.from(chunks(part, { a: 1 })), 'THEMIS_CONFIG_INVALID'],
  ['gives numbers', () => chunks(1, 2), 'THEMIS_CONFIG_INVALID'],
  ['longer than it may be', () => chunks(part, part), 'THEMIS_VALUE_TOO_LARGE', { bytesMax: MiB }],
  ['the same for a small one', () => chunks('12345'), 'THEMIS_VALUE_TOO_LARGE', { bytesMax: 4 }],
  ['a length that is none', () => chunks('1'), 'THEMIS_CONFIG_INVALID', { bytesMax: -1 }],
  ['was read to its end', readToItsEnd, 'THEMIS_CONFIG_INVALID'],
  ['a web stream that was read', readResponse, 'THEMIS_CONFIG_INVALID'],
  ...[undefined, null, 5, 'text', part, {}, [1]].map(
    (source) => [`is ${typeof source}`, () => source, 'THEMIS_CONFIG_INVALID'] as const,
  ),
];

function destroyedSoon(): Readable {
  const stream = endless();
  stream.once('data', () => setImmediate(() => stream.destroy()));
  stream.pause();
  return stream;
}

function abortedSoon(): Readable {
  const controller = new AbortController();
  const stream = addAbortSignal(controller.signal, endless());
  setImmediate(() => controller.abort());
  return stream;
}

async function readResponse(): Promise<unknown> {
  const response = new Response('body');
  await response.text();
  return response.body;
}

test('a bad stream has a code, keeps the value, and leaves nothing on the disk', async () => {
  for (const [what, make, code, options] of bad) {
    const written = db.putStream('key', wrong(await make()), options);
    assert.is(await written.catch(codeOf), code, what);
    await assertUnchanged(what);
  }
});

test('a generator that is tried again has ended, and does not empty the value', async () => {
  const generator = half();
  assert.is(await db.putStream('key', generator).catch(codeOf), 'MINE');
  assert.is(await db.putStream('key', generator).catch(codeOf), 'THEMIS_CONFIG_INVALID');
  await assertUnchanged('the second time');
});

test('an upload that is refused can still fail later, when its client goes away', async () => {
  const upload = Object.assign(new PassThrough(), { httpVersion: '1.1' });
  upload.write(part);
  assert.is(
    await db.putStream('key', upload, { bytesMax: 1 }).catch(codeOf),
    'THEMIS_VALUE_TOO_LARGE',
  );
  assert.not(upload.destroyed, 'or there would be no answer');
  // Without a listener this would end the process.
  await new Promise((resolve) => upload.destroy(mine).on('close', resolve));
  assert.ok(upload.destroyed);
});

test('a stream that never ends is given up by its signal', async () => {
  const reason = new Error('too slow');
  const many = 35;
  const controllers = Array.from({ length: many }, () => new AbortController());
  const sources = controllers.map(() => endless());
  const written = sources.map((source, i) => {
    const signal = controllers[i]?.signal;
    return db.putStream(`endless ${i}`, source, { signal }).then(
      () => null,
      (error) => error,
    );
  });
  for (const controller of controllers.toReversed()) controller.abort(reason);
  for (const [i, one] of written.entries()) {
    const error = await one;
    assert.equal([codeOf(error), error.cause], ['THEMIS_ABORTED', reason]);
    assert.ok(sources[i]?.destroyed);
  }
  const signal = AbortSignal.abort();
  const late = endless();
  assert.is(await db.putStream('key', late, { signal }).catch(codeOf), 'THEMIS_ABORTED');
  assert.ok(late.destroyed);
  await assertUnchanged('all given up');
  assert.is(await db.stat('endless 0'), undefined);
});

test('sublevels have streams under their own keys, in their encodings', async () => {
  const photos = db.sublevel('photos');
  const path = ['photos', 'by-number'];
  const byNumber = db.sublevel<number, string>(path, { keyEncoding: 'json' });
  const written = [
    photos.putStream('7', Readable.from([part])),
    byNumber.putStream(7, Readable.from(['seven'])),
    db.sublevel('raw', { keyEncoding: 'hex' }).putStream('00ff', Readable.from(['hex'])),
  ];
  await Promise.all(written);
  assert.ok((await buffer(photos.getStream('7'))).equals(part));
  assert.ok((await buffer(photos.getStream(Buffer.from('7'), { start: 5, end: 9 }))).length === 4);
  assert.is(await byNumber.get(7, { valueEncoding: 'utf8' }), 'seven');
  assert.is(await text(byNumber.getStream(7, { end: 3 })), 'sev');
  assert.is((await byNumber.stat(7))?.bytes, 5);
  assert.is(await byNumber.stat(8), undefined);
  assert.is(await db.stat('7'), undefined, 'not a key of the database');
  const bytes = db.sublevel('raw', { keyEncoding: 'buffer' });
  assert.is(await text(bytes.getStream(Buffer.from([0, 255]))), 'hex');
  await byNumber.put(7, 'later', { valueEncoding: 'utf8' });
  const snapshot = db.snapshot();
  await byNumber.del(7);
  assert.is(await text(byNumber.getStream(7, { snapshot })), 'later');
  await snapshot.close();
  assert.is(await text(byNumber.getStream(7)).catch(codeOf), 'THEMIS_KEY_NOT_FOUND');
  const brief = db.sublevel('brief', { ttlMs: 1 });
  await brief.putStream('gone', Readable.from(['soon']));
  await until('it has expired', async () => (await brief.stat('gone')) === undefined);
});

test.run();
