/** Finds the method of each call, runs the interceptors, and ends calls at their deadline. */
import { ThemisError } from '../../base/index.js';
import { limits } from '../../config/index.js';
import type { Clock, TimerHandle, Timers } from '../../io/index.js';
import { statusOf } from '../error-status.js';
import { overloaded } from '../http2/partial-messages.js';
import type { CallStatus, ServerStream } from '../server-stream.js';
import { timeoutMsOf } from './grpc-timeout.js';
import { ListRun } from './list-run.js';
import type { Method } from './method.js';
import { ServerCall, type ServerCallDeps } from './server-call.js';
import { StreamPort } from './stream-port.js';
import { UnaryRun } from './unary-run.js';

export interface Interceptor {
  /** Throws to refuse a call before anything was done for it. */
  begin?(call: ServerCall): void;
  /** Called for every call when it has ended, including refused ones. */
  end?(call: ServerCall, status: CallStatus, error: unknown): void;
}

export interface CallRunnerOptions {
  readonly methods: readonly Method[];
  readonly interceptors: readonly Interceptor[];
  readonly clock: Clock;
  readonly timers: Timers;
}

export class CallRunner {
  readonly #methods: ReadonlyMap<string, Method>;
  readonly #interceptors: readonly Interceptor[];
  readonly #clock: Clock;
  readonly #deps: ServerCallDeps;
  /** Calls with a deadline. One timer scans them all: a timer for each would cost more. */
  readonly #timed = new Set<ServerCall>();
  readonly #timer: TimerHandle;
  #open = 0;

  constructor({ methods, interceptors, clock, timers }: CallRunnerOptions) {
    this.#methods = new Map(methods.map((method) => [method.path, method]));
    this.#interceptors = interceptors;
    this.#clock = clock;
    this.#timer = timers.every(limits.rpcDeadlineCheckMs, () => this.#expire());
    this.#deps = {
      clock,
      ended: (call, status, error) => {
        this.#timed.delete(call);
        this.#open--;
        for (const interceptor of this.#interceptors) interceptor.end?.(call, status, error);
      },
    };
  }

  close(): void {
    this.#timer.cancel();
  }

  run(stream: ServerStream): void {
    const method = this.#methods.get(stream.path);
    let timeoutMs: number;
    try {
      if (method === undefined) throw unknownCall(stream.path);
      timeoutMs = timeoutMsOf(stream.header('grpc-timeout'));
    } catch (error) {
      stream.finish(statusOf(error));
      return;
    }
    // Streams may last for ever.
    if (method.kind === 'unary') timeoutMs = Math.min(timeoutMs, limits.rpcTimeoutMs);
    const call = new ServerCall(stream, timeoutMs, this.#deps);
    this.#open++;
    try {
      call.peer.authorize(stream.path);
      if (this.#open > limits.rpcCallsMax) throw overloaded('This node has too many open calls');
      if (timeoutMs === 0) throw late('before the call began');
      for (const interceptor of this.#interceptors) interceptor.begin?.(call);
      if (timeoutMs !== Number.POSITIVE_INFINITY) this.#timed.add(call);
      start(method, stream, call);
    } catch (error) {
      call.fail(error);
    }
  }

  #expire(): void {
    const now = this.#clock.monotonicMs();
    for (const call of this.#timed) {
      if (call.deadlineMs <= now) call.fail(late('before the call was done'));
    }
  }
}

function start(method: Method, stream: ServerStream, call: ServerCall): void {
  switch (method.kind) {
    case 'unary':
      stream.listener = new UnaryRun(method, stream, call);
      break;
    case 'list':
      stream.listener = new ListRun(method, stream, call);
      break;
    case 'port': {
      stream.messageBytesMax = method.messageBytesMax;
      stream.accept();
      const port = new StreamPort(stream, call);
      stream.listener = port;
      method.run(port, call);
    }
  }
}

function unknownCall(path: string): ThemisError {
  return new ThemisError('THEMIS_CALL_UNKNOWN', `This node has no method ${path}.`);
}

function late(when: string): ThemisError {
  return new ThemisError('THEMIS_DEADLINE_EXCEEDED', `The deadline passed ${when}.`);
}
