/**
 * harness: runs and reports benchmarks, independent of their subject. Rounds in turns, closed and
 * open loops, histograms, distributions, environment, reports. May import: base.
 */
export { closedLoop, syncLoop } from './closed-loop.ts';
export { compareReports, readReport } from './compare.ts';
export { Digest } from './digest.ts';
export { diskBytes, withDiskPeak } from './disk-usage.ts';
export { judgeSyncs } from './durability.ts';
export { entryUrl } from './entry-url.ts';
export { describeEnvironment, type Environment, renderEnvironment } from './environment.ts';
export { EventLoopMonitor, type EventLoopResult } from './event-loop.ts';
export {
  grpcMessageOf,
  hasLoadGenerator,
  loadedKey,
  loadUnary,
  type UnaryCall,
  type UnaryLoad,
} from './h2load.ts';
export { Histogram } from './histogram.ts';
export { endIsolated, IsolatedProcess, runIsolated, serveIsolated } from './isolate.ts';
export { openLoop, type Pacer, realPacer } from './open-loop.ts';
export { processIo } from './process-io.ts';
export { createRandomSource, type RandomSource } from './random.ts';
export { randomText } from './random-text.ts';
export {
  type BenchReport,
  type Interval,
  type Row,
  renderReport,
  rowsOf,
  type Sample,
  type Verdict,
} from './report.ts';
export { type Contestant, inTurn, median, medianRatio, runInTurns, spread } from './rounds.ts';
export { processorMs, Span } from './span.ts';
export {
  chosenOf,
  emptyResult,
  inFolder,
  type SuiteOptions,
  type SuiteResult,
  type Timing,
  timingOf,
} from './suite.ts';
export { figure, renderTable } from './table.ts';
export { sampleOf, sampleOfRate, sampleOfTimes, type TimedContestant } from './timing.ts';
export {
  fnv64Decimal,
  fnv64Modulo,
  LatestZipfian,
  ScrambledZipfian,
  Zipfian,
  zipfianConstant,
} from './zipfian.ts';
