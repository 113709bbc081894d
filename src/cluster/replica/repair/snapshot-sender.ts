/**
 * Sends the state of a shard to members that lack truncated entries. Each part is sent when the
 * previous one has arrived. A head with data of the log precedes the files:
 *
 *   bytes of the membership u32 | membership (membership-codec.ts)
 *   bytes of the sessions u32   | sessions (session-table.ts)
 *   bytes of the list u32       | a TableList as JSON; absent before a snapshot's file
 *   the tables (table-copy.ts), or a snapshot's file
 *
 * The file is for states without the addon or hard links. No other node
 * has the same tables, so a former leader finishes sending them, under its new leader's ballot.
 */

import {
  encodeMembership,
  type MemberName,
  nodeOf,
  type PaxosGroup,
  type SnapshotProgress,
} from '../../../protocols/consensus/index.ts';
import { assert, isThemisError, ThemisError, viewOf } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { readWhole, type TimerHandle, unlessRefused } from '../../../runtime/io/index.ts';
import { snapshotPath } from '../../../storage/wal/index.ts';
import { copyPath } from '../../../store/core/index.ts';
import { openTables, type SentState, type SentTablesDeps } from './sent-tables.ts';

export interface SnapshotSenderOptions extends SentTablesDeps {
  /** Index of the newest copied snapshot; takes one when there is none from this index on. */
  readonly newest: (from: number) => Promise<number>;
  /** The encoded session table, as of this entry at least. */
  readonly sessions: (index: number) => Uint8Array;
  readonly failed: (to: number, error: unknown) => void;
}

interface Sending {
  readonly to: number;
  /** The member has asked for it, so its log may be complete. */
  readonly isRequested: boolean;
  readonly head: Uint8Array;
  readonly state: SentState;
  sentTo: number;
  /** Probes (empty parts) sent since the last part with bytes. */
  probes: number;
  /** Answers to earlier probes that are still outstanding, and must be ignored. */
  stale: number;
  /** Null while a part is being read. */
  timer: TimerHandle | null;
}

/**
 * After this many milliseconds without an answer, an empty part probes the member's progress. The
 * part itself is resent only if it has not arrived, because duplicates would saturate a slow link.
 */
export const probeMs = 500;
const probesMax = 60;

/** Invariants: each member has one transfer at most; each transfer has one read or one timer. */
export class SnapshotSender {
  readonly #options: SnapshotSenderOptions;
  readonly #sending = new Map<number, Sending>();
  readonly #preparing = new Set<number>();

  constructor(options: SnapshotSenderOptions) {
    this.#options = options;
  }

  isSending(to: number): boolean {
    return this.#sending.has(to) || this.#preparing.has(to);
  }

