/**
 * The client's end of a call. It ends once, with the server's status or with the failure that
 * prevented one.
 *
 * Invariant: a call that the server cannot have begun fails with THEMIS_UNAVAILABLE, and a call
 * that was sent completely fails with THEMIS_OUTCOME_UNKNOWN.
 */
import { messageOf, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import {
  type FramePort,
  noListener,
  RunDeadline,
  type TimerHandle,
  type Timers,
} from '../../../runtime/io/index.ts';
import { decodeBytesMessage } from '../bytes-message.ts';
import type { CallHeaders } from '../server-stream.ts';

/** The side of a ClientConnection that its call uses. */
interface CallCarrier {
  begin(call: ClientCall): void;
  send(message: Uint8Array): boolean;
  halfClose(): void;
  cancel(): void;
  pause(isPaused: boolean): void;
  setIdle(isIdle: boolean): void;
}

type ClientCallState =
  | { readonly kind: 'waiting'; readonly messages: Uint8Array[]; bytes: number }
  | { readonly kind: 'open'; readonly connection: CallCarrier }
  | { readonly kind: 'ended' };

export class ClientCall implements FramePort {
  readonly headers: CallHeaders;
  /** See ServerStream. The listener receives frames, too. */
  readonly carriesFrames: boolean;
  #state: ClientCallState = { kind: 'waiting', messages: [], bytes: 0 };
  #isHalfClosed = false;
  #isPaused = false;
  #deadline: TimerHandle | null = null;
  listener = noListener;
  /** Called when the call has a connection. */
  began = (): void => undefined;
  /** Called when the server has accepted a call that streams both ways. */
  accepted = (): void => undefined;
  /** Called when the call is cancelled while it waits for a connection. */
  abandoned = (): void => undefined;

  constructor(headers: CallHeaders, carriesFrames = false) {
    this.headers = headers;
    this.carriesFrames = carriesFrames;
  }

  expireAfter(timeoutMs: number, timers: Timers): void {
    this.#deadline = new RunDeadline(timers, timeoutMs, () => {
      const message = `The server did not answer within ${timeoutMs} ms.`;
      this.cancel(new ThemisError('THEMIS_DEADLINE_EXCEEDED', message));
    });
  }

  /** False when the call has ended meanwhile. */
  beginOn(connection: CallCarrier): boolean {
    const state = this.#state;
    if (state.kind !== 'waiting') return false;
    this.#state = { kind: 'open', connection };
    this.began();
    connection.begin(this);
    if (this.#isPaused) connection.pause(true);
    let hasRoom = true;
    for (const message of state.messages) hasRoom = connection.send(message);
    if (this.#isHalfClosed) connection.halfClose();
    else if (hasRoom && state.bytes >= limits.rpcWaitingBytesMax) this.listener.drained();
    return true;
  }

  send(message: Uint8Array): boolean {
    const state = this.#state;
    if (state.kind === 'ended' || this.#isHalfClosed) return false;
    if (state.kind === 'open') return state.connection.send(message);
    state.messages.push(message);
    state.bytes += message.length;
    return state.bytes < limits.rpcWaitingBytesMax;
  }

  pause(): void {
    this.#pause(true);
  }

  resume(): void {
    this.#pause(false);
  }

  setIdle(isIdle: boolean): void {
    if (this.#state.kind === 'open') this.#state.connection.setIdle(isIdle);
  }

  /** Half-closes the call: the client sends nothing more, but the server still may. */
  end(): void {
    if (this.#isHalfClosed) return;
    this.#isHalfClosed = true;
    // A paused call would not report its end.
    this.resume();
    if (this.#state.kind === 'open') this.#state.connection.halfClose();
  }

  cancel(error?: Error): void {
    const state = this.#state;
    if (state.kind === 'ended') return;
    this.finish(error ?? new ThemisError('THEMIS_ABORTED', 'The caller cancelled the call.'));
    if (state.kind === 'open') state.connection.cancel();
    else this.abandoned();
  }

  receive(message: Buffer): void {
    try {
      if (this.#state.kind !== 'open') return;
      if (!this.carriesFrames) this.listener.received(message);
      else for (const frame of decodeBytesMessage(message)) this.listener.received(frame);
    } catch (error) {
      this.cancel(unreadable(error));
    }
  }

  drained(): void {
    if (this.#state.kind === 'open') this.listener.drained();
  }

  /** Ends the call. `error` is null if it succeeded. */
  finish(error: Error | null): void {
    if (this.#state.kind === 'ended') return;
    this.#state = { kind: 'ended' };
    this.#deadline?.cancel();
    this.listener.ended(error);
  }

  /**
   * Fails the call after its connection was lost. The outcome is unknown if the whole request was
   * sent, because the server may have run it. On a stream, the sender tracks its own messages.
   */
  lose(address: string, cause: unknown): void {
    this.finish(this.#lost(address, cause));
  }

  /** Whether the call still needs a connection that would be lost for its silence. */
  outlasts(address: string, silence: ThemisError): boolean {
    return (
      this.#state.kind === 'open' &&
      this.listener.fellSilent?.(this.#lost(address, silence)) === true
    );
  }

  #lost(address: string, cause: unknown): ThemisError {
    const code = this.#isHalfClosed ? 'THEMIS_OUTCOME_UNKNOWN' : 'THEMIS_UNAVAILABLE';
    const message = `The connection to ${address} was lost: ${reasonOf(cause)}.`;
    return new ThemisError(code, message, cause);
  }

  #pause(isPaused: boolean): void {
    if (isPaused === this.#isPaused) return;
    this.#isPaused = isPaused;
    if (this.#state.kind === 'open') this.#state.connection.pause(isPaused);
  }
}

export function reasonOf(cause: unknown): string {
  return cause === null ? 'the server closed it' : messageOf(cause).replace(/\.$/, '');
}

/** The error for an undecodable response. The server may have executed the call. */
export function unreadable(error: unknown): ThemisError {
  const message = `The server's answer cannot be read: ${messageOf(error)}`;
  return new ThemisError('THEMIS_OUTCOME_UNKNOWN', message, error);
}

export function silentFor(ms: number): ThemisError {
  return new ThemisError('THEMIS_UNAVAILABLE', `it did not answer within ${ms} ms`, undefined, {
    wasSilent: true,
  });
}
