/**
 * Upkeep of the fragments on a node's own devices: deletes those that no key of any shard refers
 * to, and scrubs the others. The scrub deletes a damaged fragment, and the leader of its shard
 * rebuilds it.
 *
 * It spares the newest unreferenced values for watches, within their budget. A leader has a list of
 * such values only in memory, so this rule keeps them across restarts and elections.
 *
 * A node need not have a replica of a fragment's shard, so it scrubs in the order of its index, not
 * of a catalog. Positions in the index do not survive a restart.
 */

import type { BackgroundScheduler, WorkMeter } from '../../../runtime/background/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { EventLog } from '../../../runtime/events/index.ts';
import { pause, type TimerHandle, type Timing } from '../../../runtime/io/index.ts';
import { type RepairMetrics, Scrub, type ScrubStep } from '../../../storage/blob/index.ts';
import type { DeviceSet, ExpectedFragment } from '../../../storage/device/index.ts';
import type { LocalFragments } from './local-fragments.ts';

export type ValueFilter = (values: readonly number[]) => Promise<readonly number[]>;

export interface FragmentUpkeepDeps extends Timing {
  readonly fragments: LocalFragments;
  /** Filters for values that no shard names; each leader confirms its leadership first. */
  readonly unnamed: ValueFilter;
  /** See replacedBytesMax. */
  readonly replacedBytesMax: () => number;
  readonly metrics: RepairMetrics;
  readonly events: EventLog;
  readonly background: BackgroundScheduler;
  readonly scrubBytesPerSecond: number;
}

/** Most values in one call to the leaders. */
const askedMax = 1_000;

export async function inParts(values: readonly number[], filter: ValueFilter): Promise<number[]> {
  const kept: number[] = [];
  for (let at = 0; at < values.length; at += askedMax) {
    kept.push(...(await filter(values.slice(at, at + askedMax))));
  }
  return kept;
}

/**
 * Invariants: one poll runs at a time; a fragment of a recently touched value is never collected.
 */
export class FragmentUpkeep {
  readonly #deps: FragmentUpkeepDeps;
  #timer: TimerHandle | null = null;
  #running: Promise<void> | null = null;
  #collectedMs = Number.NEGATIVE_INFINITY;
  /** Bytes of unreferenced values that the last collection has left for watches. */
  #sparedBytes = 0;
  #scrub: Scrub | null = null;

  constructor(deps: FragmentUpkeepDeps) {
    this.#deps = deps;
    deps.fragments.metrics = deps.metrics;
  }

  start(): void {
    this.#timer = this.#deps.timers.every(limits.valuePollMs, () => {
      this.#running ??= this.#poll().finally(() => {
        this.#running = null;
      });
    });
  }

  async stop(): Promise<void> {
    this.#timer?.cancel();
    await this.#scrub?.stop();
    await this.#running;
  }

  /** Deletes fragments of values that no shard names; resolves with how many values. */
  async collect(): Promise<number> {
    const { fragments, unnamed } = this.#deps;
    this.#sparedBytes = 0;
    const found = new Map<number, number>();
    await this.#visitAll((value, bytes) => {
      if (!fragments.recent.has(value)) found.set(value, bytes + (found.get(value) ?? 0));
    });
    const garbage = new Set(await inParts([...found.keys()], unnamed));
    const bytesMax = this.#deps.replacedBytesMax();
    for (const value of [...garbage].sort((a, b) => b - a)) {
      const bytes = found.get(value) as number;
      if (bytes > bytesMax) continue;
      if (this.#sparedBytes + bytes > bytesMax) break;
      this.#sparedBytes += bytes;
      garbage.delete(value);
    }
    if (garbage.size === 0) return 0;
    await this.#visitAll((value, _bytes, remove) => {
      // Check `recent` again: a leader may have located the value meanwhile, for a new write.
      if (garbage.has(value) && !fragments.recent.has(value)) remove();
    });
    return garbage.size;
  }

  /** Verifies the fragments from a position of the index on, one in each step. */
  async *scrub(devices: DeviceSet, first: number, meter: WorkMeter): AsyncGenerator<ScrubStep> {
    const { fragments } = this.#deps;
    for (let cursor: number | null = first; cursor !== null;) {
      const after = cursor;
      const found: (ExpectedFragment & { readonly bytes: number })[] = [];
      cursor = devices.visit(after, 1, (name, { digest, bytes }) => {
        found.push({ ...name, digest, bytes });
      });
      for (const { bytes, ...expected } of found) {
        const isSound = await meter.task((report) => fragments.isSound(expected, bytes, report));
        yield { after, bytes, damaged: isSound ? 0 : 1 };
      }
    }
  }

  async #poll(): Promise<void> {
    const { fragments, clock, metrics } = this.#deps;
    const devices = fragments.opened;
    if (devices === null) return;
    this.#scrub ??= new Scrub({
      ...this.#deps,
      devices,
      steps: (after, meter) => this.scrub(devices, after, meter),
      notes: null,
      failed: () => undefined, // Devices report their own failures.
    });
    this.#scrub.start();
    metrics.scrubAgeSeconds.set(this.#scrub.ageSeconds);
    try {
      const isDue = clock.monotonicMs() - this.#collectedMs >= limits.surveyIntervalMs;
      // The budget follows the free space; small changes can wait.
      if (!isDue && this.#sparedBytes <= 2 * this.#deps.replacedBytesMax()) return;
      this.#collectedMs = clock.monotonicMs();
      await this.collect();
    } catch (error) {
      this.#deps.events.workFailed('The deletion of unused fragments', error);
    }
  }

  /** Visits the value and size of each fragment, with a function that deletes the fragment. */
  async #visitAll(
    visit: (value: number, bytes: number, remove: () => void) => void,
  ): Promise<void> {
    const { fragments, timers, background } = this.#deps;
    const devices: DeviceSet | null = fragments.opened;
    const pass = background.begin('survey');
    for (let cursor: number | null = 0; cursor !== null && devices !== null;) {
      const from: number = cursor;
      cursor = await pass.step(() =>
        devices.visit(from, limits.garbageStepEntries, (name, place) => {
          visit(name.blob, place.bytes, () => devices.forgetFragment(name, place));
        }),
      );
      // Yields to the event loop.
      if (cursor !== null) await pause(timers, 0);
    }
  }
}
