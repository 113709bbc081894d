/** Families that are made at a scrape, for numbers that are kept outside of an arena. */
import type { Labels, MetricFamily } from './series.ts';

/** A counter if the name ends in `_total`, otherwise a gauge. */
export function familyOf(
  name: string,
  help: string,
  values: readonly (readonly [labels: Labels, value: number])[],
): MetricFamily {
  const series = values.map(([labels, value]) => ({ labels, value, bounds: [], counts: [] }));
  return { name, help, kind: name.endsWith('_total') ? 'counter' : 'gauge', series };
}

/** One series without labels; none for a value that is unknown. */
export function gaugeOf(name: string, help: string, value?: number | null): MetricFamily {
  return familyOf(name, help, value === undefined || value === null ? [] : [[{}, value]]);
}

export interface SampleValue {
  readonly metricName?: string;
  readonly labels: Readonly<Record<string, string | number>>;
  readonly value: number;
}

/** A family in the shape that prom-client's Registry expects. */
export interface Collected {
  readonly name: string;
  readonly help: string;
  readonly type: 'counter' | 'gauge' | 'histogram' | 'summary';
  /** Read once; the lines of histograms are made as they are read. */
  readonly values: Iterable<SampleValue>;
}

/** Families by name. Each is read lazily, so that no tick reads them all. */
export type Scrape = ReadonlyMap<string, () => Collected>;
