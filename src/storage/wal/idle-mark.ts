/**
 * Idle marks: batches with one `mark` record, written when the log falls idle and at close. The
 * position that a mark carries proves everything before it synced.
 *
 * Every byte of a mark follows from its place in the log, and it holds no data. So recovery
 * recognises a damaged mark by its remaining bytes and rewrites it, instead of reporting possible
 * loss of acknowledged records. A data batch differs from the mark for the same place in at least
 * 13 of 112 bytes: both checksums (8), kind, stream (4), and more.
 */

import { limits } from '../../runtime/config/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import {
  type BatchLinkage,
  BatchSealer,
  batchHeaderBytes,
  markStream,
  StreamIndexes,
} from './batch.ts';
import { recordHeaderBytes, recordKinds, writeRecordHeader } from './record.ts';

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

/** The on-disk block of the mark for a given place, and the chain value after it. */
export function markAt(kernel: Kernel, place: BatchLinkage): { bytes: Uint8Array; chain: number } {
  const bytes = new Uint8Array(limits.blockBytes);
  const sealer = new BatchSealer(kernel, bytes);
  sealer.begin(place);
  sealer.add(markRecord(), 0, recordHeaderBytes, new StreamIndexes(new Map(), new Map()));
  sealer.finish();
  return { bytes, chain: sealer.chain };
}

/** Whether the invalid batch at `at` can only be a damaged copy of this mark. */
export function isDamagedMark(bytes: Uint8Array, at: number, mark: Uint8Array): boolean {
  let wrong = 0;
  for (let i = 0; i < markBytes; i++) if (bytes[at + i] !== mark[i]) wrong++;
  return wrong <= wrongBytesMax;
}
