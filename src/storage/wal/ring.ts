/**
 * The ring between the main loop and its threads: each record is written once, in its on-disk
 * layout, and read in place by the log thread (which makes it durable) and the state thread (which
 * applies it). Its room is used again when it was applied.
 *
 *   memory    ringBytes, a power of two. Records are contiguous and 8-aligned and never wrap: where
 *             the rest is too short for the next record a header of kind `skip` covers it (a rest
 *             shorter than a header is left as it is).
 *   positions count 8-byte units from the ring's creation, modulo 2^32; unit u lies at
 *             (u mod ringBytes / 8) * 8.
 *   control   32-bit words in shared memory, far enough apart not to share a cache line.
 *
 * One producer. A consumer that finds nothing sets its `sleeping` word and waits on its `wake`
 * word; the producer changes `wake` only when a consumer sleeps, so a busy ring costs no system
 * call. (The order store-published, load-sleeping against store-sleeping, load-published is
 * sequentially consistent: one of the two sees the other.)
 */
import { assert } from '../../runtime/base/index.ts';
import { recordHeaderBytes, recordOffsets } from './record.ts';

/** Kind of a header that only fills the end of the ring. */
export const skipKind = 0xffff;
/** The unit of positions. */
export const unitBytes = 8;

/** Words of the log's control block. */
export const logWords = {
  /** Position up to which the producer has written. */
  published: 0,
  /** Changed to wake the log thread. */
  wake: 16,
  /** 1 while the log thread sleeps or is about to. */
  sleeping: 32,
  /** Position up to which the log is durable (written, with buffered durability). */
  durable: 48,
  /** A phase of logPhases. */
  phase: 64,
  /** Count of requests sent to the log thread; incremented after the message is posted. */
  requests: 17,
  /** Changed with `durable` and `phase`, and at the level `blocked`; the producer waits on it. */
  signal: 80,
  /** Which new records are refused: a level of spaceLevels, and bits of refusalBits. */
  refusal: 81,
  /** KiB that may be written before only deletes are accepted, plus 1; 0 until measured. */
  spaceLeft: 83,
  /** 1 when the log may soon need the file that is prepared for it. */
  hurry: 84,
  /** 1 once the log takes no more spares. It is set before the log deletes them. */
  closing: 85,
  /** 1 where several nodes share few cores: the log thread sleeps instead of spinning. */
  crowded: 82,
} as const;
export const logControlWords = 96;
export const logPhases = { running: 0, failed: 1, stopped: 2 } as const;
export const refusalBits = {
  level: 0b1111,
  /** See SpacePlan. */
  shedsLog: 0b1_0000,
  /** The system has had no file descriptors or memory for a while: all records are refused. */
  noResources: 0b10_0000,
} as const;

/** The units between two positions; `to` does not precede `from`. */
export function unitsBetween(from: number, to: number): number {
  return (to - from) >>> 0;
}

/** The consumer's end of the ring. */
export class RingReader {
  readonly memory: Uint8Array;
  readonly #words: Uint32Array;
  readonly #shorts: Uint16Array;
  readonly #unitMask: number;

  constructor(memory: Uint8Array) {
    assert(memory.byteOffset % 8 === 0, 'the ring is 8-aligned');
    assert((memory.length & (memory.length - 1)) === 0, 'the ring is a power of two');
    this.memory = memory;
    this.#words = new Uint32Array(memory.buffer, memory.byteOffset, memory.length / 4);
    this.#shorts = new Uint16Array(memory.buffer, memory.byteOffset, memory.length / 2);
    this.#unitMask = memory.length / unitBytes - 1;
  }

