/** States of a shard's part in a cross-shard transaction. See participant.ts for their order. */

import { type CommandOperation, EncodedOperations } from '../common/command-operations.ts';
import type { Lock } from '../common/key-locks.ts';
import type { StagingMeter, TransactionMeter } from '../common/metrics.ts';
import type { DecidedRecord } from '../common/record.ts';
import type { TransactionPart } from '../common/unfinished-transactions.ts';
import type { LockedPart } from '../three-phase/voting-parts.ts';

/** `staged` is the logged state of a commit in one round. `others` is empty except at the home shard. */
export type PartState =
  | { readonly kind: 'locked'; readonly part: LockedPart }
  | { readonly kind: 'deciding'; readonly written: Promise<void> }
  | { readonly kind: 'prepared'; readonly home: number }
  | { readonly kind: 'staged'; readonly home: number; readonly others: readonly number[] }
  | EndedState;

export type EndedState =
  | { readonly kind: 'committed'; readonly others: readonly number[] }
  | { readonly kind: 'written'; readonly home: number };

export type LoggedState = Exclude<PartState, { kind: 'locked' | 'deciding' }>;

export type StagingProtocol = 'two-phase' | 'percolator';

export interface Part {
  readonly transaction: string;
  readonly number: number;
  readonly begunMs: number;
  readonly lock: Lock;
  state: PartState;
  /** The protocol that metrics and lists name for a staged part. Its record does not store it. */
  stagedFor: StagingProtocol;
  /** The writes that are not applied yet. Those of a restored part stay encoded. */
  operations: readonly CommandOperation[] | EncodedOperations;
  /** The shards finish the transaction independently, so they may apply it at different times. */
  isOrphan: boolean;
  /** The part is in the queue of orphan recovery. */
  isQueued: boolean;
  /** The participant no longer has the part. A lookup among 100,000 would cost far more. */
  isDropped: boolean;
  /** The part's age, counted in sweeps; below zero during the grace of a long commit. */
  sweeps: number;
  /** Monotonic time of the lock, or of the commit once that is logged; for metrics. */
  sinceMs: number;
  /** Null until it is known here whether the transaction is committed. */
  isCommitted: boolean | null;
}

/** The outcome that a shard must apply to its part. */
export interface PartEnd {
  readonly transaction: string;
  readonly isCommitted: boolean;
}

/** The same at that shard. `part` is undefined if the shard has none. */
export interface PartOutcome {
  readonly part: Part | undefined;
  readonly isCommitted: boolean;
}

export function operationsOf({
  operations,
}: Pick<Part, 'operations'>): readonly CommandOperation[] {
  return operations instanceof EncodedOperations ? operations.decode() : operations;
}

export function isDecided(state: PartState): state is EndedState {
  return state.kind === 'committed' || state.kind === 'written';
}

/** Whether this is the home shard's staged part, which determines the outcome. */
export function isStagedAtHome(state: PartState): boolean {
  return state.kind === 'staged' && state.others.length > 0;
}

export function stagingMeter(meter: TransactionMeter, { stagedFor }: Part): StagingMeter {
  return stagedFor === 'percolator' ? meter.percolator : meter.oneRound;
}

/** Interns the states of restored parts: 100,000 parts have only a few distinct states. */
export class RestoredStates {
  readonly #known = new Map<number | string, LoggedState>();

  of(record: DecidedRecord<unknown>): LoggedState {
    if (record.kind === 'written') return record;
    const home = record.kind === 'committed' ? '' : record.home;
    const name = record.kind === 'prepared' ? home : `${home}:${record.others.join()}`;
    return this.#known.getOrInsertComputed(name, () => stateOfRecord(record));
  }

  clear(): void {
    this.#known.clear();
  }
}

function stateOfRecord(record: Exclude<DecidedRecord<unknown>, { kind: 'written' }>): LoggedState {
  const { kind } = record;
  if (kind === 'prepared') return { kind, home: record.home };
  const { others } = record;
  return kind === 'committed' ? { kind, others } : { kind, home: record.home, others };
}

/** The state of a part after its final write; null if that write deletes the part. */
export function stateAfter(state: LoggedState, isCommitted: boolean): EndedState | null {
  if (isDecided(state)) return state;
  if (state.kind === 'prepared' || !isCommitted) return null;
  const { home, others } = state;
  return others.length > 0 ? { kind: 'committed', others } : { kind: 'written', home };
}

/** The state as operators see it. */
export function statusOfState({
  state,
  stagedFor,
}: Part): Pick<TransactionPart, 'protocol' | 'state' | 'home' | 'others'> {
  const isStaged = state.kind === 'staged' || state.kind === 'written';
  return {
    protocol: isStaged ? stagedFor : 'two-phase',
    state: isStagedAtHome(state) ? 'preparing' : statusElsewhere[state.kind],
    home: 'home' in state && !isStagedAtHome(state) ? state.home : null,
    others: 'others' in state ? state.others : [],
  };
}

const statusElsewhere = {
  locked: 'preparing',
  deciding: 'preparing',
  prepared: 'prepared',
  staged: 'prepared',
  written: 'committed',
  committed: 'committed',
} as const;
