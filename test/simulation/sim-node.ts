/**
 * A node in one of its lives: production code from the driver down to the log's bytes, over the
 * memory file system, a clock and a network of the simulation.
 */

import { type FitnessBounds, fitnessBounds } from '../../src/cluster/replica/driver/fitness.ts';
import { NodeDriver } from '../../src/cluster/replica/driver/node-driver.ts';
import {
  type ConnectivityTiming,
  type ConsensusTiming,
  connectivityTiming,
  consensusTiming,
  type Entry,
  type EntryBlock,
  type EntryName,
  type GroupRole,
  type MemberName,
  type Membership,
} from '../../src/protocols/consensus/index.ts';
import { codeOf, ThemisError } from '../../src/runtime/base/index.ts';
import { type FileSystem, type RandomStream, seededRandom } from '../../src/runtime/io/index.ts';
import type { Kernel } from '../../src/runtime/kernel/index.ts';
import { Log, LogInlineDriver, logControlWords } from '../../src/storage/wal/index.ts';
import { firstGroup } from '../../src/store/core/log/first-group.ts';
import { readJournalEntries } from '../../src/store/core/log/journal-changes.ts';
import { reviveGroup } from '../../src/store/core/log/journal-recovery.ts';
import { type StartedLog, startLog } from '../../src/store/core/log/log-service.ts';
import { FaultyFileSystem } from '../doubles/index.ts';
import { DiscardWatch } from './discard-watch.ts';
import { KvMachine } from './kv-machine.ts';
import { LateLogDriver } from './late-log-driver.ts';
import { logMemoryOf } from './log-memory.ts';
import type { Scheduler } from './scheduler.ts';
import { promisesIn } from './sent-promises.ts';
import type { SimClock } from './sim-clock.ts';
import type { SimNetwork } from './sim-network.ts';
import type { Swarm } from './swarm.ts';

const segmentBytes = 128 * 1024;
const sessionsMax = 8;
/** How often the log does what its thread does while nothing comes. */
const backgroundMs = 200;
/** Of one read of the log on disk: a few entries. */
const readBytesMax = 600;
const readStaging = new Uint8Array(segmentBytes);
const clusterId = new Uint8Array(16).fill(7);

/**
 * When a node crashes: at once; when it has said something while its log has something to write;
 * when its log has written and told nobody.
 */
export const moments = ['now', 'said', 'written'] as const;
export type Moment = (typeof moments)[number];

export interface NodeAround {
  readonly scheduler: Scheduler;
  readonly network: SimNetwork;
  readonly swarm: Swarm;
  readonly kernel: Kernel;
  readonly clock: SimClock;
  readonly disk: RandomStream;
  readonly seed: number;
  /** The groups' first members; a node that joins later knows nobody. */
  readonly first: Membership;
  readonly applied: (node: SimNode, group: number, entry: Entry, hash: number) => void;
  readonly role: (node: SimNode, group: number, role: GroupRole) => void;
  /** The node removed an entry from its log. */
  readonly discarded: (node: SimNode, group: number, index: number, chain: number) => void;
  /** The node promised a ballot to another one. */
  readonly promised: (node: SimNode, group: number, ballot: number) => void;
  /** The node started, and knows this promise of a former life; 0 for none. */
  readonly recovered: (node: SimNode, group: number, promised: number) => void;
  readonly failed: (node: SimNode, error: unknown) => void;
}

export class SimNode {
  readonly name: MemberName;
  readonly machines = new Map<number, KvMachine>();
  readonly replica: NodeDriver;
  /** Factor on the time that a sync takes. */
  slowness = 1;
  isAlive = true;
  readonly #around: NodeAround;
  readonly #fileSystem: FileSystem;
  readonly #log: Log;
  readonly #driver: LogInlineDriver;
  readonly #close: () => void;
  readonly #writer: StartedLog['writer'];
  #ambush: { readonly moment: Moment; readonly spring: () => void } | null = null;

