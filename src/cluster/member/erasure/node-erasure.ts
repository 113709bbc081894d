/**
 * The steps of an erasure at one node. router/erase-nodes.ts calls each step at all nodes.
 *
 *   begin     checks that the node serves, waits until it has only replicas that belong here,
 *             and purges the expiry lists of its leaders
 *   states    each replica catches up, erases its state and replaces its snapshots
 *   archive   the archive's writer ships the log; the node lists the large values that it uses
 *   files     deletes the log, what repairs have set aside, unreferenced fragments, and the
 *             keys in events
 *   confirm   checks that no replica has got a state from a node that was not erased yet
 *
 * Every step may be repeated, and a crash in any step loses no data: a file is deleted only after
 * the file that replaces it is durable.
 */

import { groupOf, type Topology } from '../../../protocols/metadata/index.ts';
import {
  harmless,
  isLeaderLost,
  isThemisError,
  messageOf,
  must,
  SerialQueue,
} from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { within } from '../../../runtime/io/index.ts';
import {
  type ErasureAnswer,
  type ErasureRequest,
  ErasureWaits,
  type Obstacle,
  type ShardService,
} from '../../../store/contract/index.ts';
import { eraseLog, lostKeys } from '../../../store/core/index.ts';
import {
  type ClusterNode,
  eraseFragments,
  eraseReplica,
  type NodeEngine,
  type OpenReplica,
  type ShardHost,
  shardFolder,
  unreadyReplica,
} from '../../replica/index.ts';
import type { ShardLeader } from '../../router/index.ts';
import { placedGroups } from '../directory/known-nodes.ts';
import { type NodeContext, notServing } from '../directory/node-context.ts';

type LaterRequest = Exclude<ErasureRequest, { readonly step: 'begin' }>;

const runningSplit: Obstacle = { cause: 'split', why: 'A shard is being split; let that end.' };

const changedNode: Obstacle = {
  cause: 'replica',
  why: 'It has restarted, or a replica has changed meanwhile; wait until the cluster is healthy.',
};

export class NodeErasure {
  readonly #node: NodeContext;
  /** A number for each state that this process has opened. */
  readonly #states = new WeakMap<OpenReplica, number>();
  #lastState = 0;
  /** Steps of concurrent erasures take turns, because they delete and compact the same files. */
  readonly #steps = new SerialQueue();

  constructor(node: NodeContext) {
    this.#node = node;
  }

