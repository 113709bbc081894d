/**
 * A node looks after the fragments on its own devices: it deletes those that no shard names, and
 * reads all of them again now and then. It deletes damaged ones, too: the leader of the shard makes
 * them anew from other nodes.
 */
import { isThemisError } from '../../base/index.js';
import type { RepairMetrics } from '../../blob/index.js';
import { limits } from '../../config/index.js';
import type { DeviceSet } from '../../device/index.js';
import { type Clock, pause, type TimerHandle, type Timers } from '../../io/index.js';
import type { LocalFragments } from './local-fragments.js';

export interface FragmentUpkeepDeps {
  readonly fragments: LocalFragments;
  /** Those of the values that no shard names, after each leader has shown that it leads. */
  readonly unnamed: (values: readonly number[]) => Promise<readonly number[]>;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly metrics: RepairMetrics;
  readonly scrubBytesPerSecond: number;
}

/** Values that leaders are asked about at once. */
const askedMax = 1_000;

export class FragmentUpkeep {
  readonly #deps: FragmentUpkeepDeps;
  #timer: TimerHandle | null = null;
  #running: Promise<void> | null = null;
  #collectedMs = Number.NEGATIVE_INFINITY;
  /** Where the scrub goes on in the index of fragments; null between two passes. */
  #cursor: number | null = 0;
  #passBeganMs = 0;

  constructor(deps: FragmentUpkeepDeps) {
    this.#deps = deps;
  }

  start(): void {
    const { timers, clock } = this.#deps;
    this.#passBeganMs = clock.monotonicMs();
    this.#timer = timers.every(limits.valuePollMs, () => {
      this.#running ??= this.#look().finally(() => {
        this.#running = null;
      });
    });
  }

  async stop(): Promise<void> {
    this.#timer?.cancel();
    await this.#running;
  }

  /** Deletes fragments of values that no shard names; resolves with how many values. */
  async collect(): Promise<number> {
    const { fragments, unnamed } = this.#deps;
    const found = new Set<number>();
    await this.#visitAll((value) => {
      if (!fragments.recent.has(value)) found.add(value);
    });
    const garbage = new Set<number>();
    const values = [...found];
    for (let at = 0; at < values.length; at += askedMax) {
      for (const value of await unnamed(values.slice(at, at + askedMax))) garbage.add(value);
    }
    if (garbage.size === 0) return 0;
    await this.#visitAll((value, remove) => {
      // Another leader may have looked for it since: a write will name it.
      if (garbage.has(value) && !fragments.recent.has(value)) remove();
    });
    return garbage.size;
  }

  /** Verifies fragments of up to so many bytes, the next ones of the pass. */
  async scrub(bytesMax: number): Promise<void> {
    const { fragments, clock, metrics } = this.#deps;
    const devices = fragments.opened;
    if (this.#cursor === null) {
      if (clock.monotonicMs() - this.#passBeganMs < limits.scrubPauseMs) return;
      this.#cursor = 0;
      this.#passBeganMs = clock.monotonicMs();
    }
    for (let bytes = 0; devices !== null && bytes < bytesMax && this.#cursor !== null; ) {
      const next: (Parameters<LocalFragments['isSound']>[0] & { readonly bytes: number })[] = [];
      this.#cursor = devices.visit(this.#cursor, 1, (name, place) => {
        next.push({ ...name, digest: place.digest, bytes: place.bytes });
      });
      for (const fragment of next) {
        bytes += fragment.bytes;
        metrics.readBytes.add(fragment.bytes);
        if (await fragments.isSound(fragment, fragment.bytes)) metrics.fragmentsVerified.inc();
        else metrics.fragmentsDamaged.inc();
      }
    }
  }

  async #look(): Promise<void> {
    const { fragments, clock, scrubBytesPerSecond } = this.#deps;
    if (fragments.opened === null) return;
    try {
      await this.scrub((scrubBytesPerSecond * limits.valuePollMs) / 1_000);
      if (clock.monotonicMs() - this.#collectedMs < limits.surveyIntervalMs) return;
      this.#collectedMs = clock.monotonicMs();
      await this.collect();
    } catch (error) {
      // Some shard has no leader, or the node is being stopped: the next round does it.
      if (!isThemisError(error)) throw error;
    }
  }

  /** Shows the value of each fragment, with a way to delete the fragment. */
  async #visitAll(visit: (value: number, remove: () => void) => void): Promise<void> {
    const { fragments, timers } = this.#deps;
    const devices: DeviceSet | null = fragments.opened;
    for (let cursor: number | null = 0; cursor !== null && devices !== null; ) {
      cursor = devices.visit(cursor, limits.garbageStepEntries, (name, place) => {
        visit(name.blob, () => devices.forgetFragment(name, place));
      });
      // Others have a turn.
      if (cursor !== null) await pause(timers, 0);
    }
  }
}
