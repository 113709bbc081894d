/**
 * The answering end. It begins calls in their order, and stops reading while too many answers are
 * unsent: a slow caller delays only itself, and takes bounded memory.
 */
import { malformed, type ThemisError } from '../../runtime/base/index.ts';
import { type BodyReader, bodyReader } from '../../runtime/codec/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { FramePort } from '../../runtime/io/index.ts';
import { Connection, type ConnectionDeps, type ConnectionListener } from './connection.ts';
import { kinds, writeError } from './message.ts';
import { type FrameOutbox, isLong } from './outbox.ts';

/** Body of the answer; undefined for none. */
export type PendingAnswer = Promise<Uint8Array | undefined> | Promise<void>;

/** Begins a call. `body` is valid until it returns; a thrown error becomes the answer. */
export type Serve = (method: number, body: BodyReader) => PendingAnswer;

type CallEnd = () => void;

interface HeldCall {
  readonly number: number;
  readonly body: BodyReader;
  readonly end: CallEnd | null;
}

/** A failed call, as the answering node reports it to operators. */
export interface CallFailure {
  readonly method: string;
  /** The caller's name and address. */
  readonly peer: string;
  readonly code: string;
  readonly message: string;
  readonly tookMs: number;
  /** Finds the call in a distributed trace. */
  readonly traceparent: string | undefined;
  /** Earlier failures that the rate limit left unreported. */
  readonly skipped: number;
}

export interface AnswererDeps extends ConnectionDeps {
  readonly serve: Serve;
  /**
   * Announces a call that may stall the event loop, and returns a function to call at its end; null
   * for other calls. It then begins `announcementTurns` later, and so do the calls behind it.
   */
  readonly announce?: (body: BodyReader) => CallEnd | null;
  /** See ConnectionListener. A thrown error ends the connection. */
  readonly greeted?: (greeting: BodyReader | null) => void;
  /** See ConnectionListener. */
  readonly isContended?: () => boolean;
  /** Called when the caller is gone, to close its open resources. */
  readonly ended: () => void;
}

/** A heartbeat leaves its corked socket in the next turn, after the tasks that are deferred now. */
const announcementTurns = 2;

/** Invariants: each call gets one answer or failure, and none after the end. `ended` runs once. */
export class Answerer {
  readonly #connection: Connection;
  readonly #deps: AnswererDeps;
  /** An announced call and those behind it; null while none waits. */
  #held: HeldCall[] | null = null;
  #open = 0;
  #isEnded = false;

  constructor(port: FramePort, deps: AnswererDeps) {
    this.#deps = deps;
    const listener: ConnectionListener = {
      greeted: (greeting) => deps.greeted?.(greeting),
      isContended: () => deps.isContended?.() === true,
      isBusy: () => this.#connection.out.waitingBytes > limits.answersWaitingBytesMax,
      received: (kind, number, body) => this.#received(kind, number, body),
      ended: () => {
        if (this.#isEnded) return;
        this.#isEnded = true;
        deps.ended();
        this.#connection.out.dropLong();
      },
    };
    this.#connection = new Connection(port, listener, deps);
  }

  get out(): FrameOutbox {
    return this.#connection.out;
  }

  /** Calls without an answer. */
  get openCalls(): number {
    return this.#isEnded ? 0 : this.#open + (this.#held?.length ?? 0);
  }

  /**
   * For a handler that is about to return these bytes: resolves when the port has taken them, or
   * the connection has ended. Null for a short answer, which only `answersWaitingBytesMax` bounds.
   */
  whenSent(answer: Uint8Array): Promise<void> | null {
    if (!isLong(answer)) return null;
    // The answer is queued by the next turn.
    const queued = new Promise<void>((resolve) => this.#deps.timers.defer(resolve));
    return queued.then(() => this.#connection.out.whenLongSent());
  }

  /** Ends the connection after the queued answers. */
  close(error: ThemisError): void {
    this.#connection.fail(error);
  }

  #received(kind: number, number: number, body: BodyReader): void {
    if (kind !== kinds.call) {
      throw malformed(`A message of kind ${kind} came, and only calls are answered.`);
    }
    const end = this.#deps.announce?.(body) ?? null;
    if (end !== null && this.#held === null) {
      this.#held = [];
      this.#beginHeld(announcementTurns);
    }
    const { bytes, at, left } = body;
    if (this.#held === null) this.#begin(number, body);
    else this.#held.push({ number, end, body: bodyReader().reset(bytes, at, at + left) });
  }

  #beginHeld(turns: number): void {
    if (turns > 0) {
      this.#deps.timers.defer(() => this.#beginHeld(turns - 1));
      return;
    }
    const held = this.#held ?? [];
    this.#held = null;
    for (const { number, body, end } of held) {
      const answer = this.#isEnded ? null : this.#begin(number, body);
      if (end !== null) void Promise.allSettled([answer]).then(end);
    }
  }

  /** Null if the call has failed at once. */
  #begin(number: number, body: BodyReader): PendingAnswer | null {
    const { out } = this.#connection;
    let answer: PendingAnswer;
    try {
      answer = this.#deps.serve(body.u8(), body);
    } catch (error) {
      this.#fail(number, error);
      return null;
    }
    this.#open++;
    answer.then(
      (result) => {
        this.#open--;
        if (this.#isEnded) return;
        if (result === undefined) out.done(number);
        else out.answer(number, result);
      },
      (error: unknown) => {
        this.#open--;
        this.#fail(number, error);
      },
    );
    return answer;
  }

  #fail(number: number, error: unknown): void {
    if (this.#isEnded) return;
    const { out } = this.#connection;
    writeError(out.begin(kinds.failure, number), error);
    out.end();
  }
}
