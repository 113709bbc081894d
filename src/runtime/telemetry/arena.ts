/**
 * The arena: all series of a process, defined once at start, in one SharedArrayBuffer.
 *
 * Invariants: a series never changes its slots; nothing is defined after `layout()`, so that every
 * thread has the same series; slots never exceed limits.metricSlotsMax.
 */
import { assert, must, probe, probes } from '../base/index.ts';
import { limits } from '../config/index.ts';
import { Counter, Gauge, Histogram } from './instruments.ts';
import { type ArenaLayout, metricRegions, regionSlots } from './region.ts';
import {
  assertFamily,
  assertSeries,
  type Labels,
  type MetricFamily,
  type MetricSeries,
  type SeriesLayout,
  slotsOf,
} from './series.ts';

/** The observations of a histogram so far. */
export interface HistogramTotals {
  readonly count: number;
  readonly sum: number;
}

export class MetricsArena {
  readonly #series: SeriesLayout[] = [];
  /** The series of each name, and their label values. */
  readonly #families = new Map<string, { series: SeriesLayout[]; labels: Set<string> }>();
  readonly #buffer: SharedArrayBuffer;
  readonly #regions: Float64Array[];
  readonly #main: Float64Array;
  #slotsUsed = 0;
  #sealed = false;

  constructor() {
    const regions = Object.values(metricRegions);
    const bytes = regions.length * limits.metricSlotsMax * Float64Array.BYTES_PER_ELEMENT;
    this.#buffer = new SharedArrayBuffer(bytes);
    this.#regions = regions.map((region) => regionSlots(this.#buffer, region));
    this.#main = regionSlots(this.#buffer, metricRegions.main);
  }

  /** Defines a counter and returns it for the main thread. THEMIS_ASSERTION when out of room. */
  counter(name: string, help: string, labels: Labels = {}): Counter {
    const at = this.#define({ name, help, kind: 'counter', labels, bounds: [] });
    const counter = new Counter(this.#main, at);
    const listed = probes.find((one) => one === name);
    if (listed === undefined) return counter;
    counter.inc = () => {
      counter.add(1);
      probe(listed);
    };
    return counter;
  }

  /** Defines a counter for each value of one label, and returns them by that value. */
  counters<Value extends string>(
    name: string,
    help: string,
    [label, values]: readonly [string, readonly Value[]],
    labels: Labels = {},
  ): Readonly<Record<Value, Counter>> {
    const define = (value: Value) => this.counter(name, help, { ...labels, [label]: value });
    const counters = Object.fromEntries(values.map((value) => [value, define(value)]));
    return counters as Record<Value, Counter>;
  }

  gauge(name: string, help: string, labels: Labels = {}): Gauge {
    const at = this.#define({ name, help, kind: 'gauge', labels, bounds: [] });
    return new Gauge(this.#main, at);
  }

  /** `bounds` are inclusive upper bounds in the unit of the name, ascending. */
  histogram(name: string, help: string, bounds: readonly number[], labels: Labels = {}): Histogram {
    const at = this.#define({ name, help, kind: 'histogram', labels, bounds });
    return new Histogram(this.#main, at, bounds);
  }

  /**
   * Layout for a thread that attaches its region, with the series whose names begin with `prefix`.
   * Seals the arena: no metric can be defined afterwards.
   */
  layout(prefix = ''): ArenaLayout {
    this.#sealed = true;
    const series = this.#series.filter(({ name }) => name.startsWith(prefix));
    return { buffer: this.#buffer, series };
  }

  /** Adds the counts of another arena, whose series must be a prefix of this one's. */
  include(other: MetricsArena): void {
    const isSame = other.#series.every(({ name, at }, i) => {
      const own = this.#series[i];
      return own?.name === name && own.at === at;
    });
    assert(isSame, 'both arenas begin with the same series');
    this.#regions.push(...other.#regions);
  }

  /** Names of all families, in the order of definition. */
  names(): string[] {
    return [...this.#families.keys()];
  }

  /** The family's current values, summed over regions. Threads may keep counting meanwhile. */
  read(name: string): MetricFamily {
    const own = this.#families.get(name)?.series ?? [];
    const first = own[0];
    assert(first !== undefined, `metric ${name} is defined`);
    const series = own.map((one) => this.#readSeries(one));
    return { name, help: first.help, kind: first.kind, series };
  }

  /** Adds up all series and regions of a histogram, without an array for each as in `read`. */
  totals(name: string): HistogramTotals {
    let [count, sum] = [0, 0];
    for (const { at, bounds } of must(this.#families.get(name), 'the metric is defined').series) {
      const sumAt = at + bounds.length + 1;
      for (const region of this.#regions) {
        if (region[sumAt] === 0) continue;
        for (let slot = at; slot < sumAt; slot++) count += region[slot] as number;
        sum += region[sumAt] as number;
      }
    }
    return { count, sum };
  }

  #readSeries({ at, bounds, kind, labels }: SeriesLayout): MetricSeries {
    const total = (slot: number): number => {
      let sum = 0;
      for (const region of this.#regions) sum += region[slot] as number;
      return sum;
    };
    if (kind !== 'histogram') return { labels, value: total(at), bounds, counts: [] };
    const counts = Array.from({ length: bounds.length + 1 }, (_, bucket) => total(at + bucket));
    return { labels, value: total(at + bounds.length + 1), bounds, counts };
  }

  #define(declared: Omit<SeriesLayout, 'at'>): number {
    const series = { ...declared, at: this.#slotsUsed };
    assert(!this.#sealed, `metric ${series.name} is defined before threads attach`);
    assertSeries(series);
    const used = this.#slotsUsed + slotsOf(series);
    const room = `metric ${series.name} fits the arena of ${limits.metricSlotsMax} slots`;
    assert(used <= limits.metricSlotsMax, room);
    this.#join(series);
    this.#series.push(series);
    this.#slotsUsed = used;
    return series.at;
  }

  #join(series: SeriesLayout): void {
    const { name, labels } = series;
    const family = this.#families.get(name) ?? { series: [], labels: new Set<string>() };
    assertFamily(family.series[0] ?? series, series);
    const values = JSON.stringify(
      Object.keys(labels)
        .sort()
        .map((label) => labels[label]),
    );
    assert(!family.labels.has(values), `metric ${name} is defined twice`);
    family.labels.add(values);
    family.series.push(series);
    this.#families.set(name, family);
  }
}
