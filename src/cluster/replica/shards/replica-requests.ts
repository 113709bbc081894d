/** Pending requests at one replica: reads, leadership transfers and membership changes. */

import { ThemisError } from '../../../runtime/base/index.js';
import { notLeader } from '../../../store/contract/index.js';

interface RequestWaiter<T> {
  readonly resolve: (value: T) => void;
  readonly reject: (error: ThemisError) => void;
}

export class Requests {
  readonly reads = new Map<number, RequestWaiter<number>>();
  readonly transfers: ((done: boolean) => void)[] = [];
  readonly changes: RequestWaiter<void>[] = [];
  readonly #begins: RequestWaiter<void>[] = [];
  #isJournalled: boolean;

  /** `isJournalled`: the replica had a journal before this start. */
  constructor(isJournalled: boolean) {
    this.#isJournalled = isJournalled;
  }

  /** Resolves when the first record of the replica's journal is durable. */
  whenJournalled(): Promise<void> {
    if (this.#isJournalled) return Promise.resolve();
    return new Promise((resolve, reject) => this.#begins.push({ resolve, reject }));
  }

  /** Called after each durable record. */
  journalled(): void {
    if (this.#isJournalled) return;
    this.#isJournalled = true;
    for (const { resolve } of this.#begins.splice(0)) resolve();
  }

  readReady(id: number, index: number): void {
    this.reads.get(id)?.resolve(index);
    this.reads.delete(id);
  }

  readFailed(id: number, leader: number | null): void {
    this.reads.get(id)?.reject(notLeader(leader));
    this.reads.delete(id);
  }

  transferEnded(done: boolean): void {
    this.transfers.shift()?.(done);
  }

  /** Only one change runs at a time. */
  changed(): void {
    this.changes.shift()?.resolve();
  }

  changeRefused(why: string): void {
    const message = `The change of the membership was refused: ${why}.`;
    this.changes.pop()?.reject(new ThemisError('THEMIS_UNAVAILABLE', message));
  }

  /** Another leader may still commit a pending change. */
  leadershipLost(): void {
    if (this.changes.length === 0) return;
    const message = 'Leadership was lost before the change was committed; look at the membership.';
    const error = new ThemisError('THEMIS_OUTCOME_UNKNOWN', message);
    for (const { reject } of this.changes.splice(0)) reject(error);
  }

  fail(error: ThemisError): void {
    const all = [...this.reads.values(), ...this.changes, ...this.#begins.splice(0)];
    for (const { reject } of all) reject(error);
    for (const resolve of this.transfers) resolve(false);
    this.reads.clear();
    this.changes.length = 0;
    this.transfers.length = 0;
  }
}

export function stopped(): ThemisError {
  return new ThemisError('THEMIS_NOT_LEADER', 'This node takes part no more; ask another one.');
}

export function diverged(group: number, index: number, why: string): ThemisError {
  return new ThemisError(
    'THEMIS_LOG_CORRUPT',
    `Group ${group} disagrees at index ${index}: ${why}. This node takes part no more; remove it ` +
      'and let it join as a new member.',
  );
}
