/** Runs the surviving nodes of a cluster as one store in this process, without sockets. */

import {
  type ClusterDirectory,
  groupOf,
  isPresent,
  type Topology,
} from '../../../protocols/metadata/index.ts';
import { assert, must, ThemisError, type Undo } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { keepProcessAlive, nodeTimers } from '../../../runtime/io/index.ts';
import type { ShardService } from '../../../store/contract/index.ts';
import { groupName } from '../../../store/health/index.ts';
import {
  compareReplicas,
  findFork,
  type GroupLogs,
  hasReplica,
  type NodeMachine,
} from '../../replica/index.ts';
import { RoutedStore, ShardLeader } from '../../router/index.ts';
import { SlotMover } from '../directory/slot-mover.ts';
import { StoppedNodes } from './apply.ts';
import { forkedLogs } from './findings.ts';
import { type ForcedLog, planFor } from './plan.ts';
import { absentNodes, isRecovering, newestOf, type StoppedFolder } from './survey.ts';

type KnownShards = Pick<Topology, 'shards' | 'slots'>;

export interface SurvivorsPlan {
  readonly folders: readonly StoppedFolder[];
  /** By number; 0 is the metadata shard. */
  readonly groups: readonly (GroupLogs | null)[];
  readonly forced: readonly ForcedLog<GroupLogs>[];
  /** The nodes cannot start without a recovery. */
  readonly needsRecovery: boolean;
  /** An earlier recovery was interrupted. */
  readonly isResumed: boolean;
}

/** The treatment of a shard of keys that has no replica in the folders. */
export type AbsentShards = 'refused' | 'empty';

/** Invariant: `open`, then `nodes.force`, then `serve` are called once each. */
export class Survivors {
  readonly nodes: StoppedNodes;
  readonly #machine: NodeMachine;
  readonly #undo: Undo;
  readonly #timers = nodeTimers();
  #metadata: ShardLeader | null = null;
  #store: RoutedStore | null = null;
  readonly #absentShards: AbsentShards;

