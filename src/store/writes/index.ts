/**
 * writes: a write before it reaches a log: its operations, limits, time to live, and order.
 * Invariants: no write overtakes an earlier call on one of its keys.
 */

export {
  type ClearRecord,
  type ClearScope,
  clearRecordKey,
  decodeClearRecord,
  putClearRecord,
} from './clear-record.js';
export {
  asNoCounter,
  type DecidedCommands,
  decideCommands,
  transactCommand,
  transactCommands,
} from './command-transaction.js';
export {
  type BeforeSend,
  type CommandPlan,
  CommandRunner,
  type Commands,
  type CommandTerms,
  type PlanGet,
  type SendSteps,
  type StoreCommand,
} from './commands.js';
export { CommitWindow, type WriteLimits } from './commit-window.js';
export {
  type Increment,
  type IncrementRefusal,
  planIncrement,
} from './increment.js';
export { isKeyList, type Latch } from './latches.js';
export {
  type JoinWrite,
  type LatchedWrite,
  OrderedWrites,
  type OrderedWritesDeps,
  type WriteHooks,
  type WriteOrder,
} from './ordered-writes.js';
export { runOwnTransaction } from './own-transaction.js';
export {
  type AddStep,
  absentKey,
  type CommandDecision,
  type CommandOutcome,
  commandKind,
  decideSteps,
  isAddition,
  loggedSums,
  mayRepeatKey,
  type RefusedCommand,
  readsKey,
  type Step,
  type StepReader,
  type StoredKey,
  stepBytes,
  stepRefusals,
  sumsLost,
  type WrittenCommand,
  writesOf,
} from './steps.js';
export { type SourceOptions, type StreamExpiry, StreamSource } from './stream-source.js';
export { checkTtl, expiryOf, isTime, type Lifetime, stoppedClock } from './time-to-live.js';
export {
  checkedBytes,
  checkKey,
  checkOperationCount,
  checkPartLimits,
  checkPieceBytes,
  checkValueBytes,
  copyOf,
  inFittingBatches,
  keysOf,
  notFound,
  payloadBytes,
  sizeOf,
  tooLarge,
  type WriteOperation,
  type WriteSize,
} from './write-operation.js';
export { throttledBytes, WriteThrottle } from './write-throttle.js';
