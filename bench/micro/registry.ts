/**
 * The registry of micro-benchmarks: synchronous functions of nanoseconds to microseconds, measured
 * by benchmark.js. To add some, export a `MicroSuite` and list it here.
 */
import { harnessSuite } from './harness-cost.ts';
import { layoutSuite } from './layout.ts';
import type { MicroSuite } from './micro-suite.ts';

export const microSuites: readonly MicroSuite[] = [harnessSuite, layoutSuite];
