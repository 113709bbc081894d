// Files with the real tus client, Fastify and multer. @tus/server publishes no suite for stores.
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import { buffer } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import multipart from '@fastify/multipart';
import multer from 'multer';
import { Upload } from 'tus-js-client';
import { afterAll, describe, expect, onTestFinished, test } from 'vitest';
import { openFiles } from '../../dist/bundle/files.js';
import { connect, open, startNode } from '../../dist/bundle/index.js';
import { ThemisLocker, ThemisTusStore } from '../../dist/bundle/tus.js';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';

// The package's own copies: `themis-engine/tus` extends a class of this @tus/server.
const ofPackage = createRequire(new URL('../../package.json', import.meta.url));
const [{ Server }, express, fastify] = ['@tus/server', 'express', 'fastify'].map(ofPackage);

const video = randomBytes(3_000_000);
const resources = new AsyncDisposableStack();
afterAll(() => resources.disposeAsync());

/** Each resolves with the handles of two servers. */
const forms = {
  plain: async () => Array(2).fill(await open(temporaryFolder())),
  shared: async (folder = temporaryFolder()) => [
    await open(folder, { shared: true }),
    await open(folder, { shared: true }),
  ],
  async nodes() {
    const options = { directory: temporaryFolder(), listen: '127.0.0.1:0', certificates: null };
    const node = resources.adopt(await startNode(options), (own) => own.stop());
    await node.whenReady();
    return Promise.all([0, 1].map(() => connect(node.address, { insecure: true })));
  },
};

