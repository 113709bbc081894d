/** A client that runs as a process, and starts again after it was killed. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { must } from '../../../src/base/index.js';
import { inTime } from '../../crash/node-processes.js';
import { type ClientJob, type ClientTask, linesOf } from './client-job.js';

const program = fileURLToPath(new URL('client-child.js', import.meta.url));

export interface ClientProcessDeps {
  readonly name: string;
  readonly host: number;
  readonly launcher: readonly string[];
  readonly endpoints: readonly string[];
  /** Each life appends its number to this path. */
  readonly file: string;
  readonly nextTask: (self: ClientProcess) => ClientTask;
  /** The process exited though it was neither killed nor asked to end. */
  readonly failed: (text: string) => void;
}

export class ClientProcess {
  readonly #deps: ClientProcessDeps;
  readonly #files: string[] = [];
  #child: ChildProcessWithoutNullStreams | null = null;
  #closed: Promise<unknown> = Promise.resolve();

  constructor(deps: ClientProcessDeps) {
    this.#deps = deps;
  }

  get name(): string {
    return this.#deps.name;
  }

  get host(): number {
    return this.#deps.host;
  }

  /** The lines of all its lives so far. */
  lines<T>(): T[] {
    return this.#files.flatMap((file) => linesOf<T>(file));
  }

  /** Resolves when it has connected, or exited. */
  async start(): Promise<void> {
    const { name, launcher, endpoints, nextTask, failed } = this.#deps;
    const file = `${this.#deps.file}-${this.#files.length}.jsonl`;
    const job: ClientJob = { endpoints, file, task: nextTask(this) };
    this.#files.push(file);
    const [command, ...words] = [...launcher, process.execPath, program, JSON.stringify(job)];
    const child = spawn(must(command, 'a command'), words);
    this.#child = child;
    let errors = '';
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      errors += text;
    });
    child.stdin.on('error', () => undefined); // It has exited, which is reported below.
    this.#closed = once(child, 'close').then(([code, signal]) => {
      const isExpected = signal === 'SIGKILL' || (code === 0 && child.stdin.writableEnded);
      if (!isExpected) failed(`${name} exited with ${signal ?? code}: ${errors}`);
    });
    const started = Promise.race([once(child.stdout, 'data'), this.#closed]);
    await inTime(started, () => `${name} connects`);
  }

  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#child?.kill(signal);
  }

  async kill(): Promise<void> {
    this.#child?.kill('SIGKILL');
    await this.#closed;
  }

  /** Lets its calls end, and the process exit. */
  async end(): Promise<void> {
    this.#child?.stdin.end();
    await inTime(this.#closed, () => `the calls of ${this.name} end`);
  }
}
