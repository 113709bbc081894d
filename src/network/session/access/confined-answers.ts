/** Removes from answers and errors all that may show data outside a confined client's sublevels. */
import { type ErrorCode, isThemisError, ThemisError } from '../../../runtime/base/index.ts';
import type { NodeReport } from '../../../store/contract/index.ts';

/**
 * Codes whose messages repeat only numbers and the caller's own input. Any other message may quote
 * the bounds of a damaged range, or the key of a lost value.
 */
const plainCodes: ReadonlySet<ErrorCode> = new Set([
  'THEMIS_ABORTED',
  'THEMIS_BATCH_TOO_LARGE',
  'THEMIS_CONFIG_INVALID',
  'THEMIS_DEADLINE_EXCEEDED',
  'THEMIS_DISK_FULL',
  'THEMIS_FENCED',
  'THEMIS_INTEGER_OVERFLOW',
  'THEMIS_KEY_TOO_LARGE',
  'THEMIS_LEASE_HELD',
  'THEMIS_MESSAGE_INVALID',
  'THEMIS_NOT_LEADER',
  'THEMIS_OVERLOADED',
  'THEMIS_PERMISSION_DENIED',
  'THEMIS_POSITION_FOREIGN',
  'THEMIS_READ_ONLY',
  'THEMIS_REQUEST_TOO_LARGE',
  'THEMIS_REVISION_COMPACTED',
  'THEMIS_REVISION_FUTURE',
  'THEMIS_SESSION_EXPIRED',
  'THEMIS_SESSION_GAP',
  'THEMIS_SLOT_MOVED',
  'THEMIS_SNAPSHOT_EXPIRED',
  'THEMIS_SNAPSHOT_LIMIT',
  'THEMIS_TRANSACTION_CONFLICT',
  'THEMIS_UNAUTHENTICATED',
  'THEMIS_VALUE_NOT_INTEGER',
  'THEMIS_VALUE_TOO_LARGE',
  'THEMIS_VERSION_CONFLICT',
]);

const withheld =
  'The details are withheld from a confined client; "themis status" shows them to an operator.';

/** Keeps the code and the hints for a retry. It has no cause, whose hints it would inherit. */
export function confinedError(error: unknown): ThemisError {
  if (!isThemisError(error)) return new ThemisError('THEMIS_ASSERTION', withheld);
  if (plainCodes.has(error.code)) return error;
  const { leader, retryAfterMs, wasSent, wasSilent } = error.hints;
  const message = `The node has answered ${error.code}. ${withheld}`;
  return new ThemisError(error.code, message, undefined, {
    leader,
    retryAfterMs,
    wasSent,
    wasSilent,
  });
}

/** Keeps the numbers, and so the verdict, but no sentence that may quote a key. */
export function confinedReport(report: NodeReport, sublevels: readonly string[]): NodeReport {
  const { findings, problems, shards, oldestSnapshot, split, archive } = report;
  const hidden = `A node has a problem. ${withheld}`;
  return {
    ...report,
    applications: report.applications?.filter(({ sublevel }) => sublevels.includes(sublevel)),
    findings: findings.length === 0 ? [] : [hidden],
    ...(problems && {
      problems: problems.length === 0 ? [] : [{ kind: 'sentence', text: hidden }],
    }),
    ...(shards && {
      shards: shards.map((one) => ({ ...one, lastError: one.lastError && withheld })),
    }),
    ...(oldestSnapshot && { oldestSnapshot: { ...oldestSnapshot, client: undefined } }),
    ...(split && { split: { ...split, failure: split.failure && withheld } }),
    ...(archive && { archive: { ...archive, problem: archive.problem && withheld } }),
  };
}
