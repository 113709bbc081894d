/**
 * Idle marks: batches with one `mark` record, written when the log falls idle and at close. The
 * position that a mark carries proves everything before it synced.
 *
 * Every byte of a mark follows from its place in the log, and it holds no data. So recovery
 * recognises a damaged mark by its remaining bytes and rewrites it, instead of reporting possible
 * loss of acknowledged records. A data batch differs from the mark for the same place in at least
 * 13 of 112 bytes: both checksums (8), kind, stream (4), and more.
 */

import { limits } from '../../runtime/config/index.js';
import type { Kernel } from '../../runtime/kernel/index.js';
import {
  type BatchLinkage,
  BatchSealer,
  batchHeaderBytes,
  markStream,
  StreamIndexes,
} from './batch.js';
import { recordHeaderBytes, recordKinds, writeRecordHeader } from './record.js';

const markBytes = batchHeaderBytes + recordHeaderBytes;
/** A batch with up to this many wrong bytes still counts as a mark. */
const wrongBytesMax = 8;

/** The record of a mark, before it is sealed. */
export function markRecord(): Uint8Array {
  const bytes = new Uint8Array(recordHeaderBytes);
  writeRecordHeader(new DataView(bytes.buffer), 0, {
    length: 0,
    kind: recordKinds.mark,
    stream: markStream,
    index: 0,
    ballot: 0,
  });
  return bytes;
}

/** Builds the on-disk bytes of the mark for a given place. */
export class MarkMaker {
  readonly #block = new Uint8Array(limits.blockBytes);
  readonly #record = markRecord();
  readonly #sealer: BatchSealer;
  readonly #streams = new StreamIndexes(new Map(), new Map());

  constructor(kernel: Kernel) {
    this.#sealer = new BatchSealer(kernel, this.#block);
  }

  /** The chain value after the last mark built. */
  get chain(): number {
    return this.#sealer.chain;
  }

  /** One block, valid until the next call. */
  make(place: BatchLinkage): Uint8Array {
    this.#sealer.begin(place);
    this.#sealer.add(this.#record, 0, this.#record.length, this.#streams);
    this.#sealer.finish();
    return this.#block;
  }
}

/** Whether the invalid batch at `at` can only be a damaged copy of this mark. */
export function isDamagedMark(bytes: Uint8Array, at: number, mark: Uint8Array): boolean {
  let wrong = 0;
  for (let i = 0; i < markBytes; i++) if (bytes[at + i] !== mark[i]) wrong++;
  return wrong <= wrongBytesMax;
}
