/** Connections of frames over memory and over sockets, and what is no frame. */
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { connect, Server, type Socket } from 'node:net';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf } from '../../../../src/runtime/base/index.ts';
import { memoryFramePorts, socketFramePort } from '../../../../src/runtime/io/index.ts';
import { framePortContract } from '../../../contract/frame-port.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';

async function sockets(): Promise<[Socket, Socket]> {
  const folder = temporaryFolder();
  const server = new Server().listen(join(folder, 'socket'));
  await once(server, 'listening');
  const accepted = once(server, 'connection');
  const caller = connect(join(folder, 'socket'));
  const [answerer] = await accepted;
  server.close();
  rmSync(folder, { recursive: true });
  return [caller, answerer];
}

framePortContract(test, 'memory', async () => memoryFramePorts({ defer: setImmediate }));
framePortContract(test, 'socket', async () => {
  const [caller, answerer] = await sockets();
  return [socketFramePort(caller), socketFramePort(answerer)];
});

for (const [what, bytes] of [
  ['cut off within a frame', Buffer.from([9, 0, 0, 0, 1, 2])],
  ['cut off within a length', Buffer.from([9, 0])],
  ['longer than a frame may be', Buffer.alloc(8, 0xff)],
] as const) {
  test(`what is ${what} ends the connection with an error`, async () => {
    const [foreign, socket] = await sockets();
    const port = socketFramePort(socket);
    const received: Uint8Array[] = [];
    const ended = new Promise((resolve) => {
      port.listener = {
        received: (frame) => received.push(frame),
        drained: () => undefined,
        ended: resolve,
      };
    });
    foreign.on('error', () => undefined); // Its bytes may be refused while it sends.
    foreign.end(bytes);
    assert.is(codeOf(await ended), 'THEMIS_MESSAGE_INVALID');
    assert.equal(received, []);
    foreign.destroy();
  });
}

test.run();
