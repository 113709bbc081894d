/**
 * Measures one node or embedded store in rounds. A round probes the shards, and adds the
 * measurements since the last round to the windows.
 *
 * Availability is a share of time. A shard whose probe failed was down for the whole round.
 * Otherwise it was down for the share of the round's calls that failed. Counting calls alone would
 * hide an outage, during which few calls arrive.
 *
 * A paused process observes nothing. After a pause, a node's probe shows whether other nodes served
 * meanwhile. The callers of an embedded store were paused with it.
 */
import { defaultObjectives, limits, type Objectives } from '../config/index.ts';
import type { HostMeter, TimerHandle, Timing } from '../io/index.ts';
import type { CallMeter } from './call-meter.ts';
import { CallSampler, type StoreWaits } from './call-sampler.ts';
import { DiskGauge } from './disk-gauge.ts';
import { KeptWindows } from './kept-windows.ts';
import { LoopWatch } from './loop-watch.ts';
import { historyName, ObjectivesFile } from './objectives-file.ts';
import type {
  Durability,
  Measurements,
  NodeObservation,
  SloQuestion,
  SloWarning,
} from './observation.ts';
import { type Cells, columns, kinds, shardAt, shardColumns, shardsAt, Tally } from './tally.ts';
import { rateOf } from './usage.ts';
import { type TallySpan, tierFor } from './windows.ts';

/** Whether each shard works, by number. A shard that is left out is not judged. */
export type ShardStates = ReadonlyMap<number, boolean>;

export interface MonitoredStore extends StoreWaits {
  /** 0 for an embedded store. */
  readonly node: number;
  readonly calls: CallMeter;
  /** All calls go to shard 1, and no replica counts them. */
  readonly isOneShard?: boolean;
  /** The states that are known without a call. */
  states(): ShardStates;
  /** The lag of the slowest reachable replica of each shard that is led here, in milliseconds. */
  lags(): ReadonlyMap<number, number>;
  durability(): Durability;
}

export interface SloMonitorDeps extends Timing {
  readonly store: MonitoredStore;
  readonly objectives: Objectives | undefined;
  readonly directory: string;
  /** Which minutes are saved: an idle embedded store writes nothing. */
  readonly saves: 'all' | 'used' | 'none';
  /** Absent in simulations: no rounds run, and the disk is not measured. */
  readonly host?: HostMeter | undefined;
  readonly events?: { record(level: 'warn', event: string, message: string): void } | undefined;
}

/**
 * A pause of this process, such as SIGSTOP, in monotonic time. It may have begun a round earlier.
 */
export interface Standstill {
  readonly fromMs: number;
  readonly toMs: number;
}

/** `probed` lists the shards whose state comes from a probe. If it is absent, all do. */
export type ProbedStates = ShardStates & { readonly probed?: ReadonlySet<number> };

/** Resolves within an interval, and never rejects; null while the node cannot probe. */
export type ProbeShards = () => Promise<ProbedStates | null>;

export class SloMonitor {
  readonly objectives: Objectives;
  readonly calls: CallMeter;
  readonly disk: DiskGauge | null;
  readonly probes = { success: 0, failure: 0 };
  /** The latest pause of this process. */
  standstill: Standstill | null = null;
  readonly #deps: SloMonitorDeps;
  readonly #history: KeptWindows;
  readonly #loop: LoopWatch | null;
  readonly #sampler: CallSampler;
  /** The results of the last probe. */
  #probed: ProbedStates | null = null;
  /** The cumulative tally at the end of the last round, and that time. */
  #counted: Tally;
  #countedMs: number;
  #savedMs: number;
  /** The time of the next round. */
  #dueMs = Number.POSITIVE_INFINITY;
  #timer: TimerHandle | null = null;
  #isProbing = false;

  constructor(deps: SloMonitorDeps) {
    const { host, directory, clock, timers } = deps;
    const objectives = deps.objectives ?? defaultObjectives;
    this.#deps = deps;
    this.objectives = objectives;
    this.calls = deps.store.calls;
    this.disk = host === undefined ? null : new DiskGauge({ host, directory, clock, timers });
    const { node, syncs, rounds } = deps.store;
    const loop = host === undefined ? null : new LoopWatch({ clock, timers });
    this.#loop = loop;
    this.#sampler = new CallSampler({ node, syncs, rounds, clock, loop, objectives });
    this.calls.sampler = this.#sampler;
    const breathe = () => this.#breathe();
    const path = `${directory}/${historyName}`;
    const file = host && new ObjectivesFile({ path, files: host.files, clock, breathe });
    this.#history = new KeptWindows(file ?? null, clock);
    this.#countedMs = clock.monotonicMs();
    this.#savedMs = this.#countedMs;
    this.#counted = this.#total();
  }

