/**
 * The background scrub: reads all fragments on local devices again and again, so that damage is
 * found while there is redundancy to repair it.
 *
 * A pass runs at a bounded rate, and four times as fast once it has found damage: bad sectors come
 * in clusters (Schroeder, Damouras, Gill: "Understanding latent sector errors and how to protect
 * against them", FAST 2010).
 */

import {
  type BackgroundPass,
  type BackgroundScheduler,
  RateLimit,
  type WorkMeter,
} from '../../runtime/background/index.ts';
import type { ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { TimerHandle, Timing } from '../../runtime/io/index.ts';
import type { ScrubNote } from './scrub-note.ts';
import { asThemisError } from './task-error.ts';

export interface ScrubStep {
  /** The position from which an interrupted pass resumes. */
  readonly after: number;
  readonly bytes: number;
  /** Number of damaged fragments. */
  readonly damaged: number;
}

export interface ScrubDeps extends Timing {
  /** Verifies the rest of a pass, a little in each step. A pass starts at position 0. */
  readonly steps: (after: number, meter: WorkMeter) => AsyncIterable<ScrubStep>;
  /** Stores the position across restarts; null if positions do not survive one. */
  readonly notes: {
    read(): Promise<ScrubNote | null>;
    write(note: ScrubNote): Promise<unknown>;
  } | null;
  readonly devices: { readonly devices: readonly { readonly liveBytes: number }[] };
  readonly background: BackgroundScheduler;
  readonly scrubBytesPerSecond: number;
  /** A pass failed; it resumes after `repairRetryMs`. */
  readonly failed: (error: ThemisError) => void;
}

const fresh: ScrubNote = { passMs: 0, after: 0, found: 0, completedMs: 0 };

export class Scrub {
  readonly #deps: ScrubDeps;
  readonly #rate = new RateLimit(() => this.#bytesPerSecond);
  #current: BackgroundPass | null = null;
  #note: ScrubNote = fresh;
  #notedMs = 0;
  /** The last write of the note; null until the note is read. */
  #saving: Promise<unknown> | null = null;
  #isStopped = true;
  #background: Promise<void> = Promise.resolve();
  #pause: { readonly timer: TimerHandle; readonly end: () => void } | null = null;

  constructor(deps: ScrubDeps) {
    this.#deps = deps;
  }

  /** Seconds since the last complete pass began. */
  get ageSeconds(): number {
    const { passMs, completedMs } = this.#note;
    const since = completedMs > 0 ? completedMs : passMs;
    return since === 0 ? 0 : Math.max(0, (this.#deps.clock.wallMs() - since) / 1000);
  }

  start(): void {
    if (!this.#isStopped) return;
    this.#isStopped = false;
    this.#background = this.#run();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#current?.end();
    this.#pause?.timer.cancel();
    this.#pause?.end();
    await this.#background;
  }

  /** Stores the known damage for the next start, if it has changed. Never rejects. */
  async noteDamaged(damaged: NonNullable<ScrubNote['damaged']>): Promise<void> {
    const isNew = String(damaged) !== String(this.#note.damaged ?? []);
    if (isNew) this.#note = { ...this.#note, damaged };
    await (isNew ? this.#save() : this.#saving);
  }

  async #run(): Promise<void> {
    const { notes, clock, timers } = this.#deps;
    await this.#attempt(async () => {
      this.#note = (await notes?.read()) ?? fresh;
    });
    this.#saving ??= Promise.resolve();
    while (!this.#isStopped) {
      if (this.#note.passMs === 0) this.#note = { ...this.#note, passMs: clock.wallMs() };
      const isComplete = await this.#attempt(() => this.#pass());
      if (this.#isStopped) return;
      await new Promise<void>((end) => {
        const timer = timers.after(isComplete ? limits.scrubPauseMs : limits.repairRetryMs, end);
        this.#pause = { timer, end };
      });
    }
  }

  /** Reports an error instead of throwing it, and returns false then. */
  async #attempt(work: () => Promise<unknown>): Promise<boolean> {
    try {
      await work();
      return true;
    } catch (error) {
      this.#deps.failed(asThemisError(error, 'the scrub'));
      return false;
    }
  }

  async #pass(): Promise<void> {
    const { steps, clock, background } = this.#deps;
    const pass = background.begin('scrub', { rate: this.#rate });
    this.#current = pass;
    const rest = steps(this.#note.after, pass);
    for await (const { after, bytes, damaged } of scheduled(pass, rest)) {
      if (this.#isStopped) return;
      const hasMoved = after !== this.#note.after;
      this.#note = { ...this.#note, after, found: this.#note.found + damaged };
      pass.progress += bytes / Math.max(1, this.#liveBytes);
      if (hasMoved && clock.monotonicMs() - this.#notedMs >= limits.scrubSaveMs) await this.#save();
    }
    if (this.#isStopped) return;
    const { after, passMs } = this.#note;
    this.#note = { ...this.#note, ...fresh, completedMs: passMs };
    // An empty pass is not worth a write.
    if (after > 0) await this.#save();
  }

  async #save(): Promise<void> {
    this.#notedMs = this.#deps.clock.monotonicMs();
    const write = async () => this.#deps.notes?.write(this.#note);
    this.#saving &&= this.#saving.then(() => this.#attempt(write));
    await this.#saving;
  }

  /** The configured rate, or more if a pass would take longer than `scrubPassMs`. */
  get #bytesPerSecond(): number {
    const speedup = this.#note.found > 0 ? limits.scrubSpeedup : 1;
    const inTime = (this.#liveBytes * 1000) / limits.scrubPassMs;
    return speedup * Math.max(this.#deps.scrubBytesPerSecond, inTime);
  }

  get #liveBytes(): number {
    return this.#deps.devices.devices.reduce((sum, { liveBytes }) => sum + liveBytes, 0);
  }
}

/** Takes each step when the scheduler allows it, until the steps or the pass end. */
export async function* scheduled<Step extends ScrubStep>(
  pass: BackgroundPass,
  steps: AsyncIterable<Step>,
): AsyncGenerator<Step> {
  try {
    await pass.next();
    if (pass.isEnded) return;
    for await (const step of steps) {
      yield step;
      await pass.next(step.bytes);
      if (pass.isEnded) return;
    }
  } finally {
    pass.end();
  }
}
