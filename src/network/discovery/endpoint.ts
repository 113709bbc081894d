/** Where a node can be reached. */
import { hostPortOf } from '../../runtime/base/index.ts';

export interface Endpoint {
  /** `host:port` or `[IPv6]:port`. */
  readonly address: string;
  readonly zone: string | null;
}

/** Returns all current endpoints. If it rejects, the last known ones stay in use. */
export interface Resolver {
  /** Describes the servers that this resolver queries, for error messages. */
  readonly source?: string;
  resolve(signal: AbortSignal): Promise<readonly Endpoint[]>;
  /** Resolves when the endpoints may have changed; rejects when the watch fails. */
  changed?(signal: AbortSignal): Promise<void>;
}

/** Whether the address is a valid host:port to connect to. Port 0 is valid only for listening. */
export function isReachable(address: string): boolean {
  const port = hostPortOf(address)?.port ?? 0;
  return port > 0;
}

export function addressOf(host: string, port: number): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}
