/** Nodes of a cluster as processes of this command line: on loopback, with mutual TLS. */

import { join } from 'node:path';
import { Deferred, inParallel, must } from '../../../runtime/base/index.ts';
import { freePorts } from '../../chaos/index.ts';
import type { CliContext } from '../common/command.ts';
import { settingWords } from '../common/settings.ts';
import { nodeEngineFlags } from '../node/flags.ts';
import { Child } from './child.ts';

const host = '127.0.0.1';
const zones = 'abc';
/** A node that is not ready by then will never be. */
const readyMsMax = 120_000;

export class NodeProcesses {
  readonly certificates: string;
  /** In the order of the node numbers, from 1. */
  readonly endpoints: readonly string[];
  readonly #httpAddresses: readonly string[];
  readonly #context: CliContext;
  readonly #folder: string;
  readonly #children = new Map<number, Child>();

  /** Makes certificates and nodes below a folder, and waits until all of them serve. */
  static async start(context: CliContext, folder: string, count: number) {
    const free = (await freePorts(2 * count)).map((port) => `${host}:${port}`);
    const httpPort = Number(context.settings.text('http'));
    const http = free.slice(count).map((one, i) => (httpPort ? `${host}:${httpPort + i}` : one));
    const nodes = new NodeProcesses(context, folder, free.slice(0, count), http);
    const words = ['cert', 'init', '--certs', nodes.certificates];
    await new Child(context, words, () => undefined).ended();
    try {
      await inParallel(count, count, (i) => nodes.begin(i + 1));
      return nodes;
    } catch (error) {
      await nodes.killAll();
      throw error;
    }
  }

  private constructor(
    context: CliContext,
    folder: string,
    endpoints: readonly string[],
    httpAddresses: readonly string[],
  ) {
    this.#httpAddresses = httpAddresses;
    this.#context = context;
    this.#folder = folder;
    this.certificates = join(folder, 'certs');
    this.endpoints = endpoints;
  }

  folderOf(node: number): string {
    return join(this.#folder, `node-${node}`);
  }

  list() {
    return this.endpoints.map((address, i) => ({
      node: i + 1,
      pid: this.#children.get(i + 1)?.pid ?? null,
      dir: this.folderOf(i + 1),
      address,
      http: must(this.#httpAddresses[i], 'a node has an HTTP port'),
      zone: zones.charAt(i % zones.length),
    }));
  }

  /** Starts a node, and waits until it serves. */
  async begin(node: number): Promise<void> {
    const { settings, environment } = this.#context;
    const { dir, address, http, zone } = must(this.list()[node - 1], 'a node of this cluster');
    const place = ['--dir', dir, '--listen', address, '--http', http, '--zone', zone];
    const peers = ['--peers', this.endpoints.join(','), '--certs', this.certificates];
    const options = ['--log', 'json', ...settingWords(settings, nodeEngineFlags)];
    const { promise: ready, resolve: serves } = new Deferred();
    const child = new Child(this.#context, ['node', ...place, ...peers, ...options], (line) => {
      if (JSON.parse(line).event === 'ready') serves();
    });
    this.#children.set(node, child);
    const patience = environment.timers.after(readyMsMax, () => child.kill());
    await Promise.race([ready, child.ended()]).finally(() => patience.cancel());
  }

  /** As kill -9 does. */
  async kill(node: number): Promise<void> {
    const child = must(this.#children.get(node), 'a node that runs');
    child.kill();
    await child.killed();
  }

  /** Ends all nodes, one after the other, as operators do. */
  async stop(): Promise<void> {
    for (const child of this.#children.values()) await child.ended('SIGTERM');
    this.#children.clear();
  }

  /** Resolves when every process has exited, whatever its state. */
  async killAll(): Promise<void> {
    for (const child of this.#children.values()) child.kill();
    await Promise.allSettled([...this.#children.values()].map((child) => child.killed()));
  }
}
