/** Divides the file descriptors of this process, so that connections leave enough for its files. */

import { readFileSync } from 'node:fs';
import { limits } from '../../config/index.ts';
import { unlessRefused } from '../system-failure.ts';

/** The most connections that are accepted at once. */
export interface ConnectionBounds {
  /** The process's limit of file descriptors, from which the other fields derive. */
  readonly descriptors: number;
  readonly http: number;
  readonly folderSocket: number;
  /** Connections of a node's listener, from all callers together. */
  readonly rpc: number;
  /** Clients are refused once this many are open. The rest is reserved for operators and nodes. */
  readonly rpcClients: number;
  /** Operators are refused once this many are open. */
  readonly rpcOperators: number;
}

/** Connections get half of the descriptors; fewer if that left too few for a small node. */
export function connectionBoundsOf(descriptors: number): ConnectionBounds {
  const spare = Math.max(descriptors / 4, descriptors - limits.ownDescriptorsMin);
  const all = Math.min(descriptors / 2, spare, 2 * limits.rpcConnectionsMax);
  const http = Math.min(Math.ceil(all / 8), limits.metricConnectionsMax);
  // A node has no socket in its folder, and an embedded store no listener.
  const folderSocket = Math.min(Math.ceil(all / 2), limits.folderConnectionsMax);
  const shared = Math.floor(all) - http;
  const rpcClients = Math.min(Math.floor(shared * 0.625), limits.rpcConnectionsMax);
  const rpc = Math.min(shared, rpcClients + limits.rpcReserveMax);
  const rpcOperators = rpcClients + Math.ceil((rpc - rpcClients) / 4);
  return { descriptors, http, folderSocket, rpc, rpcClients, rpcOperators };
}

let known: ConnectionBounds | null = null;

/** Reads the limit once. Only Linux shows it; elsewhere the fixed bounds hold. */
export function connectionBounds(): ConnectionBounds {
  if (known !== null) return known;
  const text = unlessRefused(() => readFileSync('/proc/self/limits', 'utf8'));
  if (text !== null) known = connectionBoundsOf(descriptorLimitIn(text));
  return known ?? connectionBoundsOf(Number.POSITIVE_INFINITY);
}

/** Takes the text of /proc/self/limits. */
export function descriptorLimitIn(text: string): number {
  return Number(/^Max open files\s+(\d+)/m.exec(text)?.[1] ?? Number.POSITIVE_INFINITY);
}
