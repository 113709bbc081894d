/**
 * Sends the newest snapshot of a shard to members that lack truncated entries. Each part is sent
 * when the previous one is durable there. A head with data of the log precedes the file:
 *
 *   bytes of the membership u32 | membership (membership-codec.ts)
 *   bytes of the sessions u32   | sessions (session-table.ts)
 *   the snapshot's file
 */

import {
  type EntryName,
  encodeMembership,
  type MemberName,
  type PaxosGroup,
  type SnapshotProgress,
} from '../../../protocols/consensus/index.js';
import { assert, codeOf, viewOf } from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import {
  type FileHandle,
  type FileSystem,
  readWhole,
  type TimerHandle,
  type Timers,
} from '../../../runtime/io/index.js';
import type { Kernel } from '../../../runtime/kernel/index.js';
import { snapshotPath } from '../../../storage/wal/index.js';
import type { ReplicaNode } from './replica-node.js';

export interface SnapshotSenderOptions {
  readonly group: number;
  readonly node: () => ReplicaNode;
  readonly directory: string;
  readonly fileSystem: FileSystem;
  readonly kernel: Kernel;
  readonly timers: Timers;
  /** Index of the newest copied snapshot; takes one when there is none from this index on. */
  readonly newest: (from: number) => Promise<number>;
  /** Called when the first part for a member is sent. */
  readonly begins?: (to: number) => void;
  /** The encoded session table. */
  readonly sessions: () => Uint8Array;
}

interface Sending {
  readonly to: number;
  /** The snapshot's last entry, which the log may evict meanwhile. */
  readonly name: EntryName;
  readonly head: Uint8Array;
  /** Kept open, because the next snapshot deletes the file. */
  readonly file: FileHandle;
  readonly fileBytes: number;
  sentTo: number;
  /** Probes (empty parts) sent since the last part with bytes. */
  probes: number;
  /** Answers to earlier probes that are still outstanding, and must be ignored. */
  stale: number;
  timer: TimerHandle | null;
}

/**
 * After this many milliseconds without an answer, an empty part probes the member's progress. The
 * part itself is resent only if it has not arrived, because duplicates would saturate a slow link.
 */
const probeMs = 500;
const probesMax = 60;

/**
 * Invariants: each member has one transfer at most; each transfer has one open file and one timer.
 */
export class SnapshotSender {
  readonly #options: SnapshotSenderOptions;
  readonly #sending = new Map<number, Sending>();
  readonly #preparing = new Set<number>();

  constructor(options: SnapshotSenderOptions) {
    this.#options = options;
  }

  /** Sends a snapshot that ends at or after `from`. */
  send(to: number, from = 0): void {
    if (this.#sending.has(to) || this.#preparing.has(to)) return;
    this.#preparing.add(to);
    this.#begin(to, from)
      .catch(() => this.#end(to, false))
      .finally(() => this.#preparing.delete(to));
  }

  progress({ node: to }: MemberName, message: SnapshotProgress): void {
    const sending = this.#sending.get(to);
    // A member that has lost its state requests a snapshot by reporting zero bytes.
    if (sending === undefined && message.receivedBytes === 0) this.send(to, message.index);
    if (sending === undefined || message.index !== sending.name.index) return;
    if (message.installed) {
      this.#end(to, true);
      return;
    }
    const isSame = message.receivedBytes === sending.sentTo;
    if (isSame && sending.stale > 0) {
      sending.stale--;
      return;
    }
    sending.stale = Math.max(0, sending.probes - Number(isSame));
    sending.probes = 0;
    sending.sentTo = message.receivedBytes;
    this.#sendPart(sending);
  }

  close(): void {
    for (const to of [...this.#sending.keys()]) this.#release(to);
  }

  async #begin(to: number, from: number): Promise<void> {
    const { directory, fileSystem, kernel, newest, sessions } = this.#options;
    const index = await newest(Math.max(from, (this.#replica?.firstIndex ?? 1) - 1));
    const replica = this.#replica;
    const found = fileSystem.stat(snapshotPath(directory, index));
    const name = replica?.nameAt(index) ?? null;
    // The member could not continue from a snapshot whose last entry this log no longer has.
    if (replica === undefined || found === null || name === null) {
      this.#end(to, false);
      return;
    }
    const head = headOf([encodeMembership(replica.membership, kernel), sessions()]);
    const file = fileSystem.open(snapshotPath(directory, index), { access: 'read' });
    const fileBytes = found.bytes;
    const sending = {
      to,
      name,
      head,
      file,
      fileBytes,
      sentTo: 0,
      probes: 0,
      stale: 0,
      timer: null,
    };
    assert(!this.#sending.has(to), 'a member has one transfer');
    this.#sending.set(to, sending);
    this.#options.begins?.(to);
    this.#sendPart(sending);
  }

  get #replica(): PaxosGroup | undefined {
    const node = this.#options.node();
    return node.isRunning ? node.replica(this.#options.group) : undefined;
  }

  #sendPart(sending: Sending): void {
    sending.timer?.cancel();
    const replica = this.#replica;
    const role = replica?.role;
    if (replica === undefined || role?.kind !== 'leader' || sending.probes > probesMax) {
      this.#end(sending.to, false);
      return;
    }
    const { group, kernel, timers } = this.#options;
    const { name, head, fileBytes, sentTo: offset } = sending;
    const bytes = sending.probes > 0 ? new Uint8Array(0) : this.#read(sending, offset);
    if (bytes === null) {
      this.#end(sending.to, false);
      return;
    }
    const { index, ballot: entryBallot, chain } = name;
    this.#options.node().send(sending.to, {
      type: 'snapshot',
      group,
      ballot: role.ballot,
      index,
      entryBallot,
      chain,
      offset,
      totalBytes: head.length + fileBytes,
      checksum: kernel.crc32c(bytes, 0, bytes.length, 0),
      bytes,
    });
    sending.timer = timers.after(probeMs, () => {
      sending.probes++;
      this.#sendPart(sending);
    });
  }

  /** The bytes of the head or of the file from `offset` on. Null if the file cannot be read. */
  #read({ head, file, fileBytes }: Sending, offset: number): Uint8Array | null {
    if (offset < head.length) return head.subarray(offset);
    const from = offset - head.length;
    const bytes = new Uint8Array(Math.min(limits.snapshotChunkBytes, fileBytes - from));
    try {
      readWhole(file, bytes, bytes.length, from);
      return bytes;
    } catch (error) {
      if (codeOf(error) === undefined) throw error;
      return null;
    }
  }

  #release(to: number): void {
    const sending = this.#sending.get(to);
    this.#sending.delete(to);
    sending?.timer?.cancel();
    sending?.file.close();
  }

  #end(to: number, installed: boolean): void {
    this.#release(to);
    const node = this.#options.node();
    if (node.isRunning) node.snapshotEnded(this.#options.group, to, installed);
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
  for (let at = 0; at < head.length; ) {
    const end = at + 4 + viewOf(head).getUint32(at, true);
    parts.push(head.subarray(at + 4, end));
    at = end;
  }
  return parts;
}
