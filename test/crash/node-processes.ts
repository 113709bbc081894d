/**
 * Clusters of real processes that are killed, paused and emptied, with clients that write all the
 * time. In the end every acknowledged write must be present, and the cluster healthy.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import * as assert from 'uvu/assert';
import { must } from '../../src/base/index.js';
import { connect } from '../../src/client/index.js';
import type { NodeOptions } from '../../src/cluster/index.js';
import type { StoreStatus, Themis } from '../../src/index.js';
import { temporaryFolder } from '../fixtures/temporary-folder.js';
import { freeAddresses } from '../server/free-ports.js';

const program = fileURLToPath(new URL('../fixtures/node-child.js', import.meta.url));
const engine = { computeThreads: 1, segmentBytes: 32 * 2 ** 20 };
export type Client = Themis<string, string>;
type ReplicaStatus = NonNullable<StoreStatus['groups']>[number]['replicas'][number];

/** A cluster that is not whole after this hangs. */
const patienceMs = 60_000;

/** Where the nodes run. */
export interface Places {
  /** The last one is for a node that joins later. */
  readonly addresses: readonly string[];
  readonly certificates: string | null;
  /** Words before the command of a node. */
  readonly launcher: (node: number) => readonly string[];
}

export class NodeProcesses {
  readonly root = temporaryFolder();
  readonly addresses: readonly string[];
  readonly #founders: number;
  readonly #shards: number;
  readonly #places: Places;
  readonly #children = new Map<number, ChildProcess>();
  readonly #errors = new Map<number, string>();
  readonly #clients: Client[] = [];

  static async create(founders: number, shards: number): Promise<NodeProcesses> {
    const addresses = await freeAddresses(founders + 1);
    const places = { addresses, certificates: null, launcher: () => [] };
    return new NodeProcesses(founders, places, shards);
  }

  constructor(founders: number, places: Places, shards = 2) {
    this.#founders = founders;
    this.#shards = shards;
    this.#places = places;
    this.addresses = places.addresses;
  }

