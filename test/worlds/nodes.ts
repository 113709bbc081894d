/**
 * The world of nodes: each runs in this process, on a folder of its own.
 *
 *   virtual   disks and links in memory, in virtual time
 *   real      real disks, threads and clock; links in memory, which `land` can cut
 *   sockets   all is real, and the nodes come from the public `startNode`
 */

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { startNode } from '../../src/api/server/index.ts';
import type { NodeOptions, RunningNode } from '../../src/cluster/member/index.ts';
import type { NodeOwner } from '../../src/cluster/member/node-links.ts';
import { startNodeOn } from '../../src/cluster/member/start/start-node-on.ts';
import { type NodeMachine, nodeMachine } from '../../src/cluster/replica/index.ts';
import type { ClusterChange } from '../../src/protocols/metadata/index.ts';
import { isThemisError, must } from '../../src/runtime/base/index.ts';
import { validateOptions } from '../../src/runtime/config/index.ts';
import { EventLog } from '../../src/runtime/events/index.ts';
import {
  backgroundFilesOver,
  type Clock,
  keepAlivePause,
  nodeRuntime,
  type Runtime,
} from '../../src/runtime/io/index.ts';
import { loadKernel } from '../../src/runtime/kernel/index.ts';
import type { Archiver } from '../../src/store/backup/index.ts';
import { freeAddresses } from '../api/server/free-ports.ts';
import { copyLiveFolder } from '../fixtures/live-folder.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { virtualRuntime } from '../fixtures/virtual-runtime.ts';
import { backendOnDisk, newDisk } from './embedded.ts';
import { MemoryLand } from './memory-land.ts';

/** Pause between two looks, in milliseconds. */
const lookMs = 20;
/** Half a minute of looks. */
const looksOfReport = 1_500;

const small = { computeThreads: 1, segmentBytes: 32 * 2 ** 20 };

type Kind = 'virtual' | 'real' | 'sockets';

export class NodeWorld {
  readonly root: string;
  readonly runtime: () => Runtime;
  readonly land = new MemoryLand();
  readonly peers: readonly string[];
  readonly running = new Map<number, RunningNode>();
  nodeLostMs = 60_000;
  /** Of the nodes that are started next. */
  owner: NodeOwner | null = null;
  isObserved = false;
  /** Busy nodes spread the leaders among them. */
  areBusy = false;
  archiver: Archiver | null = null;
  machine: NodeMachine;
  readonly #kind: Kind;
  /** The options of every node, unless its start names others. */
  readonly #options: Partial<NodeOptions>;

  /** `nodes` is their number, or their addresses. Nodes are numbered from 1. */
  constructor(
    nodes: number | readonly string[],
    kind: Kind = 'real',
    options: Partial<NodeOptions> = {},
  ) {
    const isVirtual = kind === 'virtual';
    this.#kind = kind;
    this.#options = options;
    this.root = isVirtual ? '/nodes' : temporaryFolder();
    this.runtime = isVirtual ? virtualRuntime : nodeRuntime;
    this.machine = isVirtual ? memoryMachine() : nodeMachine(undefined);
    this.peers =
      typeof nodes === 'number'
        ? Array.from({ length: nodes }, (_, at) => addressOf(at + 1))
        : nodes;
  }

  /** A world on free ports, whose nodes have not started. */
  static async onSockets(count: number, options: Partial<NodeOptions> = {}): Promise<NodeWorld> {
    return new NodeWorld(await freeAddresses(count), 'sockets', options);
  }

  /** A world on free ports, whose nodes serve. */
  static async serving(count: number, options: Partial<NodeOptions> = {}): Promise<NodeWorld> {
    await using failing = new AsyncDisposableStack();
    const world = failing.use(await NodeWorld.onSockets(count, options));
    await world.startAll(world.peers.map((_, at) => at + 1));
    failing.move();
    return world;
  }

  /** The nodes that were started and not stopped by `stop`, by rising number. */
  get nodes(): RunningNode[] {
    return [...this.running].sort(([a], [b]) => a - b).map(([, node]) => node);
  }

  node(number: number): RunningNode {
    return must(this.running.get(number), 'it was started');
  }

  folder(node: number): string {
    return join(this.root, `n${node}`);
  }

