/**
 * The calling end: any number of calls at a time. They are answered in any order; the other end
 * begins them in the order in which they were made.
 *
 * When the other end falls silent, calls fail so that they can go elsewhere. But only this
 * connection can read its cursors and snapshots, its *pins*. So one with pins is *retired* instead
 * of closed: it has ended for all other calls, and closes with its last pin.
 */

import { assert, isBytes, ThemisError } from '../../runtime/base/index.ts';
import type { BodyReader, BodyWriter } from '../../runtime/codec/index.ts';
import { limits } from '../../runtime/config/index.ts';
import {
  type Clock,
  EventLoopRef,
  type FramePort,
  RunDeadline,
  type Runtime,
  type Timers,
} from '../../runtime/io/index.ts';
import type { ArgumentCodecs, SentArguments, TableCall } from './call-table.ts';
import { Connection, type ConnectionDeps } from './connection.ts';
import { kinds, readError } from './message.ts';
import { isLong } from './outbox.ts';

/** Reads an answer; `null` for a call that succeeded without a result. */
type Decode<T> = (body: BodyReader | null) => T;

export interface CallerDeps extends ConnectionDeps, Pick<Runtime, 'keepAlive'> {
  /** Absent on a connection within one machine, whose round trips are not timed. */
  readonly clock?: Clock | undefined;
  /** Translates the error that ends the connection. */
  readonly endedAs?: (error: ThemisError) => ThemisError;
}

/**
 * A class, because V8 pretenures object literals once many have survived a stall. Answered calls
 * would then lie in the old generation, and keep their young closures alive through each scavenge.
 */
class OpenCall {
  readonly number: number;
  resolve: (value: never) => void;
  reject: (error: ThemisError) => void;
  readonly decode: Decode<unknown>;
  /** The call may have taken effect even if its answer is lost. */
  readonly isWrite: boolean;
  readonly usesPin: boolean;

  constructor(call: OpenCall) {
    this.number = call.number;
    this.resolve = call.resolve;
    this.reject = call.reject;
    this.decode = call.decode;
    this.isWrite = call.isWrite;
    this.usesPin = call.usesPin;
  }
}

const nothing: Decode<void> = () => undefined;

/**
 * Invariants: no two open calls have one number. Each open call settles once, by its answer or with
 * the connection, after whose end no call is open. A retired connection has a pin.
 */
export class Caller {
  readonly #connection: Connection;
  /** Keeps the process alive until all calls are answered. */
  readonly #ref: EventLoopRef;
  readonly #timers: Timers;
  readonly #open = new OpenCalls<OpenCall>();
  readonly nowMs: () => number;
  #next = 0;
  #resources = 0;
  #pins = 0;
  #isGreeted = false;
  #ended: ThemisError | null = null;
  #isRetired = false;
  /** Called once, when the connection ends or is retired, with the reason. */
  onEnd: (error: ThemisError) => void = () => undefined;

