/**
 * Runs the calls of a server: finds the method, runs the interceptors, connects the handler to the
 * stream, and ends the call at its deadline.
 */

import {
  isBytes,
  isThemisError,
  messageOf,
  ShortLivedSet,
  ThemisError,
  unpooled,
  Waiters,
} from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import {
  type Clock,
  type FramePort,
  noListener,
  type TimerHandle,
  type Timers,
  type Timing,
} from '../../../runtime/io/index.ts';
import { decodeBytesMessage } from '../bytes-message.ts';
import { statusOf } from '../error-status.ts';
import type { CallStatus, ServerStream, ServerStreamListener } from '../server-stream.ts';
import { timeoutMsOf } from './grpc-timeout.ts';
import type { Method, MethodOf } from './method.ts';
import { ServerCall, type ServerCallDeps } from './server-call.ts';

export interface Interceptor {
  /** Throws to refuse a call before anything was done for it. */
  begin?(call: ServerCall): void;
  /** Called for each message of a call, in either direction. */
  message?(call: ServerCall, direction: 'received' | 'sent'): void;
  /** Called for every call when it has ended, including refused ones. */
  end?(call: ServerCall, status: CallStatus, error: unknown): void;
}

export interface CallRunnerOptions extends Timing {
  readonly methods: readonly Method[];
  readonly interceptors: readonly Interceptor[];
}

export class CallRunner {
  readonly #methods: ReadonlyMap<string, Method>;
  readonly #interceptors: readonly Interceptor[];
  readonly #clock: Clock;
  readonly #deps: ServerCallDeps;
  /** Finite calls and calls with a deadline. One shared timer is cheaper than one per call. */
  readonly #ending = new ShortLivedSet<ServerCall>();
  readonly #timers: Timers;
  /** Runs while `#ending` is not empty. */
  #timer: TimerHandle | null = null;
  readonly #finished = new Waiters();
  /** The error for new finite calls during a shutdown; null while they are accepted. */
  #refusal: Error | null = null;

