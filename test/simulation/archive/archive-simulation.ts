/**
 * An archive in a slow and failing bucket, with the invariants of archive-states.ts as oracles. Its
 * store is closed, killed and restored onto new disks. In half of the seeds the leader changes, and
 * the former leader's archiver goes on for a while, as one does that has not noticed yet.
 */
import type { ClusterStore } from '../../../src/cluster/member/embedded/cluster-store.ts';
import { codeOf, KiB, must } from '../../../src/runtime/base/index.ts';
import { pause, type RandomStream } from '../../../src/runtime/io/index.ts';
import type { LoadedKernel } from '../../../src/runtime/kernel/index.ts';
import { floorAbove } from '../../../src/storage/state/index.ts';
import { appendSegment } from '../../../src/store/backup/archive/segments.ts';
import {
  type Archiver,
  chooseBranch,
  readBranches,
  rehearse,
} from '../../../src/store/backup/index.ts';
import { writeVersionFloor } from '../../../src/store/contract/index.ts';
import { EngineDisk } from '../engine/engine-disk.ts';
import { EngineProcess } from '../engine/engine-process.ts';
import { type EngineSwarm, engineSwarmOf } from '../engine/engine-swarm.ts';
import { SimLife } from '../nodes/sim-life.ts';
import { SimClock } from '../sim-clock.ts';
import { SimNetwork } from '../sim-network.ts';
import type { SimulationOptions, SimulationResult } from '../simulation-result.ts';
import { SimulationRun } from '../simulation-run.ts';
import { ArchiveOracles, contentsOf } from './archive-oracles.ts';
import { SimBucket } from './sim-bucket.ts';

const [safetyMs, livenessMs, retentionSeconds] = [200_000, 600_000, 60];
const [hourMs, yearMs] = [3_600_000, 365 * 86_400_000];
const sound = {
  ...{ replicas: 1 as const, syncMaxMs: 2, computeMaxMs: 1, computeDeath: 0 },
  snapshotLogBytes: 1024 * KiB,
} as const;

interface Host {
  readonly disk: EngineDisk;
  readonly process: EngineProcess;
  readonly store: ClusterStore;
  /** The last one leads. */
  readonly writers: Writer[];
}

interface Writer {
  readonly life: SimLife;
  readonly archiver: Archiver;
  readonly events: string[];
  readonly sinceMs: number;
}

function codeIfFenced(error: unknown): string {
  if (codeOf(error) !== 'THEMIS_ARCHIVE_FENCED') throw error;
  return 'THEMIS_ARCHIVE_FENCED';
}

export class ArchiveSimulation {
  readonly #run: SimulationRun;
  readonly #kernel: LoadedKernel;
  readonly #swarm: EngineSwarm;
  readonly #draw: RandomStream;
  readonly #bucket: SimBucket;
  readonly #operator: SimLife;
  readonly #oracles: ArchiveOracles;
  readonly #hasLeaders: boolean;
  #host: Host | null = null;
  /** How far the clocks of all writers are wrong. */
  #wrongMs = 0;
  #term = 0;
  #writes = 0;

  constructor(options: SimulationOptions, kernel: LoadedKernel) {
    this.#run = new SimulationRun(options);
    const { random, scheduler } = this.#run;
    this.#kernel = kernel;
    this.#swarm = { ...engineSwarmOf(random.stream('swarm')), ...sound };
    this.#draw = random.stream('user');
    this.#bucket = new SimBucket(scheduler, random.stream('bucket'));
    this.#operator = new SimLife('operator', new SimClock(scheduler, 1, 0));
    this.#oracles = new ArchiveOracles(this.#bucket, this.#operator, retentionSeconds * 1_000);
    this.#hasLeaders = this.#draw.chance(0.5);
    this.#bucket.delayMaxMs = [5, 50, 300][this.#draw.below(3)] as number;
    this.#bucket.listMaxMs = this.#draw.chance(0.5) ? 1_500 : 0;
    this.#planFaults();
  }

