/**
 * telemetry: instruments, counted in shared memory and read on demand.
 *
 * Invariants:
 * - Counting is a write into a typed array: no allocation, no hashing, no lock, no message.
 * - A slot has one writer (the thread of its lane); readers add the lanes up.
 * - The number of series is bounded, and all are defined before the first thread starts.
 *
 * Export (text formats, HTTP) is elsewhere. May import: base, config.
 */

export { type HistogramTotals, MetricsArena } from './arena.js';
export { logLinearBounds } from './bounds.js';
export { type Collected, familyOf, gaugeOf, type SampleValue, type Scrape } from './families.js';
export type { Counter, Gauge, Histogram } from './instruments.js';
export { type ArenaLayout, attachLane, type MetricsLane } from './lane.js';
export type { MetricFamily, MetricSeries } from './series.js';