  /** Byte offset in the ring of a position. */
  offsetOf(position: number): number {
    return (position & this.#unitMask) * unitBytes;
  }

  /**
   * The position of the next record at or after `position`: itself, or the start of the ring when
   * only a skip or a rest shorter than a header lies there.
   */
  settle(position: number): number {
    const offset = this.offsetOf(position);
    const rest = this.memory.length - offset;
    if (rest < recordHeaderBytes || this.#shorts[(offset + recordOffsets.kind) / 2] === skipKind) {
      return (position + rest / unitBytes) >>> 0;
    }
    return position;
  }

  /** The position after the record at `position`. */
  next(position: number): number {
    const length = this.#words[(this.offsetOf(position) + recordOffsets.length) / 4] as number;
    return (position + ((recordHeaderBytes + length + 7) >>> 3)) >>> 0;
  }

  /** Views of the payloads of the records from one position to the end of a later record. */
  payloadsBetween(from: number, to: number): Uint8Array[] {
    const payloads: Uint8Array[] = [];
    this.visitBetween(from, to, (start, length) => {
      payloads.push(this.memory.subarray(start, start + length));
    });
    return payloads;
  }

  /** The same payloads, by their offsets in `memory`. */
  visitBetween(from: number, to: number, visit: (start: number, length: number) => void): void {
    for (let position = from; position !== to; position = this.next(position)) {
      position = this.settle(position);
      const offset = this.offsetOf(position);
      visit(offset + recordHeaderBytes, this.#words[(offset + recordOffsets.length) / 4] as number);
    }
  }
}

/**
 * The producer's end. Records stay in the first `windowBytes` of the ring, so that the rest takes
 * no memory. A long record may exceed the window; `discard` frees those pages after its release.
 */
export class RingWriter {
  readonly memory: Uint8Array;
  readonly #view: DataView;
  readonly #units: number;
  #windowUnits: number;
  /** Units from the ring's start that may have been written since the last discard. */
  #touchedUnits = 0;
  #head = 0;
  #tail = 0;
  /** The units that were skipped last, and where they end. */
  #skipped = { units: 0, end: 0 };
  /** Frees the pages of a view. */
  discard: (bytes: Uint8Array) => void = () => undefined;

  constructor(memory: Uint8Array, windowBytes: number = memory.length) {
    this.memory = memory;
    this.#view = new DataView(memory.buffer, memory.byteOffset, memory.length);
    this.#units = memory.length / unitBytes;
    this.#windowUnits = Math.min(windowBytes, memory.length) / unitBytes;
  }

  /** Position after the last record passed to `advance`. */
  get head(): number {
    return this.#head;
  }

  /** The memory that the ring takes. */
  get bytes(): number {
    return this.#touchedUnits * unitBytes;
  }

  /** Sets the window. Memory beyond it is discarded once no record lies there. */
  resize(windowBytes: number): void {
    this.#windowUnits = Math.floor(Math.min(windowBytes, this.memory.length) / unitBytes);
    this.#shrink();
  }

  /** Bytes in use, excluding skipped bytes. */
  get used(): number {
    const { units, end } = this.#skipped;
    const between = unitsBetween(this.#tail, this.#head);
    const isBetween = unitsBetween(end, this.#head) < between;
    return (isBetween ? between - units : between) * unitBytes;
  }

  /**
   * Byte offset of room for a record with this payload, or -1 while there is none. The room is the
   * caller's until `advance`; nothing is taken before.
   */
  reserve(payloadBytes: number): number {
    const needed = (recordHeaderBytes + payloadBytes + 7) >>> 3;
    const at = this.#head & (this.#units - 1);
    const rest = this.#units - at;
    // An empty ring has room wherever it wraps, and several long records are in flight together.
    const end = Math.min(this.#units, Math.max(this.#windowUnits, 4 * needed));
    const skipped = at + needed > end ? rest : 0;
    if (unitsBetween(this.#tail, this.#head) + skipped + needed > this.#units) return -1;
    this.#touchedUnits = Math.max(this.#touchedUnits, skipped === 0 ? at + needed : needed);
    if (skipped === 0) return at * unitBytes;
    const restBytes = rest * unitBytes;
    if (restBytes >= recordHeaderBytes) {
      const offset = at * unitBytes;
      this.#view.setUint32(offset + recordOffsets.length, restBytes - recordHeaderBytes, true);
      this.#view.setUint16(offset + recordOffsets.kind, skipKind, true);
    }
    this.#head = (this.#head + rest) >>> 0;
    this.#skipped = { units: rest, end: this.#head };
    return 0;
  }

  /** Takes the room of the record that was just written at the reserved offset. */
  advance(payloadBytes: number): void {
    this.#head = (this.#head + ((recordHeaderBytes + payloadBytes + 7) >>> 3)) >>> 0;
    assert(unitsBetween(this.#tail, this.#head) <= this.#units, 'a record overwrites no other');
  }

  /** Discards the unpublished records after `position`. */
  rewind(position: number): void {
    assert(unitsBetween(this.#tail, position) <= unitsBetween(this.#tail, this.#head), 'rewind');
    this.#head = position >>> 0;
  }

  /** Frees everything before `position`. */
  release(position: number): void {
    assert(unitsBetween(this.#tail, position) <= unitsBetween(this.#tail, this.#head), 'release');
    this.#tail = position >>> 0;
    this.#shrink();
  }

  #shrink(): void {
    const window = this.#windowUnits;
    if (this.#touchedUnits <= window) return;
    const between = unitsBetween(this.#tail, this.#head);
    if (between > 0 && (this.#tail & (this.#units - 1)) + between > window) return;
    // Discard to the ring's end, to include the page of the last `skip` header.
    this.discard(this.memory.subarray(window * unitBytes));
    this.#touchedUnits = window;
  }
}
