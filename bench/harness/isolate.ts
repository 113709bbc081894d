/**
 * Runs one measurement in a process of its own, so that contestants do not share a V8 heap, the
 * threads of libuv or a resident set: the garbage of one would be collected in the window of the
 * next. The child is a module that calls `serveIsolated` with the same function that the parent
 * could have called itself.
 */
import { type ChildProcess, fork } from 'node:child_process';
import { inspect } from 'node:util';
import { ThemisError } from '../../src/runtime/base/index.ts';

type Outcome =
  | { readonly kind: 'done'; readonly result: unknown }
  | { readonly kind: 'failed'; readonly message: string };

type FromChild = Outcome | { readonly kind: 'progress'; readonly line: string };

interface ToChild {
  readonly request: unknown;
  /** The child exits after its answer. */
  readonly isLast: boolean;
}

export interface IsolatedOptions {
  /** The module that calls `serveIsolated`. */
  readonly entry: URL;
  readonly progress?: (line: string) => void;
  /** Added to the environment of this process. */
  readonly environment?: Readonly<Record<string, string>>;
  /** For messages. */
  readonly name: string;
}

const children = new Set<ChildProcess>();

/** Ends the measurements that are under way: each is rejected. */
export function endIsolated(): void {
  for (const child of children) child.kill('SIGKILL');
}

/**
 * A child that answers requests, one at a time. Requests are plain data. Results are not validated:
 * both sides are one version of one file.
 */
export class IsolatedProcess<Request = unknown> {
  readonly #child: ChildProcess;
  readonly #name: string;
  readonly #ended: Promise<Outcome>;
  #answer: (outcome: Outcome) => void = () => undefined;

  constructor({ entry, progress, environment, name }: IsolatedOptions) {
    const env = { ...process.env, ...environment };
    const child = fork(entry, { env, serialization: 'advanced', stdio: 'inherit' });
    children.add(child);
    child.on('message', (message) => {
      const update = message as FromChild;
      if (update.kind === 'progress') progress?.(update.line);
      else this.#answer(update);
    });
    this.#ended = new Promise((resolve) => {
      child.on('error', (error) => resolve({ kind: 'failed', message: describe(error) }));
      child.on('close', (code, signal) => {
        children.delete(child);
        resolve({ kind: 'failed', message: `it ended with ${signal ?? code}` });
      });
    });
    this.#child = child;
    this.#name = name;
  }

  /** With `isLast`, and after a failure, it settles when the child has exited. */
  async ask<T>(request: Request, isLast = false): Promise<T> {
    const answer = new Promise<Outcome>((resolve) => {
      this.#answer = resolve;
    });
    this.#child.send({ request, isLast } satisfies ToChild);
    const outcome = await Promise.race([answer, this.#ended]);
    if (isLast || outcome.kind === 'failed') await this.#ended;
    if (outcome.kind === 'done') return outcome.result as T;
    throw new ThemisError(
      'THEMIS_TASK_FAILED',
      `Benchmark ${this.#name} failed: ${outcome.message}`,
    );
  }

  /** Sends SIGKILL, unless the child has exited already. */
  async kill(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#ended;
  }
}

/** The result of a child that serves one request. */
export function runIsolated<T = unknown>(
  run: IsolatedOptions & { readonly request: unknown },
): Promise<T> {
  return new IsolatedProcess(run).ask(run.request, true);
}

/** The child's half: answers each request, and exits after the last or after a failure. */
export function serveIsolated(
  work: (request: unknown, progress: (line: string) => void) => Promise<unknown>,
): void {
  const send = (message: FromChild): Promise<void> =>
    new Promise((resolve) => {
      process.send?.(message, () => resolve());
    });
  process.once('disconnect', () => process.exit(1));
  process.on('message', async (message) => {
    const { request, isLast } = message as ToChild;
    try {
      const result = await work(request, (line) => void send({ kind: 'progress', line }));
      await send({ kind: 'done', result });
      if (!isLast) return;
    } catch (error) {
      await send({ kind: 'failed', message: describe(error) });
    }
    // A store that leaves a handle open must not keep the process and spoil the next run.
    process.exit(0);
  });
}

/** Includes stack and causes, since the child exits afterwards. */
function describe(error: unknown): string {
  return inspect(error);
}
