/** The nodes of a run: processes of `themis node` on loopback, with mutual TLS. */

import type { Themis } from '../../../api/database/index.ts';
import { must, ThemisError } from '../../../runtime/base/index.ts';
import { copyFolder, machineMs, systemRandom, within } from '../../../runtime/io/index.ts';
import type { GroupStatus } from '../../../store/contract/index.ts';
import { firstShards } from '../workloads/first-shards.ts';
import { connectOfRelease } from '../workloads/release-client.ts';
import type { ChildProgram, ThemisProgram } from './child-program.ts';
import { freePorts, loopback, Proxies } from './proxies.ts';
import { chaosWaitMsMax, type Site } from './site.ts';

/** A line of a node's log. */
export interface HostEvent {
  readonly host: string;
  readonly atMs: number;
  readonly event: string;
  readonly line: string;
}

export interface NodeLaunch {
  /** Additional flags; later restarts keep them. */
  readonly flags?: readonly string[];
  /** Default: this command line. */
  readonly program?: ThemisProgram | undefined;
}

export const founders: readonly string[] = ['node-1', 'node-2', 'node-3'];
const engineFlags = [
  ...['--compute-threads', '1', '--segment-bytes', '32MiB', '--snapshot-log-bytes', '256MiB'],
  ...['--shards', `${firstShards.length}`, '--log', 'json'],
];
/** Limits a client's close: after Ctrl-C its calls may be waiting for dead nodes. */
const closeMsMax = 1_000;
const eventsMax = 10_000;

export function numberOfNode(host: string): number {
  return Number(host.slice('node-'.length));
}

export class OwnCluster {
  /** See `connectOfRelease`. */
  clientRelease: string | undefined;
  readonly links: Proxies;
  readonly certificates: string;
  readonly events: HostEvent[];
  readonly #founders: readonly string[];
  readonly #site: Site;
  readonly #ports: readonly number[];
  /** For each port, the host that listens or last listened there. */
  readonly #owners: string[] = [];
  readonly #flags = new Map<string, readonly string[]>();
  readonly #processes = new Map<string, ChildProgram>();
  readonly #mayExit = new Set<ChildProgram>();
  readonly #stores = new Set<Themis>();
  readonly #routed = new Set<string>();
  readonly #others: OwnCluster[] = [];
  #operator: Promise<Themis> | null = null;

  /** `first`: the nodes that bootstrap it. `moreAddresses`: for nodes that join or move. */
  static async prepare(
    site: Site,
    first: readonly string[],
    moreAddresses: number,
  ): Promise<OwnCluster> {
    await site.command('cert', 'init', '--certs', site.path('certs'));
    return new OwnCluster(site, first, await freePorts(first.length + moreAddresses), []);
  }

  private constructor(
    site: Site,
    first: readonly string[],
    ports: readonly number[],
    events: HostEvent[],
  ) {
    this.#founders = first;
    this.events = events;
    this.#site = site;
    this.#ports = ports;
    this.certificates = site.path('certs');
    this.links = new Proxies(site.deps.timers, systemRandom().stream('loss'));
    for (const host of first) this.readdress(host);
  }

