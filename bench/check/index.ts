/**
 * bench/check: a verdict on the machine, with reasons and remedies. May import: harness, and base,
 * io and kernel of src.
 */
export { runCheckSuite } from './suite.js';
export { measureSync } from './sync-latency.js';
export {
  judgeCopy,
  judgeFileSystem,
  judgeKernel,
  judgeMachine,
  judgePool,
  judgeSync,
  judgeWakeUp,
} from './verdicts.js';
export { measureWakeUp } from './wake-up.js';
