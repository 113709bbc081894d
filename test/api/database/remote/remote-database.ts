/** Databases whose store is behind a connection, in this process. */

import { RemoteThemis } from '../../../../src/api/database/remote-themis.ts';
import type { Themis, ThemisOptions } from '../../../../src/index.ts';
import { Caller } from '../../../../src/network/frames/index.ts';
import { RemoteStore } from '../../../../src/network/session/store-client/remote-store.ts';
import { DirectLink } from '../../../../src/network/session/store-client/store-link.ts';
import { serveStore } from '../../../../src/network/session/store-server/serve-store.ts';
import { type FramePort, keepProcessAlive, nodeTimers } from '../../../../src/runtime/io/index.ts';
import type { OpenStore } from '../../../../src/store/contract/public-store.ts';

export type Connect = () => Promise<readonly [FramePort, FramePort]>;

/** The store is opened and closed with the database. */
export function remoteDatabase(
  folder: string,
  options: ThemisOptions | undefined,
  openStore: OpenStore,
  connect: Connect,
): Themis {
  const open: OpenStore = async (validated) => {
    const store = await openStore(validated);
    const [near, far] = await connect();
    serveStore(store, far);
    const caller = new Caller(near, { timers: nodeTimers(), keepAlive: keepProcessAlive });
    const remote = new RemoteStore(new DirectLink(caller));
    const disconnect = remote.close.bind(remote);
    remote.close = async () => {
      await disconnect();
      await store.close();
    };
    return remote;
  };
  return new RemoteThemis(folder, options, open);
}
