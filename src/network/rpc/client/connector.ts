/**
 * Opens one connection of `themis/1`.
 *
 * Each step (TCP, TLS, greeting) has its own time limit, and shows how long a round trip takes.
 */
import { TLSSocket } from 'node:tls';
import { codeOf, isThemisError, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { ByteSocket, TimerHandle, Timers } from '../../../runtime/io/index.ts';
import { readFirstBytes } from '../bare/first-bytes.ts';
import { bareProtocol, greeting } from '../bare/records.ts';
import type { ClientTls } from '../credentials.ts';
import { reasonOf, silentFor } from './client-call.ts';
import { ClientConnection, type ConnectionOwner } from './client-connection.ts';
import type { Dial } from './dial.ts';

export interface ConnectorOptions {
  /** host:port. */
  readonly address: string;
  readonly timers: Timers;
  readonly dial: Dial;
}

export interface ConnectorListener extends ConnectionOwner {
  /**
   * Called instead of `free` and `closed` if connecting failed. Nothing was sent.
   * `reached`: the IP address that had accepted the connection.
   */
  failed(error: ThemisError, reached: string | undefined): void;
  /** Called after each step with the longest step so far, rounded down to `rpcStepUnitMs`. */
  measured?(stepMs: number): void;
}

type RefusingEnd = 'server' | 'client';

const refusedHandshakes = new WeakMap<Error, RefusingEnd>();

/** Whether a call failed because one end does not accept the certificate of the other. */
export function isCertificateRefused(error: Error | null): boolean {
  if (error === null) return false;
  return refusedHandshakes.has(error) || isThemisError(error, 'THEMIS_UNAUTHENTICATED');
}

/**
 * Describes a certificate refusal for the log; null for other errors. The text is stable, so that
 * repeats can be suppressed.
 */
export function refusalOf(address: string, error: unknown): string | null {
  if (!isThemisError(error) || !isCertificateRefused(error)) return null;
  const end = refusedHandshakes.get(error);
  if (end === undefined) return `${address} refuses this node's certificate: ${error.message}`;
  if (end === 'server') {
    return `${address} closes connections after the TLS handshake; its ca.crt may lack this node's CA.`;
  }
  const why = `${reasonOf(error.cause)}${adviceOn(error.cause)}`;
  return `This node refuses the certificate of ${address}: ${why}.`;
}

export class Connector {
  readonly #options: ConnectorOptions;
  readonly #listener: ConnectorListener;
  readonly #socket: ByteSocket;
  readonly #timer: TimerHandle;
  /** Kept, because a closed socket has no remote address. */
  #reached: string | undefined;
  #stepMs = 0;
  #longestStepMs = 0;
  /** True once connected or failed. */
  #isSettled = false;

  constructor(options: ConnectorOptions, tls: ClientTls | null, listener: ConnectorListener) {
    const { address, timers, dial } = options;
    this.#options = options;
    this.#listener = listener;
    const socket = tls?.connect(address, (one) => dial(address, one)) ?? dial(address, null);
    this.#socket = socket;
    // Start the timer only after the dial, which may throw.
    this.#timer = timers.every(limits.rpcStepUnitMs, () => {
      this.#stepMs += limits.rpcStepUnitMs;
      if (this.#stepMs >= limits.rpcConnectMs) this.giveUp(silentFor(limits.rpcConnectMs));
    });
    socket.on('connect', () => {
      this.#reached = socket.remoteAddress;
      this.#stepped();
    });
    let isSecured = false;
    const lost = (cause: Error | null): void => {
      if (this.#isSettled) return;
      const isUnverified = socket instanceof TLSSocket && !!socket.authorizationError;
      if (isUnverified || isCertificateRefused(cause)) this.giveUp(cause, 'client');
      // A server silently closes the connection after the handshake if it does not know our CA.
      else this.giveUp(cause, isSecured ? 'server' : null);
    };
    socket.on('error', lost);
    socket.on('close', () => lost(null));
    if (!(socket instanceof TLSSocket)) this.#greet();
    else {
      socket.once('secureConnect', () => {
        isSecured = true;
        this.#stepped();
        // This process refused the node's certificate; an `error` event follows.
        if (socket.destroyed) return;
        if (socket.alpnProtocol === bareProtocol) this.#greet();
        else this.giveUp(noNode);
      });
    }
  }

  /** Aborts the attempt to connect. Does nothing once the connection is established. */
  giveUp(cause: unknown, refusing: RefusingEnd | null = null): void {
    if (!this.#settle()) return;
    this.#socket.destroy();
    const advice = refusing === 'server' ? strangerAdvice : adviceOn(cause);
    const why = `${reasonOf(cause)}${advice}`;
    const message = `There is no connection to ${this.#options.address}: ${why}.`;
    const hints = { ...(isThemisError(cause) ? cause.hints : {}), wasSent: false } as const;
    const error = new ThemisError('THEMIS_UNAVAILABLE', message, cause, hints);
    if (refusing !== null) refusedHandshakes.set(error, refusing);
    this.#listener.failed(error, this.#reached);
  }

  #settle(): boolean {
    if (this.#isSettled) return false;
    this.#isSettled = true;
    this.#timer.cancel();
    return true;
  }

  #stepped(): void {
    this.#longestStepMs = Math.max(this.#longestStepMs, this.#stepMs);
    this.#stepMs = 0;
    this.#listener.measured?.(this.#longestStepMs);
  }

  #greet(): void {
    const { address, timers } = this.#options;
    this.#socket.write(greeting);
    readFirstBytes(this.#socket, (spoken, bytes) => {
      if (this.#isSettled) return;
      this.#stepped();
      if (spoken !== 'bare') return this.giveUp(noNode);
      this.#settle();
      const connection = new ClientConnection(this.#socket, address, timers, this.#listener);
      this.#listener.free(connection);
      connection.push(bytes);
    });
  }
}

const noNode = `the server does not speak ${bareProtocol}; name the --listen port of a node, or a proxy that passes TCP on unchanged`;

/** OpenSSL's error codes for a certificate from an unknown CA. */
const foreignIssuer =
  /^(?:SELF_SIGNED_CERT|DEPTH_ZERO_SELF_SIGNED|UNABLE_TO_(?:GET_ISSUER|VERIFY))/;

/** OpenSSL's error codes for a server that answers in plaintext. */
const notTls = /^ERR_SSL_(?:WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG)$/;

const strangerAdvice = '; its ca.crt may lack the CA of the certificate that it was shown';

function adviceOn(cause: unknown): string {
  if (cause === null) return '; either both ends use certificates, or none';
  const code = codeOf(cause) ?? '';
  if (notTls.test(code)) return '; that port does not speak TLS: name the one of --listen';
  if (code === 'ERR_SSL_TLSV1_ALERT_NO_APPLICATION_PROTOCOL') return `; ${noNode}`;
  return foreignIssuer.test(code) ? '; its CA is not in ca.crt' : '';
}
