/** A store in one of the forms, and the counts of its LevelDBs. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { RunningNode, Themis } from '../../src/index.ts';
import { connect, open, startNode } from '../fixtures/shipped.ts';
import type { Counts, Plan } from './plan.ts';

/** The options of every store of a run, also of restored ones. */
export function kernelOption(plan: Plan): { readonly kernel?: 'portable' } {
  return plan.form === 'portable' ? { kernel: 'portable' } : {};
}

/** One LevelDB of each replica gets all the data, and so the most levels. */
const shards = 1;

export class Site {
  readonly db: Themis;
  readonly #folder: string;
  readonly #nodes: readonly RunningNode[];

  private constructor(db: Themis, folder: string, nodes: readonly RunningNode[]) {
    this.db = db;
    this.#folder = folder;
    this.#nodes = nodes;
  }

  /** Nodes run in this process, at `addresses`, so a kill ends all of them at once. */
  static async open(
    plan: Plan,
    folder: string,
    addresses: readonly string[],
    life: number,
  ): Promise<Site> {
    // The smallest cache evicts blocks all the time.
    const engine = life % 2 === 0 ? {} : { cacheBytes: 2 ** 20 };
    const { form } = plan;
    if (form !== 'nodes') {
      const options = form === 'replicas' ? { replicas: 3, shards } : kernelOption(plan);
      return new Site(await open(folder, { ...options, ...engine }), folder, []);
    }
    const peers = [...addresses];
    const nodes = await Promise.all(
      peers.map((listen, at) => {
        const directory = join(folder, `${at}`);
        return startNode({ directory, listen, peers, shards, engine, certificates: null });
      }),
    );
    await Promise.all(nodes.map((node) => node.whenReady()));
    return new Site(await connect(peers, { insecure: true }), folder, nodes);
  }

  /** Adds the counts since the open. Throws if the store has found damage, which nothing caused. */
  async addCounts(counts: Counts): Promise<void> {
    const sources = this.#nodes.length > 0 ? this.#nodes : [this.db];
    const metrics = (await Promise.all(sources.map((source) => source.metrics()))).join('\n');
    counts.cacheMisses += sumOf(metrics, /^themis_state_cache_reads_total\{.*"miss".*\} (\S+)$/gm);
    // A repair would hide the wrong reads that the test looks for.
    const rebuilds = sumOf(metrics, /^themis_state_rebuilds_total\S* (\S+)$/gm);
    if (rebuilds > 0) throw new Error(`The store has rebuilt its state ${rebuilds} times.`);
    // LevelDB begins a new LOG at each open.
    for (const state of stateFolders(this.#folder)) {
      const log = readFileSync(join(state, 'LOG'), 'latin1');
      for (const [, text] of log.matchAll(/Compacted \S+ \+ \d+@(\d)/g)) {
        const level = Number(text);
        counts.compactions[level] = (counts.compactions[level] ?? 0) + 1;
      }
    }
  }

  async close(): Promise<void> {
    await this.db.close();
    await Promise.all(this.#nodes.map((node) => node.stop()));
  }
}

function sumOf(metrics: string, samples: RegExp): number {
  return [...metrics.matchAll(samples)].reduce((sum, [, value]) => sum + Number(value), 0);
}

/** Enters only the folders of nodes and shards: the others change while they are listed. */
export function stateFolders(folder: string): string[] {
  const own = join(folder, 'state');
  if (existsSync(join(own, 'LOG'))) return [own];
  return readdirSync(folder)
    .filter((name) => /^(?:(?:node-|group-)?\d+|shards)$/.test(name))
    .flatMap((name) => stateFolders(join(folder, name)));
}