  /** Sends a state that ends at or after `from`. */
  send(to: number, from = 0, isRequested = false): void {
    if (this.isSending(to)) return;
    this.#preparing.add(to);
    this.#begin(to, from, isRequested)
      .catch((error: unknown) => this.#fail(to, error))
      .finally(() => this.#preparing.delete(to));
  }

  /** Resumes the copies that an earlier process was sending. */
  resume(): void {
    const { backend, setting, lagging } = this.#options;
    // The node starts without this folder. If it is unreadable, the next copy reports that.
    const names = unlessRefused(() => backend.fileSystem.list(copyPath(setting))) ?? [];
    for (const to of names.map(Number).filter(Boolean)) {
      lagging.track(to);
      this.send(to);
    }
  }

  progress({ node: to }: MemberName, message: SnapshotProgress): void {
    const sending = this.#sending.get(to);
    // A member that has lost its state requests a snapshot by reporting zero bytes.
    if (sending === undefined && message.receivedBytes === 0) this.send(to, message.index, true);
    if (sending === undefined || message.index !== sending.state.name.index) return;
    if (message.installed) {
      if (sending.isRequested) this.#options.lagging.rebuilt(to);
      this.#end(to, true);
      return;
    }
    const isSame = message.receivedBytes === sending.sentTo;
    if (sending.timer === null || (isSame && sending.stale > 0)) {
      sending.stale = Math.max(0, sending.stale - 1);
      return;
    }
    sending.stale = Math.max(0, sending.probes - Number(isSame));
    sending.probes = 0;
    sending.sentTo = message.receivedBytes;
    this.#sendNext(sending);
  }

  close(): void {
    for (const to of [...this.#sending.keys()]) this.#release(to);
  }

  async #begin(to: number, from: number, isRequested: boolean): Promise<void> {
    const { backend, sessions } = this.#options;
    const tables = await openTables(to, from, this.#options);
    const state = tables ?? (await this.#openFile(to, from));
    const replica = this.#replica;
    if (replica === undefined || state === null) {
      this.#end(to, false);
      return;
    }
    const list = state.list === undefined ? [] : [Buffer.from(JSON.stringify(state.list))];
    const membership = encodeMembership(replica.membership, backend.kernel.kernel);
    const head = headOf([membership, sessions(state.name.index), ...list]);
    const sending = { to, isRequested, head, state, sentTo: 0, probes: 0, stale: 0, timer: null };
    assert(!this.#sending.has(to), 'a member has one transfer');
    this.#sending.set(to, sending);
    this.#sendNext(sending);
  }

  async #openFile(to: number, from: number): Promise<SentState | null> {
    const { backend, setting, newest, lagging } = this.#options;
    if (this.#replica?.role.kind !== 'leader') return null;
    const index = await newest(Math.max(from, this.#replica.firstIndex - 1));
    const path = snapshotPath(setting.directory, index);
    const bytes = backend.fileSystem.stat(path)?.bytes;
    const name = this.#replica?.nameAt(index) ?? null;
    // The member could not continue from a snapshot whose last entry this log no longer has.
    if (bytes === undefined || name === null) return null;
    // Kept open, because the next snapshot deletes the file.
    const file = backend.fileSystem.open(path, { access: 'read' });
    const read = async (offset: number): Promise<Uint8Array> => {
      const part = new Uint8Array(Math.min(limits.snapshotChunkBytes, bytes - offset));
      readWhole(file, part, part.length, offset);
      return part;
    };
    lagging.copyBegins(to);
    return { name, bytes, read, close: () => file.close() };
  }

  get #replica(): PaxosGroup | undefined {
    return this.#options.driver().runningReplica(this.#options.group);
  }

  #sendNext(sending: Sending): void {
    sending.timer?.cancel();
    sending.timer = null;
    this.#sendPart(sending).catch((error: unknown) => {
      if (this.#sending.get(sending.to) === sending) this.#fail(sending.to, error);
    });
  }

  async #sendPart(sending: Sending): Promise<void> {
    const { group, backend, lagging } = this.#options;
    const { to, head, state, sentTo: offset, probes } = sending;
    if (probes > probesMax) throw new ThemisError('THEMIS_UNAVAILABLE', 'It does not answer.');
    let bytes = probes > 0 ? new Uint8Array(0) : head.subarray(offset);
    if (probes === 0 && offset >= head.length) bytes = await state.read(offset - head.length);
    if (this.#sending.get(to) !== sending) return;
    const ballot = this.#ballotFor(sending);
    if (ballot === null) return this.#end(to, false);
    lagging.copied(to, probes > 0 ? 0 : offset + bytes.length - head.length, state.bytes);
    const { index, ballot: entryBallot, chain } = state.name;
    const checksum = backend.kernel.kernel.crc32c(bytes, 0, bytes.length, 0);
    const part = { offset, totalBytes: head.length + state.bytes, checksum, bytes };
    const message = { type: 'snapshot', group, ballot, index, entryBallot, chain } as const;
    if (ballot !== 0) this.#options.driver().send(to, { ...message, ...part });
    assert(sending.timer === null, 'a transfer has one read or one timer');
    sending.timer = backend.timers.after(probeMs, () => {
      sending.probes++;
      this.#sendNext(sending);
    });
  }

  /** Null ends the transfer. Without a leader the ballot is 0, and the part counts as lost. */
  #ballotFor({ to, state, isRequested }: Sending): number | null {
    const replica = this.#replica;
    if (replica?.role.kind === 'leader') {
      return isRequested || replica.sourceFor(to) === 'snapshot' ? replica.role.ballot : null;
    }
    if (replica === undefined || state.list === undefined) return null;
    return nodeOf(replica.followedBallot) === to ? null : replica.followedBallot;
  }

  #release(to: number): void {
    const sending = this.#sending.get(to);
    this.#sending.delete(to);
    sending?.timer?.cancel();
    sending?.state.close?.();
  }

  #fail(to: number, error: unknown): void {
    if (this.#replica !== undefined) {
      if (isThemisError(error, 'THEMIS_STATE_CORRUPT')) this.#options.replica()?.stateFailed(error);
      this.#options.failed(to, error);
    }
    this.#end(to, false);
  }

  #end(to: number, installed: boolean): void {
    this.#release(to);
    const driver = this.#options.driver();
    if (driver.isRunning) driver.snapshotEnded(this.#options.group, to, installed);
  }
}

/** Prefixes each part with its length. */
function headOf(parts: readonly Uint8Array[]): Uint8Array {
  const head = new Uint8Array(parts.reduce((sum, part) => sum + 4 + part.length, 0));
  let at = 0;
  for (const part of parts) {
    viewOf(head).setUint32(at, part.length, true);
    head.set(part, at + 4);
    at += 4 + part.length;
  }
  return head;
}

/** The parts of a head. */
export function partsOf(head: Uint8Array): Uint8Array[] {
  const parts: Uint8Array[] = [];
  for (let at = 0; at < head.length;) {
    const end = at + 4 + viewOf(head).getUint32(at, true);
    parts.push(head.subarray(at + 4, end));
    at = end;
  }
  return parts;
}
