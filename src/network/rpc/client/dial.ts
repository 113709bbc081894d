/** Opens a socket to a node: plaintext, or TLS that offers both `themis/1` and HTTP/2. */
import { connect, isIP, type Socket } from 'node:net';
import { connect as connectTls, type TLSSocket } from 'node:tls';
import { hostPortOf, must } from '../../../runtime/base/index.js';
import type { ByteSocket } from '../../../runtime/io/index.js';
import { bareProtocol } from '../bare/records.js';
import type { DialledTls } from '../credentials.js';

/** `tls`: null for plaintext. */
export type Dial = (address: string, tls: DialledTls | null) => ByteSocket;

export const dial: Dial = (address, tls) => {
  const place = placeOf(address);
  if (tls === null) return connect({ ...place, noDelay: true });
  const options = { ...place, ...tls, ...nameOf(place.host), ALPNProtocols: [bareProtocol, 'h2'] };
  return connectTls(options).setNoDelay();
};

/** TLS for HTTP/2 alone, over a socket that grpc-js has opened. */
export function encrypt(socket: Socket, address: string, tls: DialledTls): TLSSocket {
  const { host } = placeOf(address);
  return connectTls({ socket, host, ...tls, ...nameOf(host), ALPNProtocols: ['h2'] });
}

/** The server name (SNI) by which proxies route TLS. SNI allows no IP address or final dot. */
function nameOf(host: string): { readonly servername?: string } {
  return isIP(host) === 0 ? { servername: host.replace(/\.$/, '') } : {};
}

function placeOf(address: string): { readonly host: string; readonly port: number } {
  return must(hostPortOf(address), 'the address was checked');
}
