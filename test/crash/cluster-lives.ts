/**
 * Runs an embedded cluster in a series of processes: each is killed, and its folders are damaged
 * before the next one opens them. The operations of all clients form one history.
 *
 * The damage leaves every entry intact somewhere: it hits one node at a time, until a process has
 * recovered all nodes; or all nodes at once, each in different entries. Worse damage must be
 * refused, and is then undone.
 */
import { cpSync, existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import * as assert from 'uvu/assert';
import type { ThemisOptions } from '../../src/index.ts';
import { codeOf, messageOf } from '../../src/runtime/base/index.ts';
import { type RandomStream, seededRandom } from '../../src/runtime/io/index.ts';
import { mergedOperationsOf } from '../../src/tools/checker/index.ts';
import {
  clientKeys,
  type KeyValueHistory,
  type KeyValueOperation,
  type KillPlan,
  readAll,
  runClients,
} from './client-runs.ts';
import { type DamageName, damageNames, damageShare, damages, hasSameLog } from './folder-damage.ts';

/** The fault that hits the folders before a process opens them. */
export type Misfortune = 'nothing' | DamageName | 'every node' | 'two nodes';

export interface Life {
  readonly before: Misfortune;
  /** `opening`: killed before it is open, perhaps. */
  readonly kill: 'opening' | 'writing' | 'after a sleep';
}

export interface ClusterRun {
  readonly seed: number;
  /** An empty folder. */
  readonly parent: string;
  readonly options: ThemisOptions & { readonly replicas: number };
  readonly lives: readonly Life[];
  readonly clients: number;
  /** Told of each misfortune, in words. */
  readonly tell?: (what: string) => void;
}

/**
 * Errors with which an open may refuse a cluster that has lost a majority, or the ends of its logs.
 */
const refusals = ['THEMIS_UNAVAILABLE', 'THEMIS_FOLDER_FOREIGN', 'THEMIS_LOG_UNKNOWN'];

export async function runCluster(run: ClusterRun): Promise<KeyValueOperation[]> {
  const world = new World(run);
  const histories: KeyValueHistory[] = [];
  for (const [at, life] of run.lives.entries()) {
    try {
      histories.push(await world.befall(life.before));
      histories.push(await world.live(at, life));
    } catch (error) {
      const where = `seed ${run.seed}, life ${at + 1} (${life.kill})`;
      throw new RangeError(`${where}, ${world.last}: ${messageOf(error)}`, { cause: error });
    }
  }
  histories.push(await readAll(world.folder, run.options));
  return mergedOperationsOf(histories);
}

class World {
  readonly folder: string;
  last = 'nothing befell it';
  readonly #run: ClusterRun;
  readonly #random: RandomStream;
  readonly #yesterday: string;
  /** Nodes that may not have come back whole since they were damaged. */
  #weak = new Set<number>();
  #hasYesterday = false;

  constructor(run: ClusterRun) {
    this.#run = run;
    this.#random = seededRandom(run.seed).stream('misfortunes');
    this.folder = join(run.parent, 'data');
    this.#yesterday = join(run.parent, 'yesterday');
  }

  /** Applies a fault. Returns the reads, if it opened the folders to check the result. */
  async befall(misfortune: Misfortune): Promise<KeyValueHistory> {
    const { replicas } = this.#run.options;
    const chosen = 1 + this.#random.below(replicas);
    const next = 1 + (chosen % replicas);
    const [weak = chosen] = this.#weak;
    let seen: KeyValueHistory = [];
    if (misfortune === 'nothing') this.last = 'nothing befell it';
    else if (this.#weak.size > 1) this.last = 'nothing befell it, since it was weak';
    else if (misfortune === 'every node') this.#everyNode();
    else if (misfortune === 'two nodes') seen = await this.#twoNodes(chosen, next);
    else this.#damage(weak, misfortune);
    this.#run.tell?.(this.last);
    return seen;
  }

  async live(at: number, { kill }: Life): Promise<KeyValueHistory> {
    const { clients: count, options, seed } = this.#run;
    this.#keepYesterday(at);
    const whenWhole = this.#weak.size !== 1 || this.#random.chance(0.7);
    const clients = Array.from({ length: count }, (_, i) => at * count + i);
    const job = { folder: this.folder, seed, options, keys: clientKeys, clients, whenWhole };
    const history = await runClients({ ...job, valueBytesMax: 300 }, this.#plan(kill));
    if (whenWhole && kill !== 'opening') this.#weak.clear();
    return history;
  }

  #plan(kill: Life['kill']): KillPlan {
    const random = this.#random;
    if (kill === 'opening') return { events: 0, delayMs: 100 + random.below(900) };
    const plan = { events: 200 + random.below(1000), delayMs: random.below(10) };
    return kill === 'writing' ? plan : { ...plan, pauseMs: 200 + random.below(2500) };
  }

  /** Now and then, so that a copy is of one life ago or of several. */
  #keepYesterday(at: number): void {
    if (at === 0 || (this.#hasYesterday && this.#random.chance(0.3))) return;
    rmSync(this.#yesterday, { recursive: true, force: true });
    cpSync(this.folder, this.#yesterday, { recursive: true });
    this.#hasYesterday = true;
  }

  #damage(node: number, name: DamageName): void {
    const [folder, yesterday] = [this.folder, this.#yesterday].map((at) => join(at, nodeOf(node)));
    if (folder === undefined || yesterday === undefined) throw new RangeError('two folders');
    this.#weak.add(node);
    if (!existsSync(folder)) {
      this.last = `node ${node} was gone already`;
      return;
    }
    const hasNoYesterday = name.startsWith('yesterday') && !existsSync(yesterday);
    const what = damages[hasNoYesterday ? 'removed' : name]({
      folder,
      yesterday,
      random: this.#random,
    });
    this.last = `node ${node}: ${what}`;
  }

  /** Entries of each node's own share are damaged, and every state is gone that could replace them. */
  #everyNode(): void {
    if (this.#weak.size > 0) {
      this.last = 'nothing befell it, since a node was weak';
      return;
    }
    const { replicas, shards = 1 } = this.#run.options;
    const counts: number[] = [];
    for (let node = 1; node <= replicas; node++) {
      const folder = join(this.folder, nodeOf(node));
      counts.push(damageShare(folder, node, replicas));
      for (let group = 0; group <= shards; group++) {
        rmSync(join(folder, 'shards', `group-${group}`, 'state'), { recursive: true });
      }
    }
    this.#weak = new Set(counts.keys());
    this.last = `${counts.join(', ')} records were damaged, and all states removed`;
  }

  /** A majority is refused, and put back then; or it opens, and has everything. */
  async #twoNodes(...nodes: readonly number[]): Promise<KeyValueHistory> {
    const kept = join(this.#run.parent, 'kept');
    cpSync(this.folder, kept, { recursive: true });
    const weak = new Set(this.#weak);
    const said = nodes.map((node) => {
      this.#damage(node, damageNames[this.#random.below(damageNames.length)] ?? 'removed');
      return this.last;
    });
    this.last = said.join('; ');
    const spoilt = nodes.filter((node) => {
      return !hasSameLog(join(this.folder, nodeOf(node)), join(kept, nodeOf(node)));
    });
    const isMajority = new Set([...weak, ...spoilt]).size > 1;
    try {
      const seen = await readAll(this.folder, this.#run.options);
      this.last += '; it opened';
      return seen;
    } catch (error) {
      this.last += `; refused: ${messageOf(error)}`;
      assert.ok(isMajority && refusals.includes(codeOf(error) ?? ''), this.last);
      rmSync(this.folder, { recursive: true });
      cpSync(kept, this.folder, { recursive: true });
      this.#weak = weak;
      return [];
    } finally {
      rmSync(kept, { recursive: true });
    }
  }
}

function nodeOf(node: number): string {
  return `node-${node}`;
}
