/** Clusters of nodes in this process, each on a folder of its own: real, or in virtual time. */

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import type { NodeOptions, RunningNode } from '../../src/cluster/member/index.js';
import type { NodeOwner } from '../../src/cluster/member/node-links.js';
import { startNodeOn } from '../../src/cluster/member/start/start-node-on.js';
import { type NodeMachine, nodeMachine } from '../../src/cluster/replica/index.js';
import type { ClusterChange } from '../../src/protocols/metadata/index.js';
import { isThemisError, must } from '../../src/runtime/base/index.js';
import { validateOptions } from '../../src/runtime/config/index.js';
import { EventLog } from '../../src/runtime/events/index.js';
import {
  backgroundFilesOver,
  type Clock,
  keepAlivePause,
  nodeRuntime,
  type Runtime,
} from '../../src/runtime/io/index.js';
import { loadKernel } from '../../src/runtime/kernel/index.js';
import type { Archiver } from '../../src/store/backup/index.js';
import { copyLiveFolder } from '../fixtures/live-folder.js';
import { temporaryFolder } from '../fixtures/temporary-folder.js';
import { virtualRuntime } from '../fixtures/virtual-runtime.js';
import { backendOnDisk, newDisk } from './embedded.js';
import { MemoryLand } from './memory-land.js';

/** Pause between two looks, in milliseconds. */
const lookMs = 20;
/** Half a minute of looks. */
const looksOfReport = 1_500;

const small = { computeThreads: 1, ringBytes: 64 * 2 ** 20, segmentBytes: 32 * 2 ** 20 };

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
  readonly #isReal: boolean;

  /** `real`: with disks, threads and clock. `virtual`: in memory, and in virtual time. */
  constructor(nodes: number, kind: 'real' | 'virtual' = 'real') {
    this.#isReal = kind === 'real';
    this.root = this.#isReal ? temporaryFolder() : '/nodes';
    this.runtime = this.#isReal ? nodeRuntime : virtualRuntime;
    this.machine = this.#isReal ? nodeMachine(undefined) : memoryMachine();
    this.peers = Array.from({ length: nodes }, (_, at) => addressOf(at + 1));
  }

  folder(node: number): string {
    return join(this.root, `n${node}`);
  }

  async start(
    node: number,
    options: Partial<NodeOptions> = {},
    clock: Clock = this.runtime().clock,
  ): Promise<RunningNode> {
    const { timers, random } = this.runtime();
    const events = new EventLog(clock);
    if (options.onEvent !== undefined) events.subscribe(options.onEvent);
    const started = await startNodeOn(
      {
        directory: this.folder(node),
        listen: addressOf(node),
        peers: this.peers,
        certificates: null,
        shards: 2,
        engine: small,
        ...options,
      },
      {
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
      },
    );
    this.running.set(node, started);
    return started;
  }

  /** Starts nodes, and returns them, and some others, when they serve. */
  async startAll(
    nodes: readonly number[],
    options: Partial<NodeOptions> = {},
    others: readonly number[] = [],
  ): Promise<[RunningNode, ...RunningNode[]]> {
    for (const node of nodes) await this.start(node, options);
    const all = [...nodes, ...others].map((node) => must(this.running.get(node), 'it was started'));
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
    if (this.#isReal) rmSync(this.root, { recursive: true, force: true });
  }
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
