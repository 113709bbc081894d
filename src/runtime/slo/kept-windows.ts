/** The windows of a process, kept in a file. A file that fails costs history, and nothing else. */
import { messageOf, SerialQueue } from '../base/index.ts';
import { limits } from '../config/index.ts';
import type { Clock } from '../io/index.ts';
import type { ObjectivesFile } from './objectives-file.ts';
import type { SloWarning } from './observation.ts';
import { Tally } from './tally.ts';
import { type TallySpan, Windows } from './windows.ts';

export class KeptWindows {
  readonly #file: ObjectivesFile | null;
  readonly #clock: Clock;
  readonly #queue = new SerialQueue();
  /** Includes the spans of earlier processes once `#loading` has resolved. */
  #windows = new Windows();
  #loading: Promise<void> | null = null;
  /** Spans that are not in the file, oldest first; bounded by `save`. */
  #unsaved: TallySpan[] = [];
  #offsetMs: number;
  #step: { readonly atMs: number; readonly byMs: number } | null = null;
  #readFailure: SloWarning | null = null;
  #writeFailure: SloWarning | null = null;

  /** `file`: null keeps the windows in memory only. */
  constructor(file: ObjectivesFile | null, clock: Clock) {
    this.#file = file;
    this.#clock = clock;
    this.#offsetMs = clock.wallMs() - clock.monotonicMs();
  }

  add(span: TallySpan): void {
    this.#windows.add(span);
    if (this.#file !== null) this.#unsaved.push(span);
    this.#checkClock();
  }

  /** Reads the file at the first call, so that an open does not pay for it. */
  async windows(): Promise<Windows> {
    this.#loading ??= this.#queue.take(() => this.#load());
    await this.#loading;
    return this.#windows;
  }

  /** Appends the unsaved spans if `isWorth` accepts their sum. Never rejects. */
  async save(isWorth: (tally: Tally) => boolean): Promise<void> {
    const spans = joined(this.#unsaved.splice(0));
    const file = this.#file;
    if (file === null || !spans.some(({ tally }) => isWorth(tally))) return this.#queue.ended();
    try {
      const appended = spans.map((span) => this.#queue.take(() => file.append(span)));
      if ((await Promise.all(appended)).includes(true)) await this.#compact(file);
      this.#writeFailure = null;
    } catch (error) {
      const message = `The history cannot be saved (${messageOf(error)}); a restart loses it.`;
      this.#writeFailure = { code: 'THEMIS_IO', message };
    }
  }

  /** Problems that affect the last `lengthMs`. */
  warnings(lengthMs: number): SloWarning[] {
    this.#checkClock();
    const failures = [this.#readFailure, this.#writeFailure].filter((one) => one !== null);
    const step = this.#step;
    if (step === null || step.atMs < this.#clock.monotonicMs() - lengthMs) return failures;
    const by = `${Math.round(Math.abs(step.byMs) / 1000)} s ${step.byMs < 0 ? 'back' : 'forward'}`;
    const unless = step.byMs < 0 ? '' : ', unless the machine was suspended';
    const message = `The wall clock stepped ${by}; the windows ignore that. Check its time source${unless}.`;
    return [...failures, { code: 'THEMIS_CLOCK_STEPPED', message }];
  }

  async #compact(file: ObjectivesFile): Promise<void> {
    // Write a copy, since rounds continue meanwhile. It includes the unsaved spans.
    const copy = new Windows();
    copy.include(await this.windows());
    this.#unsaved = [];
    await this.#queue.take(() => file.replace(copy));
  }

  async #load(): Promise<void> {
    if (this.#file === null) return;
    try {
      const { windows, damagedLines, behindMs } = await this.#file.load();
      windows.include(this.#windows);
      this.#windows = windows;
      if (behindMs > limits.sloClockStepMs) this.#stepped(-behindMs);
      if (damagedLines > 0) this.#unreadable(`${damagedLines} of its lines are damaged`);
    } catch (error) {
      this.#unreadable(messageOf(error));
    }
  }

  #unreadable(why: string): void {
    const message = `The windows lack a part of the saved history: ${why}.`;
    this.#readFailure = { code: 'THEMIS_IO', message };
  }

  #checkClock(): void {
    const offsetMs = this.#clock.wallMs() - this.#clock.monotonicMs();
    const byMs = offsetMs - this.#offsetMs;
    this.#offsetMs = offsetMs;
    if (Math.abs(byMs) > limits.sloClockStepMs) this.#stepped(byMs);
  }

  #stepped(byMs: number): void {
    this.#step = { atMs: this.#clock.monotonicMs(), byMs };
  }
}

/** Adds up spans that follow each other without a gap. */
function joined(spans: readonly TallySpan[]): TallySpan[] {
  const all: TallySpan[] = [];
  for (const { fromMs, toMs, tally } of spans) {
    const last = all.at(-1)?.toMs === fromMs ? all.pop() : undefined;
    const sum = last?.tally ?? new Tally();
    all.push({ fromMs: last?.fromMs ?? fromMs, toMs, tally: sum.include(tally) });
  }
  return all;
}
