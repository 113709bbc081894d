/** The folder, the child processes and the waits of one run. Closing it ends them all. */

import { join } from 'node:path';
import { type Breakpoint, messageOf, ThemisError } from '../../../runtime/base/index.ts';
import {
  type FileSystem,
  type InjectedFaults,
  machineMs,
  pause,
  readSmallFile,
  type Timers,
  withFile,
  writeWhole,
} from '../../../runtime/io/index.ts';
import { workerUrls } from '../../../runtime/pool/index.ts';
import { ChildProgram, type ThemisProgram } from './child-program.ts';

export interface ChaosDeps {
  readonly fileSystem: FileSystem;
  readonly timers: Timers;
  readonly self: ThemisProgram;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly signal: AbortSignal;
  /** Gets a line for each fault and each phase, as it begins. */
  readonly note: (line: string) => void;
}

/** Timeout of every wait: a cluster that needs longer counts as stuck. */
export const chaosWaitMsMax = 60_000;
const pollMs = 50;

export class Site {
  readonly deps: ChaosDeps;
  readonly folder: string;
  /** One sentence for each node or client that exited by itself. */
  readonly crashes: string[] = [];
  /** False while histories are judged, which a crash must not prevent. */
  endsAtCrash = true;
  readonly #isKept: boolean;
  readonly #processes = new Set<ChildProgram>();
  readonly #faults = new Map<string, InjectedFaults>();
  readonly #breakpoints = new Set<Breakpoint>();
  #isClosed = false;

