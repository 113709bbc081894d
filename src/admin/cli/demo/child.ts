/** Runs this command line in a child process, and observes its output and exit. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { ThemisError } from '../../../base/index.js';
import type { CommandContext } from '../common/command.js';
import { throwIfAborted } from '../common/with-store.js';

const errorCharactersMax = 2000;

export class Child {
  readonly #context: CommandContext;
  readonly #process: ChildProcess;
  readonly #closed: Promise<unknown>;
  #errors = '';

  constructor(context: CommandContext, words: readonly string[], onLine: (line: string) => void) {
    const { environment, signal } = context;
    const [program, ...first] = environment.self;
    const child = spawn(program, [...first, ...words], { stdio: ['ignore', 'pipe', 'pipe'] });
    this.#context = context;
    this.#process = child;
    this.#closed = once(child, 'close');
    child.stderr.on('data', (chunk: Buffer) => {
      this.#errors = `${this.#errors}${chunk}`.slice(-errorCharactersMax);
    });
    createInterface({ input: child.stdout }).on('line', onLine);
    const kill = (): void => this.kill();
    signal.addEventListener('abort', kill, { once: true });
    child.once('close', () => signal.removeEventListener('abort', kill));
    if (signal.aborted) kill();
  }

  get pid(): number | null {
    return this.#process.pid ?? null;
  }

  /** As kill -9 does. */
  kill(): void {
    this.#process.kill('SIGKILL');
  }

  /** Resolves when the process has ended by `kill`. Throws THEMIS_TASK_FAILED for another end. */
  async killed(): Promise<void> {
    await this.#closed;
    throwIfAborted(this.#context.signal);
    if (this.#process.signalCode !== 'SIGKILL') throw this.#failure();
  }

  /** Asks the process to end, if it does not by itself. Throws THEMIS_TASK_FAILED if it failed. */
  async ended(signal?: 'SIGTERM'): Promise<void> {
    if (signal !== undefined) this.#process.kill(signal);
    await this.#closed;
    throwIfAborted(this.#context.signal);
    if (this.#process.exitCode !== 0) throw this.#failure();
  }

  #failure(): ThemisError {
    const { exitCode, signalCode, spawnargs } = this.#process;
    const name = spawnargs.slice(this.#context.environment.self.length)[0];
    const how = `ended by itself (${exitCode ?? signalCode}): ${this.#errors.trim()}`;
    return new ThemisError('THEMIS_TASK_FAILED', `the process of themis ${name} ${how}`);
  }
}
