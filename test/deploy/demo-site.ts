/** The cluster of `themis demo`, a Prometheus that scrapes it, and an operator's shell. */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, openSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import * as assert from 'uvu/assert';
import { must } from '../../src/runtime/base/index.ts';
import type { InjectedFaults } from '../../src/runtime/io/index.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { eventually } from './eventually.ts';
import { pathOf, textOf } from './files.ts';

interface Demo {
  readonly endpoints: readonly string[];
  readonly certificates: string;
  readonly nodes: readonly { readonly pid: number; readonly dir: string; readonly http: string }[];
}

const main = pathOf('dist/bundle/admin/cli/main.js');
const outputLinesMax = 60;
const children = new Set<ChildProcess>();

process.prependOnceListener('exit', () => {
  // Each leads a group of processes.
  for (const { pid } of children) if (pid !== undefined) process.kill(-pid, 'SIGKILL');
});
process.once('SIGINT', () => process.exit(1)).once('SIGTERM', () => process.exit(1));

export class DemoSite {
  readonly folder = temporaryFolder();
  /** Variables of the operator's shell. */
  readonly env: NodeJS.ProcessEnv = { PATH: `${join(this.folder, 'bin')}:${process.env['PATH']}` };
  readonly #outputPath = join(this.folder, 'output.log');
  #demo: Demo | null = null;
  #prometheus = '';
  readonly #pids = new Map<number, number>();

  get demo(): Demo {
    return must(this.#demo, 'the demo runs');
  }

  async start(): Promise<void> {
    mkdirSync(join(this.folder, 'bin'));
    const command = `#!/bin/sh\nexec '${process.execPath}' '${main}' "$@"\n`;
    writeFileSync(join(this.folder, 'bin/themis'), command, { mode: 0o755 });
    const words = 'demo --nodes 3 --stay --dir ./demo --json'.split(' ');
    const demo = this.#spawn(process.execPath, [main, ...words], {}, 'pipe');
    const [line] = await once(createInterface(must(demo.stdout, 'a pipe')), 'line');
    this.#demo = JSON.parse(line) as Demo;
    for (const [at, { pid }] of this.demo.nodes.entries()) this.#pids.set(at + 1, pid);
    this.env['THEMIS_ENDPOINTS'] = this.demo.endpoints.join();
    this.env['THEMIS_CERTS'] = this.demo.certificates;
    await this.#startPrometheus();
  }

  folderOf(node: number): string {
    return must(this.demo.nodes[node - 1], 'the node exists').dir;
  }

  /** Runs a line of the docs. Exit code 3, "unhealthy", is an answer, too. */
  shell(line: string): Promise<string> {
    const options = { cwd: this.folder, env: this.env, timeout: 120_000 };
    return new Promise((resolve, reject) => {
      execFile('bash', ['-uc', line], options, (error, output) => {
        if (error === null || error.code === 3) resolve(output);
        else reject(error);
      });
    });
  }

  whenHealthy(): Promise<void> {
    return this.whenStatus(/^Healthy.*1 node may fail/);
  }

  whenStatus(pattern: RegExp): Promise<void> {
    return eventually(async () => {
      const status = await this.shell('themis cluster status');
      assert.match(status, pattern, status);
    });
  }

  signal(node: number, signal: NodeJS.Signals): void {
    process.kill(must(this.#pids.get(node), 'the node runs'), signal);
  }

  async stop(node: number, signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    if (!this.#pids.has(node)) return;
    this.signal(node, signal);
    await eventually(() => assert.throws(() => process.kill(this.#pids.get(node) ?? 0, 0)));
    this.#pids.delete(node);
  }

  /** Starts a node whose disk obeys `setDisk`; `flags` follow `themis node`. */
  async restart(node: number, flags = ['--dir', this.folderOf(node)]): Promise<void> {
    await this.stop(node);
    this.setDisk(node, { kind: 'working' });
    const words = ['--import', pathOf('dist/bundle/workers/faults.js'), main, 'node', ...flags];
    const child = this.#spawn(process.execPath, words, { CHAOS_FAULTS: this.#faultsOf(node) });
    this.#pids.set(node, must(child.pid, 'the node starts'));
  }

  setDisk(node: number, disk: InjectedFaults['disk']): void {
    const faults: InjectedFaults = { clockMs: 0, disk, detours: {}, holds: [] };
    const aside = join(this.folder, 'faults');
    writeFileSync(aside, JSON.stringify(faults));
    renameSync(aside, this.#faultsOf(node));
  }

  /** The values that Prometheus has for a query now. */
  async query(query: string): Promise<number[]> {
    const url = `http://${this.#prometheus}/api/v1/query?${new URLSearchParams({ query })}`;
    const answer = await (await fetch(url)).json();
    const { data } = answer as { data?: { result: { value: [number, string] }[] } };
    return must(data, JSON.stringify(answer)).result.map(({ value }) => Number(value[1]));
  }

  /** The last lines that the nodes and Prometheus have printed. */
  lastOutput(): string {
    return readFileSync(this.#outputPath, 'utf8').split('\n').slice(-outputLinesMax).join('\n');
  }

  #faultsOf(node: number): string {
    return join(this.folder, `faults-${node}.json`);
  }

  /** With the rules as they are shipped, except that no alert waits: unit tests cover that. */
  async #startPrometheus(): Promise<void> {
    const server = createServer().listen(0, '127.0.0.1');
    await once(server, 'listening');
    this.#prometheus = `127.0.0.1:${(server.address() as { port: number }).port}`;
    await once(server.close(), 'close');
    const rules = textOf('deploy/prometheus/rules.yml').replace(
      /^ +(keep_firing_)?for: .*\n/gm,
      '',
    );
    writeFileSync(join(this.folder, 'rules.yml'), rules);
    const targets = this.demo.nodes.map(({ http }) => http);
    const config = {
      global: { scrape_interval: '2s', evaluation_interval: '2s' },
      rule_files: ['rules.yml'],
      scrape_configs: [{ job_name: 'demo', static_configs: [{ targets }] }],
    };
    writeFileSync(join(this.folder, 'prometheus.yml'), JSON.stringify(config));
    const files = ['--config.file=prometheus.yml', '--storage.tsdb.path=series'];
    this.#spawn('prometheus', [...files, `--web.listen-address=${this.#prometheus}`], {});
    await eventually(async () => assert.equal(await this.query('up'), [1, 1, 1]));
  }

  #spawn(program: string, words: string[], env: NodeJS.ProcessEnv, output?: 'pipe'): ChildProcess {
    const log = openSync(this.#outputPath, 'a');
    const child = spawn(program, words, {
      cwd: this.folder,
      env: { PATH: process.env['PATH'], ...env },
      stdio: ['ignore', output ?? log, log],
      detached: true,
    });
    children.add(child.once('exit', () => children.delete(child)));
    return child;
  }
}
