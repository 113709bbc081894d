/** Addresses of nodes: `host:port` or `[IPv6]:port`. */
import { isIPv4 } from 'node:net';

export interface HostPort {
  readonly host: string;
  readonly port: number;
}

const pattern = /^(?:\[([\da-fA-F:.]+)\]|([^\s:[\]/@]+)):(\d{1,5})$/;

/** Splits an address; null if it is malformed. */
export function hostPortOf(address: string): HostPort | null {
  const match = pattern.exec(address);
  const port = Number(match?.[3]);
  const host = match?.[1] ?? match?.[2];
  return host === undefined || port > 65_535 ? null : { host, port };
}

/** A refused address in a message. One with `@` may have a password in any of its parts. */
export function shownAddress(address: unknown): string {
  const text = String(address);
  return text.includes('@') ? 'A value with a user or password' : JSON.stringify(text);
}

/** True for 0.0.0.0 and ::, in any spelling: all addresses of a machine, for listening only. */
export function isWildcard(host: string): boolean {
  return /^(?:[0.:]+|[0:]+:ffff:[0.:]+)$/i.test(host);
}

/** True for hosts that no other machine can reach. */
export function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '::1' || (isIPv4(host) && host.startsWith('127.'));
}
