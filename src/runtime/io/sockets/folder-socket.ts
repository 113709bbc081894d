/**
 * Other processes reach the owner of a folder through a Unix socket in it, which exists only
 * while a caller is connected. A folder without callers costs one watched file.
 *
 *   caller   changes the times of `bell`, and connects as soon as there is a socket
 *   owner    watches `bell`, listens then, and removes the socket after the last connection
 *
 * An owner that was killed leaves its socket behind; the next one replaces it. If the socket is
 * removed, the next caller's ring makes it again. Windows has a named pipe instead.
 */

import * as fs from 'node:fs';
import { connect, Server, type Socket } from 'node:net';
import { dirname, join, relative } from 'node:path';
import { isWindows } from '../files/windows-files.ts';
import { unlessRefused } from '../system-failure.ts';
import { connectionBounds } from './connection-bounds.ts';
import type { FramePort } from './frame-port.ts';
import { socketFramePort } from './frame-port-socket.ts';
import { answerOnPipe, callOnPipe } from './windows-pipe.ts';

const socketName = 'socket';
/** Its name beside `bell`, until it has its mode. With `lock/` it is as long as `socketName`. */
const draftName = 's';
/** Private to the owner, like everything in a data folder. */
const socketMode = 0o600;
/** Longest address of a Unix socket on every system, in bytes; Linux takes four more. */
const addressBytesMax = 103;

/**
 * Passes each connection to `answer` until the returned function is called. Does not keep the
 * process alive. Without file watches or Unix sockets, callers cannot connect. `isExpected`: a
 * caller is about to connect, so the socket is made at once.
 */
export function answerCalls(
  folder: string,
  bell: string,
  answer: (connection: Socket) => void,
  isExpected = false,
): () => void {
  if (isWindows) return answerOnPipe(bell, answer);
  let stopListening: (() => void) | null = null;
  const listen = (): void => {
    // Removing the folder also fires the watcher, and a new socket would block the removal.
    if (!fs.existsSync(bell)) return;
    if (!hasOwnSocket(folder)) stopListening?.();
    const ended = (): void => {
      stopListening = null;
    };
    // Refused if the folder is being removed, or belongs to another user: callers cannot connect.
    stopListening ??= unlessRefused(() => listenIn(folder, bell, answer, ended));
  };
  // Refused if the system has no watches left, or none at all.
  const watcher = unlessRefused(() => fs.watch(bell, { persistent: false }, listen));
  // Deno ignores `persistent`.
  watcher?.unref();
  // The folder was removed, for example.
  watcher?.on('error', () => watcher.close());
  if (isExpected) listen();
  return () => {
    watcher?.close();
    stopListening?.();
  };
}

/** Listens until the last connection has ended; the returned function ends it earlier. */
function listenIn(
  folder: string,
  bell: string,
  answer: (connection: Socket) => void,
  onEnd: () => void,
): () => void {
  const address = addressIn(folder);
  if (address === null) return onEnd;
  const server = new Server();
  server.maxConnections = connectionBounds().folderSocket;
  const keepAtExit = removeSocketAtExit(folder);
  let connections = 0;
  let isOver = false;
  const end = (): void => {
    if (isOver) return;
    isOver = true;
    // Connections end by themselves.
    server.close();
    unlessRefused(() => removeSocket(address.path));
    keepAtExit();
    address.release();
    onEnd();
  };
  server.on('error', end);
  server.on('connection', (connection) => {
    connections++;
    connection.unref();
    connection.on('error', () => undefined); // The reader of the connection gets it, too.
    connection.once('close', () => {
      connections--;
      if (connections === 0) end();
    });
    answer(connection);
  });
  // The umask decides the first mode of a socket, so it is made in the private folder of the bell.
  const draft = join(dirname(address.path), relative(folder, dirname(bell)), draftName);
  try {
    removeSocket(draft);
    // Exclusive: a worker of node:cluster would otherwise leave the socket to its parent process.
    server.listen({ path: draft, exclusive: true });
    server.unref();
    // The socket exists by now, unless an error event follows.
    if (!isSocket(draft)) return end;
    fs.chmodSync(draft, socketMode);
    removeSocket(address.path);
    if (fs.existsSync(address.path)) queueMicrotask(end);
    else fs.renameSync(draft, address.path);
  } catch (error) {
    end();
    throw error;
  }
  return end;
}

const socketsAtExit = new Set<{ readonly path: string }>();

function removeSockets(): void {
  for (const { path } of socketsAtExit) unlessRefused(() => removeSocket(path));
}

/** Removes the socket if this thread exits before the returned function is called. */
export function removeSocketAtExit(folder: string): () => void {
  const socket = { path: join(folder, socketName) };
  if (!process.listeners('exit').includes(removeSockets)) process.on('exit', removeSockets);
  socketsAtExit.add(socket);
  return () => socketsAtExit.delete(socket);
}

/** Connects to the owner of a folder; null if it is not listening yet, so retry shortly. */
export async function callOwner(folder: string, bell: string): Promise<FramePort | null> {
  if (isWindows) return callOnPipe(bell);
  // Refused if the folder does not exist yet.
  const address = unlessRefused(() => addressIn(folder));
  if (address === null) return null;
  try {
    const connection = hasOwnSocket(folder) ? await connectTo(address.path) : null;
    if (connection === null) ring(bell);
    // Open calls keep the process alive; an idle connection does not.
    return connection && socketFramePort(connection.unref());
  } finally {
    address.release();
  }
}

/** False also for a socket with a second hard link, which may lead to another folder's store. */
function hasOwnSocket(folder: string): boolean {
  const found = unlessRefused(() => fs.statSync(join(folder, socketName)));
  return found !== null && found.nlink <= 1;
}

function ring(bell: string): void {
  const now = new Date();
  // Refused if it was removed meanwhile, or is of another user, who cannot be called.
  unlessRefused(() => fs.utimesSync(bell, now, now));
}

function connectTo(path: string): Promise<Socket | null> {
  return new Promise((resolve) => {
    const connection = connect(path);
    // Never removed: later errors reach the reader of the connection.
    connection.on('error', () => resolve(null));
    connection.once('connect', () => resolve(connection));
  });
}

interface Address {
  readonly path: string;
  release(): void;
}

/** Null where a folder lies too deep for a socket. */
function addressIn(folder: string): Address | null {
  const path = join(folder, socketName);
  if (Buffer.byteLength(path) <= addressBytesMax) return { path, release: () => undefined };
  if (process.platform !== 'linux') return null;
  // Linux has a short name for every open folder.
  const descriptor = fs.openSync(folder, fs.constants.O_RDONLY | fs.constants.O_DIRECTORY);
  return {
    path: `/proc/self/fd/${descriptor}/${socketName}`,
    release: () => fs.closeSync(descriptor),
  };
}

function removeSocket(path: string): void {
  if (isSocket(path)) fs.unlinkSync(path);
}

function isSocket(path: string): boolean {
  return fs.lstatSync(path, { throwIfNoEntry: false })?.isSocket() === true;
}
