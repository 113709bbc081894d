/**
 * Lets a group log and send the writes of a transaction over several shards once, with its prepare.
 * The commit is a short command (storage/state/records/short-command.ts).
 *
 *   leader     shortens a command on its way from the ring to the group
 *   follower   makes it whole on its way from the group to the ring, from the prepare's entry in
 *              memory, or else from the record in its state
 *
 * Invariant: the rings of all replicas have the same whole command at each index. So the state, its
 * snapshots and live watches never meet a reference. Only group-changes.ts also reads entries.
 */
import { isRecordName, nameOf } from '../../../protocols/transaction/index.ts';
import { compareBytes } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import {
  commandHeaderBytes,
  nextOperation,
  operationHeaderBytes,
  operationKey,
  operationValue,
  operationValueBytes,
  type RecordReference,
  recordIn,
  referencesIn,
  shortCommand,
} from '../../../storage/state/index.ts';

export interface ShorteningRules {
  /** The option `compression`. */
  readonly isAllowed: boolean;
  /** Bytes that the node has logged, for all of its groups. */
  readonly loggedBytes: () => number;
  /** A watch needs the prepare's entry too, so a reference reaches back at most this far. */
  readonly reachBytes: number;
}

export interface PreparedWritesDeps {
  readonly rules: ShorteningRules;
  /** The payload of an entry that the group has in memory. */
  readonly entryAt: (index: number) => Uint8Array | undefined;
  /** Reads the record that an entry has put. Null if the state cannot answer; never rejects. */
  readonly readRecord: (key: Uint8Array, index: number) => Promise<Uint8Array | null>;
  /** Called when such reads have ended. */
  readonly read: () => void;
}

interface ProposedRecord {
  readonly index: number;
  readonly value: Uint8Array;
  readonly loggedBytes: number;
}

export class PreparedWrites {
  readonly #deps: PreparedWritesDeps;
  /** The long records that were proposed under the current ballot, and not written since. */
  readonly #proposed = new Map<string, ProposedRecord>();
  /** The records for the next entry of the ring, once they have come from the state. */
  #stored: readonly Uint8Array[] | null = null;
  /** Set while the ring waits for those records. */
  reading: Promise<void> | null = null;

  constructor(deps: PreparedWritesDeps) {
    this.#deps = deps;
  }

  /** The entry for a command. Every command of a leader must pass here, in order. */
  shorten(command: Uint8Array, index: number): Uint8Array {
    if (this.#proposed.size === 0 && command.length < limits.referencedBytesMin) return command;
    const omitted: RecordReference[] = [];
    let from = commandHeaderBytes;
    for (let at = from; at < command.length; at = nextOperation(command, at)) {
      // Nearly every key is decided by its first byte.
      if (command[at + operationHeaderBytes] !== 0xff) continue;
      const isShort = operationValueBytes(command, at) < limits.referencedBytesMin;
      if (isShort && this.#proposed.size === 0) continue;
      const name = nameOf(operationKey(command, at));
      if (!isRecordName(name)) continue;
      const record = this.#proposed.get(name);
      if (record !== undefined && this.#mayOmit(command.subarray(from, at), record, index)) {
        omitted.push({ index: record.index, at: from, bytes: at - from });
      }
      this.#remember(name, operationValue(command, at), index);
      from = nextOperation(command, at);
    }
    return omitted.length === 0 ? command : shortCommand(command, omitted);
  }

  /** Another leader may replace the proposed entries. */
  leadershipLost(): void {
    this.#proposed.clear();
  }

  /** The records that a short command refers to; null until the state has answered. */
  recordsFor(short: Uint8Array): readonly Uint8Array[] | null {
    if (this.#stored !== null || this.reading !== null) return this.#stored;
    const { entryAt, readRecord, read } = this.#deps;
    const references = referencesIn(short);
    const kept = references.map(({ index, key }) => {
      const entry = entryAt(index);
      return entry && recordIn(entry, key);
    });
    if (kept.every((value) => value !== undefined)) return kept;
    const reads = references.map(({ index, key }, at) => kept[at] ?? readRecord(key, index));
    this.reading = Promise.all(reads).then((values) => {
      this.reading = null;
      this.#stored = values.every((value) => value !== null) ? values : null;
      read();
    });
    return null;
  }

  /** Call it when the ring has the command for which `recordsFor` was called. */
  copied(): void {
    this.#stored = null;
  }

  /** Compares the bytes, so that no mistake about transactions can make replicas differ. */
  #mayOmit(bytes: Uint8Array, record: ProposedRecord, index: number): boolean {
    const { isAllowed, loggedBytes, reachBytes } = this.#deps.rules;
    if (bytes.length < limits.referencedBytesMin || record.index === index) return false;
    if (loggedBytes() - record.loggedBytes > reachBytes || !isAllowed) return false;
    return compareBytes(record.value.subarray(-bytes.length), bytes) === 0;
  }

  #remember(name: string, value: Uint8Array, index: number): void {
    const { isAllowed, loggedBytes } = this.#deps.rules;
    if (value.length < limits.referencedBytesMin || !isAllowed) this.#proposed.delete(name);
    else this.#proposed.set(name, { index, value: value.slice(), loggedBytes: loggedBytes() });
  }
}
