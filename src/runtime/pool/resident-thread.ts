/**
 * A piscina pool of one thread that serves a ring in shared memory until it is stopped. Records
 * need no messages; rare requests travel over a port.
 *
 * The task's `start` returns a value (such as a recovery report) and leaves its loop running.
 * piscina therefore counts the task as done, and an idle engine does not keep the process alive;
 * `ref` does, while work is in flight. An unexpected exit is reported through `onExit`, never as a
 * hang.
 *
 * A thread that serves several rings has a part for each, with its own requests and events.
 */
import { MessageChannel, type MessagePort, type Worker } from 'node:worker_threads';
import { Piscina } from 'piscina';
import { Deferred, messageOf, must, ThemisError } from '../base/index.ts';
import { limits } from '../config/index.ts';
import { whyNoThreads } from '../io/index.ts';
import { contentOf, enveloped } from './envelope.ts';
import { type Outcome, outcomeValue } from './outcome.ts';
import { notStarted, threadFailure } from './thread-failure.ts';

export interface ResidentThreadOptions {
  /** For messages: `log`, `state`. */
  readonly name: string;
  readonly url: URL;
}

interface ThreadAnswer {
  readonly id: number;
  readonly outcome: Outcome<unknown>;
}

interface PartEvent {
  readonly event: unknown;
  readonly part: number;
}

/** A client's interface to a thread: all of it, or a part. */
export interface ThreadPart {
  /** While referenced (calls are counted), the thread keeps the process alive. */
  ref(): void;
  unref(): void;
  /** Receives the thread's unsolicited events. */
  reported: (event: unknown) => void;
  /** Called once if the thread ends before it is closed. */
  onExit: (error: ThemisError) => void;
  request<T>(task: string, argument: unknown): Promise<T>;
  close(): Promise<void>;
}

export class ResidentThread implements ThreadPart {
  reported: (event: unknown) => void = () => undefined;
  onExit: (error: ThemisError) => void = () => undefined;
  readonly #name: string;
  readonly #piscina: Piscina;
  readonly #port: MessagePort;
  readonly #workerPort: MessagePort;
  /** The answers that are awaited, by the number of their request. */
  readonly #requests = new Map<number, Deferred<Outcome<unknown>>>();
  readonly #worker: Worker;
  /** Rejects when the thread exits unexpectedly. */
  readonly #exited = new Deferred<never>();
  /** Part 0 is the thread as a whole. */
  readonly #parts = new Map<number, ThreadPart>([[0, this]]);
  #nextId = 1;
  #nextPart = 1;
  #references = 0;
  #hasStarted = false;
  #closing = false;
  #exitError: ThemisError | null = null;

  constructor(options: ResidentThreadOptions) {
    this.#name = options.name;
    this.#piscina = startPiscina(options);
    const { port1, port2 } = new MessageChannel();
    this.#port = port1;
    this.#workerPort = port2;
    this.#piscina.on('error', (error: unknown) => this.#handleExit(messageOf(error)));
    port1.on('message', (received) => this.#receive(contentOf(received)));
    port1.unref();
    this.#worker = must(this.#piscina.threads[0], 'piscina starts the least number of threads');
    this.#worker.once('exit', (code: number) => this.#handleExit(`exit code ${code}`));
  }

  /** Creates a part. Its requests carry a number that identifies it to the thread. */
  part(): ThreadPart {
    const number = this.#nextPart++;
    const part: ThreadPart = {
      ref: () => this.ref(),
      unref: () => this.unref(),
      reported: () => undefined,
      onExit: () => undefined,
      request: (task, argument) => this.request(task, argument, number),
      close: async () => void this.#parts.delete(number),
    };
    this.#parts.set(number, part);
    return part;
  }

  /** Starts the loop; resolves with the result of the task's `start`. */
  async start<T>(argument: unknown): Promise<T> {
    if (this.#exitError !== null) throw this.#exitError;
    const port = this.#workerPort;
    let outcome: Outcome<T>;
    try {
      // piscina's types take the last overload of `postMessage` for the list.
      const started = this.#piscina.run({ argument, port }, { transferList: [port] as never });
      // piscina never settles a task whose thread exited before it was ready.
      outcome = await Promise.race([started, this.#exited.promise]);
    } catch (error) {
      throw this.#handleExit(messageOf(error));
    }
    this.#hasStarted = true;
    return outcomeValue(outcome, this.#name);
  }

  /** Sends a rare request; the loop answers it between batches. `wake` must follow. */
  async request<T>(task: string, argument: unknown, part = 0): Promise<T> {
    if (this.#exitError !== null) throw this.#exitError;
    const id = this.#nextId++;
    const answer = new Deferred<Outcome<unknown>>();
    this.#requests.set(id, answer);
    this.ref();
    this.#port.postMessage(enveloped({ id, part, task, argument }));
    return outcomeValue(await answer.promise, `${task} of the ${this.#name} thread`) as T;
  }

  /** While referenced (calls are counted), the thread keeps the process alive. */
  ref(): void {
    if (this.#references++ === 0) this.#worker.ref();
  }

  unref(): void {
    if (--this.#references === 0) this.#worker.unref();
  }

  /** Ends the thread. Safe to call more than once, and after the thread has exited. */
  async close(): Promise<void> {
    this.#closing = true;
    await this.#piscina.destroy();
    this.#port.close();
    this.#rejectAll(new ThemisError('THEMIS_CLOSED', `The ${this.#name} thread was closed.`));
  }

  #receive(message: ThreadAnswer | PartEvent): void {
    if ('event' in message) {
      this.#parts.get(message.part)?.reported(message.event);
      return;
    }
    const request = this.#requests.get(message.id);
    if (request === undefined) return;
    this.#requests.delete(message.id);
    this.unref();
    request.resolve(message.outcome);
  }

  #handleExit(why: string): ThemisError {
    if (this.#exitError !== null) return this.#exitError;
    const advice = 'Check the limits of open files and memory, then close and reopen.';
    const message = `The ${this.#name} thread ended unexpectedly (${why}). ${advice}`;
    const exitError = this.#hasStarted ? threadFailure(message, why) : notStarted(this.#name, why);
    if (this.#closing) return exitError;
    this.#exitError = exitError;
    this.#rejectAll(exitError);
    this.#exited.reject(exitError);
    for (const part of this.#parts.values()) part.onExit(exitError);
    return exitError;
  }

  #rejectAll(error: ThemisError): void {
    for (const request of this.#requests.values()) {
      this.unref();
      request.reject(error);
    }
    this.#requests.clear();
  }
}

function startPiscina({ name, url }: ResidentThreadOptions): Piscina {
  // Such a thread would fail only later, and with it a call that is made once the cause has gone.
  if (whyNoThreads() !== null) throw notStarted(name, 'it was not tried');
  try {
    return new Piscina({
      filename: url.href,
      name: 'run',
      minThreads: 1,
      maxThreads: 1,
      maxQueue: 8,
      idleTimeout: Number.POSITIVE_INFINITY,
      atomics: 'disabled',
      resourceLimits: { maxYoungGenerationSizeMb: limits.threadYoungMiB },
    });
  } catch (error) {
    throw notStarted(name, error);
  }
}
