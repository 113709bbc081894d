/** The processes of a scenario: applications, commands and nodes, each of a given build. */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { freeAddresses } from '../api/server/free-ports.ts';
import { childEnvironment } from '../runner/execute.ts';
import type { StepReply, Steps } from './application-child.ts';
import type { Build } from './builds.ts';

export type Program = Pick<Build, 'name' | 'command'>;

const applicationProgram = fileURLToPath(new URL('./application-child.ts', import.meta.url));
/** A step that takes longer hangs. */
const stepTimeoutMs = 120_000;
/** Of the output that an error quotes. */
const outputCharsMax = 4_000;
const running = new Set<Child>();

process.on('exit', () => {
  for (const child of running) child.process.kill('SIGKILL');
});

export async function killAll(): Promise<void> {
  await Promise.all([...running].map((child) => child.end('SIGKILL')));
}

class Child {
  readonly process: ChildProcess;
  /** The exit code, or null after a signal. */
  readonly exited: Promise<number | null>;
  readonly #name: string;
  #output = '';

  constructor(name: string, words: readonly string[], channel: readonly 'ipc'[] = []) {
    this.#name = name;
    this.process = spawn(process.execPath, words, {
      env: childEnvironment(process.env),
      stdio: ['ignore', 'pipe', 'pipe', ...channel],
    });
    for (const stream of [this.process.stdout, this.process.stderr]) {
      stream?.setEncoding('utf8').on('data', (text: string) => {
        this.#output += text;
      });
    }
    running.add(this);
    this.exited = once(this.process, 'close').then(([code]) => {
      running.delete(this);
      return code;
    });
  }

  get output(): string {
    return this.#output;
  }

  end(signal: 'SIGKILL' | 'SIGTERM'): Promise<number | null> {
    this.process.kill(signal);
    return this.inTime(`exit after ${signal}`, this.exited);
  }

  /** Rejects when the process exits before `work` is done. */
  whileRunning<T>(step: string, work: Promise<T>): Promise<T> {
    const exit = this.exited.then((code) => Promise.reject(this.error(step, `exit code ${code}`)));
    return this.inTime(step, Promise.race([work, exit]));
  }

  async inTime<T>(step: string, work: Promise<T>): Promise<T> {
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise<never>((_, reject) => {
      const reason = `not done after ${stepTimeoutMs / 1000} s`;
      timer = setTimeout(() => reject(this.error(step, reason)), stepTimeoutMs);
    });
    try {
      return await Promise.race([work, late]);
    } finally {
      clearTimeout(timer);
    }
  }

  error(step: string, reason: string): Error {
    return new Error(`${this.#name}, ${step}: ${reason}\n${this.#output.slice(-outputCharsMax)}`);
  }
}

export class Application {
  readonly #child: Child;

  constructor(build: Build) {
    this.#child = new Child(
      `${build.name} application`,
      [applicationProgram, build.entry],
      ['ipc'],
    );
  }

  /** One step at a time. */
  async run<Step extends keyof Steps>(
    step: Step,
    ...args: Parameters<Steps[Step]>
  ): Promise<Awaited<ReturnType<Steps[Step]>>> {
    const child = this.#child;
    const replied = once(child.process, 'message') as Promise<[StepReply]>;
    child.process.send({ step, args });
    const [reply] = await child.whileRunning(step, replied);
    if ('error' in reply) throw child.error(step, reply.error);
    return reply.result as Awaited<ReturnType<Steps[Step]>>;
  }
}

/** Runs `themis` with these words; returns its output, or rejects unless it exits with 0. */
export async function command(build: Program, ...words: readonly string[]): Promise<string> {
  const child = new Child(`${build.name} command`, [build.command, ...words]);
  const code = await child.inTime(words.join(' '), child.exited);
  if (code !== 0) throw child.error(words.join(' '), `exit code ${code}`);
  return child.output;
}

export class NodeProcess {
  readonly address: string;
  readonly folder: string;
  readonly #http: string;
  readonly #flags: readonly string[];
  #child: Child | null = null;

  /** Three nodes that have not started yet. They get the flags at every start. */
  static async three(root: string, flags: readonly string[]): Promise<NodeProcess[]> {
    return NodeProcess.threeAt(await freeAddresses(6), root, flags);
  }

  /** Each node takes two of the addresses. */
  static threeAt(addresses: readonly string[], root: string, flags: readonly string[]) {
    return [1, 2, 3].map((number) => {
      const [address = '', http = ''] = addresses.slice(2 * number - 2);
      return new NodeProcess(join(root, `n${number}`), address, http, flags);
    });
  }

  private constructor(folder: string, address: string, http: string, flags: readonly string[]) {
    this.folder = folder;
    this.address = address;
    this.#http = http;
    this.#flags = flags;
  }

  /** The first start; resolves when the node is ready. */
  found(build: Program, flags: readonly string[]): Promise<void> {
    return this.#start(build, ['--listen', this.address, '--http', this.#http, ...flags]);
  }

  /** Starts with the settings in the node's folder; resolves when the node is ready. */
  restart(build: Program): Promise<void> {
    return this.#start(build, []);
  }

  /** Waits until the cluster can do without the node, and stops it with SIGTERM. */
  async stop(): Promise<void> {
    const child = this.#child;
    assert.ok(child !== null);
    await this.#awaitPage(child, 'readyz?maintenance');
    const code = await child.end('SIGTERM');
    if (code !== 0) throw child.error('stop', `exit code ${code}`);
  }

  async kill(): Promise<void> {
    await this.#child?.end('SIGKILL');
  }

  async #start(build: Program, flags: readonly string[]): Promise<void> {
    const words = [build.command, 'node', '--dir', this.folder, ...this.#flags, ...flags];
    const child = new Child(`${build.name} node ${this.address}`, words);
    this.#child = child;
    await this.#awaitPage(child, 'readyz');
  }

  #awaitPage(child: Child, page: string): Promise<void> {
    const poll = async (): Promise<void> => {
      while (running.has(child) && !(await this.#isOk(page))) await delay(100);
    };
    return child.whileRunning(page, poll());
  }

  #isOk(page: string): Promise<boolean> {
    return fetch(`http://${this.#http}/${page}`).then(
      (response) => response.text().then(() => response.ok),
      () => false,
    );
  }
}
