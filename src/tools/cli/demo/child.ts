/** Runs this command line in a child process, which Ctrl-C kills. */
import { ThemisError } from '../../../runtime/base/index.ts';
import { isWindows } from '../../../runtime/io/index.ts';
import { ChildProgram } from '../../chaos/index.ts';
import type { CliContext } from '../common/command.ts';
import { throwIfAborted } from '../common/with-store.ts';

export class Child extends ChildProgram {
  readonly #signal: AbortSignal;
  readonly #name: string | undefined;

  constructor(context: CliContext, words: readonly string[], onLine: (line: string) => void) {
    const { environment, signal } = context;
    super([...environment.self, ...words], { env: environment.env }, onLine);
    this.#signal = signal;
    this.#name = words[0];
    const kill = (): void => this.kill();
    signal.addEventListener('abort', kill, { once: true });
    void this.closed.then(() => signal.removeEventListener('abort', kill));
    if (signal.aborted) kill();
  }

  /** As kill -9 does. */
  kill(): void {
    this.signal('SIGKILL');
  }

  /** Resolves when `kill` has ended the process. Throws THEMIS_TASK_FAILED for any other exit. */
  killed(): Promise<void> {
    return this.#expect('SIGKILL');
  }

  /** Asks the process to end, if it does not by itself. Throws THEMIS_TASK_FAILED if it failed. */
  ended(signal?: 'SIGTERM'): Promise<void> {
    if (signal !== undefined) this.signal(signal);
    // On Windows every signal kills at once.
    return this.#expect(isWindows ? (signal ?? 0) : 0);
  }

  async #expect(wanted: number | string): Promise<void> {
    const end = await this.closed;
    throwIfAborted(this.#signal);
    if (end === wanted) return;
    const how = `ended by itself (${end}): ${this.errors.trim()}`;
    throw new ThemisError('THEMIS_TASK_FAILED', `the process of themis ${this.#name} ${how}`);
  }
}
