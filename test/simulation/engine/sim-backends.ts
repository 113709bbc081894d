/**
 * The backends of the engines in one run of a process: logs, states and compute threads, all with
 * delays.
 */
import { MiB, ThemisError } from '../../../src/runtime/base/index.ts';
import { type RandomStream, seededRandom } from '../../../src/runtime/io/index.ts';
import type { LoadedKernel } from '../../../src/runtime/kernel/index.ts';
import type { Backend } from '../../../src/store/core/backend/backend.ts';
import {
  createMemoryBackend,
  type MemoryBackend,
} from '../../../src/store/core/backend/backend-memory.ts';
import type { LogReport } from '../../../src/store/core/log/log-service.ts';
import type { FaultyFileSystem } from '../../doubles/index.ts';
import type { Scheduler } from '../scheduler.ts';
import type { SimClock } from '../sim-clock.ts';
import type { EngineDisk } from './engine-disk.ts';
import type { EngineSwarm } from './engine-swarm.ts';
import { type Repair, repairOfLog, repairOfTask, type TaskCall } from './healing-oracle.ts';
import { withTables } from './sim-tables.ts';

export interface BackendsAround {
  readonly scheduler: Scheduler;
  readonly swarm: Pick<EngineSwarm, 'syncMaxMs' | 'computeMaxMs' | 'computeDeath' | 'entriesBytes'>;
  readonly kernel: LoadedKernel;
  readonly clock: SimClock;
  /** How long disks and threads take, and which threads die. */
  readonly times: RandomStream;
  readonly seed: number;
  /** A node mended something below this folder. */
  readonly repaired: (directory: string, repair: Repair) => void;
  /** Checks the files of a node whose log has started. */
  readonly checkLog?: (directory: string, report: LogReport) => Repair | null;
}

/** Of a device for large values: room for a few of them. */
const volumeBytes = 8 * MiB;
/** How often logs do what their threads do while nothing comes. */
const backgroundMs = 200;

export class SimBackends {
  readonly fileSystem: FaultyFileSystem;
  /** Syncs take so many times as long. */
  slowness = 1;
  /** The names of the compute tasks so far; a test may clear it. */
  readonly tasks = new Set<string>();
  readonly #disk: EngineDisk;
  readonly #around: BackendsAround;
  readonly #isAlive: () => boolean;
  readonly #backends: MemoryBackend[] = [];
  /** Nothing is done to this life any more. */
  #isHealed = false;

  constructor(disk: EngineDisk, around: BackendsAround, isAlive: () => boolean) {
    this.#disk = disk;
    this.#around = around;
    this.#isAlive = isAlive;
    this.fileSystem = disk.mounted();
    // The other seeds have no tables, as stores without the addon, and send snapshots as files.
    if (around.seed % 4 !== 0) withTables(disk.stores, this.fileSystem, around.kernel.kernel);
    around.clock.timers(isAlive).every(backgroundMs, () => {
      for (const backend of this.#backends) backend.tick();
    });
  }

  heal(): void {
    this.#isHealed = true;
    this.slowness = 1;
    this.fileSystem.heal();
  }

  create(): Backend {
    const { clock, swarm, kernel, seed, times, checkLog } = this.#around;
    const inner = createMemoryBackend({
      fileSystem: this.fileSystem,
      stores: this.#disk.stores,
      clock,
      timers: clock.timers(this.#isAlive),
      random: seededRandom(seed * 1_000 + times.below(1_000)),
      kernel,
      volumeBytes,
      defer: (task) => this.#later(swarm.syncMaxMs * this.slowness, task),
    });
    this.#backends.push(inner);
    const compute: Backend['compute'] = async (task, argument) => {
      this.tasks.add(task);
      await this.#thread(task);
      const result = await inner.compute(task, argument);
      this.#look(argument.directory, repairOfTask({ task, argument, result } as TaskCall));
      await this.#thread(task);
      return result;
    };
    const startLog: Backend['startLog'] = async (start, shared) => {
      const started = await inner.startLog(start, shared);
      this.#look(start.directory, repairOfLog(started.report));
      this.#look(start.directory, checkLog?.(start.directory, started.report) ?? null);
      return started;
    };
    const { entriesBytes = inner.memory.entriesBytes } = swarm;
    return { ...inner, memory: { ...inner.memory, entriesBytes }, compute, startLog };
  }

  #look(directory: string, repair: Repair | null): void {
    if (repair !== null && this.#isAlive()) this.#around.repaired(directory, repair);
  }

  /** The way to a compute thread or back; the thread may die on it. */
  async #thread(task: string): Promise<void> {
    const { swarm, times } = this.#around;
    await new Promise<void>((resolve) => this.#later(swarm.computeMaxMs, resolve));
    if (this.#isHealed || !times.chance(swarm.computeDeath)) return;
    throw new ThemisError('THEMIS_TASK_FAILED', `The thread of ${task} died: as simulated`);
  }

  #later(maxMs: number, task: () => void): void {
    const { scheduler, clock, times } = this.#around;
    scheduler.after(times.float() * maxMs, () => {
      if (this.#isAlive()) clock.whenAwake(() => this.#isAlive() && task());
    });
  }
}
