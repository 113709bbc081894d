/**
 * Entries of a group's log, in blocks: the proposals of one tick are framed once, and the same
 * bytes go to the journal and to every member. Entries of a block have contiguous indexes.
 *
 *   block     header (56 bytes), then the frames
 *    0     4  headerCrc        CRC32C of bytes [4, 56)
 *    4     2  version          1
 *    6     2  zero
 *    8     4  count            entries
 *   12     4  framesBytes
 *   16     8  firstIndex
 *   24     8  previousBallot   of the entry before the first
 *   32     8  previousChain    chain value up to the entry before the first
 *   40     8  lastBallot       of the last entry
 *   48     8  lastChain        chain value up to the last entry
 *
 *   frame     header (32 bytes), then the payload, padded with zeros to a multiple of 8
 *    0     4  payloadBytes
 *    4     4  payloadCrc       CRC32C of the payload
 *    8     8  ballot           under which the entry was proposed first; it keeps it
 *   16     8  client           session of the proposal; 0 for none
 *   24     4  clientSequence   number of the proposal in its session
 *   28     1  kind             entryKinds
 *   29     3  zero
 *
 * All integers are little-endian. The chain value of an entry mixes its frame header into that of
 * the entry before (53 bits), so two logs with the same value at an index are the same up to it.
 */
import {
  assert,
  ByteReader,
  invalidMessage,
  readU64,
  smallBytes,
  type ThemisError,
  viewOf,
  writeU64,
} from '../../runtime/base/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import type { Ballot } from './ballot.ts';
import { FieldWriter } from './fields.ts';

export const entryKinds = {
  /** For the state machine. */
  command: 1,
  /** The first entry of a leader: earlier entries are committed with it. */
  noop: 2,
  /** A membership (membership-codec.ts). */
  membership: 3,
  // 4 was never written to a log.
  /** The start of a session: its id is the index of this entry (session-table.ts). */
  sessionStart: 5,
} as const;

export type EntryKind = (typeof entryKinds)[keyof typeof entryKinds];

const what = 'A block of entries';
const headerBytes = 56;
const frameHeaderBytes = 32;
const version = 1;
const at = { payloadCrc: 4, ballot: 8, client: 16, clientSequence: 24, kind: 28 } as const;

/** Payloads checked by one kernel call, since a call costs more than checking a short payload. */
const checkedAtOnce = 256;
const payloadRanges = new Uint32Array(2 * checkedAtOnce);
const payloadCrcs = new Uint32Array(checkedAtOnce);

/** An entry before it has an index. */
export interface EntryDraft {
  readonly kind: EntryKind;
  readonly payload: Uint8Array;
  /** 0 for a proposal without a session. */
  readonly client: number;
  readonly clientSequence: number;
}

export interface Entry extends EntryDraft, EntryName {}

/** The fields of an entry that the session table needs. */
export type WriteSessionEntry = Pick<Entry, 'index' | 'kind' | 'client' | 'clientSequence'>;

/** Identifies an entry and, through the chain value, the log up to it. */
export interface EntryName {
  readonly index: number;
  readonly ballot: Ballot;
  /** Chain value up to and including this entry. */
  readonly chain: number;
}

export const logStart: EntryName = { index: 0, ballot: 0, chain: 0 };

type PayloadTest = (memory: Uint8Array, offset: number, bytes: number) => boolean;

type ChainEnds = 'previousBallot' | 'previousChain' | 'lastBallot' | 'lastChain';
type BlockFields = Pick<EntryBlock, 'firstIndex' | 'count' | ChainEnds | 'frames'>;

export class EntryBlock {
  readonly firstIndex: number;
  readonly count: number;
  readonly previousBallot: Ballot;
  readonly previousChain: number;
  readonly lastBallot: Ballot;
  readonly lastChain: number;
  /** The frames, back to back. */
  readonly frames: Uint8Array;
  /** Cached: creating a view costs more than reading a few frames. */
  #view: DataView | null = null;