  run(): SimulationResult {
    const run = this.#run;
    run.scheduler.after(0, () => undefined);
    run.guard(() => run.wait(safetyMs + livenessMs, 'the archive has all writes', this.#live()));
    this.#kill();
    return run.result(this.#swarm, this.#writes);
  }

  #planFaults(): void {
    const { plan, scheduler, note, fail } = this.#run;
    const bucket = this.#bucket;
    const every = (ms: number) => (this.#draw.chance(0.6) ? ms : Number.POSITIVE_INFINITY);
    plan.every('outage', every(60_000), (draw) => {
      if (bucket.awaySinceMs !== null) return;
      note('the bucket is away');
      bucket.awaySinceMs = scheduler.nowMs;
      scheduler.after(draw.below(40_000), () => {
        bucket.awaySinceMs = null;
      });
    });
    plan.every('clock step', every(60_000), (draw) => {
      if (this.#wrongMs !== 0) return;
      this.#setClocks((draw.chance(0.6) ? yearMs : -yearMs) + draw.below(100) * hourMs);
      scheduler.after(2_000 + draw.below(20_000), () => this.#setClocks(0));
    });
    if (!this.#hasLeaders) return;
    plan.every('election', every(20_000), (draw) => void this.#elect(draw).catch(fail));
    plan.every('release', every(40_000), (draw) => void this.#release(draw).catch(fail));
  }

  async #live(): Promise<void> {
    const { scheduler, plan, note } = this.#run;
    const draw = this.#draw;
    await this.#start(await this.#open(new EngineDisk()));
    while (scheduler.nowMs < safetyMs) {
      const action = draw.below(100);
      if (action < 8) await this.#restart();
      else if (action < 13) await this.#restore();
      else if (action < 15) await this.#openEmptyDisk();
      else if (action < 65) await this.#write();
      await this.#pause(draw.chance(0.1) ? 20_000 : 2_000);
      await this.#check();
    }
    plan.end();
    note('all is healed');
    this.#bucket.awaySinceMs = null;
    await this.#write();
    while (this.#leader?.archiver.status().state !== 'shipping') await this.#pause(2_000);
    if (!(await this.#close())) throw new Error('shipped: close gave up on a working archive');
    await rehearse(must(await this.#newestBranch(), 'it exists').archive, () => undefined);
  }

  async #newestBranch() {
    const archive = await this.#bucket.open(this.#operator);
    const choice = { atMs: null, name: undefined, nowMs: Number.POSITIVE_INFINITY };
    return archive && chooseBranch(await readBranches(archive), choice);
  }

  get #leader(): Writer | undefined {
    return this.#host?.writers.at(-1);
  }

  async #check(): Promise<void> {
    const { nowMs } = this.#run.scheduler;
    const oracles = this.#oracles;
    const { archiver, sinceMs } = must(this.#leader, 'a store runs');
    const { state, lagMs, problem } = archiver.status();
    if (state === 'fenced') throw new Error(`fenced: ${problem}`);
    const failingMs = nowMs - Math.max(sinceMs, this.#bucket.awaySinceMs ?? nowMs);
    if (failingMs > 20_000 && problem === null) throw new Error('loud: an outage is no problem');
    if (state === 'shipping') await oracles.checkNewest(lagMs);
    await oracles.checkRetention();
    await oracles.checkTime(Math.floor(oracles.nowMs - this.#draw.below(50_000)));
  }

  async #write(): Promise<void> {
    const [key, value] = [`key ${this.#draw.below(6)}`, `${++this.#writes}`];
    await must(this.#host, 'a store runs').store.put(Buffer.from(key), Buffer.from(value));
    this.#oracles.changed({ ...this.#oracles.contents, [key]: value });
  }

  async #restart(): Promise<void> {
    const { disk } = must(this.#host, 'a store runs');
    if (this.#draw.chance(0.5)) await this.#close();
    this.#kill();
    await this.#pause(12_000);
    await this.#start(await this.#open(disk.crashed('killed', this.#draw)));
  }

  /** Before a container's restore, the former store may still run. Any other begins a branch. */
  async #restore(): Promise<void> {
    const [draw, oracles] = [this.#draw, this.#oracles];
    const takesOver = draw.chance(0.5);
    const atMs = takesOver ? null : Math.floor(oracles.nowMs - draw.below(50_000));
    if ((await oracles.pointAt(atMs)) === null) return;
    if (this.#host !== null && draw.chance(0.5)) await this.#close();
    if (!takesOver) this.#kill();
    // The requests of a killed process still arrive.
    if (!takesOver) await pause(this.#operator.timers, 4_000);
    const heir = await this.#open(new EngineDisk());
    const point = (await oracles.pointAt(atMs, { takesOver })) ?? (await oracles.pointAt(null));
    const { source, beforeFinish } = must(point, 'an archive keeps its newest moment');
    const contents = await contentsOf(must(point, 'it was read'));
    const floor = floorAbove(
      await source.floorRecord(),
      { record: undefined, splits: true },
      oracles.nowMs,
    );
    await writeVersionFloor(heir.store, floor);
    for (const [key, value] of Object.entries(contents)) {
      await heir.store.put(Buffer.from(key), Buffer.from(value));
    }
    this.#kill(draw.below(3_000));
    if ((await beforeFinish(heir.store).catch(codeIfFenced)) !== undefined) {
      heir.process.kill();
      await pause(this.#operator.timers, 4_000);
      while (this.#host === null) await this.#restore();
      return;
    }
    this.#run.note(
      `it is restored to ${atMs === null ? 'the newest moment' : oracles.nowMs - atMs}`,
    );
    oracles.changed(contents);
    if (takesOver) await oracles.checkNewest(0);
    // The restored store takes a write before it has its archive.
    this.#host = heir;
    if (draw.chance(0.5)) await this.#write();
    await this.#start(heir);
    while (!takesOver && this.#leader?.archiver.status().state !== 'shipping')
      await this.#pause(2_000);
  }

  async #openEmptyDisk(): Promise<void> {
    if ((await this.#oracles.pointAt(null)) === null) return;
    const { store, process } = await this.#open(new EngineDisk());
    const life = new SimLife('empty', new SimClock(this.#run.scheduler, 1, 0));
    const archiver = await this.#bucket.archiverFor(life);
    const code = await archiver
      .startFor(store, { record: () => undefined })
      .then(() => null, codeOf);
    life.end();
    process.kill();
    if (!code?.startsWith('THEMIS_ARCHIVE_')) throw new Error(`empty disk: it opens with ${code}`);
  }

  /** Returns whether it says that the archive has all writes, which is then checked. */
  async #close(): Promise<boolean> {
    const { archiver, events } = must(this.#leader, 'a store runs');
    // No election follows.
    const host = this.#host;
    this.#host = null;
    await archiver.close();
    this.#host = host;
    this.#kill();
    const isShipped = !events.includes('archive incomplete');
    if (isShipped) await this.#oracles.checkNewest(0);
    return isShipped;
  }

  #kill(afterMs = 0): void {
    const host = this.#host;
    const end = (): void => {
      for (const { life } of host?.writers ?? []) life.end();
      host?.process.kill();
    };
    this.#host = null;
    if (afterMs === 0) end();
    else this.#run.scheduler.after(afterMs, end);
    this.#run.note('the process ends');
  }

  async #open(disk: EngineDisk): Promise<Host> {
    const { scheduler, random, seed } = this.#run;
    const [swarm, kernel, times] = [this.#swarm, this.#kernel, this.#draw];
    const network = new SimNetwork(scheduler, random.stream('net'), swarm);
    const around = { scheduler, network, swarm, kernel, times, repaired: () => undefined };
    // The seed decides the id of a new store.
    const own = { seed: seed * 1_000 + this.#term++, clock: new SimClock(scheduler, 1, 0) };
    const process = new EngineProcess(disk, { ...around, ...own });
    return {
      disk,
      process,
      store: await process.open(),
      writers: [],
    };
  }

  async #start(host: Host): Promise<void> {
    this.#host = host;
    await this.#elect(this.#draw);
    if (this.#hasLeaders && this.#draw.chance(0.5)) await this.#elect(this.#draw);
  }

  /** Only a process that finds no archive sets the retention; the others must keep it. */
  async #elect(draw: RandomStream): Promise<void> {
    const { scheduler, note } = this.#run;
    const host = this.#host;
    if (host === null) return;
    const life = new SimLife('writer', new SimClock(scheduler, 1, 0));
    const isNew = await this.#oracles.isEmpty();
    const archiver = await this.#bucket.archiverFor(life, {
      restore: 'if-missing',
      archiveRetentionSeconds: isNew ? retentionSeconds : undefined,
    });
    if (host !== this.#host) return life.end();
    life.clock.stepWall(this.#wrongMs);
    const [former, term, events] = [this.#leader, this.#hasLeaders ? ++this.#term : 0, []];
    const writer: Writer = { life, archiver, events, sinceMs: scheduler.nowMs };
    const record = (_: unknown, event: string, message: string): void => {
      writer.events.push(event);
      note(`term ${term}: ${event}`);
      if (/^archive (fenced|branched)$/.test(event) && writer === this.#leader)
        this.#run.fail(`${event}: ${message}`);
    };
    host.writers.push(writer);
    note(`term ${term} begins`);
    archiver.start({ events: { record }, store: () => host.store, term: () => term });
    scheduler.after(draw.below(10_000), () => former?.life.end());
  }

  /** Ends the chain as `archive release` of 0.5.0 does. Two leaders then race to begin the next. */
  async #release(draw: RandomStream): Promise<void> {
    // During a rollback the archive has no newest branch.
    if (this.#leader?.archiver.status().state !== 'shipping') return;
    const branch = await this.#newestBranch();
    const head = branch?.contents.spans.length ? branch.contents.head : null;
    if (!branch || !head || head.header.owner !== this.#host?.store.watches.storeId) return;
    this.#run.note('the archive is released');
    const unset = { origin: undefined, span: undefined, gaps: undefined, unused: undefined };
    const empty = { chainBytes: 0, moments: [], shards: [], check: null, dueMs: 0, term: 0 };
    const next = { ...head.header, ...unset, ...empty, writer: 'release', chain: head.number + 1 };
    await appendSegment(branch.archive, head, next, []);
    await Promise.all([this.#elect(draw), this.#elect(draw)]);
  }

  #setClocks(wrongMs: number): void {
    this.#run.note(`the clocks are wrong by ${wrongMs} ms`);
    for (const { life } of this.#host?.writers ?? []) life.clock.stepWall(wrongMs - this.#wrongMs);
    this.#wrongMs = wrongMs;
  }

  #pause(maxMs: number): Promise<void> {
    return pause(this.#operator.timers, this.#draw.below(maxMs));
  }
}
