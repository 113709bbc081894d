/**
 * Runs the stopped nodes that are left of a cluster in this process, without sockets. A group that
 * has no majority among them is forced to go on from the best log (node/unsafe-recover.ts).
 */
import { must, ThemisError, type Undo } from '../../base/index.js';
import { limits } from '../../config/index.js';
import { holdProcess, MemoryNetwork, nodeTimers, setImmediate } from '../../io/index.js';
import type { ClusterDirectory } from '../../metadata/index.js';
import {
  NodeEngine,
  type NodeMachine,
  type SurvivingGroup,
  survivingGroup,
} from '../../node/index.js';
import { RoutedStore, ShardLeader } from '../../router/index.js';
import type { ShardService } from '../../shard/index.js';
import { SlotMover } from '../slot-mover.js';
import { newestOf, type SurvivingFolder } from './surviving-folders.js';

export class Survivors {
  /** By number; 0 is the metadata shard. */
  readonly groups: SurvivingGroup[] = [];
  readonly #machine: NodeMachine;
  readonly #undo: Undo;
  readonly #engines: NodeEngine[] = [];
  readonly #timers = nodeTimers();
  readonly #metadata: ShardLeader;
  readonly #clusterId: string;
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
    const { clusterId, shards } = newestOf(folders);
    const survivors = new Survivors(machine, clusterId, undo);
    const network = new MemoryNetwork({ defer: setImmediate });
    for (const folder of folders) await survivors.#add(folder, network);
    const found = { backend: machine, nodes: survivors.#engines.map(({ node }) => node) };
    const groups = shards.map(({ shard }) => survivingGroup(found, shard));
    const lacking = shards.filter((_, at) => groups[at] === null);
    if (lacking.length > 0) {
      const where = lacking.map(({ shard, members }) => `${shard} (nodes ${members.join(', ')})`);
      const message =
        `No folder has a replica of shard ${where.join(', ')}. Give themis cluster recover the ` +
        'folder of one of those nodes, too, or restore a backup into a new cluster.';
      throw new ThemisError('THEMIS_UNAVAILABLE', message);
    }
    survivors.groups.push(...groups.flatMap((group) => group ?? []));
    return survivors;
  }

  private constructor(machine: NodeMachine, clusterId: string, undo: Undo) {
    this.#machine = machine;
    this.#clusterId = clusterId;
    this.#undo = undo;
    // Nodes wait on timers that do not hold the event loop.
    const release = holdProcess();
    undo.add(async () => release());
    this.#metadata = new ShardLeader({
      group: 0,
      services: () => this.#servicesOf(0),
      timers: this.#timers,
      hold: holdProcess,
      leaderWaitMs: limits.leaderWaitMs,
    });
    undo.add(async () => this.#metadata.close());
  }

  /** Forces the groups, and resolves with their store when each has a leader. */
  async start(): Promise<RoutedStore> {
    for (const engine of this.#engines) {
      const own = this.groups.filter(({ node }) => node === engine.node.self.node);
      const forced = own.flatMap(({ group, forced }) => (forced ? [[group, forced] as const] : []));
      await engine.start(new Map(forced));
    }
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
      ...{ form: 'embedded', kernel, source, clusterId: this.#clusterId },
      ...{ clock: this.#machine.clock, timers: this.#timers, hold: holdProcess },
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
    return this.#metadata.call(async ({ node }) => {
      const engine = this.#engines.find((one) => one.node.self.node === node);
      const directory = (await engine?.directory()) ?? null;
      if (directory !== null) return directory;
      throw new ThemisError('THEMIS_NOT_LEADER', 'Another node leads the metadata shard.');
    });
  }

  async #add({ directory, membership }: SurvivingFolder, network: MemoryNetwork): Promise<void> {
    const engine: NodeEngine = await NodeEngine.open({
      ...{ directory, membership, network, machine: this.#machine, options: {} },
      others: () => {
        const others = this.#engines.filter((one) => one !== engine && one.isRunning);
        return others.map(({ largeValues }) => largeValues.fragments);
      },
      wanted: () => null,
      peerOf: (shard) => {
        if (this.#store !== null) return this.#store.peerOf(shard);
        throw new ThemisError('THEMIS_UNAVAILABLE', 'The shards have no leaders yet.');
      },
      changed: () => undefined,
      failed: () => undefined, // The calls to the node reject.
    });
    this.#engines.push(engine);
    this.#undo.add(() => engine.stop());
  }

  #servicesOf(shard: number): ShardService[] {
    return this.#engines.flatMap((engine) => engine.serviceOf(shard) ?? []);
  }
}