  /** Resolves when the nodes serve. */
  async start(...nodes: readonly number[]): Promise<void> {
    await Promise.all(nodes.map((node) => this.#start(node)));
  }

  /** Resolves when the process has ended. */
  async end(node: number, signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    const child = must(this.#children.get(node), 'the node runs');
    this.#children.delete(node);
    const ended = once(child, 'exit');
    child.kill(signal);
    await ended;
  }

  /** Resolves when the process has ended by itself, with what it wrote to stderr. */
  async ended(node: number): Promise<string> {
    const child = this.#children.get(node);
    if (child !== undefined) await inTime(once(child, 'close'), () => `node ${node} ends`);
    return this.#errors.get(node) ?? '';
  }

  /** The node stands still for so long, and does not know it. */
  async pause(node: number, ms: number): Promise<void> {
    const child = must(this.#children.get(node), 'the node runs');
    child.kill('SIGSTOP');
    await delay(ms);
    child.kill('SIGCONT');
  }

  empty(node: number): void {
    rmSync(this.folder(node), { recursive: true });
  }

  async connect(): Promise<Client> {
    const endpoints = this.addresses.slice(0, this.#founders);
    const db = await connect<string, string>(endpoints, { insecure: true });
    this.#clients.push(db);
    return db;
  }

  async close(): Promise<void> {
    for (const db of this.#clients) await db.close();
    for (const node of [...this.#children.keys()]) await this.end(node, 'SIGKILL');
    rmSync(this.root, { recursive: true, force: true });
  }

  async #start(node: number): Promise<void> {
    const options: NodeOptions = {
      directory: this.folder(node),
      listen: must(this.addresses[node - 1], 'the node has an address'),
      peers: this.addresses.slice(0, this.#founders),
      certificates: this.#places.certificates,
      shards: this.#shards,
      engine,
    };
    const words = [process.execPath, program, JSON.stringify(options)];
    const [command = '', ...rest] = [...this.#places.launcher(node), ...words];
    const child = spawn(command, rest, { stdio: ['ignore', 'pipe', 'pipe'] });
    this.#children.set(node, child);
    this.#errors.set(node, '');
    const errors = (): string => this.#errors.get(node) ?? '';
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      this.#errors.set(node, errors() + text);
    });
    child.once('exit', () => {
      if (this.#children.get(node) === child) this.#children.delete(node);
    });
    const ready = once(child.stdout, 'data');
    const ended = once(child, 'close').then(() => {
      throw new Error(`Node ${node} ended while it started: ${errors()}`);
    });
    await inTime(Promise.race([ready, ended]), () => `node ${node} serves; it said: ${errors()}`);
    ended.catch(() => undefined); // It may end from now on.
  }

  /** Resolves when the replicas of all groups are so. */
  async until(db: Client, holds: (replicas: readonly ReplicaStatus[]) => boolean): Promise<void> {
    const held = async (): Promise<void> => {
      for (;;) {
        const { groups = [] } = await db.info();
        if (holds(groups.flatMap(({ replicas }) => replicas))) return;
        await delay(100);
      }
    };
    await inTime(held(), () => 'replicas are where they should be');
  }

  folder(node: number): string {
    return join(this.root, `n${node}`);
  }
}

/** Writers that put a new key at a time, and remember which ones were acknowledged. */
export class Writers {
  readonly #db: Client;
  readonly #acknowledged = new Map<string, string>();
  readonly #failures: string[] = [];
  readonly #running: Promise<void>[];
  #isOver = false;

  constructor(db: Client, count: number) {
    this.#db = db;
    this.#running = Array.from({ length: count }, (_, writer) => this.#write(writer));
  }

  get acknowledged(): number {
    return this.#acknowledged.size;
  }

  /** Resolves when so many more writes were acknowledged. */
  async more(count: number): Promise<void> {
    const enough = this.acknowledged + count;
    const written = async (): Promise<void> => {
      while (this.acknowledged < enough && !this.#isOver) await delay(5);
    };
    await inTime(written(), () => `writes go on; failures: ${this.#failures.join('; ')}`);
  }

  /** Ends the writers and reads everything back; returns the failures of single writes. */
  async verify(): Promise<readonly string[]> {
    this.#isOver = true;
    await Promise.all(this.#running);
    const found = new Map<string, string>();
    for await (const [key, value] of this.#db.iterator()) found.set(key, value);
    const lost = [...this.#acknowledged].filter(([key, value]) => found.get(key) !== value);
    assert.equal(lost, [], `of ${this.acknowledged} acknowledged writes`);
    return this.#failures;
  }

  async #write(writer: number): Promise<void> {
    for (let number = 0; !this.#isOver && this.#db.status === 'open'; number++) {
      const key = `${writer}:${number}`;
      const value = `${key}:${'x'.repeat(100)}`;
      try {
        await this.#db.put(key, value);
        this.#acknowledged.set(key, value);
      } catch (error) {
        this.#failures.push(String(error));
        await delay(10);
      }
    }
  }
}

/** Resolves when every group has a leader and as many voters as before, and nothing is amiss. */
export async function whole(db: Client): Promise<void> {
  let findings: readonly string[] = [];
  const well = async (): Promise<void> => {
    for (;;) {
      const health = await db.health();
      findings = health.findings;
      const { groups = [] } = await db.info();
      const learners = groups.flatMap(({ replicas }) => {
        return replicas.filter(({ role }) => role === 'learner');
      });
      if (health.verdict === 'healthy' && learners.length === 0) return;
      await delay(100);
    }
  };
  await inTime(well(), () => `the cluster is whole: ${findings.join('; ')}`);
}

function delay(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

export async function inTime<T>(work: Promise<T>, what: () => string): Promise<T> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error(`Too late: ${what()}`)), patienceMs);
  });
  try {
    return await Promise.race([work, late]);
  } finally {
    clearTimeout(timer);
  }
}
