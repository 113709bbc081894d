/**
 * The reserved keys that a client may write, whatever its roles. Nodes and other clients read these
 * records without a check, so one wrong record could stop a shard. A key without a row belongs to
 * the nodes.
 */

import { isSagaRecord } from '../../../protocols/saga/index.ts';
import { receiptKey, transactionOf } from '../../../protocols/transaction/index.ts';
import {
  bufferOf,
  compareBytes,
  latin1,
  printableText,
  ThemisError,
} from '../../../runtime/base/index.ts';
import {
  type BodyReader,
  hasFields,
  isBetween,
  isCount,
  isJsonOf,
  isListOf,
  isOptional,
  isText,
} from '../../../runtime/codec/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import {
  isFloorRecord,
  isReserved,
  isUserScan,
  reservedKeysStart,
} from '../../../storage/state/index.ts';
import type { CallTarget } from '../calls/arguments.ts';
import { type SessionMethod, targetsOf } from '../calls/table.ts';

interface ReservedRecord {
  /** Matches the key after `reservedKeysStart`. */
  readonly name: RegExp;
  readonly isValid: (value: Uint8Array) => boolean;
  /** A put is valid only in one call with a put of such a key. */
  readonly beside?: RegExp;
  /** It is neither deleted nor given a TTL. */
  readonly isPermanent?: true;
}

const matches = (form: RegExp) => (value: Uint8Array) => form.test(latin1(value));
const isTime = isBetween(0, 8.64e15);
const leftMs = isBetween(0, limits.leaseTtlMsMax);
const isLease = hasFields({
  monotonicMs: Number.isFinite,
  wallMs: Number.isFinite,
  held: (held) => held === null || isTenure(held),
  waiters: isListOf(hasFields({ id: isText, leftMs })),
});
const isTenure = hasFields({ id: isText, token: isCount, holder: isText, ttlMs: leftMs, leftMs });
const isRestore = hasFields({
  source: isText,
  startedMs: isTime,
  fences: (fences = []) => isListOf(Number.isSafeInteger)(fences),
});
const isImport = hasFields({ lines: isCount, digest: isText });
const isAncestor = hasFields({
  id: isText,
  position: (position) => position === null || isListOf(isCount)(position),
  runs: isOptional(isListOf(isOptional(isText))),
});
const isLineage = hasFields({ stores: isListOf(isAncestor), loss: isOptional(isText) });
const sums = isListOf(isCount);
const isPoint = hasFields({ upTo: isCount, written: isCount, writes: sums, upkeep: sums });
const isHistory = hasFields({ segment: isCount, points: isListOf(isPoint) });
const isBranch = hasFields({
  // The name becomes a path in the archive.
  branch: (name) => typeof name === 'string' && /^(main|[0-9a-f]{12})$/.test(name),
  replaces: isOptional((ends) => Object.values(ends as object).every(isText)),
  timeMs: isOptional(isTime),
  rolledBackToMs: isOptional(isTime),
  retentionMs: isOptional(isBetween(0, Number.MAX_SAFE_INTEGER)),
  points: isOptional(isListOf(hasFields({ group: isCount, history: isPoint }))),
});
const restore = /^local\/restore$/;
const restoreFence = /^local\/restore\/\d+$/;

