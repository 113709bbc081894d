/**
 * The registry of error codes: alphabetical, never reused, one line on when each is raised. A code
 * exists because a caller can react to it. Messages state the problem and the remedy. `LEVEL_*`
 * codes are abstract-level's own, kept where Level already has one.
 */
import { constants } from 'node:os';
import { withoutSecrets } from './secrets.ts';

/** Names of gRPC's status codes: how an error appears to generic gRPC clients. */
export type StatusName =
  | 'CANCELLED'
  | 'UNKNOWN'
  | 'INVALID_ARGUMENT'
  | 'DEADLINE_EXCEEDED'
  | 'NOT_FOUND'
  | 'PERMISSION_DENIED'
  | 'RESOURCE_EXHAUSTED'
  | 'FAILED_PRECONDITION'
  | 'ABORTED'
  | 'OUT_OF_RANGE'
  | 'UNIMPLEMENTED'
  | 'INTERNAL'
  | 'UNAVAILABLE'
  | 'DATA_LOSS'
  | 'UNAUTHENTICATED';

export interface ErrorTraits {
  /** The same call may succeed later without any repair. */
  readonly retryable: boolean;
  readonly status: StatusName;
  /** A write that failed with this code may still have been applied. */
  readonly outcome?: 'unknown';
}

const registry = {
  LEVEL_ABORTED: { retryable: false, status: 'CANCELLED' }, // An iterator's AbortSignal fired.
  LEVEL_DECODE_ERROR: { retryable: false, status: 'FAILED_PRECONDITION' }, // A stored key or value does not fit the encoding, such as text that is read as `json`.
  LEVEL_HOOK_ERROR: { retryable: false, status: 'FAILED_PRECONDITION' }, // A hook of the application threw; `cause` has its error.
  LEVEL_INVALID_KEY: { retryable: false, status: 'INVALID_ARGUMENT' }, // A key is null or undefined.
  LEVEL_INVALID_PREFIX: { retryable: false, status: 'INVALID_ARGUMENT' }, // A sublevel's name is refused.
  LEVEL_INVALID_VALUE: { retryable: false, status: 'INVALID_ARGUMENT' }, // A value is null or undefined.
  LEVEL_LOCKED: { retryable: false, status: 'FAILED_PRECONDITION' }, // Another process or handle has the folder, or a device, open.
  THEMIS_ABORTED: { retryable: false, status: 'CANCELLED' }, // The caller's AbortSignal fired before the work was done.
  THEMIS_ACROSS_SHARDS: { retryable: false, status: 'FAILED_PRECONDITION' }, // A write that returns its version, or a watch that is `ordered` or goes through another process's store, spans several shards; use a sublevel whose name is in braces.
  THEMIS_ARCHIVE_AMBIGUOUS: { retryable: false, status: 'FAILED_PRECONDITION' }, // Several stores have continued the archive's history; the message lists their branches.
  THEMIS_ARCHIVE_CORRUPT: { retryable: false, status: 'DATA_LOSS' }, // An object of the archive is missing, cut or altered; the message names it.
  THEMIS_ARCHIVE_FENCED: { retryable: false, status: 'FAILED_PRECONDITION' }, // Another store or copy writes the archive in place of this one.
  THEMIS_ARCHIVE_FOREIGN: { retryable: false, status: 'FAILED_PRECONDITION' }, // The location holds no archive, or that of another store.
  THEMIS_ARCHIVE_KEY: { retryable: false, status: 'FAILED_PRECONDITION' }, // The key file is missing, unreadable or not that of the archive.
  THEMIS_ARCHIVE_SPAN: { retryable: false, status: 'OUT_OF_RANGE' }, // The archive cannot restore that time; the message names those that it can.
  THEMIS_ARCHIVE_UNAVAILABLE: { retryable: true, status: 'UNAVAILABLE' }, // The folder or the S3 server of the archive fails or refuses.
  THEMIS_ASSERTION: { retryable: false, status: 'INTERNAL' }, // A defect in Themis; please report it. Also a warning of the process.
  THEMIS_BATCH_ACROSS_SHARDS: { retryable: false, status: 'FAILED_PRECONDITION' }, // A slot move spread the keys of a batch with large values over several shards during the write; write it again.
  THEMIS_BATCH_TOO_LARGE: { retryable: false, status: 'INVALID_ARGUMENT' }, // A batch exceeds the bytes or operations of one command.
  THEMIS_BLOB_LOST: { retryable: false, status: 'DATA_LOSS' }, // Too few fragments of a large value are left; the message names the missing ones.
  THEMIS_CALL_UNKNOWN: { retryable: false, status: 'UNIMPLEMENTED' }, // The node does not implement the call; it runs another version of Themis.
  THEMIS_CERTIFICATE_INVALID: { retryable: false, status: 'FAILED_PRECONDITION' }, // A certificate, its key or a revocation list cannot be used; the message names the file.
  THEMIS_CLOCK_STEPPED: { retryable: false, status: 'FAILED_PRECONDITION' }, // A warning in reports of objectives: the wall clock jumped inside the window, which ignores that.
  THEMIS_CLOSED: { retryable: false, status: 'UNAVAILABLE' }, // The component was closed before or during the call.
  THEMIS_CLUSTER_FOREIGN: { retryable: false, status: 'FAILED_PRECONDITION' }, // Another cluster answers at the addresses of the nodes; nothing was sent to it. Connect again.
  THEMIS_COLLECTION_CHANGED: { retryable: false, status: 'FAILED_PRECONDITION' }, // The store has another definition of a collection or index than the program, or none any more.
  THEMIS_COMMIT_REFUSED: { retryable: false, status: 'FAILED_PRECONDITION' }, // An operation of `commit` refuses it; nothing was written. `hints` has `at`, `reason` and `sums`.
  THEMIS_CONFIG_INVALID: { retryable: false, status: 'INVALID_ARGUMENT' }, // An option is unknown, of the wrong type or out of range.
  THEMIS_CURSOR_INVALID: { retryable: false, status: 'INVALID_ARGUMENT' }, // The cursor of a page is malformed, or of another range.
  THEMIS_DEADLINE_EXCEEDED: { retryable: true, status: 'DEADLINE_EXCEEDED', outcome: 'unknown' }, // The work did not finish in the time given.
  THEMIS_DEVICES_TOO_FEW: { retryable: true, status: 'UNAVAILABLE' }, // Too few usable devices for a write; nothing of it was kept.
  THEMIS_DEVICE_DUPLICATE: { retryable: false, status: 'FAILED_PRECONDITION' }, // Two paths lead to one device, or to copies of one.
  THEMIS_DEVICE_FAILED: { retryable: false, status: 'INTERNAL' }, // A device does not work; its fragments are rebuilt elsewhere.
  THEMIS_DEVICE_FULL: { retryable: true, status: 'RESOURCE_EXHAUSTED' }, // A device has no room for a fragment; deleting frees some.
  THEMIS_DISK_FULL: { retryable: true, status: 'RESOURCE_EXHAUSTED' }, // No space is left; the write was refused, nothing was lost.
  THEMIS_EPOCH_STALE: { retryable: false, status: 'FAILED_PRECONDITION' }, // Retired: never raised.
  THEMIS_ERASURE_INCOMPLETE: { retryable: true, status: 'FAILED_PRECONDITION' }, // After `history: 'drop'`, files may still have deleted values; `hints.heldBy` has the causes.
  THEMIS_FENCED: { retryable: false, status: 'FAILED_PRECONDITION' }, // The lease of a write has expired or was released; nothing was written.
  THEMIS_FENCE_REFUSED: { retryable: false, status: 'FAILED_PRECONDITION' }, // Without that node a shard would lose its majority, or a value its only copy.
  THEMIS_FOLDER_FOREIGN: { retryable: false, status: 'FAILED_PRECONDITION' }, // The folder's files belong to another cluster or node.
  THEMIS_FOLDER_INVALID: { retryable: false, status: 'FAILED_PRECONDITION' }, // Not a folder, not writable, or not a Themis folder.
  THEMIS_FORMAT_NEWER: { retryable: false, status: 'FAILED_PRECONDITION' }, // Written by a newer Themis; upgrade to open it.
  THEMIS_INCARNATION_STALE: { retryable: false, status: 'DATA_LOSS' }, // The files are older than this node's earlier promises.
  THEMIS_INTEGER_OVERFLOW: { retryable: false, status: 'OUT_OF_RANGE' }, // The value or the result of an increment is no safe integer; nothing was written.
  THEMIS_IO: { retryable: false, status: 'INTERNAL' }, // A system call failed; `cause` has the system's error.
  THEMIS_JOB_UNKNOWN: { retryable: false, status: 'NOT_FOUND' }, // The node has no repair job with this id.
  THEMIS_KERNEL_ARGUMENT: { retryable: false, status: 'INTERNAL' }, // A range outside the buffer, or a wrong type, given to a kernel.
  THEMIS_KERNEL_UNAVAILABLE: { retryable: false, status: 'INTERNAL' }, // The addon or the forced tier cannot run here.
  THEMIS_KEY_NOT_FOUND: { retryable: false, status: 'NOT_FOUND' }, // A command asked for a key that does not exist.
  THEMIS_KEY_TOO_LARGE: { retryable: false, status: 'INVALID_ARGUMENT' }, // A key longer than keyBytesMax.
  THEMIS_LEASE_HELD: { retryable: true, status: 'ABORTED' }, // Others held the lease, or were ahead in its queue, for all of waitMs.
  THEMIS_LOG_CORRUPT: { retryable: false, status: 'DATA_LOSS' }, // Acknowledged log records are damaged; the message names file and offset.
  THEMIS_LOG_FAILED: { retryable: false, status: 'UNAVAILABLE' }, // A write or sync of the log failed; this process must restart.
  THEMIS_LOG_UNKNOWN: { retryable: false, status: 'DATA_LOSS' }, // The end of the log is damaged and may have held acknowledged records.
  THEMIS_MESSAGE_INVALID: { retryable: false, status: 'INVALID_ARGUMENT' }, // A peer's message or a stored block of entries is malformed.
  THEMIS_NOT_LEADER: { retryable: true, status: 'UNAVAILABLE' }, // This replica does not lead its group; the message names the leader, if known.
  THEMIS_OUTCOME_UNKNOWN: { retryable: false, status: 'UNKNOWN', outcome: 'unknown' }, // Leadership was lost, or the signal fired, before the answer: the write may or may not survive.
  THEMIS_OVERLOADED: { retryable: true, status: 'RESOURCE_EXHAUSTED' }, // A bounded queue is full; retry later.
  THEMIS_PERMISSION_DENIED: { retryable: false, status: 'PERMISSION_DENIED' }, // The certificate does not give the role that the call needs.
  THEMIS_PLAN_OUTDATED: { retryable: false, status: 'FAILED_PRECONDITION' }, // The console's plan of an action was used, or no longer holds; nothing was done.
  THEMIS_PORT_UNAVAILABLE: { retryable: true, status: 'UNAVAILABLE' }, // A port is in use, or listening on it is not permitted.
  THEMIS_POSITION_FOREIGN: { retryable: false, status: 'FAILED_PRECONDITION' }, // The position of a watch is of another store or cluster; start over from a snapshot.
  THEMIS_RANGE_DAMAGED: { retryable: false, status: 'DATA_LOSS' }, // The keys of a range are damaged, and no snapshot or log can rebuild them; the message names the range.
  THEMIS_READ_ONLY: { retryable: false, status: 'FAILED_PRECONDITION' }, // A write to a store that was opened read-only.
  THEMIS_RECORD_INVALID: { retryable: false, status: 'INVALID_ARGUMENT' }, // A record or the data of a job fails its schema, or cannot be stored or indexed.
  THEMIS_REQUEST_TOO_LARGE: { retryable: false, status: 'INVALID_ARGUMENT' }, // The body of a call to the admin API is too long.
  THEMIS_RESOURCES_EXHAUSTED: { retryable: true, status: 'RESOURCE_EXHAUSTED' }, // The system is temporarily out of file descriptors or memory; nothing was lost.
  THEMIS_RESTORE_RUNNING: { retryable: false, status: 'FAILED_PRECONDITION' }, // Another restore is writing to the same store.
  THEMIS_RESTORE_UNFINISHED: { retryable: true, status: 'FAILED_PRECONDITION' }, // A restore into the cluster, or a first copy into the folder, is running or was interrupted, so entries are missing.
  THEMIS_REVISION_COMPACTED: { retryable: false, status: 'OUT_OF_RANGE' }, // The revision was compacted; the message names the oldest one that is kept.
  THEMIS_REVISION_FUTURE: { retryable: true, status: 'OUT_OF_RANGE' }, // Retired: never raised.
  THEMIS_SAGA_COMPENSATED: { retryable: false, status: 'ABORTED' }, // A step of a saga failed, and the earlier steps were compensated.
  THEMIS_SAGA_PARKED: { retryable: false, status: 'FAILED_PRECONDITION' }, // A saga needs intervention; the message says why, and how to resume it.
  THEMIS_SESSION_EXPIRED: { retryable: false, status: 'UNKNOWN', outcome: 'unknown' }, // A client's session was ended or evicted; a retried write may have been applied.
  THEMIS_SESSION_GAP: { retryable: true, status: 'ABORTED' }, // The session's previous write was refused; attach the session again and retry.
  THEMIS_SHARDS_MISSING: { retryable: false, status: 'INTERNAL' }, // Too few shards of a stripe are left; the message names the missing ones.
  THEMIS_SLOT_MOVED: { retryable: true, status: 'UNAVAILABLE' }, // The shard does not own the key any more; read the slot map again.
  THEMIS_SNAPSHOT_CORRUPT: { retryable: false, status: 'DATA_LOSS' }, // A snapshot file failed its checks.
  THEMIS_SNAPSHOT_EXPIRED: { retryable: false, status: 'ABORTED' }, // A snapshot, an iterator or a stream was open for longer than snapshotSecondsMax, or since before the state was rebuilt.
  THEMIS_SNAPSHOT_LIMIT: { retryable: true, status: 'RESOURCE_EXHAUSTED' }, // Too many open snapshots; close one first.
  THEMIS_STATE_CORRUPT: { retryable: true, status: 'DATA_LOSS' }, // The applied state is damaged; it is rebuilt from snapshot and log.
  THEMIS_STORE_NOT_EMPTY: { retryable: false, status: 'FAILED_PRECONDITION' }, // The cluster that a backup is to be restored into has entries; nothing was written.
  THEMIS_SUPERBLOCK_CORRUPT: { retryable: false, status: 'DATA_LOSS' }, // Too few copies of the superblock, which holds this node's promises, are intact.
  THEMIS_TASK_FAILED: { retryable: true, status: 'INTERNAL' }, // A pool task failed, or its thread exited, as one does that starts without free file descriptors.
  THEMIS_TRANSACTION_CONFLICT: { retryable: true, status: 'ABORTED' }, // Every attempt conflicted with other writes; nothing was written.
  THEMIS_TRANSACTION_ENDED: { retryable: false, status: 'FAILED_PRECONDITION' }, // A transaction was used after its callback had ended, or resolved after its end.
  THEMIS_TRANSACTION_NESTED: { retryable: false, status: 'FAILED_PRECONDITION' }, // A callback of a transaction began another one, or wrote its own keys through the database.
  THEMIS_UNAUTHENTICATED: { retryable: false, status: 'UNAUTHENTICATED' }, // A certificate or its CA is expired, revoked or not trusted, or names no identity of this cluster.
  THEMIS_UNAVAILABLE: { retryable: true, status: 'UNAVAILABLE' }, // No quorum of a group can be reached; nothing was done.
  THEMIS_UNIQUE_CONFLICT: { retryable: false, status: 'FAILED_PRECONDITION' }, // Another record has these fields of a unique index; nothing was written.
  THEMIS_UPGRADE_NEEDED: { retryable: false, status: 'FAILED_PRECONDITION' }, // A node, or the process that has the store open, runs an earlier Themis; the message names the step.
  THEMIS_UPLOAD_INCOMPLETE: { retryable: false, status: 'FAILED_PRECONDITION' }, // An upload lacks bytes, so it cannot become a file yet; nothing was written.
  THEMIS_USAGE: { retryable: false, status: 'INVALID_ARGUMENT' }, // An invalid command line.
  THEMIS_VALUE_NOT_INTEGER: { retryable: false, status: 'FAILED_PRECONDITION' }, // The key of an increment has a value that is no integer in decimal digits; nothing was written.
  THEMIS_VALUE_TOO_LARGE: { retryable: false, status: 'INVALID_ARGUMENT' }, // A value longer than valueBytesMax.
  THEMIS_VERSIONS_EXHAUSTED: { retryable: false, status: 'OUT_OF_RANGE' }, // After very many restores in a row, no versions are left above those of the source.
  THEMIS_VERSION_CONFLICT: { retryable: false, status: 'ABORTED' }, // A compare-and-set expected another version; read it again.
} as const satisfies Record<string, ErrorTraits>;

