/**
 * Decides whether a damaged log may be used. Damaged records that the state has applied are not
 * needed; any other damage fails the open, unless the loss is accepted.
 *
 *   lost range of the command stream     state has applied    verdict
 *   ends at or before the applied index  all of it            not needed
 *   ends later, or its end is unknown    not all of it        refused, or accepted with the option
 *   in a batch with later records        not those records    refused: the batch is not read again
 *   log ends before the applied index    more than the log    refused, or accepted with the option
 */
import { ThemisError } from '../../../runtime/base/index.ts';
import type { ValidatedOptions } from '../../../runtime/config/index.ts';
import { type Damage, missingText } from '../../../storage/wal/index.ts';
import type { LogReport } from '../log/log-service.ts';
import { commandStream, isNeeded } from '../log/log-terms.ts';

/** Number of the first batch of a new log. */
const firstBatchNumber = 1;

export interface LogVerdict {
  /** One sentence for each damaged place that the open tolerates. */
  readonly notes: readonly string[];
  /** The log is damaged, so a snapshot should replace it soon. */
  readonly snapshotWanted: boolean;
  /** The command stream must continue after a gap, at the applied index. */
  readonly restartLog: boolean;
  /**
   * The loss of the log's end was accepted. A record must follow the gap, or the next open refuses
   * the log.
   */
  readonly isLossAccepted: boolean;
}

/** `unsafe-recover` refuses too: a store without replicas has no majority to lose. */
export function judgeLog(
  report: LogReport,
  appliedIndex: number,
  recovery: ValidatedOptions['recovery'],
): LogVerdict {
  const notes: string[] = [];
  const restartLog = report.lastIndex < appliedIndex;
  for (const damage of report.damages) {
    if (!isNeeded(damage, appliedIndex, report.replayFrom)) {
      notes.push(`${damageText(damage)}; the state has all that it held.`);
    } else if (recovery === 'accept-loss') {
      notes.push(`${damageText(damage)}.`);
    } else {
      throw refusal(damage, appliedIndex);
    }
  }
  if (report.cut !== null) {
    const { file, offset, bytes, aside } = report.cut;
    notes.push(`${bytes} bytes from ${file} at ${offset} were discarded; see ${aside.join(', ')}.`);
  }
  const isLossAccepted = isShort(report, appliedIndex) || isOrphan(report, appliedIndex);
  if (isLossAccepted) {
    const what = restartLog
      ? `The log ends at record ${report.lastIndex}, but the state contains record ${appliedIndex}`
      : 'The first files of the log are missing, and no state or snapshot has their records';
    const files = report.missing.length === 0 ? '' : ` (${missingText(report.missing)})`;
    if (recovery !== 'accept-loss') {
      const advice = "Put the missing log files back, or open with recovery: 'accept-loss'.";
      throw new ThemisError('THEMIS_LOG_CORRUPT', `${what}${files}. ${advice} ${copyAdvice}`);
    }
    notes.push(`${what}; continued after the state.`);
  }
  const snapshotWanted = isLossAccepted || report.damages.length > 0;
  return { notes, snapshotWanted, restartLog, isLossAccepted };
}

/**
 * Whether the log lacks records that the state has. An empty log may have been truncated after a
 * snapshot; a log that never held a record, beside a state that has some, was lost.
 */
function isShort({ lastIndex, tail }: LogReport, appliedIndex: number): boolean {
  return lastIndex < appliedIndex && (lastIndex !== 0 || tail.batchNumber === firstBatchNumber);
}

/** Whether a log without records lost its first files, and there is no state to continue. */
function isOrphan({ lastIndex, tail }: LogReport, appliedIndex: number): boolean {
  return lastIndex === 0 && appliedIndex === 0 && (tail.sealed[0] ?? tail).sequence > 1;
}

function refusal(damage: Damage, appliedIndex: number): ThemisError {
  const ranges = damage.lost
    .filter((range) => range.stream === commandStream)
    .map(({ firstIndex, lastIndex }) => `${firstIndex} to ${lastIndex ?? 'the end'}`);
  const lost =
    ranges.length === 0 ? 'an unknown number of records' : `records ${ranges.join(', ')}`;
  const code = damage.kind === 'corrupt' ? 'THEMIS_LOG_CORRUPT' : 'THEMIS_LOG_UNKNOWN';
  return new ThemisError(
    code,
    `${damageText(damage)}; the state has applied up to ${appliedIndex}, so ${lost} may be lost. ` +
      `${hasLater(damage, appliedIndex) ? mixtureAdvice : ''}` +
      `Restore the file from a backup, or open with recovery: 'accept-loss'. ${copyAdvice}`,
  );
}

const copyAdvice =
  'A folder that was copied while its store was open looks like this, too: copy it by db.backup.';

/**
 * Newer segments that do not continue the older ones often come from another copy of the folder.
 */
const mixtureAdvice =
  'Newer records exist. If a backup was copied over this folder, move the folder away and ' +
  'copy the backup again. Otherwise: ';

function hasLater({ lost }: Damage, appliedIndex: number): boolean {
  return lost.some(({ stream, lastIndex }) => {
    return stream === commandStream && lastIndex !== null && lastIndex > appliedIndex;
  });
}

/** Describes the place and kind of a damage for an operator. */
export function damageText({ file, offset, bytes, what }: Damage): string {
  return `${file} is damaged at offset ${offset} (${bytes} bytes): ${what}`;
}
