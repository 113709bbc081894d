/**
 * Reads a log from a segment to its end without changing it, delivers every intact record,
 * and decides at each bad place by the table of recovery-table.ts.
 *
 * Damage does not stop the scan: it continues after the damaged batch, or at the segment's next
 * batch when the batch header is bad too. Records after damage are delivered; the damages list the
 * gaps. Only where loss is accepted does a damage or a gap end the log.
 */
import { alignUp, invalid, KiB, type ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { type FileHandle, parentOf } from '../../runtime/io/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import {
  applyMask,
  type BatchHeader,
  batchBlockBytes,
  hasZeroSector,
  markStream,
  readBatchHeader,
  shortenBatch,
} from './batch.ts';
import { BatchChecker } from './batch-checker.ts';
import { DamageLedger, type RecordName } from './damage.ts';
import { isDamagedMark, markAt } from './idle-mark.ts';
import { fillRecord, LogRecord } from './log-record.ts';
import type { SegmentExtent } from './log-tail.ts';
import { missingText } from './missing-segments.ts';
import { readRecordHeader, recordKinds, recordOffsets } from './record.ts';
import type { SkippedSegment } from './recovery-start.ts';
import { decideRecovery, type RecoveryInputs } from './recovery-table.ts';
import { segmentDataOffset } from './segment.ts';
import type { FoundSegment } from './segment-files.ts';
import { SegmentSurvey } from './segment-survey.ts';
import { SegmentWindow } from './segment-window.ts';

export interface RecoveryScanDeps {
  readonly kernel: Kernel;
  readonly segmentBytes: number;
  readonly memory: Uint8Array;
  /** Number of damages to keep; the log is cut before the next. Infinity: never cut. */
  readonly keptDamages: number;
  /** The log ends before its first record. */
  readonly dropsAll: boolean;
  readonly onRecord: (record: LogRecord) => void;
}

/** A write that recovery makes before the log is used again. */
export interface BlockRepair {
  readonly path: string;
  readonly offset: number;
  readonly bytes: Uint8Array;
}

/** How the log ends; `dataEnd` is the end of the bytes to remove. */
export type ScanEnd =
  | { readonly kind: 'clean' }
  | { readonly kind: 'torn'; readonly dataEnd: number }
  | { readonly kind: 'cut'; readonly dataEnd: number; readonly salvage: Uint8Array | null };

/** Where a scan stopped: the end of the log. */
export interface ScanStop {
  readonly segment: FoundSegment;
  readonly offset: number;
  readonly end: ScanEnd;
}

interface LoadedBatch {
  readonly at: number;
  /** Null when the batch header is not valid. */
  readonly header: BatchHeader | null;
  readonly bad: RecoveryInputs['bad'] | null;
  readonly missing: boolean;
  readonly unreadable: boolean;
}

interface ScanPosition {
  readonly segment: FoundSegment;
  readonly handle: FileHandle;
  readonly next: FoundSegment | null;
  readonly offset: number;
  readonly limit: number;
}

/** `next` is null when the segment has no more batches. */
type ScanVerdict = { readonly next: number | null } | { readonly stop: ScanEnd };

/** Short, because the survey reads again what was read past the last batch. */
const readAheadBytes = 64 * KiB;

const headerless = 'both copies of the segment header are damaged';
const leftBehind = 'the log has gone on without this part';

export class RecoveryScan {
  readonly ledger = new DamageLedger();
  readonly repairs: BlockRepair[] = [];
  readonly extents: SegmentExtent[] = [];
  records = 0;
  bytes = 0;
  /** Everything before this log position is proved synced. */
  syncedPosition = 0;
  /** Chain and number after the last batch. */
  chain = 0;
  number = 0;
  readonly #deps: RecoveryScanDeps;
  readonly #window: SegmentWindow;
  readonly #checker: BatchChecker;
  readonly #record: LogRecord;
  /** Whether the chain value is known: not at the start of a log, and not after damage. */
  #linked = false;
  #lastIndexes = new Map<number, number>();
  #survey: SegmentSurvey | null = null;
  /** The end of the segment that was scanned last. */
  #previous: Omit<ScanStop, 'end'> | null = null;

