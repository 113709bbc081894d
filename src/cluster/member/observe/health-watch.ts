/** The cluster's health as one node sees it: it collects all nodes' reports, and judges them. */

import { askReports, type RemoteNode } from '../../../network/session/index.ts';
import { groupOf, type NodeMembership } from '../../../protocols/metadata/index.ts';
import { assert } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { EventRecorder } from '../../../runtime/events/index.ts';
import { type TimerHandle, type Timers, within } from '../../../runtime/io/index.ts';
import type { Health, NodeReport, PlacedShard } from '../../../store/contract/index.ts';
import { judge } from '../../../store/health/index.ts';

export interface HealthWatchDeps {
  readonly timers: Timers;
  readonly events: EventRecorder;
  readonly peers: { reporters(): RemoteNode[] };
  /** Null until the node has read the directory. */
  readonly directory: () => NodeMembership | null;
  readonly report: () => NodeReport;
  /** Called with each report as it arrives, this node's included. */
  readonly received: (report: NodeReport) => void;
  /** Called with the reports of each round that is judged. */
  readonly collected: (reports: readonly NodeReport[]) => void;
  readonly judged: (health: Health) => void;
}

const levels = { healthy: 'info', degraded: 'warn', failed: 'error' } as const;

/** A caller waits at most this long for the running round, and then starts a new one. */
const overtakeMs = 200;

/** Invariant: rounds may overlap, but `latest` never goes back to an earlier round. */
export class HealthWatch {
  readonly #deps: HealthWatchDeps;
  /** Null before the first collection. */
  latest: Health | null = null;
  #running: Promise<Health | null> | null = null;
  #next: Promise<Health | null> | null = null;
  /** The number of the newest round. */
  #begun = 0;
  /** The number of the round that produced `latest`. */
  #judged = 0;
  #timer: TimerHandle | null = null;
  #resume: (() => void) | null = null;
  #recorded = '';
  #isClosed = false;

  constructor(deps: HealthWatchDeps) {
    this.#deps = deps;
  }

  /** Collects now, and again after each pause. A pause of null lasts until `resume`. */
  start(pauseMs: () => number | null): void {
    this.#resume = null;
    void this.collect().then(() => {
      if (this.#isClosed) return;
      const [ms, again] = [pauseMs(), () => this.start(pauseMs)];
      if (ms === null) this.#resume = again;
      else this.#timer = this.#deps.timers.after(ms, again);
    });
  }

  get isPaused(): boolean {
    return this.#resume !== null;
  }

  resume(): void {
    this.#resume?.();
  }

  /**
   * Judges reports that were requested after this call; concurrent calls share them. Null while
   * the node has no directory.
   */
  collect(): Promise<Health | null> {
    const slow = this.#running;
    if (slow === null) return this.#begin();
    // A round can take 4 s while nodes hang. Two in a row would exceed callers' deadlines.
    this.#next ??= within(this.#deps.timers, overtakeMs, slow).then(() => {
      this.#next = null;
      return this.#running === null || this.#running === slow ? this.#begin() : this.#running;
    });
    return this.#next;
  }

  #begin(): Promise<Health | null> {
    const running = this.#collect(++this.#begun).finally(() => {
      if (this.#running === running) this.#running = null;
    });
    this.#running = running;
    return running;
  }

  /** A session with each other node. */
  others(): RemoteNode[] {
    const { directory, peers } = this.#deps;
    return this.#isClosed || directory() === null ? [] : peers.reporters();
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  async #collect(round: number): Promise<Health | null> {
    const { directory, report, received, timers } = this.#deps;
    const known = directory();
    if (known === null || this.#isClosed) return null;
    const self = known.self.node;
    const records = known.nodes.filter(({ state }) => state !== 'LEFT');
    const others = this.others();
    received(report());
    const answers = await askReports(others, { timers }, received);
    if (this.#isClosed) return null;
    if (round < this.#judged) return this.latest;
    assert(round > this.#judged && round <= this.#begun, 'each round is judged once');
    this.#judged = round;
    const nodes = records.map((record) => {
      return {
        ...record,
        ...(answers.find(({ node }) => node === record.node) ?? { report: report() }),
      };
    });
    this.#deps.collected(nodes.flatMap(({ report }) => report ?? []));
    this.latest = judge({ kind: 'cluster', nodes, shards: placedShards(known) });
    this.#deps.judged(this.latest);
    this.#record(this.latest, self);
    return this.latest;
  }

  #record({ verdict, mayFail, sentence, nodes }: Health, self: number): void {
    const phase = nodes.find(({ node }) => node === self)?.condition;
    // A starting node has not reached the others yet, so its verdict is not worth an event.
    if (phase === 'starting' || this.#recorded === `${verdict} ${mayFail}`) return;
    this.#recorded = `${verdict} ${mayFail}`;
    this.#deps.events.record(levels[verdict], 'health changed', sentence, { verdict, mayFail });
  }
}

export function placedShards({
  shards,
  slots,
}: Pick<NodeMembership, 'shards' | 'slots'>): PlacedShard[] {
  const counts = new Map<number, number>();
  for (let slot = 0; slots !== null && slot < limits.slots; slot++) {
    const group = groupOf(slots.ownerOf(slot));
    counts.set(group, (counts.get(group) ?? 0) + 1);
  }
  return shards.map(({ shard, members }) => ({
    shard,
    nodes: members,
    slots: counts.get(shard) ?? 0,
  }));
}

export function reportedDirectory(known: NodeMembership | null): NodeReport['directory'] {
  if (known === null || known.revision === 0) return undefined;
  return {
    revision: known.revision,
    replicasWanted: known.replicasWanted,
    departing: known.nodes.filter(({ state }) => state === 'DRAINING' || state === 'LOST'),
    placed: known.shards.map(({ shard, members }) => [shard, ...members]),
  };
}