  /** Without a probe, rounds judge by the store's own states. Timers keep no process alive. */
  start(probe?: ProbeShards): void {
    const { host, clock, timers, saves } = this.#deps;
    if (host === undefined) return;
    const used = this.objectives.probeSeconds === 0 ? undefined : probe;
    // A node that starts has no leaders yet; its first round judges it.
    if (probe !== undefined) this.#probed = new Map();
    this.#dueMs = clock.monotonicMs() + this.#roundMs;
    this.#timer = timers.every(this.#roundMs, () => {
      this.#endStandstill();
      this.#dueMs = clock.monotonicMs() + this.#roundMs;
      void this.#round(used);
    });
    // Load ahead, so that a node answers its first scrape as fast as later ones.
    if (saves === 'all') void Promise.all([this.#history.windows(), this.disk?.measure()]);
  }

  /**
   * Adds a past outage of shards, except the part that an earlier process has recorded. A node
   * without a majority runs, but cannot probe. Times are monotonic. Never rejects.
   */
  async addOutage(shards: readonly number[], fromMs: number, toMs: number): Promise<void> {
    const windows = await this.#history.windows();
    const nowMs = this.#deps.clock.monotonicMs();
    const judged = windows.sum(nowMs - fromMs, nowMs, toMs);
    const tally = new Tally();
    for (const shard of shards) {
      const observedAt = shardAt(shard) + shardColumns.observedMs;
      const unseenMs = Math.max(0, toMs - fromMs - judged.get(observedAt));
      tally.add(observedAt, unseenMs);
      tally.add(shardAt(shard) + shardColumns.downMs, unseenMs);
    }
    this.#history.add({ fromMs, toMs, tally });
  }

  async observe(question: SloQuestion): Promise<Measurements> {
    const { sums, slotSeconds, measuresData, withCalls } = question;
    const { store, clock } = this.#deps;
    const { objectives, disk } = this;
    this.#endStandstill();
    if (measuresData === true) await disk?.measure(true);
    const windows = await this.#history.windows();
    const lengthsMs = sums.map((seconds) => (seconds || objectives.windowSeconds) * 1000);
    const summed: Cells[] = [];
    for (const ms of lengthsMs) {
      const { toMs, tally } = this.#open(this.#total());
      summed.push(windows.sum(ms, toMs).include(tally).cells());
      await this.#breathe();
    }
    const open = this.#open(this.#total());
    const slotsMs = slotSeconds * 1000;
    const spans = slotsMs === 0 ? [] : windows.spans(tierFor(slotsMs), open.toMs - slotsMs);
    const answer: NodeObservation = {
      node: store.node,
      wallMs: clock.wallMs(),
      objectives,
      sums: summed,
      slots: [...spans, ...(slotsMs === 0 ? [] : [open])].map((span) => slotOf(span, open.toMs)),
      durability: store.durability(),
      disk: disk?.space ?? null,
      dataBytes: disk?.dataBytes ?? null,
      folderBytes: disk?.folderBytes ?? null,
      warnings: this.#warnings(lengthsMs[0] ?? slotsMs),
      ...(withCalls === true && { calls: this.#sampler.report() }),
    };
    return { answers: [answer], silent: [] };
  }

  /** Saves the last minute, unless an embedded store was only read in it. Never rejects. */
  async close(): Promise<void> {
    this.#loop?.close();
    if (this.#timer === null) return;
    this.#timer.cancel();
    this.#timer = null;
    this.#endRound();
    this.#dueMs = Number.POSITIVE_INFINITY;
    await this.#save((tally) => tally.get(kinds.write) + tally.get(kinds.transaction) > 0);
  }

  /** Yields to the event loop. Simulations skip that: they have no history and no real loop. */
  async #breathe(): Promise<void> {
    const { host, timers } = this.#deps;
    if (host !== undefined) await new Promise<void>((resolve) => timers.defer(resolve));
  }

  get #roundMs(): number {
    return (this.objectives.probeSeconds || defaultObjectives.probeSeconds) * 1000;
  }

  async #round(probe: ProbeShards | undefined): Promise<void> {
    if (this.#isProbing) return;
    // Sampled before the probe, whose own write would be the lag.
    const lags = this.#deps.store.lags();
    if (probe === undefined) this.#probed = null;
    else {
      this.#isProbing = true;
      this.#probed = await probe();
      this.#isProbing = false;
      if (this.#timer === null) return;
      for (const [shard, isUp] of this.#probed ?? []) {
        if (this.#probed?.probed?.has(shard) !== false) this.probes[isUp ? 'success' : 'failure']++;
      }
    }
    const round = this.#endRound(lags);
    // A follower serves no calls, and its delay holds up those of its leader.
    const isReplicating = rateOf([round], columns.syncs) > limits.loopWatchSyncsPerSecond;
    if (isReplicating) this.#loop?.keep(this.#countedMs, this.#roundMs);
    const isUsed = round.calls > 0;
    if (isUsed || this.#deps.saves === 'all') void this.disk?.measure();
    if (this.#countedMs - this.#savedMs >= limits.sloSaveMs)
      await this.#save(({ calls }) => calls > 0);
  }

  /**
   * After a pause: judges availability up to the missed round, and spreads calls over the whole
   * time.
   */
  #endStandstill(): void {
    const { clock, events } = this.#deps;
    const [fromMs, toMs] = [this.#dueMs, clock.monotonicMs()];
    if (toMs - fromMs <= limits.sloProbeMs) return;
    const total = this.#total();
    const span = this.#unjudged(total);
    // An event loop that is paused in the middle of a turn counts the pause as work.
    const watchedMs = Math.max(0, fromMs - span.fromMs);
    span.tally.add(columns.busyMs, -Math.max(0, span.tally.get(columns.busyMs) - watchedMs));
    const tally = this.#judged(span.tally, watchedMs);
    if (span.fromMs < fromMs) this.#history.add({ fromMs: span.fromMs, toMs: fromMs, tally });
    this.#history.add(span);
    [this.#counted, this.#countedMs] = [total, span.toMs];
    this.#dueMs = toMs + this.#roundMs;
    this.standstill = { fromMs, toMs };
    events?.record('warn', 'stood still', standstillText(this.standstill));
  }

  #warnings(lengthMs: number): SloWarning[] {
    const { standstill } = this;
    const warnings = this.#history.warnings(lengthMs);
    if (standstill === null || standstill.toMs < this.#countedMs - lengthMs) return warnings;
    return [...warnings, { code: 'THEMIS_UNAVAILABLE', message: standstillText(standstill) }];
  }

  #endRound(lags: ReadonlyMap<number, number> = new Map()): Tally {
    this.#endStandstill();
    const total = this.#total();
    const span = this.#open(total);
    for (const [shard, ms] of lags) {
      span.tally.add(shardAt(shard) + shardColumns.lagSamples, 1);
      span.tally.add(shardAt(shard) + shardColumns.lagMs, ms);
    }
    [this.#counted, this.#countedMs] = [total, span.toMs];
    this.#history.add(span);
    return span.tally;
  }

  #save(isUsed: (tally: Tally) => boolean): Promise<void> {
    const { saves } = this.#deps;
    this.#savedMs = this.#countedMs;
    return this.#history.save((tally) => saves === 'all' || (saves === 'used' && isUsed(tally)));
  }

  #total(): Tally {
    const total = this.calls.total();
    total.add(columns.busyMs, this.#deps.host?.busyMs() ?? 0);
    const syncs = this.#deps.store.syncs?.();
    total.add(columns.syncs, syncs?.count ?? 0);
    total.add(columns.syncMs, (syncs?.sum ?? 0) * 1000);
    total.add(columns.delayArea, this.#loop?.delayArea ?? 0);
    return total;
  }

  /** The span of the current round. */
  #open(total: Tally): TallySpan {
    const span = this.#unjudged(total);
    span.tally.include(this.#judged(span.tally, span.toMs - span.fromMs));
    return span;
  }

  #unjudged(total: Tally): TallySpan {
    const { store, clock } = this.#deps;
    const [fromMs, toMs] = [this.#countedMs, clock.monotonicMs()];
    const tally = new Tally().include(total).include(this.#counted, -1);
    tally.add(columns.elapsedMs, toMs - fromMs);
    const dataBytes = this.disk?.dataBytes ?? null;
    if (dataBytes !== null) {
      tally.add(columns.diskSamples, 1);
      tally.add(columns.dataBytes, dataBytes);
    }
    const copies = store.node === 0 ? undefined : store.durability().copies;
    if (copies !== undefined) {
      tally.add(columns.copiesSamples, 1);
      tally.add(columns.copies, copies);
    }
    if (store.isOneShard === true) tally.add(shardAt(1) + shardColumns.calls, tally.calls);
    return { fromMs, toMs, tally };
  }

  /** Computes each shard's observed and failed time for a round with these calls. */
  #judged(round: Tally, observedMs: number): Tally {
    // Abandoned calls may belong to an earlier round, or be the fault of the client's network.
    const givenUp = round.get(columns.givenUpCalls);
    const failed = round.get(columns.failedCalls) - givenUp;
    const failedShare = failed === 0 ? 0 : failed / Math.max(failed, round.calls - givenUp);
    const tally = new Tally();
    for (const [shard, isUp] of this.#probed ?? this.#deps.store.states()) {
      tally.add(shardAt(shard) + shardColumns.observedMs, observedMs);
      tally.add(shardAt(shard) + shardColumns.downMs, observedMs * (isUp ? failedShare : 1));
    }
    return tally;
  }
}

function standstillText({ fromMs, toMs }: Standstill): string {
  const seconds = Math.round((toMs - fromMs) / 1000);
  return `The process stood still for ${seconds} s or more: a pause, or a blocked event loop.`;
}

function slotOf({ fromMs, toMs, tally }: TallySpan, nowMs: number): NodeObservation['slots'][0] {
  const cells = tally.cells(shardsAt);
  for (const column of [shardColumns.observedMs, shardColumns.downMs]) {
    cells.push(shardAt(0) + column, Math.round(tally.ofShards(column)));
  }
  return { ageMs: Math.round(nowMs - (fromMs + toMs) / 2), cells };
}
