/**
 * Segments that are missing, and those that return after the log has gone on without them.
 *
 * A missing segment may be put back until its owner gives it up. An empty file
 * `<first>-<last>.lost` in the log's folder records that for good: a log with such files never uses
 * a sequence twice. A segment that is *superseded* gets the ending `.superseded`, and is not read.
 */
import type { FileSystem } from '../../runtime/io/index.js';
import { logDirectory } from './reserve.js';
import { segmentName } from './segment.js';

/** Sequences, both included. */
export interface SegmentRange {
  readonly first: number;
  readonly last: number;
}

/** The sequences from `first` to `last` that `present`, which ascends, lacks. */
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

/** Durable when it returns, and may be repeated. Throws the system's errors. */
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
 * Those of the ascending `sequences` that belong to the log. Retired ones do while they lead up to
 * `firstSequence` without a gap: a crash leaves them so. Where nothing else is left, all do.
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

/** Within its folder, which may be a drive of its own. */
export function supersede(fileSystem: FileSystem, path: string): void {
  let aside = `${path}.superseded`;
  for (let i = 2; fileSystem.stat(aside) !== null; i++) aside = `${path}.superseded-${i}`;
  fileSystem.rename(path, aside);
}
