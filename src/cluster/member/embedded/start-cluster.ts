/**
 * Starts the nodes of a store with replicas, and acts as their operator: it creates the cluster,
 * empties the folders of lost nodes, and recovers groups that cannot elect a leader.
 *
 *   1  open     nodes that have their data open their logs, and wait
 *   2  recover  only if they cannot elect a leader of every group (stopped/); then step 1 again
 *   3  admit    they announce their starts and participate; lost nodes join as new incarnations
 */

import { isDeepStrictEqual } from 'node:util';
import type { NodeMembership } from '../../../protocols/metadata/index.ts';
import {
  assert,
  Deferred,
  isThemisError,
  messageOf,
  type ThemisError,
  Waiters,
} from '../../../runtime/base/index.ts';
import { limits, type ValidatedOptions } from '../../../runtime/config/index.ts';
import { EventLog } from '../../../runtime/events/index.ts';
import { type Network, RunDeadline, systemFailure } from '../../../runtime/io/index.ts';
import { type PublicStore, skipLostVersions } from '../../../store/contract/index.ts';
import { type Backend, lostName, nodeFileName } from '../../../store/core/index.ts';
import {
  canContinue,
  compareLogs,
  findFork,
  isAway,
  isDamage,
  NodeFolder,
  type NodeMachine,
  type NodeTelemetry,
  portsOf,
  requireMovable,
  setAside,
} from '../../replica/index.ts';
import { newestStarts } from '../directory/handshake.ts';
import { MemoryLinks } from '../memory-links.ts';
import { unlinkDurably } from '../stopped/apply.ts';
import {
  type ClusterManifest,
  nodeFolder,
  readCluster,
  writeCluster,
} from '../stopped/cluster-folder.ts';
import { forkedLogs, type MissingNode, majorityLost } from '../stopped/findings.ts';
import { recoverReplicas } from '../stopped/recover-replicas.ts';
import { type ReplicasSurvey, surveyReplicas } from '../stopped/survey.ts';
import type { Cluster } from './cluster.ts';
import { LocalNode, type StartStage } from './local-node.ts';
import { NodeReserves } from './node-reserves.ts';

export interface ClusterStartDeps {
  readonly options: ValidatedOptions;
  readonly backend: Backend;
  readonly machine: NodeMachine;
  readonly network: Network;
  readonly telemetry: NodeTelemetry;
  readonly cluster: Cluster;
  readonly manifest: ClusterManifest;
  /** Receives a sentence for each problem that the start finds. */
  readonly findings: string[];
}

/** The nodes that were started together. */
interface StartAttempt {
  readonly links: MemoryLinks;
  readonly admitted: Deferred<void>;
  readonly nodes: readonly LocalNode[];
}

/**
 * Invariants: no node votes before the logs were compared and found able to elect, or were
 * recovered; the file `cluster` has the marks of a recovery before a node's folder changes, and
 * keeps each until its work is done.
 */
export class ClusterStart {
  /** A sentence for each node that has rejoined empty. */
  readonly rejoins: string[] = [];
  /** The last log index of each group, before any election. */
  originalEnds: number[] = [];
  readonly #deps: ClusterStartDeps;
  readonly #changes = new Waiters();
  readonly #reserves: NodeReserves;
  #manifest: ClusterManifest;

  constructor(deps: ClusterStartDeps) {
    this.#deps = deps;
    this.#manifest = deps.manifest;
    this.#reserves = new NodeReserves(deps.machine, deps.options.location, deps.manifest.nodes);
  }

  /** Resolves when every group has a leader. The caller closes the cluster after a failure. */
  async run(): Promise<void> {
    const { backend, cluster } = this.#deps;
    const seen = this.#survey();
    await this.#reserves.releaseIfShort();
    const found = this.#orOldCopies(seen);
    const { nodes, isTakenOver } = this.#manifest;
    const mayElect = 2 * found.present.length > nodes && !isTakenOver;
    const first = mayElect ? await this.#open(found, nodes) : null;
    if (first !== null) this.#checkRoom(first.nodes, nodes);
    const { attempt, missing, voters } =
      first !== null && this.#canElect(first)
        ? { attempt: first, missing: found.missing, voters: nodes }
        : await this.#recover(found);
    const logs = { backend, nodes: openedOf(attempt.nodes) };
    this.originalEnds = cluster.numbers.map((group) => compareLogs(logs, group)?.lastIndex ?? 0);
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
    // If only the starts have changed, the file can wait: the nodes have stored them, too.
    if (full !== null && !isSettled) throw full;
  }