  constructor(fields: BlockFields) {
    this.firstIndex = fields.firstIndex;
    this.count = fields.count;
    this.previousBallot = fields.previousBallot;
    this.previousChain = fields.previousChain;
    this.lastBallot = fields.lastBallot;
    this.lastChain = fields.lastChain;
    this.frames = fields.frames;
  }

  get lastIndex(): number {
    return this.firstIndex + this.count - 1;
  }

  #frameView(): DataView {
    this.#view ??= viewOf(this.frames);
    return this.#view;
  }

  /** The entry before the first. */
  get previous(): EntryName {
    const { firstIndex, previousBallot: ballot, previousChain: chain } = this;
    return { index: firstIndex - 1, ballot, chain };
  }

  get last(): EntryName {
    return { index: this.lastIndex, ballot: this.lastBallot, chain: this.lastChain };
  }

  get bytes(): number {
    return headerBytes + this.frames.length;
  }

  /** The entries, in order; payloads are views. */
  *entries(): Generator<Entry, void, undefined> {
    const view = this.#frameView();
    let chain = this.previousChain;
    let offset = 0;
    for (let i = 0; i < this.count; i++) {
      chain = nextChain(chain, view, offset);
      const payloadBytes = view.getUint32(offset, true);
      const start = offset + frameHeaderBytes;
      yield {
        index: this.firstIndex + i,
        ballot: readU64(view, offset + at.ballot),
        kind: view.getUint8(offset + at.kind) as EntryKind,
        client: readU64(view, offset + at.client),
        clientSequence: view.getUint32(offset + at.clientSequence, true),
        payload: this.frames.subarray(start, start + payloadBytes),
        chain,
      };
      offset = frameEnd(offset, payloadBytes);
    }
  }

  /**
   * The entries that open or use a session. Of consecutive entries of one session, only the last.
   */
  sessionEntries(): WriteSessionEntry[] {
    const view = this.#frameView();
    const entries: WriteSessionEntry[] = [];
    const newest = { index: 0, kind: entryKinds.command, client: 0, clientSequence: 0 };
    const add = (): void => {
      if (newest.client !== 0) entries.push({ ...newest });
    };
    let offset = 0;
    for (let index = this.firstIndex; index <= this.lastIndex; index++) {
      const client = readU64(view, offset + at.client);
      if (client !== newest.client) {
        add();
        newest.client = client;
        newest.clientSequence = 0;
      }
      const sequence = view.getUint32(offset + at.clientSequence, true);
      if (sequence > newest.clientSequence) {
        newest.clientSequence = sequence;
        newest.index = index;
      }
      const kind = view.getUint8(offset + at.kind) as EntryKind;
      if (kind === entryKinds.sessionStart) entries.push({ ...newest, index, kind });
      offset = frameEnd(offset, view.getUint32(offset, true));
    }
    add();
    return entries;
  }

  /** Whether an entry is of this kind, and its payload passes `test`. Allocates nothing. */
  hasKind(kind: EntryKind, test?: PayloadTest): boolean {
    const view = this.#frameView();
    for (let offset = 0; offset < view.byteLength;) {
      const bytes = view.getUint32(offset, true);
      const isOfKind = view.getUint8(offset + at.kind) === kind;
      if (isOfKind && (test?.(this.frames, offset + frameHeaderBytes, bytes) ?? true)) return true;
      offset = frameEnd(offset, bytes);
    }
    return false;
  }

  /** The name of an entry of this block, or of the one before its first. */
  nameAt(index: number): EntryName {
    assert(index >= this.firstIndex - 1 && index <= this.lastIndex, 'an entry of the block');
    if (index === this.lastIndex) return this.last;
    const { chain, ballot } = this.#walk(index);
    return { index, ballot, chain };
  }

  /** The entries from `first` to `last`, which the block has; shares its bytes. */
  part(first: number, last: number): EntryBlock {
    if (first === this.firstIndex && last === this.lastIndex) return this;
    assert(first >= this.firstIndex && last <= this.lastIndex && first <= last, 'a part');
    const before = this.#walk(first - 1);
    const end = this.#walk(last);
    return new EntryBlock({
      firstIndex: first,
      count: last - first + 1,
      previousBallot: before.ballot,
      previousChain: before.chain,
      lastBallot: end.ballot,
      lastChain: end.chain,
      frames: this.frames.subarray(before.offset, end.offset),
    });
  }

  /** Writes the block at `offset`; returns where it ends. */
  write(target: Uint8Array, offset: number, kernel: Kernel): number {
    const writer = new FieldWriter(target, offset + 4);
    writer.u16(version);
    writer.zeros(2);
    writer.u32(this.count);
    writer.u32(this.frames.length);
    writer.u64(this.firstIndex);
    writer.u64(this.previousBallot);
    writer.u64(this.previousChain);
    writer.u64(this.lastBallot);
    writer.u64(this.lastChain);
    writer.put(this.frames);
    writer.skipTo(offset);
    writer.u32(kernel.crc32c(target, offset + 4, headerBytes - 4, 0));
    return offset + this.bytes;
  }

  /** Throws THEMIS_MESSAGE_INVALID unless the frames are those that the header names. */
  verify(kernel: Kernel): void {
    const { frames } = this;
    const view = this.#frameView();
    let offset = 0;
    let chain = this.previousChain;
    let ballot = this.previousBallot;
    if (this.count === 0) throw invalid('it has no entry');
    for (let first = 0; first < this.count; first += checkedAtOnce) {
      const count = Math.min(checkedAtOnce, this.count - first);
      for (let i = 0; i < count; i++) {
        if (offset + frameHeaderBytes > frames.length) throw invalid('a frame is cut off');
        const payloadBytes = view.getUint32(offset, true);
        const start = offset + frameHeaderBytes;
        if (start + payloadBytes > frames.length) throw invalid('a payload is cut off');
        payloadRanges[2 * i] = start;
        payloadRanges[2 * i + 1] = payloadBytes;
        chain = nextChain(chain, view, offset);
        ballot = readU64(view, offset + at.ballot);
        offset = frameEnd(offset, payloadBytes);
        for (let at = start + payloadBytes; at < offset; at++) {
          if (frames[at] !== 0) throw invalid('what pads a payload is not zero');
        }
      }
      this.#verifyPayloads(kernel, first, count);
    }
    if (offset !== frames.length || ballot !== this.lastBallot || chain !== this.lastChain) {
      throw invalid('its frames are not those that its header names');
    }
  }

  /** Checks the payloads in `payloadRanges`, which begin at entry `first` of this block. */
  #verifyPayloads(kernel: Kernel, first: number, count: number): void {
    const view = this.#frameView();
    kernel.crc32cRanges(this.frames, payloadRanges, count, payloadCrcs);
    for (let i = 0; i < count; i++) {
      const frame = (payloadRanges[2 * i] as number) - frameHeaderBytes;
      if (payloadCrcs[i] !== view.getUint32(frame + at.payloadCrc, true)) {
        throw invalid(`entry ${this.firstIndex + first + i} has a wrong checksum`);
      }
    }
  }

  /** Where the frame of `index` ends, with its ballot and chain value. */
  #walk(index: number): { offset: number; ballot: Ballot; chain: number } {
    const view = this.#frameView();
    let offset = 0;
    let ballot = this.previousBallot;
    let chain = this.previousChain;
    for (let next = this.firstIndex; next <= index; next++) {
      chain = nextChain(chain, view, offset);
      ballot = readU64(view, offset + at.ballot);
      offset = frameEnd(offset, view.getUint32(offset, true));
    }
    return { offset, ballot, chain };
  }
}