  /** Throws THEMIS_UNAVAILABLE unless the node serves. */
  async answer(request: ErasureRequest): Promise<ErasureAnswer> {
    const engine = this.#node.readyEngine;
    if (engine === null) throw notServing(this.#node.waitsFor);
    const storage = engine.node;
    const beganMs = storage.backend.clock.monotonicMs();
    const directory = await directoryAt(engine);
    const isSplitting = directory?.move !== undefined && directory.move.phase !== 'done';
    const obstacles = isSplitting ? [runningSplit] : await this.#step(request, engine);
    const start = 'start' in request ? request.start : { stamp: this.#stamp(storage), beganMs };
    const nodes = directory?.nodes.filter(({ state }) => state !== 'LEFT');
    const members = nodes?.map(({ node }) => node) ?? null;
    return { start, obstacles, busy: storage.largeValues.values.busy, members };
  }

  /** The caller takes an error for a node that is down, so a node that serves returns a cause. */
  async #step(request: ErasureRequest, engine: NodeEngine): Promise<Obstacle[]> {
    try {
      if (request.step === 'begin') {
        await purgeLeaders(engine.node);
        return await this.#awaitRemovals(engine);
      }
      return await this.#steps.take(() => this.#run(request, engine.node));
    } catch (error) {
      if (!isThemisError(error) || this.#node.readyEngine === null) throw error;
      return [{ cause: 'replica', why: `Its step ${request.step} has failed. ${error.message}` }];
    }
  }

  /** A replica that its shard has removed gets no entries, so it would never reach a mark. */
  async #awaitRemovals(engine: NodeEngine): Promise<Obstacle[]> {
    const removed = () => {
      const groups = placedGroups(this.#node.record.membership, engine.openGroups());
      return groups.filter(({ role }) => role === 'none');
    };
    await new ErasureWaits(engine.node.backend).until('replica', () => removed().length === 0);
    return removed().map(({ group }) => ({ ...unreadyReplica, shard: group }));
  }

  async #run(request: LaterRequest, storage: ClusterNode): Promise<Obstacle[]> {
    if (request.start.stamp !== this.#stamp(storage)) return [changedNode];
    const waits = new ErasureWaits(storage.backend);
    switch (request.step) {
      case 'states':
        return this.#eraseStates(storage, waits);
      case 'archive':
        await this.#node.environment.archiver?.flush();
        return [];
      case 'files':
        return this.#eraseFiles(request, storage, waits);
      case 'confirm':
        return [];
    }
  }

  #stamp({ hosts, report }: ClusterNode): string {
    const states = hosts.map(({ replica }) => {
      return replica === null
        ? 0
        : this.#states.getOrInsertComputed(replica, () => ++this.#lastState);
    });
    const { self, slots } = this.#node.record.membership;
    return [self.incarnation, report.boot, slots?.version, ...states].join();
  }

  /** One state at a time, since a compaction needs space before it frees any. */
  async #eraseStates(storage: ClusterNode, waits: ErasureWaits): Promise<Obstacle[]> {
    const obstacles: Obstacle[] = [];
    for (const host of storage.hosts.filter(({ isDormant }) => !isDormant)) {
      const found = await this.#eraseReplica(host, waits).catch((error: unknown) => {
        return afterFailure(host, error, waits);
      });
      obstacles.push(...found.map((one) => ({ ...one, shard: host.group })));
    }
    return obstacles;
  }

  async #eraseReplica(host: ShardHost, waits: ErasureWaits): Promise<Obstacle[]> {
    // The metadata shard has no values of users, but its journal shares the segments of the log.
    if (host.group === 0) return eraseReplica(host, 0, waits);
    const leader = this.#leaders.find(({ group }) => groupOf(group) === host.group);
    if (leader === undefined) return [runningSplit];
    return eraseReplica(host, await leader.call((service) => service.mark()), waits);
  }

  async #eraseFiles(
    { start, busy }: LaterRequest,
    storage: ClusterNode,
    waits: ErasureWaits,
  ): Promise<Obstacle[]> {
    const { backend, hosts, log, folder, largeValues } = storage;
    const inReplicas: Obstacle[] = [];
    for (const host of hosts) inReplicas.push(...(await eraseBesideState(storage, host, waits)));
    if (inReplicas.length > 0) return inReplicas;
    const release = () => releaseJournals(storage);
    const inLog = await eraseLog({ backend, log, folder, waits, release });
    if (inLog === null) await backend.compute('remove-set-aside', folder);
    const inFragments = await eraseFragments({
      backend,
      waits,
      busy,
      beganMs: start.beganMs,
      fragments: largeValues.fragments,
      named: (values) => this.#ofAllShards((service) => service.namedValues(values)),
      unneeded: (values) => this.#node.store().unnamed(values),
    });
    const inLost = await this.#eraseLost(storage);
    // `lost/` has a former device too, for which `inLost` has the advice.
    const inFormer = inLost.length > 0 ? [] : await largeValues.fragments.formerDevices();
    return [inLog ?? [], inFragments, inLost, inFormer, await this.#eraseEvents()].flat();
  }

  async #eraseEvents(): Promise<Obstacle[]> {
    try {
      await this.#node.eventFile?.eraseKeys();
      return [];
    } catch (error) {
      return [{ cause: 'log', why: `The file of events cannot be rewritten: ${messageOf(error)}` }];
    }
  }

  /** The files from before a rejoin may have fragments that no other node has. */
  async #eraseLost({ backend, folder }: ClusterNode): Promise<Obstacle[]> {
    const [lost] = await backend.compute('list-lost', folder);
    if (lost === undefined) return [];
    const { success } = await this.#node.store().blobs.repair({ kind: 'survey' }, () => undefined);
    if (success) await backend.compute('remove-lost', folder);
    const why = `Large values lack fragments, which ${lost} may have; repair or delete them.`;
    return success ? [] : [{ cause: 'device', why }];
  }

  async #ofAllShards(ask: (service: ShardService) => Promise<number[]>): Promise<number[]> {
    return (await Promise.all(this.#leaders.map((leader) => leader.call(ask)))).flat();
  }

  get #leaders(): readonly ShardLeader[] {
    return this.#node.store().leaders;
  }
}

