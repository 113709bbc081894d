/** States of a shard's part in a cross-shard transaction. See participant.ts for their order. */

import type { CommandOperation } from '../common/command-operations.js';
import type { Lock } from '../common/key-locks.js';
import type { DecidedRecord } from '../common/record.js';
import type { TransactionPart } from '../common/unfinished-transactions.js';
import type { LockedPart } from '../three-phase/voting-parts.js';

/** Under percolator, a part is staged when it is logged. Only home records the other shards. */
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

export interface Part {
  readonly number: number;
  readonly begunMs: number;
  readonly lock: Lock;
  state: PartState;
  /** Not written yet. */
  operations: readonly CommandOperation[];
  /** Its shards end it one by one, not in one tick. */
  isOrphan: boolean;
  /** It waits in the queue of abandoned transactions. */
  isQueued: boolean;
  /** Sweeps that have seen it. */
  sweeps: number;
  /** When it entered its state. */
  sinceMs: number;
  /** Null until it is known here whether the transaction is committed. */
  isCommitted: boolean | null;
}

/** How a shard ends its part of a transaction. */
export interface PartEnd {
  readonly transaction: string;
  readonly isCommitted: boolean;
}

/** Whether this is home's staged part, which determines the outcome. */
export function isStagedAtHome(state: PartState): boolean {
  return state.kind === 'staged' && state.others.length > 0;
}

/** Restored parts share their states: a hundred thousand of them have only a few different ones. */
export class RestoredStates {
  readonly #known = new Map<number | string, LoggedState>();

  of(record: DecidedRecord): LoggedState {
    if (record.kind === 'written') return record;
    const home = record.kind === 'committed' ? '' : record.home;
    const name = record.kind === 'prepared' ? home : `${home}:${record.others.join()}`;
    let state = this.#known.get(name);
    if (state === undefined) {
      state = stateOfRecord(record);
      this.#known.set(name, state);
    }
    return state;
  }

  clear(): void {
    this.#known.clear();
  }
}

function stateOfRecord(record: Exclude<DecidedRecord, { kind: 'written' }>): LoggedState {
  const { kind } = record;
  if (kind === 'prepared') return { kind, home: record.home };
  const { others } = record;
  return kind === 'committed' ? { kind, others } : { kind, home: record.home, others };
}

/** The state of a part after its end; null when it is deleted. */
export function stateAfter(state: LoggedState, isCommitted: boolean): EndedState | null {
  if (state.kind === 'committed' || state.kind === 'written') return state;
  if (state.kind === 'prepared' || !isCommitted) return null;
  const { home, others } = state;
  return others.length > 0 ? { kind: 'committed', others } : { kind: 'written', home };
}

/** The state as operators see it. */
export function statusOfState(
  state: PartState,
): Pick<TransactionPart, 'protocol' | 'state' | 'home' | 'others'> {
  const isStaged = state.kind === 'staged' || state.kind === 'written';
  return {
    protocol: isStaged ? 'percolator' : 'two-phase',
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
