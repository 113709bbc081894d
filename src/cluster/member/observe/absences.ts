/**
 * Finds outages that no node measured, because all nodes were stopped or paused at the same time.
 * Each node's probe stores when that node was last absent, by its own wall clock. The outage is the
 * overlap of these absences. Clocks may differ, so a node counts as running only if its record
 * changes; the time in the changed record then gives the clock skew.
 */
import { limits } from '../../../runtime/config/index.ts';
import type { Clock } from '../../../runtime/io/index.ts';
import type { Standstill } from '../../../runtime/slo/index.ts';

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
  /** The time between two probes. */
  readonly intervalMs: number;
  /** When this node began to probe (monotonic). */
  readonly startedMs: number;
  /** The latest pause of this process, such as by SIGSTOP. */
  readonly standstill: () => Standstill | null;
  /** Called with an outage, in monotonic time. */
  readonly found: (fromMs: number, toMs: number) => void;
}

/** A running node updates its record within this many intervals. */
const silentIntervals = 2;

/** Invariant: `found` is called at most once for the start, and once for each pause. */
export class Absences {
  readonly #deps: AbsencesDeps;
  #first: { readonly atMs: number; readonly records: Records } | null = null;
  #isDecided = false;
  /** The pause that is being examined; null while it is the downtime before this start. */
  #standstill: Standstill | null = null;

  constructor(deps: AbsencesDeps) {
    this.#deps = deps;
  }

  /** The record for this node's next probe. `read` returns the records of all nodes. */
  async next(read: () => Promise<Records>): Promise<ProbeRecord> {
    this.#followStandstill();
    if (!this.#isDecided) {
      const records = await read();
      this.#followStandstill();
      this.#first ??= { atMs: this.#deps.clock.monotonicMs(), records };
      this.#isDecided = this.#decide(this.#first.records, records, this.#first.atMs);
    }
    return this.#own();
  }

  #followStandstill(): void {
    const standstill = this.#deps.standstill();
    if (standstill === this.#standstill) return;
    [this.#standstill, this.#first, this.#isDecided] = [standstill, null, false];
  }

  get #backMs(): number {
    return this.#standstill?.toMs ?? this.#deps.startedMs;
  }

  #own(): ProbeRecord {
    const { clock, node, intervalMs } = this.#deps;
    const lastMs = Math.round(clock.wallMs());
    const backMs = Math.round(lastMs - clock.monotonicMs() + this.#backMs);
    if (this.#standstill !== null) {
      // The absence begins at the last round, even if that probe failed: it was still measured.
      const { fromMs, toMs } = this.#standstill;
      return { awayMs: Math.round(backMs - (toMs - fromMs) - intervalMs), backMs, lastMs };
    }
    return { awayMs: this.#first?.records.get(node())?.lastMs ?? backMs, backMs, lastMs };
  }

  /** Reports the outage, if any. Returns false while it is too early to tell which nodes run. */
  #decide(first: Records, latest: Records, sinceMs: number): boolean {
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