/** A leader logs the key of each due entry, which could reach a replica that is erased already. */
async function purgeLeaders({ hosts }: ClusterNode): Promise<void> {
  for (const { replica } of hosts.filter(({ isServing }) => isServing)) {
    await replica?.state.client.purgeExpiries().catch(harmless('the step `states` reports it'));
  }
}

/** The erasure itself may have found damage. The advice then depends on the repair's outcome. */
async function afterFailure(
  host: ShardHost,
  error: unknown,
  waits: ErasureWaits,
): Promise<Obstacle[]> {
  if (!isThemisError(error)) throw error;
  await waits.until('replica', () => host.hasLostKeys || !host.isRestoring);
  return [host.hasLostKeys ? lostKeys : { cause: 'replica', why: error.message }];
}

/** Null unless this node leads the metadata shard. A node's own copy may lack the last split. */
async function directoryAt(engine: NodeEngine): Promise<Topology | null> {
  const { hosts, self, backend } = engine.node;
  let directory: Topology | null = null;
  await new ErasureWaits(backend).until('node', async () => {
    if (hosts[0]?.leader === self.node && !hosts[0].isServing) return false;
    try {
      directory = (await (await engine.directory())?.read()) ?? null;
      return true;
    } catch (error) {
      if (isLeaderLost(error)) return false;
      throw error;
    }
  });
  return directory;
}

/** Waits for the copies of a replica, and deletes what its repairs or its removal have left. */
async function eraseBesideState(
  { backend, folder }: ClusterNode,
  host: ShardHost,
  waits: ErasureWaits,
): Promise<Obstacle[]> {
  const { group: shard, replica } = host;
  const setting = { ...folder, directory: shardFolder(folder.directory, shard) };
  const alone = <T>(work: () => Promise<T>) => replica?.checkpoint.alone(work) ?? work();
  const list = () => alone(() => backend.compute('list-copies', setting));
  const [copy] = await waits.untilGone('replica', list);
  if (copy !== undefined) {
    const why = `${copy} is a copy of the shard; let it end, or delete it if no copy runs.`;
    return [{ cause: 'replica', shard, why }];
  }
  const isRemoved = await alone(async () => {
    const isSound = !host.isRestoring && replica?.checkpoint.conditions.plan.action === 'serve';
    if (!isSound && !host.isDormant) return false;
    await backend.compute('remove-set-aside', setting);
    return true;
  });
  return isRemoved ? [] : [{ ...unreadyReplica, shard }];
}

/** Rewrites every journal at the log's end, from the snapshot that the step `states` has taken. */
async function releaseJournals(storage: ClusterNode): Promise<void> {
  const { backend, hosts } = storage;
  const driver = must(storage.driver, 'a node that serves has replicas');
  for (const { group, replica } of hosts) {
    // A journal is rewritten only if it is short.
    if (!driver.rebase(group)) await replica?.checkpoint.take(undefined, 1);
    // From memory, the old entries could reach the log of a replica that is added later.
    const paxos = driver.runningReplica(group);
    paxos?.trim(Math.min(paxos.journalBase, replica?.appliedIndex ?? 0), 0);
  }
  // On a full disk the new records may never be written.
  const synced = Promise.all(hosts.map(({ group }) => driver.whenSynced(group)));
  await within(backend.timers, limits.erasureShortWaitMs, synced);
}