export type ErrorCode = keyof typeof registry;

export const errorCodes: Readonly<Record<ErrorCode, ErrorTraits>> = registry;

export type ErasureCause =
  'reader' | 'transaction' | 'node' | 'replica' | 'damage' | 'split' | 'device' | 'table' | 'log';

/** One cause that has held an erasure back, with its node and shard in a cluster. */
export interface ErasureHold {
  readonly cause: ErasureCause;
  readonly node?: number | undefined;
  readonly shard?: number | undefined;
}

export type CommitRefusal = 'exists' | 'absent' | 'changed' | 'limit' | 'unique';

/** Machine-readable details of an error. */
export interface ErrorHints {
  /** For THEMIS_UNIQUE_CONFLICT and THEMIS_RECORD_INVALID: the fields at fault. */
  readonly fields?: readonly string[] | undefined;
  /** For THEMIS_RECORD_INVALID: the whole path of each issue that a schema has found. */
  readonly paths?: readonly (readonly (string | number)[])[] | undefined;
  /** For a failed rehearsal of `db.collection`: the keys of up to 100 records at fault. */
  readonly keys?: readonly (readonly unknown[])[] | undefined;
  /** For a `putMany` that one record has failed: the index of that record in the array. */
  readonly record?: number | undefined;
  /** For THEMIS_COMMIT_REFUSED: the index of the first operation that refuses. */
  readonly at?: number | undefined;
  /** For THEMIS_COMMIT_REFUSED: a failed `ifAbsent`, `ifVersion`, `min` or `max`, or unique index. */
  readonly reason?: CommitRefusal | undefined;
  /** For THEMIS_COMMIT_REFUSED: at the index of each increment, the stored value of its counter. */
  readonly sums?: readonly (number | undefined)[] | undefined;
  /** For THEMIS_PERMISSION_DENIED: the sublevels to which the client is confined. */
  readonly sublevels?: readonly string[] | undefined;
  /** For THEMIS_NOT_LEADER: the leader, if known. */
  readonly leader?: number | undefined;
  /** How long to wait before the same call may succeed, in milliseconds. */
  readonly retryAfterMs?: number | undefined;
  /** False when the other end has received nothing of the call. */
  readonly wasSent?: false | undefined;
  /** The connection was closed because nothing arrived on it. */
  readonly wasSilent?: true | undefined;
  /** For THEMIS_SESSION_GAP: a transaction has locked a key of this write. */
  readonly isLocked?: true | undefined;
  /** The system's name of the error behind this one, such as `EIO` or `EMFILE`. */
  readonly errno?: string | undefined;
  /** The files at fault, by path or by name. */
  readonly files?: readonly string[] | undefined;
  /** For THEMIS_STATE_CORRUPT: a record failed its own checksum. */
  readonly isWrongRecord?: true | undefined;
  /** For THEMIS_ERASURE_INCOMPLETE: all causes that the call has found. */
  readonly heldBy?: readonly ErasureHold[] | undefined;
  /** For THEMIS_RANGE_DAMAGED: keys in hexadecimal. `to` is excluded, or null for no end. */
  readonly ranges?: readonly { readonly from: string; readonly to: string | null }[] | undefined;
}

