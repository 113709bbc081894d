/** A node's part in failover: it reports its vitals, watches its disk, and fences other nodes. */

import type {
  Introduction,
  NodeFenceRequest,
  NodeRecord,
  NodeStart,
  NodeVitals,
  Topology,
} from '../../../protocols/metadata/index.ts';
import { harmless, must, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { type DiskTrouble, diskTroubleText, within } from '../../../runtime/io/index.ts';
import { MetricsArena } from '../../../runtime/telemetry/index.ts';
import { arenaText } from '../../../store/core/index.ts';
import type { NodeEngine } from '../../replica/index.ts';
import { fenceUpdate, hasEnded, needOf, requireNoNeed } from '../failover/fence-rules.ts';
import { definePowerCounters, PowerSwitch } from '../failover/power-switch.ts';
import type { DirectoryLeader } from './directory-leader.ts';
import { movingShards } from './directory-upkeep.ts';
import { isFenced, merged, replaced } from './handshake.ts';
import { otherNodes } from './known-nodes.ts';
import type { LeaderTransfers } from './leader-transfers.ts';
import type { NodeContext } from './node-context.ts';

/** Invariant: the need for a node is checked again within the update that commits its fence. */
export class Failover {
  readonly #node: NodeContext;
  readonly #directory: DirectoryLeader;
  readonly #transfers: LeaderTransfers;
  readonly #observer: { catchingUp(): string };
  readonly #arena = new MetricsArena();
  readonly #slow = this.#arena.gauge(
    'themis_disk_slow',
    '1 while the disk of this node completes its calls late or not at all.',
  );
  readonly #spares = this.#arena.gauge('themis_spare_nodes', 'Spare nodes that answer.');
  readonly #fences = this.#arena.counter(
    'themis_node_fences_total',
    'Incarnations of other nodes that this node has fenced.',
  );
  readonly #wasServing = new Map<number, boolean>();
  readonly #power: PowerSwitch | null;
  /** Lost nodes that still had replicas at the last poll. */
  readonly #rebuilding = new Set<number>();
  #disk: DiskTrouble['state'] | 'ok' = 'ok';

  constructor(
    node: NodeContext,
    directory: DirectoryLeader,
    transfers: LeaderTransfers,
    observer: { catchingUp(): string },
  ) {
    const { power: policy, clock, events } = node.environment;
    const counters = definePowerCounters(this.#arena);
    this.#node = node;
    this.#directory = directory;
    this.#transfers = transfers;
    this.#observer = observer;
    this.#power = policy
      ? new PowerSwitch({
          policy,
          clock,
          events,
          directory,
          counters,
          wasServing: this.#wasServing,
          answers: () => node.introductions(),
          audit: (what, outcome) => this.#audit(what, outcome),
          failed: (error) => node.fail(error),
        })
      : null;
  }

  /** The part of this node's introduction that other nodes base their failover on. */
  vitals(): NodeVitals {
    const { startedEngine: engine, phase, options } = this.#node;
    const log = engine?.logState ?? 'ok';
    return {
      isServing: phase === 'ready',
      isCatchingUp: this.#observer.catchingUp() !== '',
      wantsSpare: options.spare === true,
      isSlow: log !== 'hung' && Boolean(engine?.diskTrouble),
      isDiskFull: engine?.isDiskFull === true,
      isLogExhausted: engine?.isLogExhausted === true,
      isUnwatched: engine?.node.history.isWatched !== true,
      isStalled: log === 'hung' || log === 'full',
      fragmentLosses: engine?.largeValues.fragments.losses ?? 0,
      risks: engine?.valueRisks ?? [],
    };
  }

  /** Stops this node if it is fenced. Runs before the introduction is stored: the disk may hang. */
  received({ membership, vitals }: Introduction): void {
    const { record, startedEngine } = this.#node;
    const own = record.current;
    if (own === null || membership?.clusterId !== own.clusterId) return;
    this.#wasServing.set(membership.self.node, vitals?.isServing === true);
    if (startedEngine === null) return;
    const known = merged(own, membership);
    if (isFenced(known, own.self)) this.#node.fail(replaced(known));
  }

  /** Refuses the calls of a fenced node, which may still run because it has missed its fence. */
  admit(caller: NodeStart): void {
    const { current } = this.#node.record;
    if (current === null || !isFenced(current, caller)) return;
    const message = `Incarnation ${caller.incarnation} of node ${caller.node} has ended; call another node.`;
    throw new ThemisError('THEMIS_UNAVAILABLE', message);
  }

  /** Call it once per gossip round. */
  poll(): void {
    const engine = this.#node.startedEngine;
    if (engine === null) return;
    this.#watchDisk(engine);
    this.#watchRebuilds(engine);
    this.#power?.poll();
  }

  /** Sends this node's introduction at once, so that others do not take its exit for a crash. */
  async announce(): Promise<void> {
    await this.#ask(otherNodes(this.#node.record.current));
  }

  /**
   * Resolves when the fence is committed, and stored by the nodes that answer. Throws
   * THEMIS_FENCE_REFUSED, THEMIS_CONFIG_INVALID, THEMIS_NOT_LEADER and THEMIS_UNAVAILABLE.
   */
  async fence(request: NodeFenceRequest): Promise<void> {
    const { record } = this.#node;
    const { node, isDryRun } = request;
    const before = await this.#directory.read();
    if (hasEnded(request, before)) return;
    const isTarget = (one: NodeRecord): boolean => one.node === node;
    const others = otherNodes(record.current).filter((one) => !isTarget(one));
    // Gossip keeps the answer of a node that has just failed, so a majority needs fresh ones.
    const fresh = await this.#ask(others);
    const older = this.#node
      .introductions()
      .filter(({ membership }) => membership?.self.node === node);
    const answers = [this.#own, ...fresh, ...older];
    requireNoNeed(node, needOf(node, before, answers));
    if (isDryRun) return;
    // A leader that fenced itself would exit before it could answer or notify the others.
    if (node === record.membership.self.node) {
      await this.#transfers.beforeOwnFence(others);
      const message = 'The next leader of the metadata shard fences this node; ask that one.';
      throw new ThemisError('THEMIS_NOT_LEADER', message);
    }
    await this.#directory.write((known: Topology) => {
      if (hasEnded(request, known)) return {};
      // Another fence may have been committed meanwhile.
      requireNoNeed(node, needOf(node, known, answers));
      return fenceUpdate(must(known.nodes.find(isTarget), 'it is listed'), known, answers);
    });
    this.#fences.inc();
    this.#audit(`fence incarnation ${request.incarnation} of node ${node}`, 'OK');
    void this.#ask(before.nodes.filter(isTarget));
    await this.#ask(others);
  }

  metricsText(): Promise<string> {
    const { record } = this.#node;
    const answering = this.#node.introductions().map(({ membership }) => membership?.self.node);
    const spares = record.current?.nodes.filter(({ isSpare }) => isSpare) ?? [];
    this.#spares.set(spares.filter(({ node }) => answering.includes(node)).length);
    this.#slow.set(this.#disk === 'ok' ? 0 : 1);
    return arenaText(this.#arena);
  }

  close(): void {
    this.#power?.cancel('this node stops');
  }

  get #own(): Introduction {
    return must(this.#node.introductions()[0], 'a node has an introduction');
  }

  #audit(what: string, outcome: string): void {
    const { environment, record } = this.#node;
    const who = `node ${record.membership.self.node}`;
    environment.links.audit({ who, from: this.#own.address, what, outcome });
  }

  /** Introduces this node to others; returns the answers that arrive in time. */
  async #ask(nodes: readonly NodeRecord[]): Promise<Introduction[]> {
    const { links, timers } = this.#node.environment;
    const own = this.#own;
    const answers: Introduction[] = [];
    const present = nodes.filter(({ state }) => state !== 'LEFT' && state !== 'LOST');
    const calls = present.map(async ({ address }) => {
      const answer = await links.callsOf(address).introduce(own);
      if (answer.membership?.clusterId === own.membership?.clusterId) answers.push(answer);
    });
    const ended = calls.map((call) => call.catch(harmless('the node counts as silent')));
    await within(timers, limits.fenceAnswersMs, Promise.all(ended));
    return [...answers];
  }

  /** Reports the disk's state, and leaves a bad disk. fitness.ts handles a hung or full log. */
  #watchDisk(engine: NodeEngine): void {
    const { events } = this.#node.environment;
    const [before, trouble, { node: peer }] = [this.#disk, engine.diskTrouble, engine.node.self];
    if (engine.logState === 'full') return;
    this.#disk = trouble?.state ?? 'ok';
    if (this.#disk === before) {
      // Waits one round, so that gossip shows whether the other disks are slow, too.
      if (trouble !== null && engine.logState !== 'hung') this.#transfers.offSlowDisk(engine);
    } else if (trouble === null) {
      events.record('info', 'disk recovered', `The disk of node ${peer} is in time again.`, {
        peer,
      });
    } else {
      const message = `Node ${peer}: ${diskTroubleText(trouble)}. Nodes with better disks take the lead.`;
      const level = trouble.state === 'hung' ? 'error' : 'warn';
      events.record(level, `disk ${trouble.state}`, message, { peer });
    }
  }

  /** At the metadata leader, records an event once all replicas of a lost node are replaced. */
  #watchRebuilds(engine: NodeEngine): void {
    const { record, environment } = this.#node;
    const { nodes, shards } = record.membership;
    for (const { node: peer, state } of nodes) {
      if (state !== 'LOST') this.#rebuilding.delete(peer);
      else if (shards.some(({ members }) => members.includes(peer))) this.#rebuilding.add(peer);
      else if (this.#rebuilding.has(peer)) {
        if (movingShards(record.membership, { introductions: this.#node.introductions() }).size > 0)
          continue;
        this.#rebuilding.delete(peer);
        if (engine.metadataBallot === null) continue;
        const message = `The replicas of node ${peer} are rebuilt on other nodes.`;
        environment.events.record('info', 'node rebuilt', message, { peer });
      }
    }
  }
}
