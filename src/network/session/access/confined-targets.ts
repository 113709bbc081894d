/**
 * Decides whether a confined client may use the targets of a call. Sessions and gRPC share it.
 *
 * Besides its sublevels, a client needs a few reserved keys:
 *
 *   the record and the fence of its leases   read; only the fence is written, by transactions
 *   the receipts of its transactions         read from the log, and deleted
 *   the version floor, the restore record    read; they hold no user data
 */
import { fenceKeyOf, leaseNameOf, recordKeyOf } from '../../../protocols/leases/index.ts';
import { nameOf, receiptKey, transactionOf } from '../../../protocols/transaction/index.ts';
import {
  compareBytes,
  type KeyRange,
  printableText,
  sublevelBounds,
  ThemisError,
} from '../../../runtime/base/index.ts';
import { isReserved, isVersionFloor } from '../../../storage/state/index.ts';
import { restoreKey } from '../../../store/contract/index.ts';
import { type Confinement, lackingText, type Role } from '../../security/index.ts';
import type { CallTarget } from '../calls/arguments.ts';

const read: readonly Role[] = ['read'];
const both: readonly Role[] = ['read', 'write'];
const transactionName = /^[\w-]{1,64}$/;
/** Bytes of a key that a refusal repeats. */
const shownBytes = 64;

/**
 * Throws THEMIS_PERMISSION_DENIED unless `roles` hold for every target; `read` suffices for one
 * that is only read. It refuses write sessions and manifests: see confined-owners.ts.
 * Throws THEMIS_DISK_FULL for a put into one of the `full` sublevels.
 */
export function checkTargets(
  confinement: Confinement,
  roles: readonly Role[],
  targets: readonly CallTarget[],
  full: readonly string[] = [],
): void {
  for (const target of targets) {
    if (isAllowed(confinement, roles, target)) continue;
    if (roles.includes('write') && isAllowed(confinement, read, target)) {
      throw confinement.refusal(targetText(target), lackingText(['write']));
    }
    if (target.kind !== 'transaction') throw confinement.refusal(targetText(target));
    const advice =
      'Transactions and batches over several shards need a client whose own ' +
      'certificate or "identities" names its sublevels';
    throw confinement.refusal('a transaction of this name', advice);
  }
  for (const sublevel of roles.includes('write') ? full : []) {
    const { prefix } = sublevelBounds(sublevel);
    const grows = (one: CallTarget) => {
      return one.kind === 'key' && one.use === undefined && nameOf(one.key).startsWith(prefix);
    };
    if (targets.some(grows)) throw sublevelFull(sublevel);
  }
}

export function sublevelFull(sublevel: string): ThemisError {
  const message =
    `The disks run short, and their last room is kept for smaller sublevels than ${sublevel}; ` +
    'nothing was written. Delete entries and call compactRange(), or add space.';
  return new ThemisError('THEMIS_DISK_FULL', message);
}

function isAllowed(confinement: Confinement, roles: readonly Role[], target: CallTarget): boolean {
  switch (target.kind) {
    case 'key': {
      const { key, use } = target;
      if (use === 'read' || roles.every((role) => role === 'read'))
        return mayRead(confinement, key);
      if (!isReserved(key)) return confinement.allows(roles, nameOf(key));
      // A stored receipt would be taken for the record of a transaction.
      return (
        isLeaseKey(confinement, both, key, fenceKeyOf) ||
        (use === 'delete' && isReceipt(confinement, key))
      );
    }
    case 'range':
      return allowsRange(
        confinement,
        target.use === 'read' ? read : roles,
        target.range,
        target.use === 'read',
      );
    case 'lease':
      return typeof target.name === 'string' && confinement.allows(roles, target.name);
    case 'transaction':
      return isOwnTransaction(confinement, target.name);
    case 'ticket':
      // In a commit, a ticket only orders the claims on the commit's own keys.
      return true;
    case 'manifest':
    case 'writeSession':
      return false;
  }
}

/** Whether the client may see this key and its value. */
export function mayRead(confinement: Confinement, key: Uint8Array): boolean {
  if (!isReserved(key)) return confinement.allows(read, nameOf(key));
  return (
    isVersionFloor(key) ||
    compareBytes(key, restoreKey) === 0 ||
    isReceipt(confinement, key) ||
    isLeaseKey(confinement, read, key, fenceKeyOf) ||
    isLeaseKey(confinement, read, key, recordKeyOf)
  );
}

/**
 * With `mayEndOutside`, an inclusive bound may be the first key after the sublevel, as in the scans
 * of abstract-level and in spans. The caller must then keep that key from the client.
 */
export function allowsRange(
  confinement: Confinement,
  roles: readonly Role[],
  { gte, gt, lte, lt }: KeyRange,
  mayEndOutside: boolean,
): boolean {
  const lows = [gte, gt].flatMap((key) => (key === undefined ? [] : [nameOf(key)]));
  const ends = lt === undefined ? [] : [nameOf(lt)];
  if (lte !== undefined) ends.push(mayEndOutside ? nameOf(lte) : `${nameOf(lte)}\0`);
  // Every bound must be inside, whichever of two bounds a reader prefers.
  const isInside = (low: string) => ends.every((end) => confinement.allowsUntil(roles, low, end));
  return lows.length > 0 && ends.length > 0 && lows.every(isInside);
}

export function isOwnTransaction({ owner }: Confinement, name: unknown): boolean {
  return typeof name === 'string' && name.startsWith(owner) && transactionName.test(name);
}

function isReceipt(confinement: Confinement, key: Uint8Array): boolean {
  const [name = ''] = transactionOf(key).split('/');
  return isOwnTransaction(confinement, name) && compareBytes(key, receiptKey(name)) === 0;
}

function isLeaseKey(
  confinement: Confinement,
  roles: readonly Role[],
  key: Uint8Array,
  keyOfLease: (name: string) => Uint8Array,
): boolean {
  const name = leaseNameOf(key);
  return confinement.allows(roles, name) && compareBytes(key, keyOfLease(name)) === 0;
}

/** Repeats only what the client has sent. */
export function targetText(target: CallTarget): string {
  switch (target.kind) {
    case 'key':
      return `the key ${keyText(target.key)}`;
    case 'range': {
      const { gte, gt, lte, lt } = target.range;
      const [low, high] = [gte ?? gt, lte ?? lt];
      const end = high === undefined || isReserved(high) ? 'the end' : keyText(high);
      return `the keys from ${low === undefined ? 'the start' : keyText(low)} to ${end}`;
    }
    case 'lease': {
      const { name } = target;
      return `the lease ${keyText(Buffer.from(typeof name === 'string' ? name : ''))}`;
    }
    case 'manifest':
      return 'this large value';
    default:
      return `this ${target.kind === 'writeSession' ? 'write session' : target.kind}`;
  }
}

function keyText(key: Uint8Array): string {
  return `"${printableText(key.subarray(0, shownBytes))}"`;
}