/** Names of the system's errors by the negative number that Node reports. */
const errorNames: ReadonlyMap<unknown, string> = new Map(
  Object.entries(constants.errno)
    .filter(([name]) => name !== 'EWOULDBLOCK')
    .map(([name, number]) => [-number, name]),
);

/** `EIO` for -5. A number with two names, EAGAIN and EWOULDBLOCK, has the one that Node uses. */
export function errnoName(number: unknown): string | undefined {
  return errorNames.get(number);
}

/** Codes that libuv gives to error numbers that it has no name for. */
const unnamed = /^(UNKNOWN|Unknown system error -\d+)$/;
const unnamedText = /^(UNKNOWN: unknown error|Unknown system error.*: Unknown system error -\d+)/;

/** Identifies a ThemisError across copies of this module: a process may have loaded several. */
const brand = Symbol.for('themis.error');

const noHints: ErrorHints = {};

/** Every error that Themis raises by itself. Compare `code`, never the message. */
export class ThemisError extends Error {
  static {
    Object.defineProperty(ThemisError.prototype, brand, { value: true });
  }

  static override [Symbol.hasInstance](value: unknown): boolean {
    return typeof value === 'object' && value !== null && brand in value;
  }

  readonly code: ErrorCode;
  readonly retryable: boolean;
  readonly hints: ErrorHints;

