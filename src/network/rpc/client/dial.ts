/** Opens a socket to a node: plaintext, or TLS that offers `themis/1`. */
import { connect, isIP, type LookupFunction } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { hostPortOf, must } from '../../../runtime/base/index.ts';
import { type ByteSocket, systemNames } from '../../../runtime/io/index.ts';
import { bareProtocol } from '../bare/records.ts';
import type { DialledTls } from '../credentials.ts';

/** `tls`: null for plaintext. `avoided`: IP addresses of the host to try last, in this order. */
export type Dial = (
  address: string,
  tls: DialledTls | null,
  avoided?: readonly string[],
) => ByteSocket;

export const dial: Dial = (address, tls, avoided = []) => {
  const order = avoided.length > 0 && { lookup: lookupAvoiding(avoided), autoSelectFamily: true };
  const place = { ...placeOf(address), ...order };
  if (tls === null) return connect({ ...place, noDelay: true });
  const options = { ...place, ...tls, ...nameOf(place.host), ALPNProtocols: [bareProtocol] };
  return connectTls(options).setNoDelay();
};

/** With `autoSelectFamily`, Node asks for all addresses, and takes the first that accepts. */
function lookupAvoiding(avoided: readonly string[]): LookupFunction {
  return (host, _options, done) => {
    const found = (all: readonly string[]): void => {
      const sorted = all.toSorted((a, b) => avoided.indexOf(a) - avoided.indexOf(b));
      done(
        null,
        sorted.map((address) => ({ address, family: isIP(address) })),
      );
    };
    systemNames()
      .addresses(host)
      .then(found, (error) => done(error, []));
  };
}

/** The server name (SNI) by which proxies route TLS. SNI allows no IP address or final dot. */
function nameOf(host: string): { readonly servername?: string } {
  return isIP(host) === 0 ? { servername: host.replace(/\.$/, '') } : {};
}

function placeOf(address: string): { readonly host: string; readonly port: number } {
  return must(hostPortOf(address), 'the address was checked');
}
