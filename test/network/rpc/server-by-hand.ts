/** A server whose bytes a test writes itself, and a channel to it. */
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { type RpcChannel, RpcClient } from '../../../src/network/rpc/index.ts';
import type { Timers } from '../../../src/runtime/io/index.ts';

export interface Served {
  readonly channel: RpcChannel;
  readonly sockets: readonly Socket[];
  close(): Promise<void>;
}

export async function serve(accept: (socket: Socket) => void, timers: Timers): Promise<Served> {
  const sockets: Socket[] = [];
  const server = createServer((socket) => {
    sockets.push(socket);
    socket.on('error', () => undefined); // The client may close while this end still writes.
    accept(socket);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const channel = new RpcClient({ certificates: null, timers }).channel(address);
  return {
    channel,
    sockets,
    close: async () => {
      channel.close();
      for (const socket of sockets) socket.destroy();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}
