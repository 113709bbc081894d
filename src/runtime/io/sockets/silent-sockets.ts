/** Accepted sockets that have received nothing yet. */
import { must } from '../../base/index.ts';
import type { ByteSocket } from './byte-socket.ts';

/** The address of the other end, which a TLS socket shares with the socket below it. */
export function peerOf({ remoteAddress, remotePort }: ByteSocket): string {
  return `${remoteAddress}:${remotePort}`;
}

export class SilentSockets {
  readonly #byPeer = new Map<string, { readonly socket: ByteSocket; remove(): void }>();
  /** All sockets that were added and are open, silent or not. */
  readonly #open = new Set<ByteSocket>();
  readonly #openMax: number;

  constructor(openMax = Number.POSITIVE_INFINITY) {
    this.#openMax = openMax;
  }

  /**
   * `removed` is called when the socket receives data or closes. Beyond `openMax`, destroys the
   * oldest silent socket, which may be the new one, and returns false.
   */
  add(socket: ByteSocket, removed?: () => void): boolean {
    const peer = peerOf(socket);
    const remove = (): void => {
      removed?.();
      if (this.#byPeer.get(peer)?.socket === socket) this.#byPeer.delete(peer);
    };
    this.#byPeer.set(peer, { socket, remove });
    this.#open.add(socket);
    socket.once('close', () => {
      remove();
      this.#open.delete(socket);
    });
    if (this.#open.size <= this.#openMax) return true;
    this.#destroyOldest();
    return false;
  }

  /** Takes the socket that was added, or the TLS socket above it. */
  heard(socket: ByteSocket): void {
    this.#byPeer.get(peerOf(socket))?.remove();
  }

  destroyAll(): void {
    while (this.#byPeer.size > 0) this.#destroyOldest();
  }

  #destroyOldest(): void {
    const { socket, remove } = must(this.#byPeer.values().next().value, 'a socket is silent');
    remove();
    this.#open.delete(socket);
    socket.destroy();
  }
}
