/** Verifies one sealed segment of a log that is being written, and changes nothing. */
import { must } from '../../runtime/base/index.ts';
import { systemFailure, withFile } from '../../runtime/io/index.ts';
import type { Damage } from './damage.ts';
import type { LogReaderDeps } from './log-reader.ts';
import { RecoveryScan } from './recovery-scan.ts';
import { logDirectory } from './reserve.ts';
import { segmentName, segmentSequences } from './segment.ts';
import { inspectSegment } from './segment-files.ts';

export type SegmentCheckDeps = Required<
  Pick<LogReaderDeps, 'fileSystem' | 'kernel' | 'directory' | 'segmentBytes' | 'staging'>
>;

/** `bytes`: of the verified batches. `gone`: retired before or during the check. */
export type SegmentCheck =
  | { readonly kind: 'sound'; readonly bytes: number }
  | { readonly kind: 'gone' }
  | { readonly kind: 'damaged'; readonly damage: Damage };

/**
 * One damaged copy of the header counts as sound: readers use the other, and the next open repairs
 * it. Throws THEMIS_ASSERTION for the segment that is written, and the failures of systemFailure.
 */
export function checkSegment(deps: SegmentCheckDeps, sequence: number): SegmentCheck {
  const path = pathOf(deps, sequence);
  // A file is renamed before reuse, so if it still has its name, it was not reused during the read.
  const isGone = () => deps.fileSystem.stat(path) === null;
  try {
    const check = scanSealed(deps, sequence);
    return isGone() ? { kind: 'gone' } : check;
  } catch (error) {
    if (isGone()) return { kind: 'gone' };
    throw systemFailure(`Checking ${path}`, error);
  }
}

function scanSealed(deps: SegmentCheckDeps, sequence: number): SegmentCheck {
  const { fileSystem, kernel, directory, segmentBytes, staging: memory } = deps;
  const inspect = (one: number) => inspectSegment(deps, pathOf(deps, one), one);
  const sequences = segmentSequences(fileSystem.list(logDirectory(directory)));
  const following = sequences.find((one) => one > sequence);
  const next = inspect(must(following, 'the segment is sealed'));
  const segment = inspect(sequence);
  const scan = new RecoveryScan({
    kernel,
    segmentBytes,
    memory,
    keptDamages: Number.POSITIVE_INFINITY,
    dropsAll: false,
    onRecord: () => undefined,
  });
  // After a gap, no header states where the segment's batches end.
  const successor = next.sequence === sequence + 1 ? next : { ...next, header: null };
  withFile(fileSystem, segment.path, { access: 'read' }, (handle) => {
    scan.scanSegment(segment, handle, successor);
  });
  // Only recovery rewrites a damaged mark; a reader stops at it.
  for (const { path: file, offset, bytes } of scan.repairs) {
    const place = { file, offset, bytes: bytes.length };
    scan.ledger.add({
      kind: 'corrupt',
      ...place,
      what: 'a mark is damaged',
      known: [],
      blind: false,
    });
  }
  const [damage] = scan.ledger.finish();
  return damage === undefined ? { kind: 'sound', bytes: scan.bytes } : { kind: 'damaged', damage };
}

function pathOf({ directory }: SegmentCheckDeps, sequence: number): string {
  return `${logDirectory(directory)}/${segmentName(sequence)}`;
}