  /** Bootstraps a second cluster, which shares the certificates and closes with this one. */
  async foundAnother(hosts: readonly string[]): Promise<OwnCluster> {
    const other = new OwnCluster(this.#site, hosts, await freePorts(hosts.length), this.events);
    this.#others.push(other);
    await other.start(hosts);
    return other;
  }

  /** The nodes that run. */
  get nodes(): string[] {
    return [...this.#processes.keys()].sort();
  }

  /** All addresses, including those that no node uses yet. */
  get addresses(): string[] {
    return this.#ports.map((port) => `${loopback}:${port}`);
  }

  addressOf(host: string): string {
    if (!this.#owners.includes(host)) this.readdress(host);
    return must(this.addresses[this.#owners.lastIndexOf(host)], 'a scenario has enough addresses');
  }

  /** The node takes an unused address at its next start. */
  readdress(host: string): void {
    this.#owners.push(host);
  }

  folderOf(host: string): string {
    return this.#site.path(host);
  }

  /** Routes the connections of a node or a client through proxies. */
  async route(host: string): Promise<void> {
    if (this.#routed.has(host)) return;
    this.#routed.add(host);
    const detours: Record<number, number> = {};
    for (const [at, port] of this.#ports.entries()) {
      detours[port] = await this.links.open(host, () => this.#owners[at] ?? 'nobody', port);
    }
    this.#site.inject(host, { detours });
  }

  /** Resolves when the nodes serve. Throws THEMIS_TASK_FAILED with the message of one that exits. */
  async start(hosts: readonly string[], launch: NodeLaunch = {}): Promise<void> {
    await Promise.all(hosts.map((host) => this.#start(host, launch)));
  }

  /** Resolves when the processes have exited. */
  async end(hosts: readonly string[], signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    const ends = hosts.map((host) => this.expectExit(host));
    for (const host of hosts) this.signal(host, signal);
    await Promise.all(ends.map((end) => end()));
  }

  /** Allows the node to exit. The returned function awaits the exit and returns its stderr tail. */
  expectExit(host: string): () => Promise<string> {
    const child = must(this.#processes.get(host), `${host} runs`);
    this.#mayExit.add(child);
    return () => this.#site.within(`${host} exits`, child.closed).then(() => child.errors);
  }

  signal(host: string, signal: NodeJS.Signals): void {
    this.#processes.get(host)?.signal(signal);
  }

  /** Replaces the folder of a stopped node by a copy of another, or by nothing. */
  async replaceFolder(host: string, source: string | null): Promise<void> {
    this.#site.deps.fileSystem.removeTree(this.folderOf(host));
    if (source !== null) await copyFolder(this.folderOf(source), this.folderOf(host), () => false);
  }

  /** The flags that connect a command to the nodes. */
  reach(hosts: readonly string[] = this.nodes): string[] {
    const endpoints = hosts.map((host) => this.addressOf(host)).join(',');
    return ['--endpoints', endpoints, '--certs', this.certificates];
  }

  /** Connects a client without injected faults. The cluster closes it. */
  async connect(endpoints: readonly string[]): Promise<Themis> {
    const options = { certificates: this.certificates, timeoutMs: chaosWaitMsMax };
    const connect = await connectOfRelease(this.clientRelease);
    const opening = connect<string, string>(endpoints, options);
    const store = await this.#site.within('the nodes accept a client', opening);
    this.#stores.add(store);
    return store;
  }

  operator(): Promise<Themis> {
    this.#operator ??= this.connect(this.addresses);
    return this.#operator;
  }

  /** A recovery makes a new cluster, which the connected client refuses. */
  reconnectOperator(): Promise<Themis> {
    this.#operator = null;
    return this.operator();
  }

  /** Polls until the groups satisfy the condition, and resolves with them. */
  async until(
    what: string,
    holds: (groups: readonly GroupStatus[]) => boolean,
  ): Promise<readonly GroupStatus[]> {
    const db = await this.operator();
    let groups: readonly GroupStatus[] = [];
    await this.#site.until(what, async () => {
      groups = (await db.info()).groups ?? [];
      return groups.length > 0 && holds(groups);
    });
    return groups;
  }

  /** Resolves when every replica votes, and the only findings are of the elections of past faults. */
  async healthy(): Promise<void> {
    const db = await this.operator();
    await this.#site.until('the cluster is healthy', async () => {
      const { verdict, findings } = await db.health();
      const isPast = findings.every((finding) => finding.includes('keeps losing elections'));
      return (verdict !== 'failed' && isPast) || findings.join(' ');
    });
    await this.until('every replica votes', (groups) =>
      groups.every(({ replicas }) => replicas.every(({ role }) => role !== 'learner')),
    );
  }

  async close(): Promise<void> {
    this.links.close();
    const closed = Promise.allSettled([...this.#stores, ...this.#others].map((one) => one.close()));
    await within(this.#site.deps.timers, closeMsMax, closed);
  }

  async #start(host: string, { flags, program }: NodeLaunch): Promise<void> {
    await this.route(host);
    if (flags !== undefined) this.#flags.set(host, flags);
    const words = [
      ...['node', '--dir', this.folderOf(host), '--listen', this.addressOf(host)],
      ...['--peers', this.#founders.map((peer) => this.addressOf(peer)).join(',')],
      ...['--certs', this.certificates, ...engineFlags, ...(this.#flags.get(host) ?? [])],
    ];
    let isReady = false;
    const onLine = (line: string): void => {
      const event = /"event":"([^"]*)"/.exec(line)?.[1] ?? 'output';
      isReady ||= event === 'ready';
      if (this.events.length < eventsMax)
        this.events.push({ host, atMs: machineMs(), event, line });
    };
    const child = this.#site.start(words, onLine, { host, ...(program && { program }) });
    this.#processes.set(host, child);
    const exited = child.closed.then((end) => {
      this.#processes.delete(host);
      const text = `${host} exited by itself (${end}): ${child.errors.trim()}`;
      if (isReady && !this.#mayExit.delete(child)) this.#site.crashes.push(text);
      return text;
    });
    await this.#site.until(`${host} serves`, async () => {
      const last = this.events.findLast((one) => one.host === host);
      return isReady || !child.isRunning || (last?.line ?? false);
    });
    if (!isReady) throw new ThemisError('THEMIS_TASK_FAILED', await exited);
  }
}
