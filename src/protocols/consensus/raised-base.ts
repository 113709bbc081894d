/**
 * The base of a log whose first entries are discarded: its membership and sessions are folded from
 * the entries that it moves over. They must be committed and applied.
 */
import { assert } from '../../runtime/base/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import { type EntryBlock, type EntryName, entryKinds } from './entry-block.ts';
import type { BaseRecord } from './journal-record.ts';
import { decodeMembership } from './membership-codec.ts';
import { WriteSessionTable } from './session-table.ts';

export class RaisedBase {
  readonly #kernel: Kernel;
  readonly #sessionsMax: number | undefined;
  #record: BaseRecord;
  /** Null while the sessions of the record are current. */
  #sessions: WriteSessionTable | null = null;

  constructor(record: BaseRecord, kernel: Kernel, sessionsMax?: number) {
    this.#record = record;
    this.#kernel = kernel;
    this.#sessionsMax = sessionsMax;
  }

  get index(): number {
    return this.#record.index;
  }

  /** The last entry that the base covers. */
  get name(): EntryName {
    const { index, entryBallot: ballot, chain } = this.#record;
    return { index, ballot, chain };
  }

  /** The base, with the sessions as they are at its index. */
  record(): BaseRecord {
    if (this.#sessions !== null) {
      this.#record = { ...this.#record, sessions: this.#sessions.encode(this.#kernel) };
      this.#sessions = null;
    }
    return this.#record;
  }

  /** Moves over a block that follows the base directly. */
  over(block: EntryBlock): void {
    assert(block.firstIndex === this.index + 1, 'a base moves without a gap');
    assert(block.previousChain === this.#record.chain, 'a base moves along its own log');
    const { sessions } = this.#record;
    this.#sessions ??= WriteSessionTable.decode(sessions, this.#kernel, this.#sessionsMax);
    this.#sessions.committed([block]);
    let { membership } = this.#record;
    for (const { kind, payload } of block.hasKind(entryKinds.membership) ? block.entries() : []) {
      if (kind === entryKinds.membership) membership = decodeMembership(payload, this.#kernel);
    }
    const { index, ballot: entryBallot, chain } = block.last;
    const commitIndex = Math.max(this.#record.commitIndex, index);
    this.#record = { ...this.#record, index, entryBallot, chain, commitIndex, membership };
  }
}