  constructor(code: ErrorCode, message: string, cause?: unknown, hints: ErrorHints = noHints) {
    super(withoutSecrets(message), cause === undefined ? undefined : { cause });
    this.name = 'ThemisError';
    this.code = code;
    this.retryable = errorCodes[code].retryable;
    this.hints = cause === undefined ? hints : { ...faultHints(cause), ...hints };
  }
}

/**
 * The hints that say what failed, from a ThemisError or an error of the system. An error inherits
 * them from its cause, because causes do not cross threads or connections, and hints do.
 */
export function faultHints(error: unknown): ErrorHints {
  if (isThemisError(error)) {
    const { errno, files, isWrongRecord, ranges } = error.hints;
    return {
      ...(errno && { errno }),
      ...(files && { files }),
      ...(isWrongRecord && { isWrongRecord }),
      ...(ranges && { ranges }),
    };
  }
  const errno = codeOf(error);
  if (errno === undefined || !Object.hasOwn(constants.errno, errno)) return noHints;
  const { path } = error as { path?: unknown };
  return typeof path === 'string' ? { errno, files: [path] } : { errno };
}

/** For an option or an argument that is refused. */
export function invalid(message: string): ThemisError {
  return new ThemisError('THEMIS_CONFIG_INVALID', message);
}