  constructor(port: FramePort, deps: CallerDeps) {
    const { timers, keepAlive } = deps;
    this.#ref = new EventLoopRef({ timers, keepAlive, isAsked: () => this.openCalls > 0 });
    this.#timers = timers;
    this.nowMs = () => deps.clock?.monotonicMs() ?? 0;
    const listener = {
      greeted: () => {
        this.#isGreeted = true;
      },
      received: (kind: number, number: number, body: BodyReader) =>
        this.#received(kind, number, body),
      fellSilent: (error: ThemisError) => {
        if (this.#pins > 0) this.#end(error, true);
        return this.#isRetired;
      },
      ended: (error: ThemisError) => this.#end(deps.endedAs?.(error) ?? error),
    };
    this.#connection = new Connection(port, listener, deps);
  }

  /** Cursors and snapshots that would be lost with the connection. */
  get pins(): number {
    return this.#pins;
  }

  /** Marks the connection as in use until the returned function is called. */
  pin(): () => void {
    this.#pins++;
    let isPinned = true;
    return () => {
      if (!isPinned) return;
      assert(this.#pins > 0, 'a pin is counted until it is released');
      this.#pins--;
      isPinned = false;
      if (this.#isRetired && this.#pins === 0) this.close();
    };
  }

  /** The number of unanswered calls. */
  get openCalls(): number {
    return this.#open.size;
  }

  /** A new number for a resource at the other end. */
  newResource(): number {
    return ++this.#resources;
  }

  /** Whether the hello of the other end has arrived. */
  get isGreeted(): boolean {
    return this.#isGreeted;
  }

  /** Whether calls with `usesPin` can be made. */
  get servesPins(): boolean {
    return this.#ended === null || this.#isRetired;
  }

  /** Why the connection ended or was retired; null while it is open. */
  get ended(): ThemisError | null {
    return this.#ended;
  }

  /** Makes the call of a table row. Throws synchronously, as `begin` does. */
  call<Takes extends ArgumentCodecs, Read>(
    method: TableCall<Takes, Read>,
    ...asked: SentArguments<Takes>
  ): Promise<Read> {
    const { number, takes, gives, isWrite, makesRoom } = method;
    const usesPin = typeof method.usesPin === 'boolean' ? method.usesPin : method.usesPin(asked);
    const isAdmitted = makesRoom || (usesPin && this.#isRetired);
    const body = isAdmitted ? this.#begin(number, usesPin) : this.begin(number);
    const last: unknown = method.isBulk ? asked.at(-1) : undefined;
    const tail = isBytes(last) && isLong(last) ? last : undefined;
    const count = tail === undefined ? takes.length : takes.length - 1;
    for (let at = 0; at < count; at++) takes[at]?.write(body, asked[at] as never);
    const decode = (answer: BodyReader | null) => gives.decode(answer, asked);
    const writes = typeof isWrite === 'boolean' ? isWrite : isWrite(asked);
    return this.#send(decode, writes, usesPin, tail);
  }

  /**
   * Begins a call: its arguments are written next, and then `read` or `write` is called. Throws the
   * error that ended the connection, and THEMIS_OVERLOADED.
   */
  begin(method: number): BodyWriter {
    if (this.#ended !== null) throw this.#ended;
    const { out } = this.#connection;
    if (
      this.#open.size >= limits.openCallsMax ||
      out.waitingBytes > limits.writersWaitingBytesMax
    ) {
      const message = `${this.#open.size} calls wait for their answers; await some of them first.`;
      throw new ThemisError('THEMIS_OVERLOADED', message);
    }
    return this.#begin(method);
  }

  /** Sends the begun call, which is safe to repeat. */
  read<T>(decode: Decode<T>): Promise<T> {
    return this.#send(decode, false);
  }

  /** Sends the begun call, which fails with THEMIS_OUTCOME_UNKNOWN if its answer is lost. */
  write(): Promise<void> {
    return this.#send(nothing, true);
  }

  /**
   * Resolves when all writes so far are answered, or when none of them was answered for
   * limits.closeStalledMs.
   */
  async written(): Promise<void> {
    const writes = this.#open.all(this.#next).filter(({ isWrite }) => isWrite);
    if (writes.length === 0) return;
    let answers = 0;
    let answersBefore = -1;
    await new Promise<void>((resolve) => {
      const wait = (): RunDeadline =>
        new RunDeadline(this.#timers, limits.closeStalledMs, () => {
          if (answers === answersBefore) end();
          else deadline = wait();
          answersBefore = answers;
        });
      let deadline = wait();
      const end = (): void => {
        deadline.cancel();
        resolve();
      };
      const answered = (): void => {
        if (++answers === writes.length) end();
      };
      for (const call of writes) {
        const { resolve: accept, reject } = call;
        call.resolve = (value) => {
          accept(value);
          answered();
        };
        call.reject = (error) => {
          reject(error);
          answered();
        };
      }
    });
  }

  close(): void {
    this.#connection.close(new ThemisError('THEMIS_CLOSED', 'The store was closed.'));
  }

  #begin(method: number, usesPin = false): BodyWriter {
    if (this.#ended !== null && !(usesPin && this.#isRetired)) throw this.#ended;
    this.#ref.keep();
    do this.#next = (this.#next + 1) >>> 0;
    while (this.#open.get(this.#next) !== undefined);
    const body = this.#connection.out.begin(kinds.call, this.#next);
    body.u8(method);
    return body;
  }

  #send<T>(decode: Decode<T>, isWrite: boolean, usesPin = false, tail?: Uint8Array): Promise<T> {
    this.#connection.out.end(tail);
    const number = this.#next;
    return new Promise<T>((resolve, reject) => {
      this.#open.add(new OpenCall({ number, resolve, reject, decode, isWrite, usesPin }));
    });
  }

  #received(kind: number, number: number, body: BodyReader): void {
    if (kind === kinds.done) {
      const count = body.u32();
      for (let i = 0; i < count; i++) this.#settle((number + i) >>> 0, kinds.answer, null);
    } else this.#settle(number, kind, body);
  }

  #settle(number: number, kind: number, body: BodyReader | null): void {
    const call = this.#open.take(number);
    if (call === undefined) throw unexpected(`call ${number} was answered, and never made`);
    try {
      if (kind === kinds.answer) call.resolve(call.decode(body) as never);
      else if (kind === kinds.failure && body !== null) call.reject(readError(body));
      else throw unexpected(`a message of kind ${kind} came to a caller`);
    } catch (error) {
      // The error ends the connection, which must fail this call with the others.
      this.#open.add(call);
      throw error;
    }
  }

  /** The rejected calls of a retired connection keep their numbers: their answers may still come. */
  #end(error: ThemisError, isRetired = false): void {
    if (this.#ended !== null && (isRetired || !this.#isRetired)) return;
    const wasOpen = this.#ended === null;
    this.#ended ??= error;
    this.#isRetired = isRetired;
    const open = this.#open.all(this.#next);
    if (!isRetired) for (const { number } of open) this.#open.take(number);
    assert(isRetired || this.#open.size === 0, 'no call stays open after the end');
    const wasSent = error.hints.wasSent !== false;
    for (const { reject, isWrite, usesPin } of open) {
      if (!(usesPin && isRetired)) reject(isWrite && wasSent ? unknownOutcome(error) : error);
    }
    if (wasOpen) this.onEnd(error);
  }
}

function unknownOutcome(cause: ThemisError): ThemisError {
  const message = `${cause.message} What was written last may or may not be there.`;
  return new ThemisError('THEMIS_OUTCOME_UNKNOWN', message, cause);
}

function unexpected(what: string): ThemisError {
  return new ThemisError('THEMIS_MESSAGE_INVALID', `The other end broke the protocol: ${what}.`);
}

const slotsMin = 64;

/**
 * The calls that wait for their answers, by number. A Map would replace its table every few calls,
 * and each replaced table points to the next: once V8 has promoted one table, each scavenge must
 * copy all later calls, which stops the event loop for milliseconds.
 *
 * Invariant: each call is in its slot or in `#overtaken`, never both; `#size` counts them.
 */
export class OpenCalls<Call extends { readonly number: number }> {
  /** Indexed by call number modulo the length, which is a power of two. */
  #slots: (Call | undefined)[] = new Array(slotsMin).fill(undefined);
  /** Long-running calls, such as a watch's, whose slot a later call has taken. */
  readonly #overtaken = new Map<number, Call>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(number: number): Call | undefined {
    const call = this.#slots[number & (this.#slots.length - 1)];
    return call?.number === number ? call : this.#overtaken.get(number);
  }

  /** The caller ensures that no open call has the same number. */
  add(call: Call): void {
    if (++this.#size > this.#slots.length) this.#resize(4 * this.#slots.length);
    this.#place(call);
  }

  take(number: number): Call | undefined {
    const call = this.get(number);
    if (call === undefined) return undefined;
    const at = number & (this.#slots.length - 1);
    if (this.#slots[at] === call) this.#slots[at] = undefined;
    else this.#overtaken.delete(number);
    this.#size--;
    return call;
  }

  /** Oldest first; numbers count modulo 2^32 up to `newest`. */
  all(newest: number): Call[] {
    const ageOf = ({ number }: Call): number => (newest - number) >>> 0;
    const placed = this.#slots.filter((call) => call !== undefined);
    return [...this.#overtaken.values(), ...placed].sort((a, b) => ageOf(b) - ageOf(a));
  }

  #place(call: Call): void {
    const at = call.number & (this.#slots.length - 1);
    const before = this.#slots[at];
    if (before !== undefined) this.#overtaken.set(before.number, before);
    this.#slots[at] = call;
  }

  #resize(length: number): void {
    const before = this.#slots;
    this.#slots = new Array(length).fill(undefined);
    for (const call of before) if (call !== undefined) this.#place(call);
  }
}
