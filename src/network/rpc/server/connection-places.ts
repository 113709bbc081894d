/**
 * Bounds the connections of a listener. A connection gets its place at its first call, which shows
 * whether a node, an operator or a client has made it.
 *
 * Invariants:
 * - No more sockets stay open than the bound: the oldest one without a place goes for a new one.
 * - Clients cannot take the places of operators, nor operators those of nodes.
 * - A connection that has a place keeps it.
 */
import { ThemisError } from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import {
  type ByteSocket,
  type ConnectionBounds,
  SilentSockets,
} from '../../../runtime/io/index.js';
import { isAdministrative, isForNodes } from '../../security/index.js';
import { type CallerStanding, type CallHeaders, startHeader } from '../server-stream.js';

export class ConnectionPlaces {
  readonly #bounds: ConnectionBounds;
  readonly #refused: () => void;
  /** With TLS, the sockets below it. */
  readonly #open = new Set<ByteSocket>();
  readonly #unplaced = new SilentSockets();
  /** Places of clients and operators. */
  readonly #taken = new Set<ByteSocket>();

  constructor(bounds: ConnectionBounds, refused: () => void) {
    this.#bounds = bounds;
    this.#refused = refused;
  }

  /** Takes each socket as it is accepted, and may destroy it. */
  arrive(socket: ByteSocket): void {
    this.#open.add(socket);
    this.#unplaced.add(socket);
    socket.once('close', () => this.#open.delete(socket));
    if (this.#open.size <= this.#bounds.rpc) return;
    const oldest = this.#unplaced.destroyOldest();
    if (oldest !== null) this.#open.delete(oldest);
    this.#refused();
  }

  /** Returns null if the connection has got a place, and otherwise the reason for its client. */
  place(socket: ByteSocket, standing: CallerStanding): ThemisError | null {
    if (standing !== 'node') {
      const { rpcClients, rpcOperators } = this.#bounds;
      if (this.#taken.size >= (standing === 'operator' ? rpcOperators : rpcClients)) {
        this.#refused();
        return new ThemisError('THEMIS_UNAVAILABLE', fullText(this.#bounds));
      }
      this.#taken.add(socket);
      socket.once('close', () => this.#taken.delete(socket));
    }
    this.#unplaced.heard(socket);
    return null;
  }
}

/** Without certificates, a caller is believed. */
export function standingByCall(headers: CallHeaders): CallerStanding {
  if (headers[startHeader] !== undefined || isForNodes(headers[':path'])) return 'node';
  return isAdministrative(headers[':path']) ? 'operator' : 'client';
}

export function fullText({ descriptors, rpcClients }: ConnectionBounds): string {
  const limit = Number.isFinite(descriptors) ? ` with its limit of ${descriptors} open files` : '';
  const raise = descriptors < limits.descriptorsAmple ? ', or raise that limit (ulimit -n)' : '';
  const remedy = `Close clients that are not used${raise}`;
  return `The node has too many connections: it takes ${rpcClients} of clients${limit}. ${remedy}.`;
}