  async start(
    node: number,
    options: Partial<NodeOptions> = {},
    clock: Clock = this.runtime().clock,
  ): Promise<RunningNode> {
    const all = {
      directory: this.folder(node),
      listen: this.peers[node - 1] ?? addressOf(node),
      peers: this.peers,
      certificates: null,
      shards: 2,
      engine: this.#kind === 'sockets' ? small : { ...small, ringBytes: 64 * 2 ** 20 },
      ...this.#options,
      ...options,
    };
    const started = await (this.#kind === 'sockets'
      ? startNode(all)
      : this.#startInLand(all, clock));
    this.running.set(node, started);
    return started;
  }

  #startInLand(options: NodeOptions, clock: Clock): Promise<RunningNode> {
    const { timers, random } = this.runtime();
    const events = new EventLog(clock);
    if (options.onEvent !== undefined) events.subscribe(options.onEvent);
    return startNodeOn(options, {
      links: this.land.links(),
      machine: this.machine,
      clock,
      timers,
      random,
      nodeLostMs: this.nodeLostMs,
      archiver: this.archiver,
      events,
      isObserved: this.isObserved,
      loop: { percent: 0, isBusy: this.areBusy, sample: () => undefined },
      ...(this.owner && { owner: this.owner }),
    });
  }

  /** Starts nodes, and returns them, and some others, when they serve. */
  async startAll(
    nodes: readonly number[],
    options: Partial<NodeOptions> = {},
    others: readonly number[] = [],
  ): Promise<[RunningNode, ...RunningNode[]]> {
    for (const node of nodes) await this.start(node, options);
    const all = [...nodes, ...others].map((node) => this.node(node));
    await Promise.all(all.map((node) => node.whenReady()));
    return all as [RunningNode, ...RunningNode[]];
  }

  /** Copies the folder of a node, which may be running. */
  copy(node: number, name: string): void {
    copyLiveFolder(this.folder(node), join(this.root, name));
  }

  /**
   * Resolves when it holds. The test runner ends a test that waits for too long, and shows what the
   * nodes said meanwhile.
   */
  async until(holds: () => boolean): Promise<void> {
    for (let looks = 1; !holds(); looks++) {
      if (looks % looksOfReport === 0) console.log(this.#report());
      await keepAlivePause(this.runtime(), lookMs);
    }
  }

  /** Asks all nodes until one that leads the metadata shard has done it. */
  async change(change: ClusterChange): Promise<void> {
    const calls = this.land.links();
    try {
      for (let isDone = false; !isDone;) {
        const asked = [...this.running.values()].map(({ address }) => {
          return calls.callsOf(address).change(change);
        });
        const answers = await Promise.allSettled(asked);
        isDone = answers.some(({ status }) => status === 'fulfilled');
        const refused = answers.find((answer) => answer.status === 'rejected' && !mayRetry(answer));
        if (!isDone && refused?.status === 'rejected') throw refused.reason;
        if (!isDone) await keepAlivePause(this.runtime(), lookMs);
      }
    } finally {
      await calls.close();
    }
  }

  async stop(node: number): Promise<void> {
    await this.running.get(node)?.stop();
    this.running.delete(node);
  }

  /** What each node knows, a line for each. */
  #report(): string {
    const lines = [...this.running].map(([node, running]) => {
      const { nodes, shards, groups } = running.status();
      return `node ${node}: ${JSON.stringify({ nodes, shards, groups })}`;
    });
    return ['It does not hold yet.', ...lines].join('\n');
  }

  async close(): Promise<void> {
    for (const node of [...this.running.keys()]) await this.stop(node);
    if (this.#kind !== 'virtual') rmSync(this.root, { recursive: true, force: true });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/** Creates a cluster of two shards on sockets, and ends it when the work is done. */
export async function onSockets(
  count: number,
  work: (addresses: readonly string[], nodes: readonly RunningNode[]) => Promise<void>,
): Promise<void> {
  await using world = await NodeWorld.serving(count);
  await work(world.peers, world.nodes);
}

function memoryMachine(): NodeMachine {
  const disk = newDisk();
  const create = () => backendOnDisk(disk, disk.fileSystem, true);
  return {
    ...virtualRuntime(),
    fileSystem: disk.fileSystem,
    files: backgroundFilesOver(disk.fileSystem),
    kernel: loadKernel(),
    lock: async () => async () => undefined,
    engine: (directory, given) => {
      return { own: create(), member: create, options: validateOptions(directory, given) };
    },
  };
}

function mayRetry({ reason }: PromiseRejectedResult): boolean {
  return isThemisError(reason) && reason.retryable;
}

function addressOf(node: number): string {
  return `127.0.0.1:${7100 + node}`;
}
