/**
 * The reserved keys that a client may write, whatever its roles. Nodes read these records without
 * a check, so one wrong record could stop a shard. A key without a row belongs to the nodes.
 */
import { isLeaseKey, leaseRecordKeys } from '../../protocols/leases/index.js';
import { receiptKey, transactionOf } from '../../protocols/transaction/index.js';
import { bufferOf, compareBytes, printableText, ThemisError } from '../../runtime/base/index.js';
import type { BodyReader } from '../../runtime/codec/index.js';
import {
  historyKeysStart,
  isFloorRecord,
  isReserved,
  isUserScan,
  localKeysStart,
  requestKeysStart,
  reservedKeysStart,
  sagaKeysStart,
  versionFloorKey,
} from '../../storage/state/index.js';
import { restoreKey } from '../../store/contract/index.js';
import type { CallTarget } from './calls/arguments.js';
import { type SessionMethod, targetsOf } from './calls/table.js';

interface ReservedRecord {
  readonly has: (key: Uint8Array) => boolean;
  readonly mayPut: (value: Uint8Array) => boolean;
  readonly mayDelete: boolean;
}

const is = (own: Uint8Array) => (key: Uint8Array) => compareBytes(key, own) === 0;
const below = (prefix: Uint8Array) => (key: Uint8Array) => {
  return compareBytes(key.subarray(0, prefix.length), prefix) === 0;
};
const local = (name: string) => Buffer.concat([localKeysStart, Buffer.from(name)]);
const anything = () => true;

function json(isValid: (record: Record<string, unknown>) => boolean): ReservedRecord['mayPut'] {
  return (value) => {
    try {
      const record = JSON.parse(bufferOf(value).toString());
      return typeof record === 'object' && record !== null && isValid(record);
    } catch (error) {
      if (error instanceof SyntaxError) return false;
      throw error;
    }
  };
}

const isLease = json(({ held, waiters }) => typeof held === 'object' && Array.isArray(waiters));
const isRestore = json(({ startedMs, fences = [] }) => {
  return Number.isFinite(new Date(startedMs as number).getTime()) && Array.isArray(fences);
});
const isLineage = json(({ stores }) => Array.isArray(stores));
const isHistory = json(({ points, branch }) => Array.isArray(points) || typeof branch === 'string');

/** The first row that has a key applies. */
const clientRecords: readonly ReservedRecord[] = [
  // A stored receipt would be taken for the record of a transaction.
  { has: isReceipt, mayPut: () => false, mayDelete: true },
  { has: below(sagaKeysStart), mayPut: anything, mayDelete: true },
  { has: below(leaseRecordKeys.gte as Uint8Array), mayPut: isLease, mayDelete: true },
  { has: isLeaseKey, mayPut: anything, mayDelete: true },
  // Restores and imports write the others.
  { has: below(requestKeysStart), mayPut: anything, mayDelete: true },
  { has: is(restoreKey), mayPut: isRestore, mayDelete: true },
  { has: below(local('restore/')), mayPut: anything, mayDelete: true },
  { has: is(local('import')), mayPut: json(anything), mayDelete: true },
  { has: is(local('lineage')), mayPut: isLineage, mayDelete: false },
  { has: is(versionFloorKey), mayPut: isFloorRecord, mayDelete: false },
  { has: below(historyKeysStart), mayPut: isHistory, mayDelete: false },
];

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
  if (method.changes !== 'shard') return;
  // A search costs less than decoding. A range without an end has no such bytes.
  const bytes = bufferOf(body.bytes.subarray(body.at, body.at + body.left));
  if (method.name !== 'clearUpTo' && !bytes.includes(reservedKeysStart)) return;
  checkClientTargets(targetsOf(method, body));
}

/** Throws THEMIS_PERMISSION_DENIED for a write that the table does not allow. */
export function checkClientTargets(targets: readonly CallTarget[]): void {
  for (const target of targets) {
    if (target.kind === 'range' && target.use !== 'read' && !isUserScan(target.range)) {
      throw refusal('A client may not clear the keys that Themis reserves');
    }
    if (target.kind !== 'key' || target.use === 'read' || !isReserved(target.key)) continue;
    const { key, use, value } = target;
    const row = clientRecords.find(({ has }) => has(key));
    if (use === 'delete' ? row?.mayDelete : value !== undefined && row?.mayPut(value)) continue;
    const name = printableText(key.subarray(reservedKeysStart.length, 64));
    throw refusal(`A client may not make this write to the reserved key "${name}"`);
  }
}

function refusal(what: string): ThemisError {
  const message = `${what}; nothing was written. Use keys that do not begin with 16 bytes FF.`;
  return new ThemisError('THEMIS_PERMISSION_DENIED', message);
}
