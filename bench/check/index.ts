/**
 * bench/check: a verdict on the machine, with reasons and remedies. May import: harness, and base,
 * io and kernel of src.
 */
export { runCheckSuite } from './suite.ts';
export { measureSync } from './sync-latency.ts';
export {
  judgeCopy,
  judgeFileSystem,
  judgeKernel,
  judgeMachine,
  judgePool,
  judgeSync,
  judgeWakeUp,
} from './verdicts.ts';
export { measureWakeUp } from './wake-up.ts';