const clientRecords: readonly ReservedRecord[] = [
  { name: /^saga\/(open|ended)\//, isValid: isSagaRecord },
  { name: /^lease\/f\{/, isValid: matches(/^\d{1,16}$/) },
  // Restores and imports write the others.
  { name: /^lease\/r\{/, isValid: isJsonOf(isLease) },
  { name: /^request\/\{/, isValid: matches(/^(.{32}|(commit|increment) .* [-\d,]*)$/s) },
  { name: restore, isValid: isJsonOf(isRestore) },
  { name: restoreFence, isValid: matches(/^[\w-]{1,64}$/) },
  // A gate closes its shard, and only the record of the restore leads to its deletion.
  { name: /^local\/restore\/-\d+$/, isValid: matches(/^$/), beside: restore },
  { name: /^version-floor$/, isValid: isFloorRecord, beside: restoreFence, isPermanent: true },
  { name: /^local\/import$/, isValid: isJsonOf(isImport) },
  { name: /^local\/lineage$/, isValid: isJsonOf(isLineage), isPermanent: true },
  { name: /^write-history\/[\w-]+\/\d+$/, isValid: isJsonOf(isHistory), isPermanent: true },
  { name: /^write-history\/[\w-]+\/branch$/, isValid: isJsonOf(isBranch), isPermanent: true },
];

/** The key after `reservedKeysStart`. A database in a sublevel keeps its sagas below its prefix. */
function reservedName(key: Uint8Array): string | undefined {
  if (isReserved(key)) return latin1(key.subarray(reservedKeysStart.length));
  return key.includes(0xff) ? sagaOfSublevel.exec(latin1(key))?.[1] : undefined;
}

const sagaOfSublevel = /^(?:![^!]+!)+\xff{16}(saga\/.*)/s;

function isReceipt(key: Uint8Array): boolean {
  const [name = ''] = transactionOf(key).split('/');
  return compareBytes(key, receiptKey(name)) === 0;
}

/**
 * Throws THEMIS_PERMISSION_DENIED for a call that only nodes may make, and as `checkClientTargets`.
 * A commit is too long to decode twice, so its handler checks it. `body` keeps its position.
 */
export function checkClientCall(method: SessionMethod & { name: string }, body: BodyReader): void {
  if (method.right === 'node') {
    throw new ThemisError('THEMIS_PERMISSION_DENIED', `Only nodes may call ${method.name}.`);
  }
  const isClear = method.name === 'clearUpTo' || method.name === 'recordClear';
  if (method.changes !== 'shard' && !isClear) return;
  // A search costs less than decoding. A range without an end has no such bytes.
  const bytes = bufferOf(body.bytes.subarray(body.at, body.at + body.left));
  if (!isClear && !bytes.includes(reservedKeysStart)) return;
  checkClientTargets(targetsOf(method, body));
}

/** Throws THEMIS_PERMISSION_DENIED for a write that the table does not allow. */
export function checkClientTargets(targets: readonly CallTarget[]): void {
  if (targets.some((one) => one.kind === 'range' && one.use !== 'read' && !isUserScan(one.range))) {
    throw refusal('A client may not clear the keys that Themis reserves');
  }
  const writes = targets.flatMap((one) => {
    if (one.kind !== 'key' || one.use === 'read') return [];
    const name = reservedName(one.key);
    return name === undefined ? [] : { ...one, name };
  });
  const arePut = new Map<RegExp, boolean>();
  const isPut = (form: RegExp) => writes.some(({ name, value }) => value && form.test(name));
  for (const { key, name, use, value, expiresMs } of writes) {
    // A stored receipt would be taken for the record of a transaction, so it has no row.
    if (use === 'delete' && isReceipt(key)) continue;
    const row = clientRecords.find((one) => one.name.test(name));
    const isEnding = use === 'delete' || expiresMs !== undefined;
    if (row !== undefined && !(isEnding && row.isPermanent)) {
      if (use === 'delete') continue;
      const isAlone = row.beside !== undefined && !arePut.getOrInsertComputed(row.beside, isPut);
      if (value !== undefined && row.isValid(value) && !isAlone) continue;
    }
    const shown = printableText(key.subarray(key.length - name.length).subarray(0, 48));
    throw refusal(`A client may not make this write to the reserved key "${shown}"`);
  }
}

function refusal(what: string): ThemisError {
  const message = `${what}; nothing was written. Use keys that do not begin with 16 bytes FF.`;
  return new ThemisError('THEMIS_PERMISSION_DENIED', message);
}
