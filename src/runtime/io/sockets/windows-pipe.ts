/**
 * On Windows, the owner of a folder listens on a named pipe. The file `pipe` beside the folder's
 * lock holds three random keys: a part of the pipe's name, the caller's, and the owner's.
 *
 * Only the owner's user and administrators may write to a pipe, but everybody may read from it, and
 * may take its name once the owner has ended. So the caller sends its key first and the owner
 * answers with its own, before either sends a frame.
 */
import { randomUUID } from 'node:crypto';
import * as fs from 'node:fs';
import { connect, Server, type Socket } from 'node:net';
import { dirname } from 'node:path';
import { limits } from '../../config/index.ts';
import { unlessRefused } from '../system-failure.ts';
import { connectionBounds } from './connection-bounds.ts';
import { socketFramePort } from './frame-port-socket.ts';

/** Listens until the returned function is called. On a full disk, callers cannot connect. */
export function answerOnPipe(lock: string, answer: (connection: Socket) => void): () => void {
  const [name, callerKey, ownerKey] = [randomUUID(), randomUUID(), randomUUID()];
  const server = new Server(async (connection) => {
    if (!(await receives(connection.unref(), callerKey))) return;
    connection.write(ownerKey);
    answer(connection);
  });
  server.maxConnections = connectionBounds().folderSocket;
  server.on('error', () => server.close()).unref();
  unlessRefused(() => {
    // Exclusive: a worker of node:cluster would otherwise leave the pipe to its parent process.
    server.listen({ path: pipeOf(lock, name), exclusive: true });
    fs.writeFileSync(keysOf(lock), [name, callerKey, ownerKey].join(' '));
  });
  return () => {
    if (server.listening) unlessRefused(() => fs.unlinkSync(keysOf(lock)));
    server.close();
  };
}

/** Null if no owner answers. */
export async function callOnPipe(lock: string) {
  const keys = unlessRefused(() => fs.readFileSync(keysOf(lock), 'latin1'));
  const [name = '', callerKey = '', ownerKey] = keys?.split(' ') ?? [];
  const connection = ownerKey && unlessRefused(() => connect(pipeOf(lock, name)));
  if (!connection) return null;
  connection.write(callerKey);
  return (await receives(connection, ownerKey)) ? socketFramePort(connection.unref()) : null;
}

function keysOf(lock: string): string {
  return `${dirname(lock)}/pipe`;
}

/** With the id of the folder, so that a copy of an open store does not lead to the original. */
function pipeOf(lock: string, name: string): string {
  const { dev, ino } = fs.statSync(dirname(lock), { bigint: true });
  return `\\\\.\\pipe\\themis-${dev}-${ino}-${name}`;
}

/** Closes the connection unless its first message is the key. */
function receives(connection: Socket, key: string): Promise<boolean> {
  return new Promise((resolve) => {
    connection.setTimeout(limits.folderWaitMs, () => connection.destroy());
    // Never removed: later errors reach the reader of the connection.
    connection.on('error', () => undefined).once('close', () => resolve(false));
    connection.once('readable', () => {
      if (String(connection.setTimeout(0).read()) === key) resolve(true);
      else connection.destroy();
    });
  });
}