  constructor({ methods, interceptors, clock, timers }: CallRunnerOptions) {
    this.#methods = new Map(methods.map((method) => [method.path, method]));
    this.#interceptors = interceptors;
    this.#clock = clock;
    this.#timers = timers;
    this.#deps = {
      clock,
      message: (call, direction) => {
        for (const interceptor of this.#interceptors) interceptor.message?.(call, direction);
      },
      ended: (call, status, error) => {
        this.#ending.delete(call);
        if (this.#refusal !== null) this.#finished.wake();
        for (const interceptor of this.#interceptors) interceptor.end?.(call, status, error);
      },
    };
  }

  close(): void {
    this.#timer?.cancel();
  }

  /** Refuses new finite calls (unary and list), and resolves when none is open. */
  async refuse(reason: Error): Promise<void> {
    this.#refusal = reason;
    while (this.#finiteCalls().length > 0) await this.#finished.wait();
  }

  /** Ends the calls that `refuse` waits for. */
  abandon(reason: Error): void {
    for (const call of this.#finiteCalls()) call.abandon(reason);
  }

  run(stream: ServerStream): void {
    const path = stream.headers[':path'];
    const method = this.#methods.get(path);
    let timeoutMs: number;
    try {
      if (method === undefined) throw unknownCall(path);
      timeoutMs = timeoutMsOf(stream.headers['grpc-timeout']);
    } catch (error) {
      stream.finish(statusOf(error));
      return;
    }
    // Only unary calls have a maximum timeout; streams may last indefinitely.
    if (method.kind === 'unary') timeoutMs = Math.min(timeoutMs, limits.rpcTimeoutMs);
    const call = new ServerCall(stream, timeoutMs, this.#deps);
    try {
      call.peer.authorize(path);
      call.holding = call.peer.share.take('calls');
      if (timeoutMs === 0) throw late('before the call began');
      if (this.#refusal !== null && endsByItself(method)) throw this.#refusal;
      for (const interceptor of this.#interceptors) interceptor.begin?.(call);
      if (endsByItself(method) || timeoutMs !== Number.POSITIVE_INFINITY) this.#watch(call);
      start(method, stream, call);
    } catch (error) {
      call.fail(error);
    }
  }

  #watch(call: ServerCall): void {
    this.#ending.add(call);
    this.#timer ??= this.#timers.every(limits.rpcDeadlineCheckMs, () => this.#expire());
  }

  #expire(): void {
    const now = this.#clock.monotonicMs();
    for (const call of this.#ending.keys().filter(({ deadlineMs }) => deadlineMs <= now)) {
      call.fail(late('before the call was done'));
    }
    if (this.#ending.size > 0) return;
    this.#timer?.cancel();
    this.#timer = null;
  }

  #finiteCalls(): ServerCall[] {
    return [...this.#ending].filter(({ path }) => endsByItself(this.#methods.get(path)));
  }
}

function endsByItself(method: Method | undefined): boolean {
  return method?.kind === 'unary' || method?.kind === 'list';
}

function start(method: Method, stream: ServerStream, call: ServerCall): void {
  if (method.kind !== 'port') {
    stream.listener = new RequestExecution(method, call);
    return;
  }
  stream.messageBytesMax = method.messageBytesMax;
  stream.carriesFrames = method.carriesFrames === true;
  stream.accept();
  const port = new StreamPort(stream, call);
  stream.listener = port;
  method.run(port, call);
}

function unknownCall(path: string): ThemisError {
  return new ThemisError('THEMIS_CALL_UNKNOWN', `This node has no method ${path}.`);
}

function late(when: string): ThemisError {
  return new ThemisError('THEMIS_DEADLINE_EXCEEDED', `The deadline passed ${when}.`);
}

/** A call with one request and one answer, or a list of answers. */
class RequestExecution implements ServerStreamListener {
  readonly #method: MethodOf<'unary' | 'list' | 'feed'>;
  readonly #call: ServerCall;
  #request: Buffer | null = null;
  #isRunning = false;
  /** Wakes the handler of a list when there is room for the next answer. */
  #room: Waiters | null = null;

  constructor(method: MethodOf<'unary' | 'list' | 'feed'>, call: ServerCall) {
    this.#method = method;
    this.#call = call;
  }

  message(bytes: Buffer): void {
    this.#call.received();
    if (this.#request !== null) this.#call.fail(wrongCount('two'));
    this.#request = this.#method.kind === 'unary' ? bytes : unpooled(bytes);
  }

  halfClosed(): void {
    if (this.#request === null) throw wrongCount('none');
    const response = this.#run(this.#request);
    if (response instanceof Promise) {
      this.#isRunning = true;
      response.then(
        (bytes) => this.#answer(bytes),
        (error) => this.#call.fail(error),
      );
    } else if (isBytes(response)) this.#answer(response);
    else this.#list(response).catch((error) => this.#call.fail(error));
  }

  drained(): void {
    this.#room?.wake();
  }

  /** A running unary handler cannot be stopped, so the call's outcome is reported as unknown. */
  failed(error: unknown): void {
    if (this.#isRunning && !isThemisError(error, 'THEMIS_ABORTED')) {
      const message = `${messageOf(error)} The call had begun, and may have taken effect.`;
      this.#call.fail(new ThemisError('THEMIS_OUTCOME_UNKNOWN', message, error));
    } else this.#call.fail(error);
  }

  /** The request counts until its handler has ended, which may be after the call's deadline. */
  #run(request: Buffer): ReturnType<MethodOf<'unary' | 'list'>['run']> {
    const bytes = request.length + limits.writerWaitingBytes;
    const { share } = this.#call.peer;
    const { release } = share.take('requests', bytes);
    share.called(request.length);
    let response: ReturnType<MethodOf<'unary' | 'list'>['run']> | undefined;
    try {
      const begun = this.#method.run(request, this.#call);
      response = begun;
      return begun instanceof Promise ? share.write(request.length, () => begun) : begun;
    } finally {
      if (response instanceof Promise) response.then(release, release);
      else release();
    }
  }

  #answer(response: Uint8Array): void {
    if (this.#call.hasEnded) return;
    this.#call.send(response);
    this.#call.succeed();
  }

  /** The answers are made only as fast as the client reads them. */
  async #list(responses: AsyncIterable<Uint8Array>): Promise<void> {
    this.#room = new Waiters();
    this.#call.onEnd = () => this.drained();
    for await (const response of responses) {
      if (this.#call.hasEnded) return;
      if (!this.#call.send(response)) await this.#room.wait();
    }
    this.#call.succeed();
  }
}

function wrongCount(count: string): ThemisError {
  return new ThemisError('THEMIS_MESSAGE_INVALID', `The call takes one message; ${count} came.`);
}

/** The messages of a call, as a connection that carries frames. */
class StreamPort implements FramePort, ServerStreamListener {
  readonly #stream: ServerStream;
  readonly #call: ServerCall;
  listener = noListener;

  constructor(stream: ServerStream, call: ServerCall) {
    this.#stream = stream;
    this.#call = call;
    call.onEnd = (error) => this.listener.ended(error instanceof Error ? error : null);
  }

  send(frame: Uint8Array): boolean {
    return this.#call.send(frame);
  }

  pause(): void {
    this.#stream.pause();
  }

  resume(): void {
    this.#stream.resume();
  }

  end(): void {
    this.#call.succeed();
  }

  message(bytes: Buffer): void {
    this.#call.received();
    if (!this.#stream.carriesFrames) this.listener.received(bytes);
    else for (const frame of decodeBytesMessage(bytes)) this.listener.received(frame);
  }

  halfClosed(): void {
    this.#call.succeed();
  }

  drained(): void {
    this.listener.drained();
  }

  /**
   * Turns an authentication failure into a retryable error: the caller may have renewed its
   * certificate since the call began. If it has not, its next call is refused.
   */
  failed(error: unknown): void {
    if (isThemisError(error, 'THEMIS_UNAUTHENTICATED')) {
      this.#call.fail(new ThemisError('THEMIS_UNAVAILABLE', error.message, error));
    } else this.#call.fail(error);
  }
}
