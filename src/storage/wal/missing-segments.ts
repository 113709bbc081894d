/**
 * Handles missing segments, and segments that reappear after the log has continued without them.
 *
 * A missing segment may be put back until the operator accepts its loss. An empty file
 * `<first>-<last>.lost` in the log's folder records that permanently: a log with such files never
 * reuses a sequence. A *superseded* segment gets the suffix `.superseded` and is not read.
 */
import type { FileSystem } from '../../runtime/io/index.ts';
import { logDirectory } from './reserve.ts';
import { segmentName } from './segment.ts';

/** An inclusive range of segment sequences. */
export interface SegmentRange {
  readonly first: number;
  readonly last: number;
}

/** The ranges from `first` to `last` that are missing from `present`, which must be sorted. */
export function gapsOf(present: readonly number[], { first, last }: SegmentRange): SegmentRange[] {
  const gaps: SegmentRange[] = [];
  let next = first;
  for (const sequence of [...present, last + 1]) {
    if (sequence > next) gaps.push({ first: next, last: sequence - 1 });
    next = Math.max(next, sequence + 1);
  }
  return gaps;
}

/** Says which files are missing. */
export function missingText(ranges: readonly SegmentRange[]): string {
  const names = ranges.map(({ first, last }) => {
    return first === last ? segmentName(first) : `${segmentName(first)} to ${segmentName(last)}`;
  });
  const isOne = ranges.length === 1 && ranges[0]?.first === ranges[0]?.last;
  return `${names.join(', ')} ${isOne ? 'is' : 'are'} missing`;
}

/** Durably records the segments as lost. Idempotent. Throws the system's errors. */
export function giveUpSegments(
  fileSystem: FileSystem,
  directory: string,
  ranges: readonly SegmentRange[],
): void {
  if (ranges.length === 0) return;
  const folder = logDirectory(directory);
  for (const { first, last } of ranges) {
    const path = `${folder}/${first.toString(16)}-${last.toString(16)}.lost`;
    if (fileSystem.stat(path) !== null) continue;
    fileSystem.open(path, { access: 'read-write', create: true }).close();
  }
  fileSystem.syncDirectory(folder);
}

export function givenUpSegments(fileSystem: FileSystem, directory: string): SegmentRange[] {
  return fileSystem.list(logDirectory(directory)).flatMap((name) => {
    const [, first, last] = /^([0-9a-f]+)-([0-9a-f]+)\.lost$/.exec(name) ?? [];
    if (first === undefined || last === undefined) return [];
    return { first: Number.parseInt(first, 16), last: Number.parseInt(last, 16) };
  });
}

/** The parts of `ranges` that are in none of `removed`. */
export function withoutRanges(
  ranges: readonly SegmentRange[],
  removed: readonly SegmentRange[],
): readonly SegmentRange[] {
  let left = ranges;
  for (const cut of removed) {
    left = left
      .flatMap(({ first, last }) => [
        { first, last: Math.min(last, cut.first - 1) },
        { first: Math.max(first, cut.last + 1), last },
      ])
      .filter(({ first, last }) => first <= last);
  }
  return left;
}

/**
 * Filters the ascending `sequences` to the log's current segments. Retired segments count if they
 * reach `firstSequence` without a gap, as after a crash. If none is left, all of them count.
 */
export function currentSequences(
  sequences: readonly number[],
  givenUp: readonly SegmentRange[],
  firstSequence: number,
): readonly number[] {
  const kept = sequences.filter((one) => !givenUp.some((up) => up.first <= one && one <= up.last));
  let from = firstSequence;
  while (kept.includes(from - 1)) from--;
  const current = kept.filter((sequence) => sequence >= from);
  return current.length > 0 ? current : sequences;
}

/** Renames the file within its folder, because the folder may be on a separate drive. */
export function supersede(fileSystem: FileSystem, path: string): void {
  let aside = `${path}.superseded`;
  for (let i = 2; fileSystem.stat(aside) !== null; i++) aside = `${path}.superseded-${i}`;
  fileSystem.rename(path, aside);
}

export function isSuperseded(name: string): boolean {
  return /\.superseded(-\d+)?$/.test(name);
}
