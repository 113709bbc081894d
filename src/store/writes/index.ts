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
} from './clear-record.ts';
export {
  asNoCounter,
  type DecidedCommands,
  decideCommands,
  transactCommand,
  transactCommands,
} from './command-transaction.ts';
export {
  type BeforeSend,
  type CommandPlan,
  CommandRunner,
  type Commands,
  type CommandTerms,
  type PlanGet,
  type SendSteps,
  type StoreCommand,
} from './commands.ts';
export { CommitWindow, type WriteLimits } from './commit-window.ts';
export {
  type Increment,
  type IncrementRefusal,
  planIncrement,
} from './increment.ts';
export { isKeyList, type Latch } from './latches.ts';
export {
  type JoinWrite,
  type LatchedWrite,
  OrderedWrites,
  type OrderedWritesDeps,
  type WriteHooks,
  type WriteOrder,
} from './ordered-writes.ts';
export { runOwnTransaction } from './own-transaction.ts';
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
  someVersion,
  stepBytes,
  stepRefusals,
  sumsLost,
  type WrittenCommand,
  writesOf,
} from './steps.ts';
export { type ByteSource, type SourceOptions, StreamSource } from './stream-source.ts';
export { type GuardingStore, isGuarded, type StreamTerms, writeGuarded } from './stream-terms.ts';
export { checkTtl, expiryOf, isTime, type Lifetime, stoppedClock } from './time-to-live.ts';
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
} from './write-operation.ts';
export { throttledBytes, WriteThrottle } from './write-throttle.ts';
