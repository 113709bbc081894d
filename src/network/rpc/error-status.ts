/**
 * Errors as gRPC carries them, both ways: a status for every client, and a google.rpc.Status with
 * our code for programs. protos/themis/v1/common.proto describes the details.
 */
import {
  type ErrorCode,
  type ErrorHints,
  errorCodes,
  isErrorCode,
  isThemisError,
  messageOf,
  type StatusName,
  ThemisError,
} from '../../runtime/base/index.ts';
import type { Any } from './generated/google/protobuf/any.ts';
import { ErrorInfo, RetryInfo } from './generated/google/rpc/error_details.ts';
import { Status } from './generated/google/rpc/status.ts';
import type { CallStatus } from './server-stream.ts';
import { statusCodes, statusNameOf } from './status-codes.ts';

/** The trailer of gRPC that has the google.rpc.Status. */
export const detailsHeader = 'grpc-status-details-bin';
const domain = 'themis';
/** Clients refuse long headers, and the message is sent twice: escaped, and in base64. */
const messageBytesMax = 1024;
const typePrefix = 'type.googleapis.com/google.rpc.';

/** The status that a client gets for an error. Unexpected errors reveal no details. */
export function statusOf(error: unknown): CallStatus {
  const known = isThemisError(error)
    ? error
    : new ThemisError('THEMIS_ASSERTION', `The call failed: ${messageOf(error)}`, error);
  const { code: reason, hints } = known;
  const message = shortened(known.message);
  const traits = errorCodes[reason];
  const metadata = { ...faultMetadata(hints), ...refusalMetadata(hints) };
  if (traits.outcome !== undefined) metadata['outcome'] = traits.outcome;
  if (hints.leader !== undefined) metadata['leader'] = String(hints.leader);
  const details = [detail('ErrorInfo', ErrorInfo.encode({ reason, domain, metadata }).finish())];
  if (hints.retryAfterMs !== undefined) {
    const retryDelay = durationOf(hints.retryAfterMs);
    details.push(detail('RetryInfo', RetryInfo.encode({ retryDelay }).finish()));
  }
  const code = statusCodes[traits.status];
  return { code, message, details: Status.encode({ code, message, details }).finish() };
}

function faultMetadata({ errno, files = [], isWrongRecord }: ErrorHints): Record<string, string> {
  const metadata: Record<string, string> = {};
  if (errno !== undefined) metadata['errno'] = errno;
  if (isWrongRecord) metadata['record'] = 'wrong';
  const list = files.join('\0');
  if (list !== '' && Buffer.byteLength(list) <= messageBytesMax) metadata['files'] = list;
  return metadata;
}

/** The hints of THEMIS_COMMIT_REFUSED. */
function refusalMetadata({ at, reason, sums = [] }: ErrorHints): Record<string, string> {
  if (at === undefined || reason === undefined) return {};
  const list = sums.filter((sum) => sum !== undefined).join(',');
  return { at: String(at), reason, ...(list.length <= messageBytesMax && { sums: list }) };
}

function sentFault({ errno, files, record }: Record<string, string>): ErrorHints {
  return {
    ...(errno && { errno }),
    ...(files && { files: files.split('\0') }),
    ...(record === 'wrong' && { isWrongRecord: true }),
  };
}

function shortened(message: string): string {
  const { read } = new TextEncoder().encodeInto(message, new Uint8Array(messageBytesMax));
  return message.slice(0, read);
}

function detail(type: string, value: Uint8Array): Any {
  return { typeUrl: `${typePrefix}${type}`, value: Buffer.from(value) };
}

function durationOf(ms: number): { seconds: number; nanos: number } {
  const whole = Math.ceil(ms);
  return { seconds: Math.floor(whole / 1000), nanos: (whole % 1000) * 1_000_000 };
}

/** Error codes for statuses without Themis details: from gRPC itself, a proxy or another server. */
const codesOfStatus: Readonly<Partial<Record<StatusName, ErrorCode>>> = {
  CANCELLED: 'THEMIS_ABORTED',
  DEADLINE_EXCEEDED: 'THEMIS_DEADLINE_EXCEEDED',
  INVALID_ARGUMENT: 'THEMIS_MESSAGE_INVALID',
  RESOURCE_EXHAUSTED: 'THEMIS_OVERLOADED',
  UNAVAILABLE: 'THEMIS_UNAVAILABLE',
  UNIMPLEMENTED: 'THEMIS_CALL_UNKNOWN',
};

/** The error that a server sent, or one that describes the transport failure. */
export function errorOf({ code, message, details }: CallStatus): ThemisError {
  const sent = details === null ? null : sentError(details);
  if (sent !== null) return sent;
  const name = statusNameOf(code);
  const ours = name === 'OK' ? 'THEMIS_OUTCOME_UNKNOWN' : codesOfStatus[name];
  return new ThemisError(ours ?? 'THEMIS_OUTCOME_UNKNOWN', `${message} (${name})`);
}

function sentError(bytes: Uint8Array): ThemisError | null {
  let status: Status;
  let info: ErrorInfo | undefined;
  let retry: RetryInfo | undefined;
  try {
    status = Status.decode(bytes);
    info = decodeDetail(status, 'ErrorInfo', ErrorInfo);
    retry = decodeDetail(status, 'RetryInfo', RetryInfo);
  } catch {
    // Foreign details: fall back to the status alone.
    return null;
  }
  if (info?.domain !== domain) return null;
  const leader = Number(info.metadata['leader'] ?? Number.NaN);
  const delay = retry?.retryDelay;
  const hints = {
    ...sentFault(info.metadata),
    leader: Number.isInteger(leader) ? leader : undefined,
    retryAfterMs: delay && delay.seconds * 1000 + delay.nanos / 1_000_000,
  };
  // A newer server may have codes that this client lacks.
  const code = isErrorCode(info.reason) ? info.reason : 'THEMIS_FORMAT_NEWER';
  return new ThemisError(code, status.message, undefined, hints);
}

function decodeDetail<T>(
  { details }: Status,
  type: string,
  codec: { decode(bytes: Uint8Array): T },
): T | undefined {
  const found = details.find(({ typeUrl }) => typeUrl === `${typePrefix}${type}`);
  return found && codec.decode(found.value);
}