  /** Makes `folder`. Throws THEMIS_FOLDER_INVALID. */
  constructor(deps: ChaosDeps, folder: string, isKept: boolean) {
    this.deps = deps;
    this.folder = folder;
    this.#isKept = isKept;
    try {
      deps.fileSystem.makeDirectory(folder);
    } catch (error) {
      const message = `${folder} cannot be made (${messageOf(error)}); name another place by --dir`;
      throw new ThemisError('THEMIS_FOLDER_INVALID', message, error);
    }
    // A second Ctrl-C exits at once.
    process.once('exit', this.#abandon);
  }

  path(name: string): string {
    return join(this.folder, name);
  }

  /** Changes the faults of a host; its process applies them within 10 ms. */
  inject(host: string, change: Partial<Omit<InjectedFaults, 'holds'>>): void {
    const none: InjectedFaults = { clockMs: 0, disk: { kind: 'working' }, detours: {}, holds: [] };
    const faults = { ...none, ...this.#faults.get(host), ...change, holds: [...this.#breakpoints] };
    this.#faults.set(host, faults);
    replaceFile(this.deps.fileSystem, this.path(`${host}.faults`), JSON.stringify(faults));
  }

  /** Has the steps of all processes wait at the point, or go on. */
  setBreakpoint(point: Breakpoint, isSet: boolean): void {
    if (isSet) this.#breakpoints.add(point);
    else this.#breakpoints.delete(point);
    for (const host of this.#faults.keys()) this.inject(host, {});
  }

  /** The hits of code probes in all processes so far, in order; see injected-faults.ts. */
  get hits(): string[] {
    return `${readSmallFile(this.deps.fileSystem, this.path('probes'))}`.split('\n').slice(0, -1);
  }

  /** Starts a command of Themis; with a `host`, under the faults of that host. */
  start(
    words: readonly string[],
    onLine: (line: string) => void,
    { host = 'operator', program = this.deps.self } = {},
  ): ChildProgram {
    this.throwIfEnded();
    this.inject(host, {});
    const env = { ...this.deps.env, CHAOS_FAULTS: this.path(`${host}.faults`) };
    const [command, ...first] = program;
    const all = ['--import', workerUrls.faults.href, ...first, ...words];
    // Detached into its own session: Ctrl-C reaches only this process, which ends the children.
    // Linux also shares the CPU fairly among sessions, so busy nodes do not starve the proxies.
    const options = { env, cwd: this.folder, detached: true };
    const child = new ChildProgram([command, ...all], options, onLine);
    this.#processes.add(child);
    void child.closed.then(() => this.#processes.delete(child));
    return child;
  }

  /** Runs a command to its end, and returns its output. Throws THEMIS_TASK_FAILED. */
  command(...words: readonly string[]): Promise<string> {
    return this.#run(words, (end) => end === 0);
  }

  /** Returns the result of a command whose exit code is a verdict. Throws THEMIS_TASK_FAILED. */
  async answer<T>(...words: readonly string[]): Promise<T> {
    return JSON.parse(await this.#run([...words, '--json'], (_, lines) => lines.length > 0));
  }

  async #run(
    words: readonly string[],
    hasResult: (end: number | string, lines: readonly string[]) => boolean,
  ): Promise<string> {
    const lines: string[] = [];
    const child = this.start(words, (line) => lines.push(line));
    const name = `themis ${words.slice(0, 2).join(' ')}`;
    const end = await this.within(`${name} ends`, child.closed);
    if (hasResult(end, lines)) return lines.join('\n');
    throw new ThemisError('THEMIS_TASK_FAILED', `${name} failed (${end}): ${child.errors.trim()}`);
  }

  async sleep(ms: number): Promise<void> {
    for (const endMs = machineMs() + ms; machineMs() < endMs;) {
      this.throwIfEnded();
      await pause(this.deps.timers, Math.max(1, Math.min(pollMs, endMs - machineMs())));
    }
  }

  /** Waits for work that has no limit of its own. Throws THEMIS_DEADLINE_EXCEEDED. */
  async within<T>(what: string, work: Promise<T>): Promise<T> {
    let isSettled = false;
    const settled = work.finally(() => {
      isSettled = true;
    });
    await Promise.race([settled, this.until(what, () => isSettled)]);
    return settled;
  }

  /**
   * Polls until `holds` returns true. If it returns a string or rejects, that reason goes into the
   * message of THEMIS_DEADLINE_EXCEEDED.
   */
  async until(what: string, holds: () => boolean | Promise<boolean | string>): Promise<void> {
    const state = await this.#poll(holds, chaosWaitMsMax);
    if (state === true) return;
    const reason = state === false ? '' : `: ${state}`;
    const message = `Waited ${chaosWaitMsMax / 1000} s in vain until ${what}${reason}`;
    throw new ThemisError('THEMIS_DEADLINE_EXCEEDED', message);
  }

  /** Repeats a read until it succeeds. Throws THEMIS_DEADLINE_EXCEEDED. */
  async retried<T>(what: string, read: () => Promise<T>): Promise<T> {
    const values: T[] = [];
    await this.until(what, async () => values.push(await read()) > 0);
    return values[0] as T;
  }

  /** Polls; false when it did not come true in time. */
  async comesTrue(holds: () => boolean | Promise<boolean>, ms = chaosWaitMsMax): Promise<boolean> {
    return (await this.#poll(holds, ms)) === true;
  }

  /** Resolves with true, or after `ms` with the last answer. */
  async #poll(
    holds: () => boolean | Promise<boolean | string>,
    ms: number,
  ): Promise<boolean | string> {
    let state: boolean | string = false;
    let isAsking = false;
    for (const endMs = machineMs() + ms; machineMs() < endMs;) {
      if (!isAsking) {
        isAsking = true;
        void (async () => holds())()
          .catch(messageOf)
          .then((answer) => {
            [state, isAsking] = [answer, false];
          });
      }
      await this.sleep(pollMs);
      if (Object.is(state, true)) break;
    }
    return state;
  }

  /** Throws THEMIS_ABORTED after Ctrl-C or `close`, and THEMIS_TASK_FAILED after a crash. */
  throwIfEnded(): void {
    if (this.deps.signal.aborted || this.#isClosed) {
      throw new ThemisError('THEMIS_ABORTED', 'interrupted');
    }
    if (this.crashes.length === 0 || !this.endsAtCrash) return;
    throw new ThemisError('THEMIS_TASK_FAILED', this.crashes.join('\n'));
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const child of this.#processes) child.signal('SIGKILL');
    await Promise.all([...this.#processes].map(({ closed }) => closed));
    process.off('exit', this.#abandon);
    this.#abandon();
  }

  readonly #abandon = (): void => {
    for (const child of this.#processes) child.signal('SIGKILL');
    if (!this.#isKept) this.deps.fileSystem.removeTree(this.folder);
  };
}

/** Replaces the file atomically. Skips the sync, which would stall the proxies. */
function replaceFile(fileSystem: FileSystem, path: string, text: string): void {
  const partial = `${path}.${process.pid}.partial`;
  const bytes = Buffer.from(text);
  withFile(fileSystem, partial, { access: 'read-write', create: true }, (file) => {
    writeWhole(file, bytes, bytes.length, 0);
  });
  fileSystem.rename(partial, path);
}
