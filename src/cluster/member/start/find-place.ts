/** Performs the steps of the handshake (handshake.ts) until this node may participate. */

import {
  type FoundingPlan,
  featureLevel,
  type Introduction,
  type NodeMembership,
} from '../../../protocols/metadata/index.ts';
import { hostPortOf, isThemisError, must, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { pause } from '../../../runtime/io/index.ts';
import { isDamage, type NodeEngine, type NodeFolder, stoppedError } from '../../replica/index.ts';
import { foundedTopology, randomId } from '../directory/founding.ts';
import {
  type HandshakeStep,
  isAnnounced,
  isReplaced,
  newestStarts,
  nextStep,
  withLastBoot,
} from '../directory/handshake.ts';
import type { KnownJournals } from '../directory/known-journals.ts';
import { foundingPlanOf, hasNoPeers } from '../directory/known-nodes.ts';
import type { NodeContext } from '../directory/node-context.ts';
import { recoveryAdvice, whyEndLost } from './leaderless.ts';

export interface PlaceDeps {
  readonly folder: NodeFolder;
  readonly journals: KnownJournals;
  readonly openEngine: (membership: NodeMembership) => Promise<NodeEngine>;
  /** Called with the reason why the node cannot start yet. */
  readonly waits: (why: string) => void;
  readonly isStopped: () => boolean;
}

/**
 * Invariants: at most one engine is open, and it sends nothing before a majority has stored its
 * start; each durable step is written before the next one is chosen.
 */
export class PlaceFinder {
  readonly #node: NodeContext;
  readonly #deps: PlaceDeps;
  readonly #plan: FoundingPlan | null;
  /** Monotonic. A lone founder first gives a running cluster time to claim its address. */
  readonly #foundsAtMs: number;
  /** Why the folder's data cannot be used, or null. */
  #damage: ThemisError | null = null;
  /** Since when another process runs under this node's name (monotonic), or null. */
  #takenSinceMs: number | null = null;
  #hasJoined = false;
  /** The id of the join whose answer is not stored yet, or null. */
  #joinId: string | null = null;
  /** Why the node waits for a leader among the others, or null. */
  #lostEnd: string | null = null;

  constructor(node: NodeContext, deps: PlaceDeps) {
    this.#node = node;
    this.#deps = deps;
    this.#plan = foundingPlanOf(node.options, node.address);
    const { listen = '' } = node.options;
    const isAlone = hasNoPeers(node.options, node.address) && !node.environment.owner;
    const mayBeListed = isAlone && hostPortOf(listen)?.port !== 0;
    this.#foundsAtMs = node.environment.clock.monotonicMs() + (mayBeListed ? limits.claimMs : 0);
  }

  /** Resolves with an engine whose start the others have stored; it sends nothing yet. */
  async find(): Promise<NodeEngine> {
    const { gossip, record, environment } = this.#node;
    // Most rounds ask only the awaited nodes: full rounds would slow a large cluster's bootstrap.
    const isAwaited = (answer: Introduction | undefined): boolean =>
      answer === undefined || (answer.membership === null && record.current !== null);
    let asksAll = true;
    for (;;) {
      await (asksAll ? gossip.round() : gossip.round(limits.peersOfRoundMax, isAwaited));
      if (this.#deps.isStopped()) throw stoppedError();
      const step = nextStep(this.#state());
      const mayHaveTwin = step.kind === 'taken' || step.kind === 'join';
      if (!mayHaveTwin) this.#takenSinceMs = null;
      asksAll = mayHaveTwin || step.kind === 'start';
      if (step.kind === 'start' && this.#lostEnd !== null && !this.#isAnyLeader) {
        this.#deps.waits(this.#lostEnd);
      } else if (step.kind === 'start') {
        const engine = await this.#open();
        if (engine !== null) return engine;
      } else if (await this.#perform(step)) continue;
      await pause(environment.timers, limits.startGossipMs);
    }
  }

  get #isAnyLeader(): boolean {
    const { gossip, record } = this.#node;
    return [...gossip.answers.values()].some(({ membership, led }) => {
      return membership?.clusterId === record.current?.clusterId && led.length > 0;
    });
  }

  #state() {
    const { address, options, record, gossip } = this.#node;
    const { folder } = this.#deps;
    const { current } = record;
    const state = {
      address,
      given: options.peers ?? [],
      plan: this.#plan,
      segmentBytes: options.engine?.segmentBytes,
      hasArchive: Boolean(this.#node.environment.archiver),
      damage: this.#damage,
      answers: gossip.answers,
    };
    if (current === null) return { ...state, own: null };
    const own = withLastBoot(current, () =>
      folder.lastBoot(this.#node.environment.events.repaired),
    );
    if (typeof own !== 'string') return { ...state, own };
    const message = `${folder.directory}: ${own.replace(/\.$/, '')}.`;
    const damage = new ThemisError('THEMIS_SUPERBLOCK_CORRUPT', message);
    return { ...state, own: current, damage };
  }

  /** Resolves with false when the node must wait before the next step. */
  async #perform(step: Exclude<HandshakeStep, { kind: 'start' }>): Promise<boolean> {
    const { record, environment } = this.#node;
    const { folder, waits } = this.#deps;
    switch (step.kind) {
      case 'wait':
        waits(step.why);
        return false;
      case 'taken':
        waits(step.why);
        if (step.isCopy) this.#damage = copied(folder.directory);
        this.#waitForTwin(step.why);
        return false;
      case 'refuse':
        throw step.error;
      case 'found': {
        if (environment.clock.monotonicMs() < this.#foundsAtMs) {
          waits('it has no peers, and listens for a cluster that lists its address');
          return false;
        }
        // From the answers that chose this step: gossip may replace them before the update runs.
        const founded = this.#founded();
        await record.update(() => founded);
        return true;
      }
      case 'adopt':
        await record.update(() => this.#adopted(step.from));
        return true;
      case 'enter':
        if (record.membership.phase === 'joining') folder.clear();
        await record.update((own) => own && { ...own, phase: 'entering' });
        return true;
      case 'join': {
        // Join only once: a drive that damages new files would cause an endless series of rejoins.
        const { damage } = this.#state();
        if (this.#hasJoined && damage !== null) throw damage;
        environment.owner?.rejoins(step.why);
        if (record.current !== null) folder.requireClearable(step.why);
        if (!(await this.#join(step.why))) return false;
        if (record.membership.self.incarnation > 1) {
          const kind = damage === null ? 'rejoin' : 'folder';
          const why = environment.owner?.lostBecause ?? step.why;
          const what = `the node starts empty, and copies from the others: ${why}`;
          environment.events.repaired({ kind, path: folder.directory, what });
        }
        return true;
      }
    }
  }

  #founded(): NodeMembership {
    const { options, environment, zone, gossip } = this.#node;
    const plan = must(this.#plan, 'a node that founds a cluster has a plan');
    const topology = foundedTopology(plan, zone, gossip.answers);
    return {
      ...topology,
      clusterId: randomId(environment.random),
      phase: 'founding',
      self: { node: 1, incarnation: 1, boot: 0 },
      groups: topology.shards.length,
      founders: plan.peers.length,
      segmentBytes: options.engine?.segmentBytes ?? limits.segmentBytes,
      revision: 0,
      starts: [],
    };
  }

  #adopted(from: NodeMembership): NodeMembership {
    const { address } = this.#node;
    const own = from.nodes.find((node) => node.address === address);
    const { node } = must(own, 'nodes that found a cluster have the same list');
    return { ...from, phase: 'founding', self: { node, incarnation: 1, boot: 0 }, starts: [] };
  }

  /** Asks each node in order until the metadata leader assigns this node a name. */
  async #join(why: string): Promise<boolean> {
    const { address, zone, record, environment } = this.#node;
    const { waits } = this.#deps;
    const { numberNamed } = environment.links;
    const named = numberNamed === null ? null : { node: numberNamed, incarnation: 0 };
    const former = record.current?.self ?? named;
    this.#joinId ??= randomId(environment.random, `join ${address} ${environment.clock.wallMs()}`);
    const request = { address, zone, former, featureLevel, requestId: this.#joinId };
    let answer: string | null = null;
    for (const peer of this.#knownAddresses()) {
      try {
        const calls = environment.links.callsOf(peer);
        const membership = await calls.join(request);
        await record.update(() => membership);
        this.#damage = null;
        this.#lostEnd = null;
        this.#hasJoined = true;
        this.#joinId = null;
        return true;
      } catch (error) {
        if (!isThemisError(error)) throw error;
        if (error.code === 'THEMIS_CONFIG_INVALID') throw error;
        if (error.code === 'LEVEL_LOCKED') this.#waitForTwin(error.message);
        if (error.code !== 'THEMIS_NOT_LEADER') answer = `${peer}: ${error.message}`;
      }
    }
    waits(this.#whyNotAdmitted(why, answer));
    return false;
  }

  /** `answer`: the last error of a node that did not merely lack the lead. */
  #whyNotAdmitted(why: string, answer: string | null): string {
    const { gossip, record } = this.#node;
    const reason = (answer === null ? why : `${why}; ${answer}`).replace(/\.$/, '');
    const leads = ({ led }: Introduction) => led.some(({ group }) => group === 0);
    const leader = gossip.answers.values().find(leads);
    if (leader !== undefined) {
      return `waiting for ${leader.address}, the leader of the metadata shard, to admit it (${reason})`;
    }
    const advice = record.current === null ? '' : `; ${recoveryAdvice}`;
    return `waiting for a majority of the metadata shard to admit it (${reason})${advice}`;
  }

  /** Nodes that answered, then the nodes that they list: any may lead the metadata shard. */
  #knownAddresses(): ReadonlySet<string> {
    const { gossip, address } = this.#node;
    const nodes = [...gossip.answers.values()].flatMap(({ membership }) => membership?.nodes ?? []);
    const others = nodes.filter((node) => node.state !== 'LEFT' && node.address !== address);
    return new Set([...gossip.answers.keys(), ...others.map((node) => node.address)]);
  }

  /** Opens the folder and announces this start; null when the answers changed the next step. */
  async #open(): Promise<NodeEngine | null> {
    const { address, zone, record, gossip, environment } = this.#node;
    const { openEngine, waits, isStopped } = this.#deps;
    const { own } = this.#state();
    waits('it reads its log');
    let engine: NodeEngine;
    try {
      engine = await openEngine(must(own, 'a node that starts has a name'));
    } catch (error) {
      if (!isDamage(error)) throw error;
      this.#damage = error;
      return null;
    }
    if (this.#holdsBack(engine)) {
      await engine.stop();
      return null;
    }
    try {
      const { boot, segmentBytes } = engine.node.report;
      await record.update((now) => {
        if (now === null || isStopped()) return now;
        const self = { ...now.self, boot };
        const starts = newestStarts(now.starts, [{ ...self, address }]);
        return { ...now, self, starts, segmentBytes, zone };
      });
      while (!isStopped() && !isReplaced(record.membership)) {
        await gossip.round();
        if (!isStopped() && isAnnounced(record.membership, gossip.answers)) return engine;
        waits('too few nodes have stored its start');
        await pause(environment.timers, limits.startGossipMs);
      }
    } catch (error) {
      await engine.stop();
      throw error;
    }
    await engine.stop();
    return null;
  }

  /**
   * Whether the node must not participate with this folder, or not yet. A node whose log has lost
   * its end waits for a leader: its first record would keep the missing files from being put back,
   * and its vote could not help an election.
   */
  #holdsBack(engine: NodeEngine): boolean {
    const { record, environment } = this.#node;
    const { folder } = this.#deps;
    this.#damage = this.#whyCopy(engine);
    // An embedded cluster checks itself that elections are possible.
    if (this.#damage !== null || environment.owner !== undefined) return this.#damage !== null;
    if (record.membership.nodes.length === 1) this.#damage = engine.whyHelpless(folder.directory);
    const isWaiting = engine.isEndLost && !this.#isAnyLeader;
    this.#lostEnd = isWaiting ? whyEndLost(folder.directory, engine) : null;
    return this.#damage !== null || isWaiting;
  }

  /** Why the folder is a stale copy, or null. Called before this start is announced. */
  #whyCopy(engine: NodeEngine): ThemisError | null {
    const { journals, folder } = this.#deps;
    const { self, groups } = this.#node.record.membership;
    const known = journals.recordsOf(self);
    const records = engine.journalled(groups);
    // A damaged log also has too few records, and consensus repairs that.
    if (records >= known || engine.isDamaged) return null;
    const message =
      `${folder.directory} is an older copy: its journals have had ${records} records, and those ` +
      `of node ${self.node} ${known}.`;
    return new ThemisError('THEMIS_FOLDER_INVALID', message);
  }

  #waitForTwin(why: string): void {
    const nowMs = this.#node.environment.clock.monotonicMs();
    this.#takenSinceMs ??= nowMs;
    if (nowMs - this.#takenSinceMs < limits.duplicateNodeWaitMs) return;
    throw new ThemisError(
      'LEVEL_LOCKED',
      `${why} Stop that one first, or start this one with an empty folder and another address.`,
    );
  }
}

/** The copy stays unusable after the running process exits, since it lacks the later records. */
function copied(directory: string): ThemisError {
  const message = `${directory} is a copy of the folder of a running node.`;
  return new ThemisError('THEMIS_FOLDER_INVALID', message);
}
