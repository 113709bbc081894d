/**
 * How long writes wait when the node that leads most shards is killed, is stopped (SIGSTOP), or has
 * a disk that hangs. The figure of a fault is the longest latency of any write during it. Three
 * nodes with four shards; every write must succeed. Hung disks need root.
 */
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '../../src/api/client/index.ts';
import type { Themis } from '../../src/api/database/index.ts';
import { must } from '../../src/runtime/base/index.ts';
import { rowsOf, type SuiteResult, sampleOfTimes } from '../harness/index.ts';
import { FreezableDisk } from './freezable-disk.ts';
import { type ClusterOptions, majority } from './options.ts';
import { endProcesses } from './processes.ts';
import { startNodes } from './themis-members.ts';

const writerCount = 16;
const pauseMs = 20;
/** Longer than a node needs to give up a hung disk, so that the transfer is measured, too. */
const faultMs = 1_300;
/** A node that has stalled does not lead for a second. */
const recoveryMs = 1_100;

type Nodes = Awaited<ReturnType<typeof startNodes>>;
type Heal = () => Promise<unknown>;

/** Each writer has one key, and so one shard. */
class Writers {
  longestMs = 0;
  readonly #open = new Set<Promise<void>>();
  readonly #running: Promise<unknown>;
  #isOver = false;

  constructor(db: Themis) {
    const workers = Array.from({ length: writerCount }, (_, at) => this.#write(db, at));
    this.#running = Promise.all(workers);
    // `stop` throws the failure, after the disks have thawed.
    this.#running.catch(() => undefined);
  }

  /** Resolves when the writes that are open now have their answers. */
  async answered(): Promise<void> {
    await Promise.all(this.#open);
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await this.#running;
  }

  async #write(db: Themis, worker: number): Promise<void> {
    while (!this.#isOver) {
      const beganMs = performance.now();
      const put = db.put(`key ${worker * 7919}`, 'v'.repeat(100)).then(() => {
        this.longestMs = Math.max(this.longestMs, performance.now() - beganMs);
      });
      this.#open.add(put);
      await put;
      this.#open.delete(put);
      await sleep(pauseMs);
    }
  }
}

/** The index of the node that leads most shards, once every replica follows a leader. */
async function busiestOf(db: Themis, signal: AbortSignal): Promise<number> {
  for (; ; await sleep(50, undefined, { signal })) {
    const { groups = [] } = await db.info();
    const isWhole = groups.every(({ leader, replicas }) => {
      return leader !== null && replicas.length === 3 && replicas.every(({ lag }) => lag < 100);
    });
    const led = [1, 2, 3].map((node) => groups.filter(({ leader }) => leader === node).length);
    if (isWhole) return led.indexOf(Math.max(...led));
  }
}

async function inject(kind: string, at: number, nodes: Nodes, disk?: FreezableDisk): Promise<Heal> {
  const child = must(nodes.processes[at], 'a process');
  if (kind === 'hang') return must(disk, 'a disk').freeze();
  if (kind === 'kill') {
    await endProcesses([child]);
    return () => nodes.start(at);
  }
  child.kill('SIGSTOP');
  return async () => child.kill('SIGCONT');
}

async function measure(options: ClusterOptions, nodes: Nodes, disks: readonly FreezableDisk[]) {
  const { kills, signal } = options;
  const kinds = ['kill', 'stop', ...(disks.length === 0 ? [] : ['hang'])];
  const db = await connect(nodes.addresses, { insecure: true });
  const writers = new Writers(db);
  const waitsUs: number[] = [];
  try {
    while (waitsUs.length < kills) {
      await sleep(recoveryMs, undefined, { signal });
      const kind = must(kinds[waitsUs.length % kinds.length], 'a kind');
      const at = await busiestOf(db, signal);
      writers.longestMs = 0;
      const heal = await inject(kind, at, nodes, disks[at]);
      try {
        await sleep(faultMs);
        await writers.answered();
        waitsUs.push(writers.longestMs * 1000);
        options.progress(`cluster: ${kind} node ${at + 1}: ${writers.longestMs.toFixed(0)} ms`);
      } finally {
        await heal();
      }
    }
  } finally {
    await writers.stop().finally(() => db.close());
  }
  return sampleOfTimes(waitsUs, { cpuUsPerOperation: Number.NaN });
}

export async function measureFailover(options: ClusterOptions, result: SuiteResult): Promise<void> {
  const isRoot = process.platform === 'linux' && process.getuid?.() === 0;
  if (!isRoot) result.notes.push('failover without hung disks: they need root on Linux');
  const disks: FreezableDisk[] = [];
  try {
    for (const at of isRoot ? [0, 1, 2] : []) {
      disks.push(new FreezableDisk(path.join(options.folder, `${at}`)));
    }
    const nodes = await startNodes(options.folder, 3, {});
    const sample = await measure(options, nodes, disks).finally(nodes.close);
    const samples = new Map([['themis client', [sample]]]);
    const parameters = { inFlight: writerCount };
    result.rows.push(
      ...rowsOf({ workload: 'failover', parameters, samples, durability: majority }),
    );
  } finally {
    for (const disk of disks) disk.unmount();
  }
}