  /** `undo` stops the nodes. */
  constructor(machine: NodeMachine, undo: Undo, absentShards: AbsentShards = 'refused') {
    this.#absentShards = absentShards;
    this.#machine = machine;
    this.#undo = undo;
    this.nodes = new StoppedNodes(machine, {
      peerOf: (shard) => {
        if (this.#store !== null) return this.#store.peerOf(shard);
        throw new ThemisError('THEMIS_UNAVAILABLE', 'The shards have no leaders yet.');
      },
    });
    // Nodes wait on timers that do not hold the event loop.
    const release = keepProcessAlive();
    undo.add(async () => release());
    undo.add(() => this.nodes.close());
    undo.add(async () => this.#metadata?.close());
  }

  /**
   * Opens and compares the logs, and changes no entry. Throws THEMIS_UNAVAILABLE when a shard has
   * no replica in the folders, and THEMIS_FOLDER_FOREIGN when their logs contradict each other.
   */
  async open(folders: readonly StoppedFolder[]): Promise<SurvivorsPlan> {
    assert(this.nodes.engines.length === 0, 'the nodes are opened once');
    for (const folder of folders) await this.nodes.open(folder);
    const { fileSystem } = this.#machine;
    const isResumed = folders.some(({ directory }) => isRecovering(fileSystem, directory));
    return this.#plan(folders, newestOf(folders), isResumed);
  }

  /** After the groups were forced: resolves with their store when each has a leader. */
  async serve({ folders, groups }: SurvivorsPlan): Promise<RoutedStore> {
    assert(this.#store === null, 'the nodes have one store');
    const known = await (await this.directory()).read();
    checkReplicas(
      known,
      (group) =>
        (groups[group]?.lastIndex ?? 0) > 0 || this.#lacks(group) || this.#mayBeEmpty(group),
    );
    if (this.#lacks(known.shards.length - 1)) await this.#joinNewShard(folders, known);
    const readSlots = async () => {
      const { slots } = await (await this.directory()).read();
      if (slots !== null) return slots;
      const message = 'This cluster stopped while it was created, and has no data. Create it anew.';
      throw new ThemisError('THEMIS_FOLDER_INVALID', message);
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
      clusterId: newestOf(folders).clusterId,
      clock: this.#machine.clock,
      timers: this.#timers,
      keepAlive: keepProcessAlive,
      services: (shard) => this.#servicesOf(shard),
    });
    this.#store = store;
    this.#undo.add(() => store.close());
    // A shard that is closed for a split serves again only after the split.
    const leaderOf = (shard: number) => store.routeTo(shard).leader;
    const { background } = must(this.nodes.engines[0], 'a node has survived');
    await new SlotMover({ kernel, background, directory: () => this.directory(), leaderOf }).run();
    await source.refresh();
    await store.whenServed();
    return store;
  }

  /** The cluster's directory, at the leader of the metadata shard. */
  directory(): Promise<ClusterDirectory> {
    this.#metadata ??= new ShardLeader({
      group: 0,
      services: () => this.#servicesOf(0),
      timers: this.#timers,
      keepAlive: keepProcessAlive,
      leaderWaitMs: limits.leaderWaitMs,
    });
    return this.#metadata.call(async ({ node }) => {
      const engine = this.nodes.engines.find((one) => one.node.self.node === node);
      const directory = (await engine?.directory()) ?? null;
      if (directory !== null) return directory;
      throw new ThemisError('THEMIS_NOT_LEADER', 'Another node leads the metadata shard.');
    });
  }

  #plan(folders: readonly StoppedFolder[], known: KnownShards, isResumed: boolean): SurvivorsPlan {
    const { logs, engines } = this.nodes;
    const length = Math.max(...engines.map(({ groupCount }) => groupCount));
    const groups = Array.from({ length }, (_, group) => {
      return compareReplicas(logs, group, !isNeeded(known, group) || this.#mayBeEmpty(group));
    });
    checkReplicas(known, (group) => (groups[group] ?? null) !== null);
    // A node that has left a group may keep entries that an earlier recovery discarded.
    const fork = findFork(logs.nodes, (node, group) => hasReplica(logs.backend, node, group));
    const members = newestOf(folders).nodes.filter(isPresent);
    const hasMajority = 2 * absentNodes(members, folders).length < members.length;
    const plan = planFor({
      request: 'command',
      absent: hasMajority ? 'minority' : 'majority away',
      risksValues: true,
      mark: isResumed ? 'lossy' : 'none',
      isForked: fork !== null,
      groups,
    });
    const found = { folders, groups, isResumed };
    if (plan.kind === 'start') return { ...found, needsRecovery: false, forced: [] };
    if (plan.kind === 'recover') return { ...found, needsRecovery: true, forced: plan.forced };
    throw forkedLogs(must(fork, 'a command is refused only for a fork'), (node) => {
      return `${folders.find(({ membership }) => membership.self.node === node)?.directory}`;
    });
  }

  #mayBeEmpty(group: number): boolean {
    return group !== 0 && this.#absentShards === 'empty';
  }

  #lacks(group: number): boolean {
    return this.nodes.engines.some(({ groupCount }) => groupCount <= group);
  }

  /** A node stopped before it joined the new shard of a split. Only a start can force a group. */
  async #joinNewShard(folders: readonly StoppedFolder[], known: KnownShards): Promise<void> {
    for (const engine of this.nodes.engines) {
      for (const { founders } of known.shards.slice(engine.groupCount)) {
        await engine.node.addGroup(must(founders, 'a shard that is added has founders'));
      }
    }
    this.#metadata?.close();
    this.#metadata = null;
    await this.nodes.reopen(known.shards.length);
    await this.nodes.force(this.#plan(folders, known, true).forced);
  }

  #servicesOf(shard: number): ShardService[] {
    return this.nodes.engines.flatMap(({ node }) => node.serviceOf(shard) ?? []);
  }
}

/** False for the new shard of a split until it has slots: its keys can be copied again. */
function isNeeded({ slots }: KnownShards, group: number): boolean {
  return group === 0 || slots === null || slots.shards.some((shard) => groupOf(shard) === group);
}

function checkReplicas(known: KnownShards, isHeld: (group: number) => boolean): void {
  const lacking = known.shards.filter(({ shard }) => isNeeded(known, shard) && !isHeld(shard));
  if (lacking.length === 0) return;
  const where = lacking.map(
    ({ shard, members }) => `${groupName(shard)} (nodes ${members.join(', ')})`,
  );
  const message =
    `No folder has the data of ${where.join(', ')}. Use the folder of one of those ` +
    'nodes (themis cluster recover takes several), or restore a backup into a new cluster.';
  throw new ThemisError('THEMIS_UNAVAILABLE', message);
}
