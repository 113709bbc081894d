/** A connection to a node, relayed by another node. */
import {
  assert,
  Deferred,
  harmless,
  isThemisError,
  messageOf,
  ThemisError,
} from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { type FramePort, noListener } from '../../../runtime/io/index.ts';
import type { Caller } from '../../frames/index.ts';
import { closeResource } from '../calls/binding.ts';
import { methods } from '../calls/table.ts';

/** Invariants: frames keep their order in both directions. `listener.ended` is called once. */
export class RelayedPort implements FramePort {
  readonly #caller: Caller;
  readonly #node: number;
  readonly #number: number;
  /** Bytes sent that the relay has not acknowledged. */
  #bytes = 0;
  #isFull = false;
  #isOpen = false;
  #isEnded = false;
  #resumed: Deferred | null = null;
  listener = noListener;

  /** `caller`: the connection to the relaying node. Throws when that has ended. */
  constructor(caller: Caller, node: number) {
    this.#caller = caller;
    this.#node = node;
    this.#number = caller.newResource();
    const opened = caller.call(methods.openRelay, this.#number, node);
    this.#receive(opened).catch((error: unknown) => this.#end(error));
  }

  send(frame: Uint8Array): boolean {
    if (this.#isEnded) return false;
    this.#bytes += frame.length;
    try {
      this.#caller.call(methods.sendRelayed, this.#number, frame).then(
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

  /** Frames are requested ahead, and arrive in order. */
  async #receive(opened: Promise<void>): Promise<void> {
    await opened;
    this.#isOpen = true;
    const asked: Promise<Buffer>[] = [];
    while (!this.#isEnded) {
      while (asked.length < limits.streamWindowChunks) asked.push(this.#ask());
      const frame = await asked.shift();
      await this.#resumed?.promise;
      if (frame !== undefined && !this.#isEnded) this.listener.received(Buffer.from(frame));
    }
  }

  #ask(): Promise<Buffer> {
    const frame = this.#caller.call(methods.nextRelayed, this.#number);
    frame.catch(harmless('`#receive` awaits it later'));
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

  /** THEMIS_UNAVAILABLE, because another route may work. A refused certificate keeps its code. */
  #failureOf(error: unknown): ThemisError {
    if (!this.#isOpen && isThemisError(error, 'THEMIS_UNAUTHENTICATED')) return error;
    const message = `Node ${this.#node} is not reached through another one: ${messageOf(error)}`;
    return new ThemisError('THEMIS_UNAVAILABLE', message, error);
  }
}
