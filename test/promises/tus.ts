/** docs/learn/recipes/TUS.md, by requests. test/ecosystem has the real client. */
import { text } from 'node:stream/consumers';
import { Server } from '@tus/server';
import * as assert from 'uvu/assert';
import type { Themis } from '../../src/index.ts';
import { openFiles } from '../../src/modules/files/index.ts';
import { ThemisLocker, ThemisTusStore } from '../../src/modules/tus/index.ts';
import { steady } from './forms.ts';
import { gate, marked, type Topic } from './trial.ts';

function tusServer(db: Themis, bucket: string) {
  const files = openFiles(db, bucket);
  const server = new Server({
    path: '/tus',
    relativeLocation: true,
    datastore: new ThemisTusStore(files),
    locker: new ThemisLocker(db),
    onUploadFinish: (_, { id }) => files.put('file', { upload: id }).then(() => ({})),
  });
  return (
    method: string,
    path: string,
    own: object,
    body: string | ReadableStream | null = null,
  ) => {
    const type = body !== null && { 'content-type': 'application/offset+octet-stream' };
    const headers = { 'tus-resumable': '1.0.0', host: '127.0.0.1', ...type, ...own };
    const init = { method, headers, body, duplex: 'half' } as const;
    return server.handleWeb(new Request(`http://127.0.0.1${path}`, init));
  };
}

export const tus: Topic = {
  'a second tus server takes over a stalled upload': marked(
    { forms: steady },
    async ({ db, prefix, another }) => {
      const [first, second] = [tusServer(db, prefix), tusServer(await another(), prefix)];
      const metadata = `filetype ${btoa('text/plain')}`;
      const headers = { 'upload-defer-length': '1', 'upload-metadata': metadata };
      const path = `${(await first('POST', '/tus', headers)).headers.get('location')}`;
      const isRead = gate();
      const stalled = ReadableStream.from(
        (async function* () {
          yield Buffer.from('hello ');
          isRead.open();
          await gate().opened;
        })(),
      );
      const interrupted = first('PATCH', path, { 'upload-offset': '0' }, stalled);
      await isRead.opened;
      const head = (await second('HEAD', path, {})).headers;
      assert.equal([head.get('upload-offset'), head.get('upload-metadata')], ['6', metadata]);
      await interrupted;
      assert.is((await second('PATCH', path, { 'upload-offset': '0' }, 'again')).status, 409);
      const rest = { 'upload-offset': '6', 'upload-length': '11' };
      assert.is((await second('PATCH', path, rest, 'world')).status, 204);
      await using file = await openFiles(db, prefix).open('file');
      assert.equal(
        [file?.contentType, file && (await text(file.stream()))],
        ['text/plain', 'hello world'],
      );
      assert.is((await first('DELETE', path, {})).status, 404);
    },
  ),
};