async function listen(handle) {
  const server = createServer(handle).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${server.address().port}`;
}

async function contentOf(files, name) {
  await using file = await files.open(name);
  return buffer(file.stream());
}

/** Two tus servers that take the requests in turns. `cuts` breaks the connection of a request. */
async function tusEndpoint(handles, bucket, cuts = () => false) {
  const servers = handles.map((db) => {
    const files = openFiles(db, bucket);
    return new Server({
      path: '/tus',
      datastore: new ThemisTusStore(files),
      locker: new ThemisLocker(db),
      onUploadFinish: (_, { id }) => files.put('file', { upload: id }).then(() => ({})),
    });
  });
  let requests = 0;
  const origin = await listen((request, response) => {
    void servers[requests++ % 2].handle(request, response);
    if (!cuts(request)) return;
    const { socket } = request;
    const cut = () => (socket.bytesRead > 1_000_000 ? socket.destroy() : setImmediate(cut));
    cut();
  });
  return `${origin}/tus`;
}

function send(bytes, options) {
  return new Promise((onSuccess, onError) => {
    const upload = new Upload(bytes, {
      retryDelays: [0, 100],
      onSuccess,
      onError,
      ...options(() => upload),
    });
    upload.start();
  });
}

describe.each(Object.keys(forms))('tus, %s', async (form) => {
  const handles = await forms[form]();
  for (const db of handles) resources.use(db);
  const metadata = { filename: 'é.mp4', filetype: 'video/mp4' };

  test.each([
    ['whole', video, {}],
    ['empty', Buffer.alloc(0), {}],
    ['chunks', video, { chunkSize: 700_000 }],
    ['in-one-request', video, { uploadDataDuringCreation: true }],
    ['with-creation', video, { chunkSize: 2_000_000, uploadDataDuringCreation: true }],
    ['deferred', video, { chunkSize: 2_000_000, uploadLengthDeferred: true }],
  ])('an upload becomes a file: %s', async (bucket, bytes, options) => {
    const endpoint = await tusEndpoint(handles, bucket);
    await send(bytes, () => ({ endpoint, metadata, ...options }));
    const files = openFiles(handles[0], bucket);
    expect(await files.stat('file')).toMatchObject({ contentType: 'video/mp4', metadata });
    expect(bytes.equals(await contentOf(files, 'file'))).toBe(true);
    expect(await Array.fromAsync(files.uploads.list())).toEqual([]);
  });

  test('the other server resumes a broken connection, after the bytes that arrived', async () => {
    const offsets = [];
    const endpoint = await tusEndpoint(handles, 'broken', ({ method, headers }) => {
      return method === 'PATCH' && offsets.push(Number(headers['upload-offset'])) === 1;
    });
    await send(video, () => ({ endpoint }));
    expect(offsets[1]).toBeGreaterThan(0);
    expect(video.equals(await contentOf(openFiles(handles[0], 'broken'), 'file'))).toBe(true);
  });

  test('a terminated upload leaves no key', async () => {
    const endpoint = await tusEndpoint(handles, 'ended');
    await new Promise((resolve, onError) => {
      const onChunkComplete = (upload) => () => upload().abort(true).then(resolve, onError);
      void send(video, (upload) => ({
        endpoint,
        chunkSize: 2_000_000,
        onError,
        onChunkComplete: onChunkComplete(upload),
      }));
    });
    expect(await handles[0].count({ prefix: '!$$files$ended!' })).toBe(0);
  });
});

const fileSize = 2_000_000;

/** The routes of docs/learn/FILES.md. `put` stores a part of a form. */
const servers = {
  async Fastify(files, put) {
    const app = fastify().register(multipart, { limits: { fileSize } });
    app.post('/files', async (request) => put((await request.file()).file));
    app.route({
      method: ['GET', 'HEAD'],
      url: '/files/:name',
      handler: ({ method, headers, params }) =>
        files.respond({ method, headers: new Headers(headers) }, params.name),
    });
    await app.ready();
    return app.routing;
  },
  multer(files, put) {
    const storage = {
      _handleFile: (_, { stream }, done) => put(stream).then((file) => done(null, file), done),
      _removeFile: (_, __, done) => done(null),
    };
    const app = express().set('env', 'test');
    app.post('/files', multer({ storage, limits: { fileSize } }).single('file'), (_, response) =>
      response.end(),
    );
    app.get('/files/:name', async ({ method, headers, params }, response) => {
      const answer = await files.respond({ method, headers: new Headers(headers) }, params.name);
      response.status(answer.status).setHeaders(answer.headers);
      await pipeline(answer.body ?? [], response);
    });
    return app;
  },
};

describe.each(Object.keys(servers))('%s', async (name) => {
  const db = resources.use(await open(temporaryFolder()));
  const files = openFiles(db, 'forms');
  const fits = video.subarray(0, 1_500_000);

  test.each([
    ['putStream', (stream) => db.putStream('f', stream), () => buffer(db.getStream('f'))],
    ['files.put', (stream) => files.put('f', stream), () => contentOf(files, 'f')],
  ])('%s keeps the old file if the parser cuts the new one', async (_, put, read) => {
    const writes = [];
    const recorded = (stream) => writes[writes.push(put(stream)) - 1].then(() => ({}));
    const origin = await listen(await servers[name](files, recorded));
    const post = (bytes) => {
      const body = new FormData();
      body.set('file', new Blob([bytes]), 'f');
      return fetch(`${origin}/files`, { method: 'POST', body });
    };
    expect((await post(fits)).status).toBe(200);
    expect((await post(video)).status).toBeGreaterThanOrEqual(400);
    await expect(writes[1]).rejects.toThrow();
    expect(fits.equals(await read())).toBe(true);
  });

  test('a range, HEAD and a cached file are served', async () => {
    const { version } = await files.put('video', video);
    const url = `${await listen(await servers[name](files))}/files/video`;
    const part = await fetch(url, { headers: { range: 'bytes=2000000-' } });
    expect(part.status).toBe(206);
    expect(video.subarray(2_000_000).equals(await part.bytes())).toBe(true);
    const head = await fetch(url, { method: 'HEAD' });
    expect([head.status, head.headers.get('content-length')]).toEqual([200, '3000000']);
    expect((await fetch(url, { headers: { 'if-none-match': `"${version}"` } })).status).toBe(304);
  });
});
