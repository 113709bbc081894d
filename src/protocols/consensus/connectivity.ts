/**
 * Tracks connectivity between nodes (Omni-Paxos, EuroSys '23, quorum-connected ballots): heartbeats
 * in, the view of the cluster out. Pure: time is injected, and nothing is sent from here.
 *
 * A node counts as *heard* for a timeout after its last heartbeat, and its report about others
 * holds as long. Links may work one way only, so only the reports of others show whether they
 * receive this node. Reordered heartbeats, and those from before the sender's last start, are
 * ignored. The timeout follows the gaps between each peer's heartbeats, and a peer that has closed
 * its connections is not heard from then on.
 *
 * A node *rests* while its groups are idle and its view stays the same: it sends fewer heartbeats,
 * and each of them announces that, so that the receiver waits longer for the next.
 */
import { limits } from '../../runtime/config/index.ts';
import { AdaptiveTimeout } from './adaptive-timeout.ts';
import type { ClusterView } from './cluster-view.ts';
import type { Heartbeat } from './message.ts';

interface BeatTiming {
  readonly heartbeatMs: number;
  readonly heartbeatTimeoutMs: number;
}

export interface ConnectivityTiming extends BeatTiming {
  /** Bounds of the adaptive timeout. Absent: `heartbeatTimeoutMs` is a constant. */
  readonly adaptive?: { readonly minMs: number; readonly maxMs: number } | undefined;
  /** Absent: the node never rests. */
  readonly resting?: BeatTiming & { readonly afterMs: number };
}

export const connectivityTiming: ConnectivityTiming = {
  heartbeatMs: limits.heartbeatMs,
  heartbeatTimeoutMs: limits.heartbeatTimeoutMs,
  adaptive: { minMs: limits.heartbeatTimeoutMs, maxMs: limits.adaptiveTimeoutMsMax },
  resting: {
    heartbeatMs: limits.restingHeartbeatMs,
    heartbeatTimeoutMs: limits.restingTimeoutMs,
    afterMs: limits.restAfterMs,
  },
};

export interface ConnectivityOptions {
  /** The number of this node. */
  readonly self: number;
  /** Higher at every start of this node. */
  readonly boot: number;
  readonly timing?: ConnectivityTiming | undefined;
  /** Default: no node does. */
  readonly leadsLast?: ClusterView['leadsLast'] | undefined;
}

interface PeerState {
  readonly node: number;
  /** A heartbeat arrived within the timeout. */
  fresh: boolean;
  /** The time from which the timeout runs: `arrivedAtMs`, plus the stalls of this node since. */
  heardAtMs: number;
  arrivedAtMs: number;
  readonly timeout: AdaptiveTimeout;
  boot: number;
  sequence: number;
  fit: boolean;
  pace: Heartbeat['pace'];
  isBusy: boolean;
  heard: ReadonlySet<number>;
}

const noPeers: ReadonlySet<number> = new Set();
const noNodes: readonly number[] = [];

type Beat = readonly [to: number, heartbeat: Heartbeat];
const noBeats: readonly Beat[] = [];

export class Connectivity implements ClusterView {
  readonly #self: number;
  readonly #boot: number;
  readonly #timing: ConnectivityTiming;
  readonly #peers = new Map<number, PeerState>();
  readonly #changed = new Set<number>();
  #heardHere: ReadonlySet<number>;
  /** The same nodes, sorted as heartbeats carry them. */
  #heardList: readonly number[];
  #fit = true;
  #version = 0;
  #sequence = 0;
  #nextBeatMs = Number.NEGATIVE_INFINITY;
  #lastBeatMs = Number.NEGATIVE_INFINITY;
  /** The view as of the last heartbeat, and when a heartbeat last found it changed. */
  #beatVersion = -1;
  #changedAtMs = Number.NEGATIVE_INFINITY;
  /** Whether a group was stepped in the current heartbeat interval, and in the previous one. */
  #isWorking = false;
  #wasWorking = false;
  #lastMs = Number.NEGATIVE_INFINITY;
  #busyUntilMs = Number.NEGATIVE_INFINITY;
  readonly leadsLast: ClusterView['leadsLast'];
  leaderless = 0;
  graceMs = 0;

  constructor({ self, boot, timing = connectivityTiming, leadsLast }: ConnectivityOptions) {
    this.leadsLast = leadsLast ?? (() => false);
    this.#self = self;
    this.#boot = boot;
    this.#timing = timing;
    this.#heardHere = new Set([self]);
    this.#heardList = [self];
  }

  get fit(): boolean {
    return this.#fit;
  }

  get version(): number {
    return this.#version;
  }

  hears(node: number): boolean {
    return this.#heardHere.has(node);
  }

