/**
 * Sessions of clients: how far each one's writes are in the log (Ongaro, 6.3). Every replica keeps
 * the table of the committed entries; a leader looks a write up before it proposes it, so a retry
 * never enters the log twice.
 *
 * A `sessionStart` entry opens a session whose id is the entry's index, so ids are never used
 * again. A client numbers its commands upwards from 1. The table is bounded: a new session evicts
 * the one that was used least recently.
 *
 * A table may be stored with a log that begins before its newest entry: stepping over an entry
 * again changes nothing.
 *
 *   offset  size  field
 *        0     4  checksum      CRC32C of everything after it
 *        4     2  version       1
 *        6     2  zero
 *        8     4  count
 *       12     4  zero
 *       16        sessions, least recently used first, 24 bytes each:
 *                   0  8  client    index of the entry that opened it
 *                   8  4  sequence  of its newest command; 0 for none
 *                  12  4  zero
 *                  16  8  index     of that command's entry
 */
import { assert, ByteReader, evictOldest, viewOf } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import { type EntryBlock, entryKinds, type WriteSessionEntry } from './entry-block.ts';
import { FieldWriter } from './fields.ts';

const version = 1;
const headerBytes = 16;
const sessionBytes = 24;
const what = 'A table of sessions';

export interface WriteSessionState {
  /** The sequence of the session's newest command; 0 for none. */
  readonly sequence: number;
  /** The log index of that command, or of the entry that opened the session. */
  readonly index: number;
}

export class WriteSessionTable {
  readonly #max: number;
  /** In the order of their last use. */
  readonly #sessions = new Map<number, WriteSessionState>();

  constructor(max: number = limits.sessionsMax) {
    assert(max >= 1 && max <= limits.sessionsMax, 'sessions are bounded');
    this.#max = max;
  }

  get size(): number {
    return this.#sessions.size;
  }

  /** Undefined for a session that was evicted, or never opened. */
  get(client: number): WriteSessionState | undefined {
    return this.#sessions.get(client);
  }

  /** Applies further committed entries. */
  committed(blocks: readonly EntryBlock[]): void {
    for (const block of blocks) for (const entry of block.sessionEntries()) this.step(entry);
  }

  /** Applies the next committed entry. */
  step({ index, kind, client, clientSequence }: WriteSessionEntry): void {
    if (kind === entryKinds.sessionStart) this.#open(index);
    const session = this.#sessions.get(client);
    if (session === undefined) return;
    const isNew = clientSequence > session.sequence;
    this.#sessions.delete(client);
    this.#sessions.set(client, isNew ? { sequence: clientSequence, index } : session);
  }

  encode(kernel: Kernel): Uint8Array {
    const bytes = new Uint8Array(headerBytes + sessionBytes * this.#sessions.size);
    const writer = new FieldWriter(bytes, 4);
    writer.u16(version);
    writer.zeros(2);
    writer.u32(this.#sessions.size);
    writer.zeros(4);
    for (const [client, { sequence, index }] of this.#sessions) {
      writer.u64(client);
      writer.u32(sequence);
      writer.zeros(4);
      writer.u64(index);
    }
    viewOf(bytes).setUint32(0, kernel.crc32c(bytes, 4, bytes.length - 4, 0), true);
    return bytes;
  }

  /**
   * Decodes a table; no bytes give an empty table. Throws THEMIS_MESSAGE_INVALID. Every replica of
   * a group needs the same `max`.
   */
  static decode(
    bytes: Uint8Array,
    kernel: Kernel,
    max: number = limits.sessionsMax,
  ): WriteSessionTable {
    const table = new WriteSessionTable(max);
    if (bytes.length > 0) table.#read(bytes, kernel);
    return table;
  }

  #open(client: number): void {
    if (this.#sessions.has(client)) return;
    evictOldest(this.#sessions, this.#max - 1);
    this.#sessions.set(client, { sequence: 0, index: client });
    assert(this.#sessions.size <= this.#max, 'a new session evicts an old one');
  }

  #read(bytes: Uint8Array, kernel: Kernel): void {
    const reader = new ByteReader(what, bytes);
    const checksum = reader.u32();
    const isIntact = kernel.crc32c(bytes, 4, bytes.length - 4, 0) === checksum;
    reader.check(isIntact, 'it has a wrong checksum');
    reader.check(reader.u16() === version, 'it is of another format');
    reader.zeros(2);
    const count = reader.u32();
    reader.zeros(4);
    reader.check(count <= limits.sessionsMax, 'it has too many sessions');
    for (let i = 0; i < count; i++) {
      const client = reader.u64();
      const sequence = reader.u32();
      reader.zeros(4);
      const index = reader.u64();
      reader.check(client >= 1 && index >= client, 'a session is older than its start');
      reader.check(!this.#sessions.has(client), 'a session is there twice');
      this.#sessions.set(client, { sequence, index });
    }
    reader.done();
  }
}
