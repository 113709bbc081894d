/**
 * telemetry: instruments, counted in shared memory and read on demand.
 *
 * Invariants:
 * - Counting is a write into a typed array: no allocation, no hashing, no lock, no message.
 * - A slot has one writer (the thread of its region); readers add the regions up.
 * - The number of series is bounded, and all are defined before the first thread starts.
 *
 * Export (text formats, HTTP) is elsewhere. May import: base, config.
 */

export { type HistogramTotals, MetricsArena } from './arena.ts';
export { logLinearBounds } from './bounds.ts';
export { type Collected, familyOf, gaugeOf, type SampleValue, type Scrape } from './families.ts';
export type { Counter, Gauge, Histogram } from './instruments.ts';
export { type ArenaLayout, attachRegion, type MetricsRegion } from './region.ts';
export type { MetricFamily, MetricSeries } from './series.ts';