/** Blocks that follow one another, as one; null for none. */
export function joined(blocks: readonly EntryBlock[]): EntryBlock | null {
  const first = blocks[0];
  const last = blocks.at(-1);
  if (first === undefined || last === undefined || first === last) return first ?? null;
  let size = 0;
  for (const { frames } of blocks) size += frames.length;
  const frames = smallBytes(size);
  let offset = 0;
  for (const block of blocks) {
    frames.set(block.frames, offset);
    offset += block.frames.length;
  }
  const { firstIndex, previousBallot, previousChain } = first;
  const { lastBallot, lastChain } = last;
  const count = last.lastIndex - firstIndex + 1;
  return new EntryBlock({
    firstIndex,
    count,
    previousBallot,
    previousChain,
    lastBallot,
    lastChain,
    frames,
  });
}

/** Frames drafts as the entries after `previous`, proposed under `ballot`. */
export function blockOf(
  previous: EntryName,
  ballot: Ballot,
  drafts: readonly EntryDraft[],
  kernel: Kernel,
): EntryBlock {
  assert(drafts.length > 0, 'a block has an entry');
  let size = 0;
  for (const { payload } of drafts) size = frameEnd(size, payload.length);
  const frames = smallBytes(size);
  const view = viewOf(frames);
  let offset = 0;
  let chain = previous.chain;
  for (const draft of drafts) {
    const { payload } = draft;
    frames.set(payload, offset + frameHeaderBytes);
    const crc = kernel.crc32c(frames, offset + frameHeaderBytes, payload.length, 0);
    view.setUint32(offset, payload.length, true);
    view.setUint32(offset + at.payloadCrc, crc, true);
    writeU64(view, offset + at.ballot, ballot);
    writeU64(view, offset + at.client, draft.client);
    view.setUint32(offset + at.clientSequence, draft.clientSequence, true);
    view.setUint8(offset + at.kind, draft.kind);
    chain = nextChain(chain, view, offset);
    offset = frameEnd(offset, payload.length);
  }
  return new EntryBlock({
    firstIndex: previous.index + 1,
    count: drafts.length,
    previousBallot: previous.ballot,
    previousChain: previous.chain,
    lastBallot: ballot,
    lastChain: chain,
    frames,
  });
}

