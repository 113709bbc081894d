/**
 * One thread's view of the arena. A layout is plain data and one SharedArrayBuffer, so it travels
 * to a thread in a message; the thread attaches its region and finds its instruments by name, once.
 *
 *   slots   region 0: [ series a | series b | ... ]  region 1: [ series a | series b | ... ]  ...
 */
import { assert, must } from '../base/index.ts';
import { limits } from '../config/index.ts';
import { Counter, Histogram } from './instruments.ts';
import { type Labels, type MetricKind, type SeriesLayout, sameLabels } from './series.ts';

/** The region of each thread. A region has one writer. */
export const metricRegions = { main: 0, log: 1, state: 2 } as const;

export interface ArenaLayout {
  readonly buffer: SharedArrayBuffer;
  readonly series: readonly SeriesLayout[];
}

/** A region's instruments. Unknown names are defects: the arena defines every series at start. */
export interface MetricsRegion {
  counter(name: string, labels?: Labels): Counter;
  histogram(name: string, labels?: Labels): Histogram;
}

export function attachRegion(
  layout: ArenaLayout,
  region: keyof typeof metricRegions,
): MetricsRegion {
  const slots = regionSlots(layout.buffer, metricRegions[region]);
  const find = (kind: MetricKind, name: string, labels: Labels = {}): SeriesLayout => {
    const found = layout.series.find((one) => one.name === name && sameLabels(one.labels, labels));
    const series = must(found, `metric ${name}${JSON.stringify(labels)} is defined`);
    assert(series.kind === kind, `metric ${name} is a ${series.kind}, not a ${kind}`);
    return series;
  };
  return {
    counter: (name, labels) => new Counter(slots, find('counter', name, labels).at),
    histogram: (name, labels) => {
      const series = find('histogram', name, labels);
      return new Histogram(slots, series.at, series.bounds);
    },
  };
}

export function regionSlots(buffer: SharedArrayBuffer, region: number): Float64Array {
  const slots = limits.metricSlotsMax;
  return new Float64Array(buffer, region * slots * Float64Array.BYTES_PER_ELEMENT, slots);
}
