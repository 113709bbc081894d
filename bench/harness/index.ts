/**
 * harness: runs and reports benchmarks, independent of their subject. Rounds in turns, closed and
 * open loops, histograms, distributions, environment, reports. May import: base.
 */
export { closedLoop, syncLoop } from './closed-loop.js';
export { compareReports, readReport } from './compare.js';
export { Digest } from './digest.js';
export { diskBytes, withDiskPeak } from './disk-usage.js';
export { judgeSyncs } from './durability.js';
export { entryUrl } from './entry-url.js';
export { describeEnvironment, type Environment, renderEnvironment } from './environment.js';
export { EventLoopMonitor, type EventLoopResult } from './event-loop.js';
export {
  grpcMessageOf,
  hasLoadGenerator,
  loadedKey,
  loadUnary,
  type UnaryCall,
  type UnaryLoad,
} from './h2load.js';
export { Histogram } from './histogram.js';
export { endIsolated, IsolatedProcess, runIsolated, serveIsolated } from './isolate.js';
export { openLoop, type Pacer, realPacer } from './open-loop.js';
export { processIo } from './process-io.js';
export { createRandomSource, type RandomSource } from './random.js';
export { randomText } from './random-text.js';
export {
  type BenchReport,
  type Interval,
  type Row,
  renderReport,
  rowsOf,
  type Sample,
  type Verdict,
} from './report.js';
export { type Contestant, inTurn, median, medianRatio, runInTurns, spread } from './rounds.js';
export { processorMs, Span } from './span.js';
export {
  chosenOf,
  emptyResult,
  inFolder,
  type SuiteOptions,
  type SuiteResult,
  type Timing,
  timingOf,
} from './suite.js';
export { figure, renderTable } from './table.js';
export { sampleOf, sampleOfRate, sampleOfTimes, type TimedContestant } from './timing.js';
export {
  fnv64Decimal,
  fnv64Modulo,
  LatestZipfian,
  ScrambledZipfian,
  Zipfian,
  zipfianConstant,
} from './zipfian.js';