/**
 * Reads the block at `offset` and verifies every byte of it; it is a view. Throws
 * THEMIS_MESSAGE_INVALID. Of a block that ends by `trustedIndex`, it verifies only the header.
 */
export function readBlock(
  source: Uint8Array,
  offset: number,
  kernel: Kernel,
  trustedIndex = Number.NEGATIVE_INFINITY,
): EntryBlock {
  if (offset + headerBytes > source.length) throw invalid('its header is cut off');
  const start = offset + headerBytes;
  const reader = new ByteReader(what, source, offset, start);
  if (kernel.crc32c(source, offset + 4, headerBytes - 4, 0) !== reader.u32()) {
    throw invalid('its header has a wrong checksum');
  }
  const found = reader.u16();
  if (found !== version) throw invalid(`it is of format ${found}`);
  reader.skipTo(offset + 8);
  const count = reader.u32();
  const framesBytes = reader.u32();
  if (start + framesBytes > source.length) throw invalid('its frames are cut off');
  const block = new EntryBlock({
    firstIndex: reader.u64(),
    count,
    previousBallot: reader.u64(),
    previousChain: reader.u64(),
    lastBallot: reader.u64(),
    lastChain: reader.u64(),
    frames: source.subarray(start, start + framesBytes),
  });
  if (block.lastIndex > trustedIndex) block.verify(kernel);
  return block;
}

/** Where an entry's frame ends in a block, if it begins at `offset`. */
export function frameEnd(offset: number, payloadBytes: number): number {
  return offset + ((frameHeaderBytes + payloadBytes + 7) & ~7);
}

/** Two accumulators of murmur3's multiply and shift over the frame's header. */
function nextChain(chain: number, view: DataView, offset: number): number {
  let low = chain | 0;
  let high = Math.floor(chain / 2 ** 32) | 0;
  for (let word = 0; word < frameHeaderBytes; word += 4) {
    const value = view.getInt32(offset + word, true);
    low = Math.imul(low ^ value, 0x85ebca6b);
    low ^= low >>> 15;
    high = Math.imul((high + value) ^ low, 0xc2b2ae35);
    high ^= high >>> 13;
  }
  return (high >>> 11) * 2 ** 32 + (low >>> 0);
}

function invalid(why: string): ThemisError {
  return invalidMessage(what, why);
}
