/** The unit that the runner schedules: one process with one verdict. */
import type { Counts } from './counts.ts';

export interface Part {
  /** The path of a test file below the root, `<suite>/<folder>` or `<suite>/<name>`. */
  readonly name: string;
  /** The program and its arguments. It runs in the root of the repository. */
  readonly command: readonly string[];
  /** The names of the test files that share this process, in their order. */
  readonly files?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** `tests`: prints uvu's summary or TAP. `script`: passes by its exit code. */
  readonly kind: 'tests' | 'script';
  /**
   * `virtual`: only computes, on clocks of its own, so it may wait for the processor.
   * `heavy`: runs many processes under load, or shares a build. Two never run at once.
   */
  readonly category: 'shared' | 'virtual' | 'heavy';
  /** It may break invariants on purpose. Any other part fails by the warning of an assertion. */
  readonly failsAssertions?: boolean;
  /** Expected duration on two slow cores. */
  readonly seconds: number;
}

export interface PartResult {
  readonly part: Part;
  /** `cut`: the run ended before the part did, so the part has no verdict and counts nothing. */
  readonly verdict: 'passed' | 'failed' | 'cut';
  readonly counts: Counts;
  /** Elapsed time; in the background worker, processor time. */
  readonly seconds: number;
  readonly output: string;
  /** Why the part failed as a whole, or null. It is counted as one failed test. */
  readonly fault: string | null;
}