  constructor(deps: RecoveryScanDeps) {
    this.#deps = deps;
    this.#window = new SegmentWindow(deps.memory, readAheadBytes);
    this.#checker = new BatchChecker(deps.kernel, this.#window.bytes.length);
    this.#record = new LogRecord(this.#window.bytes);
  }

  /** Registers the log's first segments without reading them. Call before the scan. */
  skip(stream: number, skipped: readonly SkippedSegment[]): void {
    for (const { sequence, firstIndex, lastIndex } of skipped) {
      const lastIndexes = new Map(lastIndex < firstIndex ? [] : [[stream, lastIndex]]);
      this.extents.push({ sequence, lastIndexes });
    }
    const [first, last] = [skipped[0], skipped.at(-1)];
    if (first === undefined || last === undefined) return;
    this.ledger.assume(stream, { firstIndex: first.firstIndex, lastIndex: last.lastIndex });
  }

  /** Scans one segment; null when the log continues in the next one. */
  scanSegment(
    segment: FoundSegment,
    handle: FileHandle,
    next: FoundSegment | null,
  ): ScanStop | null {
    const cut = this.#crossTo(segment);
    if (cut !== null) return cut;
    const dropsAll = this.#deps.dropsAll || (segment.header === null && this.#isCutting);
    const limit = this.#begin(segment, handle, next);
    let offset = segmentDataOffset;
    let stop = dropsAll ? this.#cutBefore({ segment, handle, next, offset, limit }) : null;
    while (stop === null && offset < limit) {
      const loaded = this.#load(segment, offset, limit);
      if (loaded.bad === null && loaded.header !== null) {
        const kept = this.#keptOf(loaded.header, next);
        if (this.#isCutting && (kept !== null || this.#isAfterGap(loaded.header))) {
          stop = this.#cutBefore({ segment, handle, next, offset, limit });
          break;
        }
        if (kept !== null) {
          if (kept > 0) this.#showBatch(segment, offset, loaded.header, kept);
          this.#addDamage('corrupt', segment.path, offset, limit - offset, leftBehind);
          this.#linked = false;
          break;
        }
        this.#showBatch(segment, offset, loaded.header, this.#checker.known);
        offset += batchBlockBytes(loaded.header.byteLength);
        continue;
      }
      const verdict = this.#classify({ segment, handle, next, offset, limit }, loaded);
      if ('stop' in verdict) stop = verdict.stop;
      else if (verdict.next === null) break;
      else offset = verdict.next;
    }
    this.extents.push({ sequence: segment.sequence, lastIndexes: this.#lastIndexes });
    this.#previous = { segment, offset };
    if (stop === null && next !== null) return null;
    if (stop === null && this.#survey === null && this.#window.isUnreadable(0, limit)) {
      // The segment is full but its last padding is missing, so later segments may be missing too.
      if (this.#isCutting) stop = { kind: 'cut', dataEnd: limit, salvage: null };
      this.#addDamage('unknown', segment.path, limit, 0, 'the file is shorter than a segment');
    }
    return { segment, offset, end: stop ?? { kind: 'clean' } };
  }

  get #isCutting(): boolean {
    return this.ledger.count >= this.#deps.keptDamages;
  }

  #isAfterGap({ number, chain }: Pick<BatchHeader, 'number' | 'chain'>): boolean {
    return this.#linked && (number !== this.number + 1 || chain !== this.chain);
  }

  /**
   * A segment's damaged end may reappear intact after the next segment continued without it.
   * Returns how many records of this batch the log kept, or null if the log continues after it.
   */
  #keptOf(batch: BatchHeader, next: FoundSegment | null): number | null {
    if (next?.header == null) return null;
    const { batchNumber, chain } = next.header;
    if (batchNumber === batch.number) return chain === batch.chain ? 0 : null;
    if (batchNumber !== batch.number + 1 || chain === this.#checker.chain) return null;
    const { starts, known } = this.#checker;
    const chainBefore = (start: number) => this.#window.words[(start + recordOffsets.chain) >>> 2];
    const kept = starts.subarray(0, known).findIndex((start) => chainBefore(start) === chain);
    return kept < 0 ? null : kept;
  }

  /** Records a gap between the previous segment and this one; returns a cut before it, or null. */
  #crossTo({ sequence, path, header }: FoundSegment): ScanStop | null {
    if (this.#previous === null) return null;
    const { segment, offset } = this.#previous;
    const isCutting = this.#isCutting;
    let dataEnd = offset;
    if (sequence !== segment.sequence + 1) {
      const what = missingText([{ first: segment.sequence + 1, last: sequence - 1 }]);
      this.#addDamage('corrupt', parentOf(path), 0, this.#deps.segmentBytes, what);
      this.#linked = false;
    } else if (header === null) {
      if (isCutting) this.#addDamage('corrupt', path, 0, segmentDataOffset, headerless);
    } else if (this.#isAfterGap({ number: header.batchNumber, chain: header.chain })) {
      const what = 'the segment does not continue the one before';
      this.#addDamage('corrupt', path, 0, segmentDataOffset, what);
      // That header also set the scan limit of the previous segment, which may hold more data.
      dataEnd = segment.fileBytes;
    } else {
      return null;
    }
    return isCutting ? { segment, offset, end: { kind: 'cut', dataEnd, salvage: null } } : null;
  }

  /** Returns the upper bound for the end of the segment's batches. */
  #begin(segment: FoundSegment, handle: FileHandle, next: FoundSegment | null): number {
    const { segmentBytes } = this.#deps;
    const { fileBytes } = segment;
    this.#window.attach(handle);
    this.#survey = null;
    this.#lastIndexes = new Map();
    const { header } = segment;
    if (header === null) {
      const kind = next === null ? 'unknown' : 'corrupt';
      this.#addDamage(kind, segment.path, 0, segmentDataOffset, headerless);
      this.#linked = false;
    } else {
      this.syncedPosition = Math.max(this.syncedPosition, header.syncedPosition);
      this.chain = header.chain;
      this.number = header.batchNumber - 1;
      this.#linked = true;
    }
    if (next?.header == null) return fileBytes;
    const end = next.header.syncedPosition - segment.sequence * segmentBytes;
    return end >= segmentDataOffset && end <= fileBytes ? end : fileBytes;
  }

