/** Where a node can be reached. */
import { hostPortOf } from '../../runtime/base/index.js';

export interface Endpoint {
  /** `host:port` or `[IPv6]:port`. */
  readonly address: string;
  readonly zone: string | null;
}

/** Returns all current endpoints. If it rejects, the last known ones stay in use. */
export interface Resolver {
  /** The servers that it asks, for messages. */
  readonly source?: string;
  resolve(signal: AbortSignal): Promise<readonly Endpoint[]>;
  /** Resolves when the endpoints may have changed; rejects when the watch fails. */
  changed?(signal: AbortSignal): Promise<void>;
}

/** An address that a call can be sent to: port 0 is for listening only. */
export function isReachable(address: string): boolean {
  const port = hostPortOf(address)?.port ?? 0;
  return port > 0;
}

export function addressOf(host: string, port: number): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}
