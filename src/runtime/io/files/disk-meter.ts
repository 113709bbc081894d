/**
 * Measures the calls of a store or node to its disks. Health, leadership and the maintenance check
 * use the result. A node's log reports its waits through Fitness, which also needs their deadlines.
 *
 * Each kind of call has a lane, which times only its oldest open call, and only from when that call
 * became the oldest. So a queue that advances is not slow. Time is counted in ticks of a timer, so
 * a process that was paused or starved blames no disk.
 *
 * Only a fast call shows that a slow lane has recovered. Reads avoid a slow disk, so the meter
 * samples the files of a slow lane of reads itself.
 */
import { harmless } from '../../base/index.ts';
import { limits } from '../../config/index.ts';
import type { Timers } from '../time/clock.ts';

export interface DiskTrouble {
  readonly state: 'slow' | 'hung';
  /** The kind of call, in the plural. */
  readonly calls: string;
}

export class DiskMeter {
  readonly #timers: Pick<Timers, 'after'>;
  readonly #readSample: ((folder: string) => Promise<void>) | undefined;
  readonly #lanes = new Map<string, DiskLane>();
  #isTicking = false;

  constructor(timers: Pick<Timers, 'after'>, readSample?: (folder: string) => Promise<void>) {
    this.#readSample = readSample;
    this.#timers = timers;
  }

  /** `calls` is a plural for messages, such as "reads of tables". Reads name their `folder`. */
  lane(calls: string, folder?: string): DiskLane {
    const lane = this.#lanes.getOrInsertComputed(
      calls,
      () => new DiskLane(() => this.#keepTicking()),
    );
    if (folder !== undefined) lane.sample = this.#readSample?.bind(null, folder);
    return lane;
  }

  /** A hung lane comes before a slow one. */
  get trouble(): DiskTrouble | null {
    const find = (state: DiskTrouble['state']): DiskTrouble | null => {
      const [calls] = this.#lanes.entries().find(([, lane]) => lane.state === state) ?? [];
      return calls === undefined ? null : { state, calls };
    };
    return find('hung') ?? find('slow');
  }

  #keepTicking(): void {
    if (this.#isTicking) return;
    this.#isTicking = true;
    this.#timers.after(limits.diskTickMs, () => {
      this.#isTicking = false;
      for (const lane of this.#lanes.values()) if (lane.tick()) this.#keepTicking();
    });
  }
}

/** As a phrase that follows the name of a node or store. */
export function diskTroubleText({ state, calls }: DiskTrouble): string {
  return state === 'hung'
    ? `its disk hangs: ${calls} do not end`
    : `its disk is slow: ${calls} end late`;
}

export class DiskLane {
  /** Makes a call of this kind. */
  sample: (() => Promise<void>) | undefined;
  readonly #wake: () => void;
  /** Oldest first. */
  readonly #open = new Set<() => void>();
  /** Time for which the oldest open call has been the oldest. */
  #oldestMs = 0;
  #slowCalls = 0;
  #slowLeftMs = 0;

  constructor(wake: () => void) {
    this.#wake = wake;
  }

  get state(): DiskTrouble['state'] | 'ok' {
    if (this.#oldestMs >= limits.hungCallMs) return 'hung';
    return this.#slowLeftMs > 0 ? 'slow' : 'ok';
  }

  /** Returns the function that ends the call. A long call can hang, but is never slow. */
  begin(isLong = false): () => void {
    const end = (): void => {
      const [oldest] = this.#open;
      this.#open.delete(end);
      if (oldest !== end) return;
      const isLate = this.#oldestMs > limits.slowCallMs;
      if (!isLong) this.#slowCalls = isLate ? this.#slowCalls + 1 : 0;
      const isSlow = !isLong && (this.#slowCalls >= limits.slowWrites || this.state === 'slow');
      if (!isLate) this.#slowLeftMs = Math.min(this.#slowLeftMs, limits.slowDiskMs);
      // After a hang, too, so that leaders do not return at once.
      else if (isSlow || this.state === 'hung') this.#slowLeftMs = limits.untestedDiskMs;
      this.#oldestMs = 0;
    };
    this.#open.add(end);
    this.#wake();
    return end;
  }

  time<T>(call: Promise<T>, isLong = false): Promise<T> {
    const end = this.begin(isLong);
    call.then(end, end);
    return call;
  }

  /** Returns whether the lane needs further ticks. */
  tick(): boolean {
    if (this.#open.size > 0) this.#oldestMs += limits.diskTickMs;
    else if (this.#slowLeftMs > 0 && this.sample !== undefined) {
      this.time(this.sample()).catch(harmless('the reads of callers report errors'));
    }
    this.#slowLeftMs = Math.max(0, this.#slowLeftMs - limits.diskTickMs);
    return this.#open.size > 0 || this.#slowLeftMs > 0;
  }
}
