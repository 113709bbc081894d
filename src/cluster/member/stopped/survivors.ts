/**
 * Runs the stopped nodes that are left of a cluster in this process, without sockets. A group that
 * has no majority among them is forced to go on from the best log (replica/unsafe-recover.ts).
 */

import {
  type ClusterDirectory,
  groupOf,
  type Topology,
} from '../../../protocols/metadata/index.js';
import { must, ThemisError, Undo } from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import { holdProcess, MemoryNetwork, nodeTimers, setImmediate } from '../../../runtime/io/index.js';
import { groupName, type ShardService } from '../../../store/contract/index.js';
import {
  NodeEngine,
  type NodeMachine,
  type SurvivingGroup,
  survivingGroup,
} from '../../replica/index.js';
import { RoutedStore, ShardLeader } from '../../router/index.js';
import { SlotMover } from '../directory/slot-mover.js';
import { newestOf, type SurvivingFolder } from './surviving-folders.js';

type KnownShards = Pick<Topology, 'shards' | 'slots'>;

export class Survivors {
  /** By number; 0 is the metadata shard. */
  readonly groups: SurvivingGroup[] = [];
  readonly #machine: NodeMachine;
  readonly #undo: Undo;
  readonly #engines: NodeEngine[] = [];
  readonly #timers = nodeTimers();
  readonly #folders: readonly SurvivingFolder[];
  #metadata: ShardLeader | null = null;
  #store: RoutedStore | null = null;

