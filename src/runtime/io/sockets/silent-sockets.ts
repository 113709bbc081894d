/** Accepted sockets that have received nothing yet. */
import type { ByteSocket } from './byte-socket.js';

/** The address of the other end, which a TLS socket shares with the socket below it. */
export function peerOf({ remoteAddress, remotePort }: ByteSocket): string {
  return `${remoteAddress}:${remotePort}`;
}

export class SilentSockets {
  readonly #byPeer = new Map<string, { readonly socket: ByteSocket; remove(): void }>();

  /** `removed` is called when the socket receives data or closes. */
  add(socket: ByteSocket, removed?: () => void): void {
    const peer = peerOf(socket);
    const remove = (): void => {
      removed?.();
      if (this.#byPeer.get(peer)?.socket === socket) this.#byPeer.delete(peer);
    };
    this.#byPeer.set(peer, { socket, remove });
    socket.once('close', remove);
  }

  /** Takes the socket that was added, or the TLS socket above it. */
  heard(socket: ByteSocket): void {
    this.#byPeer.get(peerOf(socket))?.remove();
  }

  /** Returns that socket; null if there is none. */
  destroyOldest(): ByteSocket | null {
    const oldest = this.#byPeer.values().next().value;
    oldest?.remove();
    oldest?.socket.destroy();
    return oldest?.socket ?? null;
  }

  destroyAll(): void {
    while (this.#byPeer.size > 0) this.destroyOldest();
  }
}