  #load(segment: FoundSegment, offset: number, limit: number): LoadedBatch {
    const window = this.#window;
    const { kernel } = this.#deps;
    let at = window.load(offset, limits.blockBytes, limit);
    const first = { at, header: null, bad: 'batch header' } as const;
    if (window.isUnreadable(offset, limits.sectorBytes)) {
      return { ...first, missing: false, unreadable: true };
    }
    const header = readBatchHeader(window.bytes, window.view, at, kernel);
    if (
      header === null ||
      header.segmentTag !== segment.tag ||
      offset + header.byteLength > limit ||
      header.number <= this.number
    ) {
      const missing = hasZeroSector(window.words, at, limits.sectorBytes);
      return { ...first, missing, unreadable: false };
    }
    const { byteLength, mask } = header;
    if (byteLength > window.bytes.length) throw tooLong(segment, offset, byteLength);
    at = window.load(offset, byteLength, limit);
    const missing = hasZeroSector(window.words, at, byteLength);
    const unreadable = window.isUnreadable(offset, byteLength);
    if (mask !== 0) applyMask(window.words, at, byteLength, mask);
    const bad = this.#checker.check(window, at, header);
    return { at, header, bad, missing, unreadable: unreadable && bad !== null };
  }

  /** Classifies and records the bad batch at `offset`; returns where to continue. */
  #classify(place: ScanPosition, loaded: LoadedBatch): ScanVerdict {
    const { segment, offset, limit, handle } = place;
    const { kernel } = this.#deps;
    this.#survey ??= new SegmentSurvey(handle, offset, limit, segment.tag, kernel);
    const survey = this.#survey;
    const inputs = this.#inputs(place, loaded, survey);
    const decision = decideRecovery(inputs);
    const { dataEnd } = survey;
    // When the next segment lost its header, the end of this segment's data is unknown.
    const open = place.next !== null && place.next.header === null && dataEnd <= offset;
    if (open && inputs.unreadable === 'no') return { next: null };
    switch (decision) {
      case 'end':
        return { stop: { kind: 'clean' } };
      case 'torn':
        return { stop: { kind: 'torn', dataEnd } };
      case 'repair':
        return this.#repairMark(segment, offset);
      case 'corrupt':
      case 'unknown':
        return this.#damage(place, loaded, decision, survey);
    }
  }

  #inputs(place: ScanPosition, loaded: LoadedBatch, survey: SegmentSurvey): RecoveryInputs {
    const { segment, offset } = place;
    const position = segment.sequence * this.#deps.segmentBytes + offset;
    const number = loaded.header?.number ?? this.number;
    const synced = Math.max(this.syncedPosition, survey.syncedAfter(offset, number));
    const last = place.next === null;
    const unreadable = loaded.unreadable || (last && survey.unreadableFrom(offset));
    const isMark = !loaded.unreadable && this.#isMark(segment, loaded, position);
    return {
      place: last ? 'last' : 'sealed',
      proof:
        synced > position || (place.next?.header?.syncedPosition ?? 0) > position ? 'yes' : 'no',
      unreadable: unreadable ? 'yes' : 'no',
      rest: survey.dataEnd <= offset ? 'zero' : 'nonzero',
      missing: loaded.missing ? 'yes' : 'no',
      bad: isMark ? 'mark' : (loaded.bad ?? 'batch header'),
    };
  }

  /** Is the bad batch an idle mark with a few wrong bytes? Every byte of one is predictable. */
  #isMark(segment: FoundSegment, loaded: LoadedBatch, position: number): boolean {
    if (!this.#linked) return false;
    return isDamagedMark(this.#window.bytes, loaded.at, this.#markAt(segment, position).bytes);
  }

  #markAt({ tag }: FoundSegment, syncedPosition: number) {
    const place = { segmentTag: tag, chain: this.chain, number: this.number + 1, syncedPosition };
    return markAt(this.#deps.kernel, place);
  }

  #repairMark(segment: FoundSegment, offset: number): ScanVerdict {
    const position = segment.sequence * this.#deps.segmentBytes + offset;
    const { bytes, chain } = this.#markAt(segment, position);
    this.repairs.push({ path: segment.path, offset, bytes });
    this.chain = chain;
    this.number += 1;
    this.syncedPosition = Math.max(this.syncedPosition, position);
    return { next: offset + bytes.length };
  }

  #damage(
    place: ScanPosition,
    loaded: LoadedBatch,
    kind: 'corrupt' | 'unknown',
    survey: SegmentSurvey,
  ): ScanVerdict {
    const { segment, offset, limit } = place;
    const { header, bad } = loaded;
    if (this.#isCutting) return { stop: this.#cut(place, loaded, survey) };
    const what = loaded.unreadable ? 'cannot be read' : `the ${bad ?? 'batch'} is damaged`;
    if (header === null) {
      const beyond = place.next === null ? alignUp(survey.dataEnd, limits.blockBytes) : limit;
      const after = Math.max(offset + limits.blockBytes, beyond);
      const next = survey.batchFrom(offset + limits.blockBytes, this.number) ?? after;
      this.#addDamage(kind, segment.path, offset, next - offset, what);
      this.#linked = false;
      return { next };
    }
    const known = this.#namesOfBad();
    this.#showBatch(segment, offset, header, this.#checker.known);
    const blind = bad !== 'payload';
    this.ledger.add({
      kind,
      file: segment.path,
      offset,
      bytes: header.byteLength,
      what,
      known,
      blind,
    });
    this.#linked = !blind;
    return { next: offset + batchBlockBytes(header.byteLength) };
  }

  /** Ends the log before the first damaged record; the intact ones of its batch stay. */
  #cut(place: ScanPosition, loaded: LoadedBatch, survey: SegmentSurvey): ScanEnd {
    const { header, at } = loaded;
    let salvage: Uint8Array | null = null;
    if (header !== null && this.#checker.intact > 0 && !this.#isAfterGap(header)) {
      const { intact } = this.#checker;
      const byteLength = this.#checker.lengthOf(this.#window, at, intact);
      salvage = this.#window.bytes.slice(at, at + batchBlockBytes(byteLength));
      shortenBatch(salvage, header, intact, byteLength, this.#deps.kernel);
      this.#showBatch(place.segment, place.offset, header, intact);
    }
    return this.#endAt(place, survey.dataEnd, salvage);
  }

  /** Ends the log before a batch, which may be intact. */
  #cutBefore(place: ScanPosition): ScanEnd {
    const { handle, offset, limit, segment } = place;
    const { dataEnd } = new SegmentSurvey(handle, offset, limit, segment.tag, this.#deps.kernel);
    return this.#endAt(place, dataEnd, null);
  }

  #endAt(place: ScanPosition, dataEnd: number, salvage: Uint8Array | null): ScanEnd {
    const what = 'the log ends here, because its loss was accepted';
    const bytes = Math.max(0, dataEnd - place.offset);
    this.#addDamage('corrupt', place.segment.path, place.offset, bytes, what);
    return { kind: 'cut', dataEnd, salvage };
  }

  #addDamage(
    kind: 'corrupt' | 'unknown',
    file: string,
    offset: number,
    bytes: number,
    what: string,
  ): void {
    this.ledger.add({ kind, file, offset, bytes, what, known: [], blind: true });
  }

  #namesOfBad(): RecordName[] {
    const names: RecordName[] = [];
    for (let i = 0; i < this.#checker.known; i++) {
      if (this.#checker.sound[i] === 1) continue;
      const { stream, index, ballot } = readRecordHeader(
        this.#window.view,
        this.#checker.starts[i] as number,
      );
      names.push({ stream, index, ballot });
    }
    return names;
  }

  /** Delivers the intact records among the first `count`, and advances the chain past them. */
  #showBatch(segment: FoundSegment, offset: number, header: BatchHeader, count: number): void {
    if (this.#isAfterGap(header)) {
      this.#addDamage('corrupt', segment.path, offset, 0, 'batches before this one are missing');
    }
    const { starts, sound, known } = this.#checker;
    const record = this.#record;
    record.batchPosition = segment.sequence * this.#deps.segmentBytes + offset;
    let stream = markStream;
    let index = 0;
    for (let i = 0; i < count; i++) {
      fillRecord(record, this.#window, starts[i] as number);
      if (record.kind === recordKinds.mark) continue;
      if (record.stream !== stream) {
        if (stream !== markStream) this.#lastIndexes.set(stream, index);
        stream = record.stream;
      }
      index = record.index;
      this.ledger.see(stream, index);
      if (sound[i] !== 1) continue;
      this.records += 1;
      this.#deps.onRecord(record);
    }
    if (stream !== markStream) this.#lastIndexes.set(stream, index);
    const next = count < known ? ((starts[count] as number) + recordOffsets.chain) >>> 2 : -1;
    const chain = next < 0 ? this.#checker.chain : (this.#window.words[next] as number);
    this.bytes += batchBlockBytes(header.byteLength);
    this.chain = chain;
    this.number = header.number;
    this.syncedPosition = Math.max(this.syncedPosition, header.syncedPosition);
    this.#linked = true;
  }
}

function tooLong(segment: FoundSegment, offset: number, byteLength: number): ThemisError {
  return invalid(
    `The batch at ${segment.path}:${offset} has ${byteLength} bytes, more than the memory given ` +
      'to read the log; give at least what it was written with.',
  );
}
