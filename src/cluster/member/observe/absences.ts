/**
 * Finds the time in which every node was away, stopped or standing still: nobody saw that outage.
 * The probe of each node tells when it was away, by its own clock, which may be wrong. So a node
 * counts as running when its record changes, and that change gives the difference of the clocks.
 */
import { limits } from '../../../runtime/config/index.js';
import type { Clock } from '../../../runtime/io/index.js';
import type { Standstill } from '../../../runtime/slo/index.js';

/** Wall times. The node did not probe from `awayMs` to `backMs`, nor after `lastMs`. */
export interface ProbeRecord {
  readonly awayMs: number;
  readonly backMs: number;
  readonly lastMs: number;
}

/** Null for a node that has never probed. */
type Records = ReadonlyMap<number, ProbeRecord | null>;

export interface AbsencesDeps {
  readonly clock: Clock;
  readonly node: () => number;
  /** Between two probes. */
  readonly intervalMs: number;
  /** Monotonic time from which this node has judged by itself. */
  readonly startedMs: number;
  /** The last one of this process. */
  readonly standstill: () => Standstill | null;
  /** Times are monotonic. */
  readonly found: (fromMs: number, toMs: number) => void;
}

/** A node that runs has probed after so many intervals. */
const silentIntervals = 2;

export class Absences {
  readonly #deps: AbsencesDeps;
  #first: { readonly atMs: number; readonly records: Records } | null = null;
  #isSettled = false;
  /** The absence that is looked at; null for the one before the start. */
  #standstill: Standstill | null = null;

  constructor(deps: AbsencesDeps) {
    this.#deps = deps;
  }

  /** The record for this node's next probe. `read` returns those of all nodes. */
  async next(read: () => Promise<Records>): Promise<ProbeRecord> {
    this.#followStandstill();
    if (!this.#isSettled) {
      const records = await read();
      this.#followStandstill();
      this.#first ??= { atMs: this.#deps.clock.monotonicMs(), records };
      this.#isSettled = this.#settles(this.#first.records, records, this.#first.atMs);
    }
    return this.#own();
  }

  #followStandstill(): void {
    const standstill = this.#deps.standstill();
    if (standstill === this.#standstill) return;
    [this.#standstill, this.#first, this.#isSettled] = [standstill, null, false];
  }

  get #backMs(): number {
    return this.#standstill?.toMs ?? this.#deps.startedMs;
  }

  #own(): ProbeRecord {
    const { clock, node, intervalMs } = this.#deps;
    const lastMs = Math.round(clock.wallMs());
    const backMs = Math.round(lastMs - clock.monotonicMs() + this.#backMs);
    if (this.#standstill !== null) {
      // From its last round on, even if that probe failed: the node has judged until then.
      const { fromMs, toMs } = this.#standstill;
      return { awayMs: Math.round(backMs - (toMs - fromMs) - intervalMs), backMs, lastMs };
    }
    return { awayMs: this.#first?.records.get(node())?.lastMs ?? backMs, backMs, lastMs };
  }

  /** False while a node may yet show that it runs. */
  #settles(first: Records, latest: Records, sinceMs: number): boolean {
    const { clock, node, intervalMs, found } = this.#deps;
    const own = this.#own();
    const silentMs = silentIntervals * intervalMs;
    let [fromMs, toMs] = [own.awayMs, own.backMs];
    for (const [other, before] of first) {
      const now = latest.get(other);
      // A node without a record does not probe, so it may have served.
      if (before === null || now === null) return true;
      if (other === node() || now === undefined) continue;
      if (now.lastMs === before.lastMs) {
        if (clock.monotonicMs() - sinceMs < silentMs) return false;
        fromMs = Math.max(fromMs, now.lastMs);
        continue;
      }
      const ageMs = own.lastMs - now.lastMs;
      const skewMs = Math.abs(ageMs) > silentMs ? ageMs : 0;
      fromMs = Math.max(fromMs, now.awayMs + skewMs);
      toMs = Math.min(toMs, now.backMs + skewMs);
    }
    // The last node served until some time before its next probe.
    fromMs = Math.max(fromMs + intervalMs, toMs - limits.sloWindowSecondsMax * 1000);
    const offsetMs = this.#backMs - own.backMs;
    if (fromMs < toMs) found(fromMs + offsetMs, toMs + offsetMs);
    return true;
  }
}
