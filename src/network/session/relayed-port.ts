/** A connection to a node, relayed by another node. */
import {
  assert,
  bufferOf,
  Deferred,
  isThemisError,
  messageOf,
  ThemisError,
} from '../../runtime/base/index.js';
import type { BodyReader } from '../../runtime/codec/index.js';
import { limits } from '../../runtime/config/index.js';
import { type FramePort, noListener, queueMicrotask } from '../../runtime/io/index.js';
import { type Caller, RefusedCalls } from '../frames/index.js';
import { closeResource, methods } from './calls.js';

const nothing = (): void => undefined;

export class RelayedPort implements FramePort {
  readonly #caller: Caller;
  readonly #node: number;
  readonly #number: number;
  /** Bytes that the other end has not taken. */
  #bytes = 0;
  #isFull = false;
  #isOpen = false;
  #isEnded = false;
  readonly #newerCalls = new RefusedCalls(refusalByFirstRelay);
  #resumed: Deferred | null = null;
  listener = noListener;

  /** `caller`: the connection to the relaying node. Throws when that has ended. */
  constructor(caller: Caller, node: number) {
    this.#caller = caller;
    this.#node = node;
    this.#number = caller.newResource();
    const body = caller.begin(methods.openRelay);
    body.varint(this.#number);
    body.varint(node);
    const opened = caller.read(nothing);
    this.#receive(opened).catch((error: unknown) => this.#end(error));
  }

  send(whole: Uint8Array): boolean {
    if (this.#isEnded) return false;
    const frame = (this.#caller.peer?.level ?? 0) > 0 ? whole : this.#withoutNewerCalls(whole);
    if (frame.length === 0) return !this.#isFull;
    this.#bytes += frame.length;
    try {
      const body = this.#caller.begin(methods.sendRelayed);
      body.varint(this.#number);
      body.rest(frame);
      this.#caller.read(nothing).then(
        () => this.#taken(frame.length),
        (error: unknown) => this.#end(error),
      );
    } catch (error) {
      // Deferred, because the sender does not expect the port to end inside `send`.
      Promise.resolve().then(() => this.#end(error));
    }
    this.#isFull ||= this.#bytes >= limits.frameBytesMax;
    return !this.#isFull;
  }

  pause(): void {
    this.#resumed ??= new Deferred();
  }

  resume(): void {
    this.#resumed?.resolve();
    this.#resumed = null;
  }

  end(): void {
    this.#end(null);
  }

  /** A relay of version 0.1 sends no greeting, and ends the connection at a call it lacks. */
  #withoutNewerCalls(frame: Uint8Array): Uint8Array {
    const { passed, failures } = this.#newerCalls.split(bufferOf(frame));
    if (failures.length === 0) return passed;
    // Deferred, because the sender does not expect an answer inside `send`.
    queueMicrotask(() => !this.#isEnded && this.listener.received(failures));
    return passed;
  }

  /** Frames are requested ahead, and arrive in order. */
  async #receive(opened: Promise<void>): Promise<void> {
    await opened;
    this.#isOpen = true;
    const asked: Promise<Buffer>[] = [];
    while (!this.#isEnded) {
      while (asked.length < limits.streamWindowChunks) asked.push(this.#ask());
      const frame = await asked.shift();
      await this.#resumed?.promise;
      if (frame !== undefined && !this.#isEnded) this.listener.received(frame);
    }
  }

  #ask(): Promise<Buffer> {
    this.#caller.begin(methods.nextRelayed).varint(this.#number);
    const frame = this.#caller.read((answer) => Buffer.from(answer?.rest() ?? []));
    frame.catch(nothing); // `#receive` awaits it later.
    return frame;
  }

  #taken(bytes: number): void {
    assert(bytes <= this.#bytes, 'a frame that is taken was counted');
    this.#bytes -= bytes;
    if (!this.#isFull || this.#bytes >= limits.frameBytesMax) return;
    this.#isFull = false;
    this.listener.drained();
  }

  #end(error: unknown): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.resume();
    closeResource(this.#caller, this.#number);
    this.listener.ended(error === null ? null : this.#failureOf(error));
  }

  /**
   * Another route may work, unless the relay refuses this end's certificate, or is of version 0.1
   * and ends at a call that it denies.
   */
  #failureOf(error: unknown): ThemisError {
    const refusal = this.#isOpen ? 'THEMIS_PERMISSION_DENIED' : 'THEMIS_UNAUTHENTICATED';
    if (isThemisError(error, refusal)) return error;
    const message = `Node ${this.#node} is not reached through another one: ${messageOf(error)}`;
    return new ThemisError('THEMIS_UNAVAILABLE', message, error);
  }
}

function refusalByFirstRelay(body: BodyReader): ThemisError | null {
  const method = body.u8();
  if (method <= methods.clearSlots) return null;
  return new ThemisError('THEMIS_CALL_UNKNOWN', `The relaying node has no call ${method}.`);
}