  heardBy(node: number): ReadonlySet<number> {
    if (node === this.#self) return this.#heardHere;
    const peer = this.#peers.get(node);
    return peer?.fresh === true ? peer.heard : noPeers;
  }

  isFit(node: number): boolean {
    if (node === this.#self) return this.#fit;
    return this.#peers.get(node)?.fit === true;
  }

  bootOf(node: number): number {
    if (node === this.#self) return this.#boot;
    return this.#peers.get(node)?.boot ?? 0;
  }

  /** When `tick` is due; Infinity without peers. */
  get wakeAtMs(): number {
    if (this.#peers.size === 0) return Number.POSITIVE_INFINITY;
    let wakeAtMs = this.#nextBeatMs;
    for (const peer of this.#peers.values()) {
      if (peer.fresh) wakeAtMs = Math.min(wakeAtMs, this.#expiryOf(peer));
    }
    return wakeAtMs;
  }

  /** Sets whether this node's log makes progress; a change triggers a heartbeat at once. */
  setFit(fit: boolean): void {
    if (fit === this.#fit) return;
    this.#fit = fit;
    this.#nextBeatMs = Number.NEGATIVE_INFINITY;
    this.#change(this.#self);
  }

  /** Announces that this node may stall until then; the first heartbeat goes at once. */
  setBusy(nowMs: number, untilMs: number): void {
    if (nowMs >= this.#busyUntilMs) {
      this.#nextBeatMs = Number.NEGATIVE_INFINITY;
    }
    this.#busyUntilMs = untilMs;
  }

  /** Call it for each step of a group. */
  worked(): void {
    this.#isWorking = true;
  }

  /** The nodes that share a group with this one; only they receive heartbeats. */
  setPeers(nodes: ReadonlySet<number>): void {
    for (const [node, peer] of this.#peers) {
      if (nodes.has(node)) continue;
      this.#silence(peer);
      this.#peers.delete(node);
    }
    const { adaptive, heartbeatTimeoutMs } = this.#timing;
    const minMs = adaptive?.minMs ?? heartbeatTimeoutMs;
    for (const node of nodes) {
      if (node === this.#self || this.#peers.has(node)) continue;
      this.#peers.set(node, {
        node,
        fresh: false,
        heardAtMs: Number.NEGATIVE_INFINITY,
        arrivedAtMs: Number.NEGATIVE_INFINITY,
        timeout: new AdaptiveTimeout(minMs, adaptive?.maxMs, limits.expiredTimeoutMsMax),
        boot: 0,
        sequence: 0,
        fit: false,
        pace: undefined,
        isBusy: false,
        heard: noPeers,
      });
      this.#nextBeatMs = Number.NEGATIVE_INFINITY;
    }
  }

  receive(from: number, heartbeat: Heartbeat, nowMs: number): void {
    this.#discountStall(nowMs);
    const peer = this.#peers.get(from);
    if (peer === undefined || isOld(heartbeat, peer)) return;
    const { boot, sequence, fit } = heartbeat;
    const heard = this.#heardOf(from, heartbeat);
    const before = this.heardBy(from);
    if (boot !== peer.boot || fit !== peer.fit) this.#change(from);
    if (boot === peer.boot && !peer.isBusy) {
      const restMs = this.#timingOf(peer).heartbeatMs - this.#timing.heartbeatMs;
      peer.timeout.observe(nowMs - peer.arrivedAtMs - restMs, nowMs);
    }
    peer.heardAtMs = nowMs;
    peer.arrivedAtMs = nowMs;
    peer.boot = boot;
    peer.sequence = sequence;
    peer.fit = fit;
    peer.pace = heartbeat.pace;
    peer.isBusy = heartbeat.isBusy === true;
    peer.heard = heard;
    if (!peer.fresh) {
      peer.fresh = true;
      this.#changeHeardHere(from);
    }
    for (const node of heard) if (!before.has(node)) this.#change(node);
    for (const node of before) if (!heard.has(node)) this.#change(node);
    if (heartbeat.pace === 'resting') this.#alignBeat(nowMs);
  }

  /** The peer has closed its connections. The gap until its next heartbeat is no delay. */
  disconnected(node: number): void {
    const peer = this.#peers.get(node);
    if (peer === undefined) return;
    peer.arrivedAtMs = Number.NEGATIVE_INFINITY;
    this.#silence(peer);
  }

  /** Expires peers whose heartbeats have stopped. */
  tick(nowMs: number): void {
    this.#discountStall(nowMs);
    for (const peer of this.#peers.values()) {
      if (peer.fresh && nowMs >= this.#expiryOf(peer)) this.#silence(peer);
    }
  }

  /** The heartbeats that are due, by receiver. */
  beats(nowMs: number): readonly Beat[] {
    if (this.#peers.size === 0 || nowMs < this.#nextBeatMs) return noBeats;
    const resting = this.#restingAt(nowMs);
    this.#lastBeatMs = nowMs;
    this.#nextBeatMs = nowMs + (resting ?? this.#timing).heartbeatMs;
    this.#sequence++;
    this.#updateGrace();
    const heard = this.#heardList;
    const type = 'heartbeat';
    const boot = this.#boot;
    const fit = this.#fit;
    const sequence = this.#sequence;
    return [...this.#peers.values()].map((peer) => {
      const heartbeat = { type, boot, sequence, echo: peer.sequence, heard, fit } as const;
      if (this.#timing.resting === undefined) return [peer.node, heartbeat];
      const pace = resting && peer.fresh ? 'resting' : 'usual';
      const isBusy = nowMs < this.#busyUntilMs && peer.fresh && peer.pace !== undefined;
      return [peer.node, isBusy ? { ...heartbeat, pace, isBusy } : { ...heartbeat, pace }];
    });
  }

  /** Nodes whose connectivity, fitness or boot changed since the last call. */
  takeChanged(): readonly number[] {
    if (this.#changed.size === 0) return noNodes;
    const changed = [...this.#changed];
    this.#changed.clear();
    return changed;
  }

  /** Sends a resting heartbeat up to half a period early, so that peers wake up together. */
  #alignBeat(nowMs: number): void {
    const halfMs = (this.#timing.resting?.heartbeatMs ?? Number.POSITIVE_INFINITY) / 2;
    if (nowMs >= this.#lastBeatMs + halfMs) this.#nextBeatMs = Math.min(this.#nextBeatMs, nowMs);
  }

  /**
   * The resting timing, if it applies. Call it once per heartbeat. One burst of work, such as a
   * probe, does not end the rest.
   */
  #restingAt(nowMs: number): BeatTiming | undefined {
    const { resting } = this.#timing;
    const isBusy = this.#isWorking && this.#wasWorking;
    this.#wasWorking = this.#isWorking;
    this.#isWorking = false;
    if (this.#beatVersion !== this.#version) this.#changedAtMs = nowMs;
    this.#beatVersion = this.#version;
    if (resting === undefined || isBusy || nowMs < this.#changedAtMs + resting.afterMs) return;
    for (const { fresh, pace } of this.#peers.values()) if (fresh && pace === undefined) return;
    return resting;
  }

  #timingOf({ pace }: PeerState): BeatTiming {
    return (pace === 'resting' && this.#timing.resting) || this.#timing;
  }

  #expiryOf(peer: PeerState): number {
    const { adaptive } = this.#timing;
    if (peer.isBusy && adaptive !== undefined) return peer.heardAtMs + adaptive.maxMs;
    return peer.heardAtMs + this.#timingOf(peer).heartbeatTimeoutMs + this.#graceOf(peer);
  }

  #graceOf({ timeout }: PeerState): number {
    return timeout.ms - this.#timing.heartbeatTimeoutMs;
  }

  /** A stall of this node delays the heartbeats of all peers, and a slow peer only its own. */
  #updateGrace(): void {
    let graceMs = Number.POSITIVE_INFINITY;
    for (const peer of this.#peers.values()) {
      if (peer.fresh) graceMs = Math.min(graceMs, this.#graceOf(peer));
    }
    if (graceMs !== Number.POSITIVE_INFINITY) this.graceMs = graceMs;
  }

  /**
   * The nodes that the sender receives. This node counts only if the echo is from its current boot.
   */
  #heardOf(from: number, { heard, echo }: Heartbeat): ReadonlySet<number> {
    const nodes = new Set(heard).add(from);
    if (echo < 1 || echo > this.#sequence) nodes.delete(this.#self);
    return nodes;
  }

  /**
   * Discounts time during which this node was stalled: heartbeats of its peers may still wait to be
   * read.
   */
  #discountStall(nowMs: number): void {
    const stillMs = nowMs - this.#lastMs;
    this.#lastMs = Math.max(this.#lastMs, nowMs);
    if (stillMs === Number.POSITIVE_INFINITY || stillMs < this.#timing.heartbeatTimeoutMs) return;
    for (const peer of this.#peers.values()) {
      const { heartbeatMs, heartbeatTimeoutMs } = this.#timingOf(peer);
      if (peer.fresh && stillMs >= heartbeatTimeoutMs) peer.heardAtMs += stillMs - heartbeatMs;
    }
  }

  #silence(peer: PeerState): void {
    if (!peer.fresh) return;
    for (const node of peer.heard) this.#change(node);
    peer.fresh = false;
    this.#changeHeardHere(peer.node);
  }

  #changeHeardHere(node: number): void {
    const heard = [...this.#peers.values()].filter(({ fresh }) => fresh);
    this.#heardHere = new Set([this.#self, ...heard.map((peer) => peer.node)]);
    this.#heardList = [...this.#heardHere].sort((a, b) => a - b);
    this.#change(node);
    this.#change(this.#self);
  }

  #change(node: number): void {
    this.#changed.add(node);
    this.#version++;
    // Other nodes' elections depend on this node's report, so end the rest.
    this.#nextBeatMs = Math.min(this.#nextBeatMs, this.#lastBeatMs + this.#timing.heartbeatMs);
  }
}

/**
 * Whether a heartbeat is reordered, repeated, or from before the sender's last start. Applies only
 * while the peer is fresh, because a node that lost its folder restarts both counters.
 */
function isOld({ boot, sequence }: Heartbeat, peer: PeerState): boolean {
  if (!peer.fresh) return false;
  return boot === peer.boot ? sequence <= peer.sequence : boot < peer.boot;
}
