/**
 * An exclusive claim on a folder within this machine: a listening socket in Linux's abstract
 * namespace, named after the folder's device and inode. The kernel ends a claim with its process.
 * It needs no file and no addon. Containers with separate networks do not see each other's claims.
 */
import { closeSync, fstatSync, openSync } from 'node:fs';
import { Server } from 'node:net';
import { codeOf } from '../../base/index.ts';
import { listen } from './listen.ts';

/** Length of sun_path behind its first zero: some versions of Node fill names up with zeros. */
const nameLength = 107;

export type ReleaseClaim = () => Promise<void>;

/**
 * Claims a folder that exists; null when another holder has it. Where there are no such sockets, or
 * a sandbox forbids them, every claim succeeds. Only claims of one kind exclude each other.
 */
export async function claimFolder(path: string, kind = 'themis'): Promise<ReleaseClaim | null> {
  const nothing = async (): Promise<void> => undefined;
  if (process.platform !== 'linux') return nothing;
  // Keep the folder open, or a new folder could reuse the inode of a deleted one, and its claim.
  const descriptor = openSync(path, 'r');
  const { dev, ino } = fstatSync(descriptor, { bigint: true });
  const name = `${kind}:${dev}:${ino}`.padEnd(nameLength, '-');
  const server = new Server((socket) => socket.destroy());
  try {
    // Exclusive: a worker of node:cluster would otherwise leave the socket to its parent process.
    await listen(server, { path: `\0${name}`, exclusive: true });
  } catch (error) {
    closeSync(descriptor);
    return codeOf(error) === 'EADDRINUSE' ? null : nothing;
  }
  server.unref();
  let released: Promise<void> | undefined;
  return () => {
    released ??= new Promise((resolve) => server.close(resolve)).then(() => closeSync(descriptor));
    return released;
  };
}
