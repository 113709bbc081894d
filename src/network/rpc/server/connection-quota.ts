/**
 * Limits the connections of a listener. A connection is admitted at its first call, which shows
 * whether it comes from a node, an operator or a client.
 *
 * Invariants:
 * - Open sockets never exceed the limit: a new socket evicts the oldest that is not yet admitted.
 * - Clients cannot use the capacity reserved for operators, nor operators that for nodes.
 * - An admitted connection is never evicted.
 */
import { ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import {
  type ByteSocket,
  type ConnectionBounds,
  SilentSockets,
  unlessRefused,
} from '../../../runtime/io/index.ts';
import type { ClientShare } from '../../resilience/index.ts';
import { isAdministrative } from '../../security/index.ts';
import { rightOf } from '../method-rights.ts';
import { type CallerStanding, type CallHeaders, startHeader } from '../server-stream.ts';

export class ConnectionQuota {
  readonly #bounds: ConnectionBounds;
  readonly #refused: () => void;
  /** Counts all open TCP sockets; with TLS, the underlying sockets. */
  readonly #unplaced: SilentSockets;
  /** The admitted connections of clients and operators. */
  readonly #taken = new Set<ByteSocket>();

  constructor(bounds: ConnectionBounds, refused: () => void) {
    this.#bounds = bounds;
    this.#refused = refused;
    this.#unplaced = new SilentSockets(bounds.rpc);
  }

  /** Registers a newly accepted socket. At the limit, destroys the oldest unadmitted socket. */
  arrive(socket: ByteSocket): void {
    if (!this.#unplaced.add(socket)) this.#refused();
  }

  /** Admits a connection. Returns null on success, and otherwise the error for its client. */
  place(socket: ByteSocket, standing: CallerStanding, share: ClientShare): ThemisError | null {
    if (standing !== 'node') {
      const { rpcClients, rpcOperators } = this.#bounds;
      // The share comes first, so that health names the client with most connections.
      const take = () => share.take('connections').release;
      const release =
        standing === 'operator' ? () => undefined : unlessRefused(take, 'THEMIS_UNAVAILABLE');
      const most = standing === 'operator' ? rpcOperators : rpcClients;
      if (release === null || this.#taken.size >= most) {
        release?.();
        this.#refused();
        return new ThemisError('THEMIS_UNAVAILABLE', fullText(this.#bounds));
      }
      this.#taken.add(socket);
      socket.once('close', () => {
        this.#taken.delete(socket);
        release();
      });
    }
    this.#unplaced.heard(socket);
    return null;
  }
}

/** Classifies a caller by its first call. Used in plaintext, where nothing can be verified. */
export function standingByCall(headers: CallHeaders): CallerStanding {
  const right = rightOf(headers[':path']);
  if (headers[startHeader] !== undefined || right === 'node') return 'node';
  return isAdministrative(right) ? 'operator' : 'client';
}

export function fullText({ descriptors, rpcClients }: ConnectionBounds): string {
  const limit = Number.isFinite(descriptors) ? ` with its limit of ${descriptors} open files` : '';
  const raise = descriptors < limits.descriptorsAmple ? ', or raise that limit (ulimit -n)' : '';
  const remedy = `Close clients that are not used${raise}`;
  return `The node has too many connections: it takes ${rpcClients} of clients${limit}. ${remedy}.`;
}