  /**
   * Opens the logs, and changes no entry. The caller has locked the folders, and stops the
   * nodes by `undo`. Throws THEMIS_UNAVAILABLE when a shard has no replica in the folders.
   */
  static async open(
    machine: NodeMachine,
    folders: readonly SurvivingFolder[],
    undo: Undo,
  ): Promise<Survivors> {
    const survivors = new Survivors(machine, folders, undo);
    survivors.groups.push(...(await survivors.#open(folders, newestOf(folders))));
    return survivors;
  }

  private constructor(machine: NodeMachine, folders: readonly SurvivingFolder[], undo: Undo) {
    this.#machine = machine;
    this.#folders = folders;
    this.#undo = undo;
    // Nodes wait on timers that do not hold the event loop.
    const release = holdProcess();
    undo.add(async () => release());
    undo.add(() => this.#stop());
  }

  /** Forces the groups, and resolves with their store when each has a leader. */
  async start(): Promise<RoutedStore> {
    await this.#force(this.groups);
    const known = await (await this.directory()).read();
    checkReplicas(known, (group) => (this.groups[group]?.lastIndex ?? 0) > 0 || this.#lacks(group));
    if (this.#lacks(known.shards.length - 1)) await this.#joinNewShard(known);
    const readSlots = async () => {
      return must((await (await this.directory()).read()).slots, 'a cluster that ran has slots');
    };
    const source = {
      slots: await readSlots(),
      refresh: async () => {
        source.slots = await readSlots();
      },
    };
    const { kernel } = this.#machine.kernel;
    const store = new RoutedStore({
      form: 'embedded',
      kernel,
      source,
      clusterId: newestOf(this.#folders).clusterId,
      clock: this.#machine.clock,
      timers: this.#timers,
      hold: holdProcess,
      services: (shard) => this.#servicesOf(shard),
    });
    this.#store = store;
    this.#undo.add(() => store.close());
    // A shard that is closed for a split serves again only after the split.
    const leaderOf = (shard: number) => store.routeTo(shard).leader;
    await new SlotMover({ kernel, directory: () => this.directory(), leaderOf }).run();
    await source.refresh();
    await store.whenServed();
    return store;
  }

  /** The cluster's directory, at the leader of the metadata shard. */
  directory(): Promise<ClusterDirectory> {
    return must(this.#metadata, 'the nodes are open').call(async ({ node }) => {
      const engine = this.#engines.find((one) => one.node.self.node === node);
      const directory = (await engine?.directory()) ?? null;
      if (directory !== null) return directory;
      throw new ThemisError('THEMIS_NOT_LEADER', 'Another node leads the metadata shard.');
    });
  }

  /** Returns the groups that some node hosts, in order. */
  async #open(folders: readonly SurvivingFolder[], known: KnownShards): Promise<SurvivingGroup[]> {
    const network = new MemoryNetwork({ defer: setImmediate });
    for (const folder of folders) await this.#add(folder, network);
    this.#metadata = new ShardLeader({
      group: 0,
      services: () => this.#servicesOf(0),
      timers: this.#timers,
      hold: holdProcess,
      leaderWaitMs: limits.leaderWaitMs,
    });
    const found = { backend: this.#machine, nodes: this.#engines.map(({ node }) => node) };
    const length = Math.max(...this.#engines.map(({ groupCount }) => groupCount));
    const groups = Array.from({ length }, (_, group) => {
      return survivingGroup(found, group, !isNeeded(known, group));
    });
    checkReplicas(known, (group) => (groups[group] ?? null) !== null);
    return groups.flatMap((group) => group ?? []);
  }

  async #force(groups: readonly SurvivingGroup[]): Promise<void> {
    for (const engine of this.#engines) {
      const own = groups.filter(({ node }) => node === engine.node.self.node);
      const forced = own.flatMap(({ group, forced }) => (forced ? [[group, forced] as const] : []));
      await engine.start(new Map(forced));
    }
  }

  #lacks(group: number): boolean {
    return this.#engines.some(({ groupCount }) => groupCount <= group);
  }

  /** A node stopped before it had joined the new shard of a split. Only a start can force that. */
  async #joinNewShard(known: KnownShards): Promise<void> {
    const groups = known.shards.length;
    for (const engine of this.#engines) {
      for (const { founders } of known.shards.slice(engine.groupCount)) {
        await engine.addGroup(must(founders, 'a shard that is added has founders'));
      }
    }
    await this.#stop();
    const folders = this.#folders.map(({ directory, membership }) => {
      return { directory, membership: { ...membership, groups } };
    });
    await this.#force(await this.#open(folders, known));
  }

  async #stop(): Promise<void> {
    this.#metadata?.close();
    const undo = new Undo();
    for (const engine of this.#engines.splice(0)) undo.add(() => engine.stop());
    await undo.run();
  }

  async #add({ directory, membership }: SurvivingFolder, network: MemoryNetwork): Promise<void> {
    const engine: NodeEngine = await NodeEngine.open({
      directory,
      membership,
      network,
      machine: this.#machine,
      options: {},
      others: () => {
        const others = this.#engines.filter((one) => one !== engine && one.isRunning);
        return others.map(({ largeValues }) => largeValues.fragments);
      },
      wanted: () => null,
      slots: () => membership.slots,
      peerOf: (shard) => {
        if (this.#store !== null) return this.#store.peerOf(shard);
        throw new ThemisError('THEMIS_UNAVAILABLE', 'The shards have no leaders yet.');
      },
      changed: () => undefined,
      failed: () => undefined, // The calls to the node reject.
    });
    this.#engines.push(engine);
  }

  #servicesOf(shard: number): ShardService[] {
    return this.#engines.flatMap((engine) => engine.serviceOf(shard) ?? []);
  }
}

/** The new shard of a split has no slots until all its keys are copied, which can be repeated. */
function isNeeded({ slots }: KnownShards, group: number): boolean {
  return group === 0 || slots === null || slots.shards.some((shard) => groupOf(shard) === group);
}

function checkReplicas(known: KnownShards, hasReplica: (group: number) => boolean): void {
  const lacking = known.shards.filter(({ shard }) => isNeeded(known, shard) && !hasReplica(shard));
  if (lacking.length === 0) return;
  const where = lacking.map(
    ({ shard, members }) => `${groupName(shard)} (nodes ${members.join(', ')})`,
  );
  const message =
    `No folder has the data of ${where.join(', ')}. Use the folder of one of those ` +
    'nodes (themis cluster recover takes several), or restore a backup into a new cluster.';
  throw new ThemisError('THEMIS_UNAVAILABLE', message);
}
