/**
 * Hosts on one machine: network namespaces behind a bridge that leads nowhere else, with names that
 * resolve when the test says so. Needs root and iproute2.
 */
import { type ChildProcess, execFile, execFileSync, spawn } from 'node:child_process';
import { appendFileSync, openSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';

const prefix = `themis-${process.pid}`;

export class Hosts {
  readonly folder = temporaryFolder();
  /** The file that every host has as /etc/hosts. */
  readonly namesPath = join(this.folder, 'hosts');
  readonly #namespaces: string[] = [];
  readonly #children: ChildProcess[] = [];

  constructor() {
    process.prependOnceListener('exit', () => this.remove());
    process.once('SIGINT', () => process.exit(1)).once('SIGTERM', () => process.exit(1));
    writeFileSync(this.namesPath, '127.0.0.1 localhost\n', { mode: 0o644 });
    this.#add('bridge', 'link add br0 type bridge', 'link set br0 up');
  }

  /** Adds a host and returns its address. */
  add(host: string): string {
    const number = this.#namespaces.length;
    const address = `10.77.0.${number}`;
    this.#add(host, 'link set lo up');
    ip('bridge', `link add port${number} type veth peer name eth0 netns ${prefix}-${host}`);
    ip('bridge', `link set port${number} master br0 up`);
    ip(host, `address add ${address}/24 dev eth0`);
    ip(host, 'link set eth0 up');
    return address;
  }

  publish(address: string, ...names: readonly string[]): void {
    appendFileSync(this.namesPath, `${address} ${names.join(' ')}\n`);
  }

  /** Runs a program to its end and returns its output; throws unless it ends with 0. */
  run(host: string, words: readonly string[], input = ''): string {
    const options = { input, encoding: 'utf8', timeout: 90_000, stdio: 'pipe' } as const;
    return execFileSync('ip', at(host, words), options);
  }

  /** As `run`, for a program that needs this process to go on. */
  async runAsync(host: string, words: readonly string[]): Promise<string> {
    return (await promisify(execFile)('ip', at(host, words), { timeout: 240_000 })).stdout;
  }

  /** Starts a program, whose output is appended to `<folder>/<log>.log`. */
  start(host: string, words: readonly string[], log: string): ChildProcess {
    const output = openSync(join(this.folder, `${log}.log`), 'a');
    const child = spawn('ip', at(host, words), {
      stdio: ['ignore', output, output],
      detached: true,
    });
    this.#children.push(child);
    return child;
  }

  remove(): void {
    for (const { pid, exitCode, signalCode } of this.#children.splice(0)) {
      // Each leads a group of processes: a sandbox has children.
      if (pid !== undefined && (exitCode ?? signalCode) === null) process.kill(-pid, 'SIGKILL');
    }
    for (const name of this.#namespaces.splice(0)) execFileSync('ip', ['netns', 'del', name]);
  }

  #add(host: string, ...commands: readonly string[]): void {
    execFileSync('ip', ['netns', 'add', `${prefix}-${host}`]);
    this.#namespaces.push(`${prefix}-${host}`);
    for (const command of commands) ip(host, command);
  }
}

function at(host: string, words: readonly string[]): string[] {
  return ['netns', 'exec', `${prefix}-${host}`, ...words];
}

function ip(host: string, words: string): void {
  execFileSync('ip', ['-n', `${prefix}-${host}`, ...words.split(' ')]);
}