  constructor(name: MemberName, disk: FileSystem, around: NodeAround) {
    this.name = name;
    this.#around = around;
    const { scheduler, clock, kernel, swarm, network, first } = around;
    const hasErrors = swarm.diskErrorMs !== Number.POSITIVE_INFINITY;
    this.#fileSystem = hasErrors ? new FaultyFileSystem(disk, { keepsCalls: false }) : disk;
    const hasSilence = swarm.silenceMs !== Number.POSITIVE_INFINITY;
    const timers = clock.timers(() => this.isAlive);
    this.#makeMachines();
    const { ring, staging } = logMemoryOf(name.node, segmentBytes);
    const control = new Int32Array(new SharedArrayBuffer(logControlWords * 4));
    const { loop, writer, report } = this.#startLog(ring, control, staging);
    this.#writer = writer;
    // As the engine does: an acceptor that forgot what it promised must not come back by its name.
    for (const { lost } of report.journals) {
      if (lost !== null) throw new ThemisError('THEMIS_LOG_CORRUPT', lost);
    }
    this.#driver = new LogInlineDriver(loop, writer, (task) => this.#afterDisk(task));
    const late = new LateLogDriver(this.#driver, (tell) => {
      if (this.#reached('written')) return;
      this.#afterDisk(tell);
    });
    this.#log = new Log(ring, control, late);
    const transport = network.connect(
      name.node,
      (task) => clock.whenAwake(task),
      (packet) => {
        promisesIn(packet, (group, ballot) => around.promised(this, group, ballot));
        return loop.waiting && this.#reached('said');
      },
    );
    this.#close = () => transport.close();
    const { boot, ballotCeiling } = report;
    this.replica = new NodeDriver({
      self: name,
      clusterId,
      boot,
      ballotCeiling,
      log: this.#log,
      kernel,
      clock,
      timers,
      random: seededRandom(around.seed * 1_000 + boot),
      transport,
      ...(hasSilence && {
        observer: new DiscardWatch((...entry) => around.discarded(this, ...entry)),
      }),
      ...timesAt(swarm.pace),
      keptBytesMax: swarm.keptBytes,
      endOfTurn: scheduler.endOfTurn,
      failed: (error) => around.failed(this, error),
    });
    timers.every(backgroundMs * swarm.pace, () => this.#driver.background());
    for (const { group, recovered } of report.journals) {
      around.recovered(this, group, recovered?.promised ?? 0);
      const machine = this.machines.get(group);
      if (machine === undefined) continue;
      machine.attach(this.replica);
      const known = recovered === null ? firstGroup(first) : reviveGroup(recovered);
      this.replica.addGroup({ group, recovered: known, listener: machine });
    }
  }

  /** Its disk is left as after a power cut; no callback of this run fires any more. */
  end(): void {
    this.isAlive = false;
    this.replica.stop();
    this.#close();
  }

  /** Calls `spring` when the moment comes; a later ambush takes the place of an earlier one. */
  ambush(moment: Moment, spring: () => void): void {
    if (moment === 'now') spring();
    else this.#ambush = { moment, spring };
  }

  /** One of the next calls to the disk fails. */
  failDisk(draw: RandomStream): void {
    if (!(this.#fileSystem instanceof FaultyFileSystem)) return;
    const operation = (['write', 'write', 'sync', 'rename', 'open'] as const)[draw.below(5)];
    if (operation === undefined) return;
    this.#fileSystem.inject({ operation, nth: 1 + draw.below(10), error: 'EIO' });
  }

  /** Nothing is done to this life any more. */
  heal(): void {
    this.slowness = 1;
    this.#ambush = null;
    if (this.#fileSystem instanceof FaultyFileSystem) this.#fileSystem.heal();
  }

  /** True when somebody waited for this moment: the node is about to crash. */
  #reached(moment: Moment): boolean {
    const ambush = this.#ambush;
    if (ambush?.moment !== moment) return false;
    this.#ambush = null;
    this.#around.scheduler.after(0, ambush.spring);
    return true;
  }

  /** Runs a task of this node after a time that a disk takes. */
  #afterDisk(task: () => void): void {
    const { scheduler, clock, disk, swarm } = this.#around;
    scheduler.after(disk.float() * swarm.syncMaxMs * this.slowness, () => {
      if (this.isAlive) clock.whenAwake(() => this.isAlive && task());
    });
  }

  async #readEntries(stream: number, first: number, last: EntryName): Promise<EntryBlock | null> {
    await new Promise<void>((resolve) => this.#afterDisk(resolve));
    const log = { directory: '/data', segmentBytes, limit: this.#writer.position };
    const query = { log, stream, after: first - 1, last, position: null, bytesMax: readBytesMax };
    const { kernel } = this.#around;
    try {
      const files = { fileSystem: this.#fileSystem, kernel, staging: readStaging };
      return readJournalEntries(query, files).block;
    } catch (error) {
      const code = codeOf(error);
      if (code === undefined || code === 'THEMIS_ASSERTION') this.#around.failed(this, error);
      return null;
    }
  }

  #makeMachines(): void {
    const { clock, kernel, swarm, first, applied, role, failed } = this.#around;
    for (let group = 0; group < swarm.groups; group++) {
      const host = {
        group,
        fileSystem: this.#fileSystem,
        kernel,
        timers: clock.timers(() => this.isAlive),
        sessionsMax,
        readEntries: (first: number, last: EntryName) => this.#readEntries(group, first, last),
        applied: (entry: Entry, hash: number) => applied(this, group, entry, hash),
        role: (is: GroupRole) => role(this, group, is),
        failed: (error: unknown) => failed(this, error),
      };
      this.machines.set(group, new KvMachine(host, first));
    }
  }

  #startLog(memory: Uint8Array, control: Int32Array, staging: Uint8Array): StartedLog {
    const { kernel, clock, swarm } = this.#around;
    const groups = [...this.machines].map(([group, { index, base }]) => ({
      group,
      appliedIndex: index,
      snapshot: base,
    }));
    return startLog(
      {
        directory: '/data',
        identity: { clusterId, nodeId: new Uint8Array(16).fill(this.name.node) },
        syncMode: 'dsync',
        segmentBytes,
        acceptLoss: false,
        appliedIndex: 0,
        journals: { groups, keptBytesMax: swarm.keptBytes },
      },
      {
        fileSystem: this.#fileSystem,
        kernel,
        clock,
        staging,
        memory,
        control,
        meter: { batch: () => undefined },
      },
    );
  }
}

interface NodeTimes {
  readonly connectivity: ConnectivityTiming;
  readonly timing: ConsensusTiming;
  readonly fitness: FitnessBounds;
}

/** By pace: there are few, and many lives. */
const knownTimes = new Map<number, NodeTimes>();

function timesAt(pace: number): NodeTimes {
  let times = knownTimes.get(pace);
  if (times === undefined) {
    // Short timeouts are there to cause elections, so they do not adapt.
    const { adaptive, ...fixed } = connectivityTiming;
    const { stallMsMax, ...fixedBounds } = fitnessBounds;
    times = {
      connectivity: pace === 1 ? connectivityTiming : scaled(fixed, pace),
      timing: scaled(consensusTiming, pace),
      fitness: pace === 1 ? fitnessBounds : scaled(fixedBounds, pace),
    };
    knownTimes.set(pace, times);
  }
  return times;
}

/** The same times, all of them shorter. */
function scaled<Times extends ConnectivityTiming | ConsensusTiming | FitnessBounds>(
  times: Times,
  pace: number,
): Times {
  const entries = Object.entries(times).map(([name, ms]) => {
    return [name, typeof ms === 'number' ? ms * pace : scaled(ms, pace)];
  });
  return Object.fromEntries(entries) as Times;
}
