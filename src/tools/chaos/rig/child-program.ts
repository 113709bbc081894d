/** A Themis command in a child process: its output lines, the tail of its stderr, and its exit. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';

/** The executable and leading arguments that start the Themis command line. */
export type ThemisProgram = readonly [program: string, ...words: string[]];

export interface ChildOptions {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly cwd?: string;
  readonly detached?: boolean;
}

const errorCharactersMax = 2_000;

export class ChildProgram {
  /** Resolves when it has exited, with its code or signal. */
  readonly closed: Promise<number | string>;
  /** The end of its stderr. */
  errors = '';
  isRunning = true;
  readonly #child: ChildProcessWithoutNullStreams;

  constructor(
    [program, ...words]: ThemisProgram,
    options: ChildOptions,
    onLine: (line: string) => void,
  ) {
    // The user's variables must not point the child at another store, archive or fence agent.
    const own = Object.entries(options.env).filter(([name]) => !name.startsWith('THEMIS_'));
    const child = spawn(program, words, { ...options, env: Object.fromEntries(own) });
    this.#child = child;
    createInterface({ input: child.stdout }).on('line', onLine);
    const keep = (text: unknown): void => {
      this.errors = `${this.errors}${text}`.slice(-errorCharactersMax);
    };
    child.on('error', keep).stderr.on('data', keep);
    child.stdin.on('error', () => undefined); // It has exited, which `closed` reports.
    this.closed = new Promise((resolve) => {
      child.once('close', (code, signal) => {
        this.isRunning = false;
        resolve(signal ?? code ?? 0);
      });
    });
  }

  get pid(): number | null {
    return this.#child.pid ?? null;
  }

  signal(name: NodeJS.Signals): void {
    this.#child.kill(name);
  }

  tell(line: string): void {
    this.#child.stdin.write(`${line}\n`);
  }
}
