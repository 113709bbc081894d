/**
 * Starts the nodes of an embedded cluster, and acts as their operator: it founds the cluster,
 * empties the folders of lost nodes, and recovers groups that cannot elect a leader.
 *
 *   1  open     nodes that have their data open their logs, and wait
 *   2  recover  only if they cannot elect a leader of every group; then step 1 again
 *   3  admit    they announce their starts and participate; lost nodes join as new incarnations
 */

import type { NodeMembership } from '../../../protocols/metadata/index.js';
import {
  Deferred,
  isThemisError,
  messageOf,
  type ThemisError,
  Waiters,
} from '../../../runtime/base/index.js';
import { limits, type ValidatedOptions } from '../../../runtime/config/index.js';
import { EventLog } from '../../../runtime/events/index.js';
import { type Network, RunDeadline, systemFailure } from '../../../runtime/io/index.js';
import { type Backend, lostName, nodeFileName, memberName } from '../../../store/core/index.js';
import {
  canContinue,
  isAway,
  isDamage,
  type MissingNode,
  NodeFolder,
  type NodeMachine,
  type NodeTelemetry,
  portsOf,
  refuseForks,
  requireMovable,
  setAside,
} from '../../replica/index.js';
import { newestStarts } from '../directory/handshake.js';
import { MemoryLinks } from '../memory-links.js';
import { majorityLost, recoverNodes } from '../stopped/recover-replicas.js';
import type { Cluster } from './cluster.js';
import {
  type ClusterManifest,
  isWritten,
  nodeFolder,
  writeCluster,
} from '../stopped/cluster-folder.js';
import { type FoundNodes, findNodes } from '../stopped/survey.js';
import { LocalNode, type StartStage } from './local-node.js';
import { NodeReserves } from './node-reserves.js';

export interface ClusterStartDeps {
  readonly options: ValidatedOptions;
  readonly backend: Backend;
  readonly machine: NodeMachine;
  readonly network: Network;
  readonly telemetry: NodeTelemetry;
  readonly cluster: Cluster;
  readonly manifest: ClusterManifest;
  /** Receives a sentence for each problem that the start found. */
  readonly notes: string[];
}

/** The nodes that were started together. */
interface StartAttempt {
  readonly links: MemoryLinks;
  readonly admitted: Deferred<void>;
  readonly nodes: readonly LocalNode[];
}

export class ClusterStart {
  readonly #deps: ClusterStartDeps;
  readonly #changes = new Waiters();
  readonly #reserves: NodeReserves;
  #manifest: ClusterManifest;
  /** Acknowledged writes may have been discarded. */
  wasUnsafe = false;

  constructor(deps: ClusterStartDeps) {
    this.#deps = deps;
    this.#manifest = deps.manifest;
    this.#reserves = new NodeReserves(deps.machine, deps.options.location, deps.manifest.nodes);
  }

