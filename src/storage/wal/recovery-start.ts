/**
 * Chooses the segment at which recovery begins: the one with the last record that the state has
 * applied. Of each earlier segment it reads the header of the first record, and nothing else.
 *
 * Only segments that look whole are skipped. The scan begins before the first one that is missing,
 * short or unreadable, and so reports it.
 */
import { viewOf } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { type FileHandle, type FileSystem, readDamaged, withFile } from '../../runtime/io/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import { applyMask, batchHeaderBytes, readBatchHeader, wordsOf } from './batch.ts';
import type { StreamRange } from './damage.ts';
import { type RecordHeader, readRecordHeader, recordHeaderBytes, recordKinds } from './record.ts';
import { segmentDataOffset } from './segment.ts';
import type { FoundSegment } from './segment-files.ts';

/** The last applied record of a log that has only one stream. */
export interface AppliedRecord {
  readonly stream: number;
  readonly index: number;
}

/** A segment whose records are all applied. Without records, lastIndex is below firstIndex. */
export interface SkippedSegment extends StreamRange {
  readonly sequence: number;
  /** Bytes of its batches. */
  readonly bytes: number;
}

interface StartDeps {
  readonly fileSystem: FileSystem;
  readonly kernel: Kernel;
  readonly segmentBytes: number;
}

/** `none`: the segment is empty or holds only marks. */
type FirstRecord =
  | { readonly kind: 'found'; readonly record: RecordHeader }
  | { readonly kind: 'none' }
  | { readonly kind: 'damaged' };

/** The leading `segments` that recovery need not scan. */
export function skippedSegments(
  segments: readonly FoundSegment[],
  applied: AppliedRecord,
  deps: StartDeps,
): SkippedSegment[] {
  const sealedBytes = segments.slice(0, -1).reduce((sum, { fileBytes }) => sum + fileBytes, 0);
  if (sealedBytes <= limits.verifiedLogBytesMax) return [];
  const skipped: SkippedSegment[] = [];
  /** The newest segment with records so far, and the empty ones after it. */
  let waiting: Pick<SkippedSegment, 'sequence' | 'bytes'>[] = [];
  let firstIndex: number | null = null;
  for (const [at, segment] of segments.entries()) {
    const { sequence } = segment;
    const end = dataEndOf(segment, segments[at + 1], deps.segmentBytes);
    const first = firstRecordOf(segment, end ?? segment.fileBytes, deps);
    if (first.kind === 'damaged') break;
    if (first.kind === 'found') {
      const { stream, index } = first.record;
      if (stream !== applied.stream || index > applied.index || index <= (firstIndex ?? 0)) break;
      for (const [place, one] of waiting.entries()) {
        const from = place === 0 ? (firstIndex ?? index) : index;
        skipped.push({ ...one, firstIndex: from, lastIndex: index - 1 });
      }
      waiting = [];
      firstIndex = index;
    }
    if (end === null) break;
    waiting.push({ sequence, bytes: end - segmentDataOffset });
  }
  return skipped;
}

/** Where a segment's batches end, by the header of its successor; null without a matching one. */
function dataEndOf(
  { sequence, fileBytes }: FoundSegment,
  next: FoundSegment | undefined,
  segmentBytes: number,
): number | null {
  if (next?.header == null || next.sequence !== sequence + 1) return null;
  const end = next.header.syncedPosition - sequence * segmentBytes;
  return end >= segmentDataOffset && end <= fileBytes ? end : null;
}

function firstRecordOf(segment: FoundSegment, end: number, deps: StartDeps): FirstRecord {
  return withFile(deps.fileSystem, segment.path, { access: 'read' }, (handle): FirstRecord => {
    if (segment.header === null || handle.size() < end) return { kind: 'damaged' };
    // A mark is a batch of one block.
    for (let offset = segmentDataOffset; offset < end; offset += limits.blockBytes) {
      const record = recordAt(handle, offset, segment.tag, deps.kernel);
      if (record === null) return { kind: 'damaged' };
      if (record.kind !== recordKinds.mark) return { kind: 'found', record };
    }
    return { kind: 'none' };
  });
}

/** The verified header of the first record in the batch at `offset`, or null. */
function recordAt(
  handle: FileHandle,
  offset: number,
  tag: number,
  kernel: Kernel,
): RecordHeader | null {
  const bytes = new Uint8Array(batchHeaderBytes + recordHeaderBytes);
  const view = viewOf(bytes);
  if (!readDamaged(handle, bytes, bytes.length, offset)) return null;
  const batch = readBatchHeader(bytes, view, 0, kernel);
  if (batch?.segmentTag !== tag) return null;
  applyMask(wordsOf(bytes), 0, bytes.length, batch.mask);
  const crc = kernel.crc32c(bytes, batchHeaderBytes + 4, recordHeaderBytes - 4, 0);
  const isSound = view.getUint32(batchHeaderBytes, true) === crc;
  return isSound ? readRecordHeader(view, batchHeaderBytes) : null;
}
