/** Starts a server. */
import type { ListenOptions } from 'node:net';
import type { ByteServer } from './byte-socket.ts';

export function listen(server: ByteServer, options: ListenOptions): Promise<void> {
  return new Promise((resolve, reject) => {
    // Never removed: a later error of accept(2) must not end the process.
    server.on('error', reject);
    server.listen(options, resolve);
  });
}