  /** Resolves when every group has a leader. The caller closes the cluster after a failure. */
  async run(): Promise<void> {
    const { cluster } = this.#deps;
    const seen = this.#find();
    await this.#reserves.releaseIfShort();
    const found = this.#orCopies(seen);
    const { nodes, isTakenOver } = this.#manifest;
    const mayElect = 2 * found.present.length > nodes && !isTakenOver;
    const first = mayElect ? await this.#open(found, nodes) : null;
    if (first !== null) this.#checkRoom(first.nodes, nodes);
    const { attempt, missing, voters } =
      first !== null && this.#canElect(first)
        ? { attempt: first, missing: found.missing, voters: nodes }
        : await this.#recover(found);
    attempt.admitted.resolve();
    const lost = missing.filter(({ kind }) => kind === 'lost');
    const joining = await Promise.all(lost.map((node) => this.#rejoin(attempt, node)));
    await this.#untilPast(attempt.nodes, voters, ['opening', 'opened']);
    if (!this.#hasMajority(attempt.nodes, voters)) {
      this.#checkRoom(attempt.nodes, voters);
      throw majorityLost(nodes, [...missing, ...attempt.nodes.flatMap(missingOf)]);
    }
    await Promise.all(cluster.numbers.map((group) => cluster.whenServed(group)));
    await this.#untilJoined([...attempt.nodes, ...joining]);
    this.#report(missing, [...attempt.nodes, ...joining]);
    const starts = [...attempt.nodes, ...joining].flatMap(({ stage, storage }) => {
      if (stage.kind !== 'started' || storage === null) return [];
      return { ...storage.self, boot: storage.report.boot };
    });
    const newest = newestStarts(this.#manifest.starts, starts);
    const isSettled = this.#manifest.state === 'created' && !this.#manifest.isTakenOver;
    const full = this.#writeIfRoom({ state: 'created', isTakenOver: false, starts: newest });
    // The nodes have stored these starts, too.
    if (full !== null && !isSettled) throw full;
  }

  #find(manifest = this.#manifest): FoundNodes {
    const { backend, options } = this.#deps;
    return findNodes(portsOf(backend), options.location, manifest);
  }

  /** Where only old copies are left, an unsafe recovery uses them and gives up the other nodes. */
  #orCopies(found: FoundNodes): FoundNodes {
    if (found.present.length > 0) return found;
    const { present, missing } = this.#find({ ...this.#manifest, starts: [] });
    if (present.length === 0) return found;
    const { nodes, starts } = this.#manifest;
    const { options, notes } = this.#deps;
    if (options.recovery !== 'unsafe-recover') throw majorityLost(nodes, found.missing, true);
    const incarnations = this.#manifest.incarnations.map((lowest, at) => {
      const start = starts.find(({ node }) => node === at + 1);
      const isGivenUp = missing.some(({ node }) => node === at + 1);
      return isGivenUp ? Math.max(lowest, (start?.incarnation ?? lowest) + 1) : lowest;
    });
    this.#write({ starts: [], incarnations });
    this.wasUnsafe = true;
    notes.push('The store went on from old copies of its nodes; later writes are gone.');
    return this.#find();
  }

  #write(change: Partial<ClusterManifest>): void {
    const { backend, options } = this.#deps;
    this.#manifest = { ...this.#manifest, ...change };
    writeCluster(portsOf(backend), options.location, this.#manifest);
  }

  /** Returns the error of a full disk, which leaves the old file. */
  #writeIfRoom(change: Partial<ClusterManifest>): ThemisError | null {
    try {
      this.#write(change);
      return null;
    } catch (error) {
      const failure = systemFailure(`Opening ${this.#deps.options.location}`, error);
      if (isThemisError(failure, 'THEMIS_DISK_FULL')) return failure;
      throw error;
    }
  }

  /** The file may lie on another disk than the nodes; one that is up to date needs no space. */
  async #writeBeforeNodes(): Promise<void> {
    if (this.#writeIfRoom({}) === null) return;
    await this.#reserves.release();
    const full = this.#writeIfRoom({});
    if (full === null) return;
    const { backend, options } = this.#deps;
    if (!isWritten(portsOf(backend), options.location, this.#manifest)) throw full;
  }

  /** Step 1. Ends early when no majority of `voters` nodes remains. */
  async #open({ present }: FoundNodes, voters: number): Promise<StartAttempt> {
    const { backend, network } = this.#deps;
    await this.#writeBeforeNodes();
    // All nodes answer the first round of gossip, so that none waits for a second.
    const listening = new Deferred<void>();
    const links = new MemoryLinks(network, backend.timers, listening.promise);
    const admitted = new Deferred<void>();
    const started = present.map(async (membership) => {
      const node = this.#add({ links, admitted }, membership.self.node);
      await node.start(() => this.#store(membership));
      return node;
    });
    const nodes = await Promise.all(started);
    listening.resolve();
    await this.#untilPast(nodes, voters, ['opening']);
    return { links, admitted, nodes };
  }

  /** Throws THEMIS_FOLDER_FOREIGN for logs that must not meet in an election or a recovery. */
  #canElect({ nodes }: StartAttempt): boolean {
    const { backend, cluster, options } = this.#deps;
    const opened = nodes.flatMap(
      ({ stage, storage }) => (stage.kind === 'opened' && storage) || [],
    );
    refuseForks(opened, (node) => nodeFolder(options.location, node));
    if (2 * opened.length <= this.#manifest.nodes) return false;
    return cluster.numbers.every((group) => canContinue({ backend, nodes: opened }, group));
  }

  async #recover(found: FoundNodes) {
    const { cluster, machine, options, notes } = this.#deps;
    await cluster.stopNodes();
    await this.#reserves.releaseIfShort();
    const before = await recoverNodes({
      machine,
      folderOf: (node) => nodeFolder(options.location, node),
      ...found,
      isUnsafe: options.recovery === 'unsafe-recover',
      isTakenOver: this.#manifest.isTakenOver,
      decided: (isTakenOver) => this.#write({ isTakenOver }),
      stored: (node) => this.#unlink(node, [memberName]),
      notes,
    });
    this.wasUnsafe ||= options.recovery === 'unsafe-recover' && !this.#manifest.isTakenOver;
    await this.#reserves.releaseIfShort();
    const after = this.#find();
    const missing = after.missing.map((now) => {
      return { ...now, why: before.find(({ node }) => node === now.node)?.why ?? now.why };
    });
    const voters = after.present.length;
    return { attempt: await this.#open(after, voters), missing, voters };
  }

  async #rejoin(attempt: StartAttempt, { node: number, why }: MissingNode): Promise<LocalNode> {
    const { backend, options } = this.#deps;
    const node = this.#add(attempt, number);
    node.lostBecause = why;
    await node.start(async () => {
      requireMovable(backend, nodeFolder(options.location, number), why);
      // Without these files the folder stays lost, wherever the move is interrupted.
      this.#unlink(number, [memberName, nodeFileName]);
      setAside(backend, nodeFolder(options.location, number));
    });
    return node;
  }

  #add({ links, admitted }: Omit<StartAttempt, 'nodes'>, number: number): LocalNode {
    const { options, backend, machine, telemetry, cluster } = this.#deps;
    const { clock, timers, random } = backend;
    // There is no spare node to move a lost node's replicas to.
    const nodeLostMs = Number.POSITIVE_INFINITY;
    const events = new EventLog(clock);
    events.subscribe((event) => backend.events.add(event));
    const node = new LocalNode(number, {
      location: options.location,
      nodes: this.#manifest.nodes,
      environment: { links: links.add(), machine, clock, timers, random, events, nodeLostMs },
      shared: { telemetry, others: () => cluster.fragmentsBeside(number) },
      admitted: admitted.promise,
      reserves: this.#reserves,
      changed: () => this.#changes.wake(),
      committed: (group) => cluster.leaderOf(group)?.log.committedIndex ?? null,
    });
    cluster.add(node);
    return node;
  }

  /** Gives a new node, or one of format 1, its file `node`. */
  async #store(membership: NodeMembership): Promise<void> {
    const { machine, options } = this.#deps;
    const directory = nodeFolder(options.location, membership.self.node);
    const has = (name: string) => machine.fileSystem.stat(`${directory}/${name}`) !== null;
    if (this.#manifest.state === 'created' && !has(memberName)) return;
    const folder = await NodeFolder.open(directory, machine);
    try {
      await folder.write(membership);
      this.#unlink(membership.self.node, [memberName]);
    } finally {
      await folder.close();
    }
  }

  #unlink(node: number, names: readonly string[]): void {
    const { fileSystem } = this.#deps.backend;
    const directory = nodeFolder(this.#deps.options.location, node);
    for (const name of names) {
      if (fileSystem.stat(`${directory}/${name}`) === null) continue;
      fileSystem.unlink(`${directory}/${name}`);
      fileSystem.syncDirectory(directory);
    }
  }

  /** Waits while a node with its data is at one of the stages, and a majority is left. */
  async #untilPast(
    nodes: readonly LocalNode[],
    voters: number,
    stages: readonly StartStage['kind'][],
  ): Promise<void> {
    const isBusy = ({ stage, lostBecause }: LocalNode) => {
      return lostBecause === null && stages.includes(stage.kind);
    };
    while (this.#hasMajority(nodes, voters) && nodes.some(isBusy)) await this.#changes.wait();
  }

  /** Throws the error of a node that the others cannot continue without. */
  #hasMajority(nodes: readonly LocalNode[], voters: number): boolean {
    this.#checkErrors(nodes);
    return 2 * nodes.filter((node) => missingOf(node).length === 0).length > voters;
  }

  /** Nodes without space have lost nothing: where they make the majority, space is the way out. */
  #checkRoom(nodes: readonly LocalNode[], voters: number): void {
    const full = nodes.flatMap(({ stage }) => {
      const failure = stage.kind === 'stopped' ? systemFailure('Opening', stage.error) : null;
      return isThemisError(failure, 'THEMIS_DISK_FULL') ? [failure] : [];
    });
    const left = nodes.filter((node) => missingOf(node).length === 0).length;
    if (2 * left <= voters && 2 * (left + full.length) > voters) throw full[0];
  }

  #checkErrors(nodes: readonly LocalNode[]): void {
    for (const { stage } of nodes) {
      if (stage.kind !== 'stopped') continue;
      const isOfDrive = isAway(stage.error) || isDamage(stage.error);
      if (!isOfDrive || this.#manifest.state === 'creating') throw stage.error;
    }
  }

  /** A node that takes longer keeps joining in the background. */
  async #untilJoined(nodes: readonly LocalNode[]): Promise<void> {
    const isBusy = ({ stage }: LocalNode) => stage.kind !== 'started' && stage.kind !== 'stopped';
    const { timers } = this.#deps.backend;
    const deadline = new RunDeadline(timers, limits.leaderWaitMs, () => this.#changes.wake());
    while (!deadline.isPassed && nodes.some(isBusy)) await this.#changes.wait();
    deadline.cancel();
    this.#checkErrors(nodes);
  }

  #report(missing: readonly MissingNode[], nodes: readonly LocalNode[]): void {
    const { backend, options, notes } = this.#deps;
    const away = [...missing, ...nodes.flatMap(missingOf)].filter(({ kind }) => kind === 'away');
    for (const { number, lostBecause } of nodes) {
      if (lostBecause === null || away.some(({ node }) => node === number)) continue;
      // The later sentences of an error say what to do, which the store does by itself.
      const cause = lostBecause.replace(/\.( [A-Z].*)?$/s, '');
      if (options.readOnly) {
        const when = 'It is rebuilt when the store is opened without readOnly';
        notes.push(`Node ${number} has lost its data (${cause}). ${when}.`);
        continue;
      }
      const aside = `${nodeFolder(options.location, number)}/${lostName}`;
      const kept = backend.fileSystem.stat(aside) === null ? '' : `; its old files lie in ${aside}`;
      notes.push(`Node ${number} came back without its data (${cause})${kept}.`);
    }
    for (const { node, why } of away) {
      notes.push(`Node ${node} takes no part, since its folder cannot be used: ${why}`);
    }
  }
}

function missingOf({ number: node, stage, lostBecause }: LocalNode): MissingNode[] {
  if (stage.kind === 'stopped') return [{ kind: 'away', node, why: messageOf(stage.error) }];
  return lostBecause === null ? [] : [{ kind: 'lost', node, why: lostBecause }];
}
