/**
 * How long writes wait when the node that leads most shards is killed, is stopped (SIGSTOP), or has
 * a disk that hangs. The figure of a fault is the longest latency of any write during it. Three
 * nodes with four shards; every write must succeed. Hung disks need root.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { must } from '../../src/base/index.js';
import { connect } from '../../src/client/index.js';
import type { Themis } from '../../src/engine/index.js';
import { FreezableDisk } from './freezable-disk.js';
import { endProcesses } from './processes.js';
import { startNodes } from './themis-members.js';

const { values } = parseArgs({
  options: {
    faults: { type: 'string', default: '30' },
    kinds: { type: 'string', default: 'kill,stop,hang' },
    writers: { type: 'string', default: '16' },
    'pause-ms': { type: 'string', default: '20' },
  },
});
const kinds = values.kinds.split(',');
/** Longer than a node needs to give up a hung disk, so that the transfer is measured, too. */
const faultMs = 1_300;
/** A node that has stalled does not lead for a second. */
const recoveryMs = 1_100;
const targetMs = 1_000;

type Nodes = Awaited<ReturnType<typeof startNodes>>;
type Heal = () => Promise<unknown>;

/** Each writer has one key, and so one shard. */
class Writers {
  longestMs = 0;
  readonly #open = new Set<Promise<void>>();
  readonly #running: Promise<unknown>;
  #isOver = false;

  constructor(db: Themis) {
    const lanes = Array.from({ length: Number(values.writers) }, (_, at) => this.#write(db, at));
    this.#running = Promise.all(lanes);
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

  async #write(db: Themis, lane: number): Promise<void> {
    while (!this.#isOver) {
      const beganMs = performance.now();
      const put = db.put(`key ${lane * 7919}`, 'v'.repeat(100)).then(() => {
        this.longestMs = Math.max(this.longestMs, performance.now() - beganMs);
      });
      this.#open.add(put);
      await put;
      this.#open.delete(put);
      await sleep(Number(values['pause-ms']));
    }
  }
}

/** The index of the node that leads most shards, once every replica follows a leader. */
async function busiestOf(db: Themis): Promise<number> {
  for (; ; await sleep(50, undefined, { signal: interrupted.signal })) {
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
  if (kind !== 'stop') throw new RangeError('--kinds takes kill, stop and hang');
  child.kill('SIGSTOP');
  return async () => child.kill('SIGCONT');
}

async function measure(nodes: Nodes, disks: readonly FreezableDisk[]): Promise<number[]> {
  const db = await connect(nodes.addresses, { insecure: true });
  const writers = new Writers(db);
  const waits: number[] = [];
  try {
    while (waits.length < Number(values.faults) && !interrupted.signal.aborted) {
      await sleep(recoveryMs);
      const kind = must(kinds[waits.length % kinds.length], 'a kind');
      const at = await busiestOf(db);
      const beforeMs = writers.longestMs;
      writers.longestMs = 0;
      const heal = await inject(kind, at, nodes, disks[at]);
      try {
        await sleep(faultMs);
        await writers.answered();
        waits.push(writers.longestMs);
        const [wait, before] = [writers.longestMs.toFixed(0), beforeMs.toFixed(0)];
        console.log(`${kind} node ${at + 1}: ${wait} ms (since the last fault: ${before} ms)`);
        writers.longestMs = 0;
      } finally {
        await heal();
      }
    }
  } finally {
    await writers.stop().finally(() => db.close());
  }
  return waits;
}

const interrupted = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => interrupted.abort());
const root = mkdtempSync(path.join(tmpdir(), 'themis-failover-'));
const folder = path.join(root, 'nodes');
const disks: FreezableDisk[] = [];
try {
  for (const at of kinds.includes('hang') ? [0, 1, 2] : []) {
    disks.push(new FreezableDisk(path.join(folder, `${at}`)));
  }
  const nodes = await startNodes(folder, 3, {});
  const waits = (await measure(nodes, disks).finally(nodes.close)).sort((a, b) => a - b);
  const at = (share: number): number => waits[Math.ceil(share * waits.length) - 1] ?? Number.NaN;
  console.log(
    `${waits.length} faults: p50 ${at(0.5).toFixed(0)} ms, p99 ${at(0.99).toFixed(0)} ms`,
  );
  if (!(at(0.99) <= targetMs)) process.exitCode = 1;
} finally {
  for (const disk of disks) disk.unmount();
  rmSync(root, { recursive: true });
}
