/** A node's part in failover: its vitals, its disk, fences, and the power switch. */

import type {
  FenceRequest,
  Introduction,
  NodeRecord,
  NodeStart,
  NodeVitals,
  Topology,
} from '../../../protocols/metadata/index.js';
import { isThemisError, must, ThemisError } from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import { within } from '../../../runtime/io/index.js';
import { MetricsArena } from '../../../runtime/telemetry/index.js';
import { arenaText } from '../../../store/core/index.js';
import type { LogState, NodeEngine } from '../../replica/index.js';
import { fenceUpdate, hasEnded, needOf, requireNoNeed } from '../failover/fence-rules.js';
import { definePowerCounters, PowerSwitch } from '../failover/power-switch.js';
import type { NodeEnvironment } from '../node-links.js';
import type { DirectoryLeader } from './directory-leader.js';
import { movingShards } from './directory-upkeep.js';
import { isFenced, merged, replaced } from './handshake.js';
import { otherNodes } from './known-nodes.js';
import { reliefOf } from './leader-spread.js';
import type { MembershipRecord } from './membership-record.js';

export interface FailoverDeps {
  readonly environment: NodeEnvironment;
  readonly wantsSpare: boolean;
  readonly record: MembershipRecord;
  readonly directory: DirectoryLeader;
  /** Null while the node does not take part. */
  readonly engine: () => NodeEngine | null;
  readonly isServing: () => boolean;
  readonly isCatchingUp: () => boolean;
  /** Of all reachable nodes, this one first. */
  readonly introductions: () => readonly Introduction[];
  /** Called with errors that no change of leader explains. */
  readonly failed: (error: unknown) => void;
}

const diskEvents = {
  ok: ['info', 'disk recovered', 'completes writes in time again'],
  slow: ['warn', 'disk slow', 'completes every write late; nodes with faster disks take the lead'],
  hung: ['error', 'disk hung', 'does not complete a write; other nodes take the lead'],
} as const;

export class Failover {
  readonly #deps: FailoverDeps;
  readonly #arena = new MetricsArena();
  readonly #slow = this.#arena.gauge(
    'themis_disk_slow',
    '1 while the log of this node completes its writes late or not at all.',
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
  #disk: Exclude<LogState, 'full'> = 'ok';