/** For a command line, or an input of a command, that cannot be understood. */
export function usageError(message: string, cause?: unknown): ThemisError {
  return new ThemisError('THEMIS_USAGE', message, cause);
}

/** For a message of a peer that cannot be read. */
export function malformed(message: string): ThemisError {
  return new ThemisError('THEMIS_MESSAGE_INVALID', message);
}

/** True for a name that this version of Themis has in its registry. */
export function isErrorCode(code: unknown): code is ErrorCode {
  return typeof code === 'string' && Object.hasOwn(registry, code);
}

/** True for a ThemisError with the given code (or any code). */
export function isThemisError(error: unknown, code?: ErrorCode): error is ThemisError {
  return error instanceof ThemisError && (code === undefined || error.code === code);
}

/** Whether another node may answer the call that failed with this error. */
export function isLeaderLost(error: unknown): error is ThemisError {
  return isThemisError(error, 'THEMIS_UNAVAILABLE') || isThemisError(error, 'THEMIS_NOT_LEADER');
}

/** True if a close, a lost leader or a conflict stopped the work, and not a fault of its own. */
export function wasInterrupted(error: unknown): boolean {
  const statuses = ['UNAVAILABLE', 'CANCELLED', 'UNKNOWN', 'DEADLINE_EXCEEDED', 'ABORTED'];
  return isThemisError(error) && statuses.includes(errorCodes[error.code].status);
}

/**
 * The `code` of any error-like value (`EIO`, `LEVEL_LOCKED`, ...), or undefined. Errors that libuv
 * has no name for get that of the system (`EDQUOT`).
 */
export function codeOf(error: unknown): string | undefined {
  if (typeof error !== 'object' || error === null || !('code' in error)) return undefined;
  if (typeof error.code !== 'string') return undefined;
  if (!unnamed.test(error.code)) return error.code;
  return ('errno' in error ? errnoName(error.errno) : undefined) ?? 'UNKNOWN';
}

/** Text of an unknown thrown value, for messages. */
export function messageOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.message.replace(unnamedText, () => String(codeOf(error)));
}

/** Whether the error, or one of its causes, reports a connection on which nothing arrived. */
export function fellSilent(error: unknown): boolean {
  return isThemisError(error) && (error.hints.wasSilent === true || fellSilent(error.cause));
}

/** The refusal of a call that comes during a close. */
export function closingError(): ThemisError {
  return new ThemisError('THEMIS_CLOSED', 'The database is closing; open it again.');
}
