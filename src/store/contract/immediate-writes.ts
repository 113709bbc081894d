/** Writes that are checked and proposed within their call; see store/core/immediate-writer.ts. */
import type {
  OnVersion,
  TransactionOperation,
  VersionRead,
} from '../../protocols/transaction/index.js';
import type { far } from '../../storage/state/index.js';
import type { Increment } from '../writes/index.js';

/** The newest value of a key, or `far` if it is not in memory. */
export type NearGet = (key: Uint8Array) => Buffer | undefined | typeof far;
/** Computes a batch from the values that it reads; null to give up. */
export type WritePlan = (get: NearGet) => readonly TransactionOperation[] | null;

/**
 * Each method returns the promise of a proposed write, or null if the write would have to wait or
 * fail. After null nothing is written. The caller may reuse its buffers at once. The writes are
 * ordered like the commits of transactions; `WriteOrder.isNext` gives the order of calls.
 */
export interface ImmediateWrites {
  /** Writes if each key has its version. */
  writeIf(
    conditions: readonly VersionRead[],
    operations: readonly TransactionOperation[],
    onVersion?: OnVersion,
  ): Promise<void> | null;
  writePlanned(plan: WritePlan): Promise<void> | null;
  /** Resolves with the new value. The operations `beside` follow its put in the same command. */
  increment(increment: Increment, beside?: readonly TransactionOperation[]): Promise<number> | null;
  /** The caller has validated its reads in this tick. The first of them expires at `expiresMs`. */
  commit(operations: readonly TransactionOperation[], expiresMs: number): Promise<void> | null;
}

export type WriteIfAtOwner = (
  conditions: readonly VersionRead[],
  operations: readonly TransactionOperation[],
) => Promise<boolean>;