  constructor(deps: FailoverDeps) {
    const { environment, directory, introductions: answers, failed } = deps;
    const { power: policy, clock, events } = environment;
    const counters = definePowerCounters(this.#arena);
    const audit = (what: string, outcome: string): void => this.#audit(what, outcome);
    const shared = { clock, directory, answers, events, audit, counters, failed };
    this.#deps = deps;
    this.#power = policy
      ? new PowerSwitch({ ...shared, policy, wasServing: this.#wasServing })
      : null;
  }

  vitals(): NodeVitals {
    const { engine, isServing, isCatchingUp, wantsSpare } = this.#deps;
    const log = engine()?.logState ?? 'ok';
    return {
      isServing: isServing(),
      isCatchingUp: isCatchingUp(),
      wantsSpare,
      isSlow: log === 'slow',
      isDiskFull: engine()?.isDiskFull === true,
      isLogExhausted: engine()?.isLogExhausted === true,
      isStalled: log === 'hung' || log === 'full',
      fragmentLosses: engine()?.largeValues.fragments.losses ?? 0,
      risks: engine()?.valueRisks ?? [],
    };
  }

  /** Call it with every introduction before it is stored: a hung disk must not hide a fence. */
  received({ membership, vitals }: Introduction): void {
    const { record, engine, failed } = this.#deps;
    const own = record.current;
    if (own === null || membership?.clusterId !== own.clusterId) return;
    this.#wasServing.set(membership.self.node, vitals?.isServing === true);
    if (engine() === null) return;
    const known = merged(own, membership);
    if (isFenced(known, own.self)) failed(replaced(known));
  }

  /** Throws for the calls of a fenced node, which may not have received its fence yet. */
  admit(caller: NodeStart): void {
    const { current } = this.#deps.record;
    if (current === null || !isFenced(current, caller)) return;
    const message = `Incarnation ${caller.incarnation} of node ${caller.node} has ended; call another node.`;
    throw new ThemisError('THEMIS_UNAVAILABLE', message);
  }

  /** Call it once a round of gossip. */
  poll(): void {
    const engine = this.#deps.engine();
    if (engine === null) return;
    this.#watchDisk(engine);
    this.#watchRebuilds(engine);
    this.#power?.poll();
  }

  /** Sends this node's introduction at once, so that others do not take its exit for a crash. */
  async announce(): Promise<void> {
    await this.#ask(otherNodes(this.#deps.record.current));
  }

  /**
   * Resolves when the fence is committed, and stored by the nodes that answer. Throws
   * THEMIS_FENCE_REFUSED, THEMIS_CONFIG_INVALID, THEMIS_NOT_LEADER and THEMIS_UNAVAILABLE.
   */
  async fence(request: FenceRequest): Promise<void> {
    const { directory, record, introductions } = this.#deps;
    const { node, isDryRun } = request;
    const before = await directory.read();
    if (hasEnded(request, before)) return;
    const isTarget = (one: NodeRecord): boolean => one.node === node;
    const others = otherNodes(record.current).filter((one) => !isTarget(one));
    // Gossip keeps the answer of a node that has just failed, so a majority needs fresh ones.
    const fresh = await this.#ask(others);
    const older = introductions().filter(({ membership }) => membership?.self.node === node);
    const answers = [this.#own, ...fresh, ...older];
    requireNoNeed(node, needOf(node, before, answers));
    if (isDryRun) return;
    if (node === record.membership.self.node) return this.#passOn(others);
    await directory.write((known: Topology) => {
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
    const { record, introductions } = this.#deps;
    const answering = introductions().map(({ membership }) => membership?.self.node);
    const spares = record.current?.nodes.filter(({ isSpare }) => isSpare) ?? [];
    this.#spares.set(spares.filter(({ node }) => answering.includes(node)).length);
    this.#slow.set(this.#disk === 'ok' ? 0 : 1);
    return arenaText(this.#arena);
  }

  close(): void {
    this.#power?.cancel('this node stops');
  }

  get #own(): Introduction {
    return must(this.#deps.introductions()[0], 'a node has an introduction');
  }

  #audit(what: string, outcome: string): void {
    const { environment, record } = this.#deps;
    const who = `node ${record.membership.self.node}`;
    environment.links.audit({ who, from: this.#own.address, what, outcome });
  }

  /** A leader that fenced itself would exit before it could answer or notify the others. */
  async #passOn(others: readonly NodeRecord[]): Promise<never> {
    for (const { node } of others) if (await this.#deps.engine()?.handOver(0, node)) break;
    const message = 'The next leader of the metadata shard fences this node; ask that one.';
    throw new ThemisError('THEMIS_NOT_LEADER', message);
  }

  /** Introduces this node to others; returns the answers that arrive in time. */
  async #ask(nodes: readonly NodeRecord[]): Promise<Introduction[]> {
    const { links, timers } = this.#deps.environment;
    const own = this.#own;
    const answers: Introduction[] = [];
    const present = nodes.filter(({ state }) => state !== 'LEFT' && state !== 'LOST');
    const calls = present.map(async ({ address }) => {
      const answer = await links.callsOf(address).introduce(own);
      if (answer.membership?.clusterId === own.membership?.clusterId) answers.push(answer);
    });
    await within(timers, limits.fenceAnswersMs, Promise.allSettled(calls));
    return [...answers];
  }

  /** The replicas handle a hung or full disk themselves (fitness.ts). */
  #watchDisk(engine: NodeEngine): void {
    const { environment, introductions, failed } = this.#deps;
    const [before, now, { node }] = [this.#disk, engine.logState, engine.node.self];
    if (now === 'full') return;
    this.#disk = now;
    if (now !== before) {
      const [level, event, text] = diskEvents[now];
      environment.events.record(level, event, `The disk of node ${node} ${text}.`, { peer: node });
    } else if (now === 'slow') {
      // One round later than the finding, when gossip shows whether the others are slow, too.
      for (const { group, to } of reliefOf(node, introductions())) {
        engine.handOver(group, to).catch((error: unknown) => {
          if (!isThemisError(error)) failed(error);
        });
      }
    }
  }

  /** Reports at the metadata leader when no group has a member at a lost node any more. */
  #watchRebuilds(engine: NodeEngine): void {
    const { record, introductions, environment } = this.#deps;
    const { nodes, shards } = record.membership;
    for (const { node: peer, state } of nodes) {
      if (state !== 'LOST') this.#rebuilding.delete(peer);
      else if (shards.some(({ members }) => members.includes(peer))) this.#rebuilding.add(peer);
      else if (this.#rebuilding.has(peer)) {
        if (movingShards(record.membership, { introductions: introductions() }).size > 0) continue;
        this.#rebuilding.delete(peer);
        if (engine.metadataBallot === null) continue;
        const message = `The replicas of node ${peer} are rebuilt on other nodes.`;
        environment.events.record('info', 'node rebuilt', message, { peer });
      }
    }
  }
}