  /** After a recovery that may have lost writes, raises the versions above those of the writes. */
  async finishRecovery(store: PublicStore): Promise<void> {
    const { state, isTakenOver, mustRaiseVersions } = this.#manifest;
    assert(state === 'created' && !isTakenOver, 'every group has a leader');
    if (!mustRaiseVersions) return;
    await skipLostVersions(store, this.#deps.backend.clock.wallMs());
    // On a full disk the mark stays, and the next open raises the versions once more.
    this.#writeIfRoom({ mustRaiseVersions: false });
  }

  #survey(manifest = this.#manifest): ReplicasSurvey {
    const { backend, options } = this.#deps;
    const repaired = options.readOnly ? undefined : backend.events.repaired;
    return surveyReplicas({ ...portsOf(backend), repaired }, options.location, manifest);
  }

  /** If only old copies are left, an unsafe recovery uses them and fences the other nodes. */
  #orOldCopies(found: ReplicasSurvey): ReplicasSurvey {
    if (found.present.length > 0) return found;
    const { present, missing } = this.#survey({ ...this.#manifest, starts: [] });
    if (present.length === 0) return found;
    const { nodes, starts } = this.#manifest;
    const { options, findings } = this.#deps;
    if (options.recovery !== 'unsafe-recover') throw majorityLost(nodes, found.missing, true);
    const incarnations = this.#manifest.incarnations.map((lowest, at) => {
      const start = starts.find(({ node }) => node === at + 1);
      const isGivenUp = missing.some(({ node }) => node === at + 1);
      return isGivenUp ? Math.max(lowest, (start?.incarnation ?? lowest) + 1) : lowest;
    });
    this.#write({ starts: [], incarnations, mustRaiseVersions: true });
    findings.push('The store went on from old copies of its nodes; later writes are gone.');
    return this.#survey();
  }

  #write(change: Partial<ClusterManifest>): void {
    const { backend, options } = this.#deps;
    this.#manifest = { ...this.#manifest, ...change };
    writeCluster(portsOf(backend), options.location, this.#manifest);
  }

  /** Returns the error of a full disk, after which the old file remains; otherwise null. */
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

  /** The file's disk may be full while the nodes' disks are not. A current file is enough then. */
  async #writeBeforeNodes(): Promise<void> {
    if (this.#writeIfRoom({}) === null) return;
    await this.#reserves.release();
    const full = this.#writeIfRoom({});
    if (full === null) return;
    const { backend, options } = this.#deps;
    const written = readCluster(portsOf(backend), options.location);
    if (!isDeepStrictEqual(written, this.#manifest)) throw full;
  }

  /** Step 1. Returns early when so many nodes fail that no majority of `voters` remains. */
  async #open({ present }: ReplicasSurvey, voters: number): Promise<StartAttempt> {
    const { backend, network } = this.#deps;
    await this.#writeBeforeNodes();
    // All nodes answer the first round of gossip, so that none waits for a second.
    const listening = new Deferred<void>();
    const links = new MemoryLinks(network, backend.timers, listening.promise);
    const admitted = new Deferred<void>();
    const started = present.map(async ({ membership }) => {
      const node = this.#add({ links, admitted }, membership.self.node);
      await node.start(() => this.#store(membership));
      return node;
    });
    const nodes = await Promise.all(started);
    listening.resolve();
    await this.#untilPast(nodes, voters, ['opening']);
    return { links, admitted, nodes };
  }

  /** Throws THEMIS_FOLDER_FOREIGN for logs that contradict each other. */
  #canElect({ nodes }: StartAttempt): boolean {
    const { backend, cluster, options } = this.#deps;
    const opened = openedOf(nodes);
    const fork = findFork(opened);
    if (fork !== null) throw forkedLogs(fork, (node) => nodeFolder(options.location, node));
    if (2 * opened.length <= this.#manifest.nodes) return false;
    return cluster.numbers.every((group) => canContinue({ backend, nodes: opened }, group));
  }

  async #recover(found: ReplicasSurvey) {
    const { cluster, machine, options, findings } = this.#deps;
    await cluster.stopNodes();
    await this.#reserves.releaseIfShort();
    const before = await recoverReplicas(found, {
      machine,
      location: options.location,
      manifest: this.#manifest,
      isUnsafe: options.recovery === 'unsafe-recover',
      mark: (marks) => this.#write(marks),
      findings,
    });
    await this.#reserves.releaseIfShort();
    const after = this.#survey();
    // The fences hide the original causes.
    const missing = after.missing.map((now) => {
      return { ...(before.find(({ node }) => node === now.node) ?? now), kind: now.kind };
    });
    const voters = after.present.length;
    return { attempt: await this.#open(after, voters), missing, voters };
  }

  async #rejoin(attempt: StartAttempt, { node: number, why }: MissingNode): Promise<LocalNode> {
    const { backend, options } = this.#deps;
    const directory = nodeFolder(options.location, number);
    const node = this.#add(attempt, number);
    node.lostBecause = why;
    await node.start(async () => {
      requireMovable(backend, directory, why);
      // Without this file the next open finds the node lost, wherever the move is interrupted.
      unlinkDurably(backend.fileSystem, directory, nodeFileName);
      setAside(backend, directory);
    });
    return node;
  }

  #add({ links, admitted }: Omit<StartAttempt, 'nodes'>, number: number): LocalNode {
    const { options, backend, machine, telemetry, cluster } = this.#deps;
    const { clock, timers, random } = backend;
    // There is no spare node to move a lost node's replicas to.
    const nodeLostMs = Number.POSITIVE_INFINITY;
    const events = new EventLog(clock, { isReadOnly: options.readOnly });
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

  /** Writes the file `node` of each node of a new cluster. */
  async #store(membership: NodeMembership): Promise<void> {
    const { machine, options } = this.#deps;
    if (this.#manifest.state === 'created') return;
    const directory = nodeFolder(options.location, membership.self.node);
    const folder = await NodeFolder.open(directory, machine);
    try {
      await folder.write(membership);
    } finally {
      await folder.close();
    }
  }

  /** Waits until every node that has its data is past these stages, or the majority is lost. */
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

  /** Also throws like `#checkErrors`. */
  #hasMajority(nodes: readonly LocalNode[], voters: number): boolean {
    this.#checkErrors(nodes);
    return 2 * nodes.filter((node) => missingOf(node).length === 0).length > voters;
  }

  /** Throws THEMIS_DISK_FULL if nodes on full disks would complete a majority. */
  #checkRoom(nodes: readonly LocalNode[], voters: number): void {
    const full = nodes.flatMap(({ stage }) => {
      const failure = stage.kind === 'stopped' ? systemFailure('Opening', stage.error) : null;
      return isThemisError(failure, 'THEMIS_DISK_FULL') ? [failure] : [];
    });
    const left = nodes.filter((node) => missingOf(node).length === 0).length;
    if (2 * left <= voters && 2 * (left + full.length) > voters) throw full[0];
  }

  /** Throws the error of a stopped node, unless its drive or its files have caused the error. */
  #checkErrors(nodes: readonly LocalNode[]): void {
    for (const { stage } of nodes) {
      if (stage.kind !== 'stopped') continue;
      const isOfDrive = isAway(stage.error) || isDamage(stage.error);
      if (!isOfDrive || this.#manifest.state === 'creating') throw stage.error;
    }
  }

  /** Waits up to `leaderWaitMs`; a node that takes longer keeps joining in the background. */
  async #untilJoined(nodes: readonly LocalNode[]): Promise<void> {
    const isBusy = ({ stage }: LocalNode) => stage.kind !== 'started' && stage.kind !== 'stopped';
    const { timers } = this.#deps.backend;
    const deadline = new RunDeadline(timers, limits.leaderWaitMs, () => this.#changes.wake());
    while (!deadline.isPassed && nodes.some(isBusy)) await this.#changes.wait();
    deadline.cancel();
    this.#checkErrors(nodes);
  }

  #report(missing: readonly MissingNode[], nodes: readonly LocalNode[]): void {
    const { backend, options, findings } = this.#deps;
    const away = [...missing, ...nodes.flatMap(missingOf)].filter(({ kind }) => kind === 'away');
    for (const { number: node, lostBecause } of nodes) {
      if (lostBecause === null || away.some((one) => one.node === node)) continue;
      // The later sentences of an error say what to do, which the store does by itself.
      const why = lostBecause.replace(/\.( [A-Z].*)?$/s, '');
      if (options.readOnly) {
        const when = 'It is rebuilt when the store is opened without readOnly';
        findings.push(`Node ${node} has lost its data (${why}). ${when}.`);
        continue;
      }
      const aside = `${nodeFolder(options.location, node)}/${lostName}`;
      const kept = backend.fileSystem.stat(aside) === null ? '' : `; its old files lie in ${aside}`;
      this.rejoins.push(`Node ${node} came back without its data (${why})${kept}.`);
    }
    for (const { node, why } of away) {
      findings.push(`Node ${node} takes no part, since its folder cannot be used: ${why}`);
    }
  }
}

function missingOf({ number: node, stage, lostBecause }: LocalNode): MissingNode[] {
  if (stage.kind === 'stopped') return [{ kind: 'away', node, why: messageOf(stage.error) }];
  return lostBecause === null ? [] : [{ kind: 'lost', node, why: lostBecause }];
}

function openedOf(nodes: readonly LocalNode[]) {
  return nodes.flatMap(({ stage, storage }) => (stage.kind === 'opened' && storage) || []);
}
