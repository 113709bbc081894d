/** leases: locks with a TTL and a fencing token, their queues of waiters, and fenced writes. */
export { acquire } from './acquire.ts';
export {
  brokenFence,
  checkHolders,
  checkUnexpired,
  fenceWrite,
  ownFence,
  readFence,
} from './fenced-write.ts';
export { HeldLease, type Lease } from './held-lease.ts';
export { HeldLeases } from './held-leases.ts';
export { LeaseArbiter, uniqueId } from './lease-arbiter.ts';
export { fenceKeyOf, isLeaseKey, leaseNameOf, leaseRecordKeys, recordKeyOf } from './lease-keys.ts';
export {
  type AcquireRequest,
  checkFence,
  checkName,
  checkRequest,
  type Fence,
  fenced,
  type LeaseAnswer,
  type LeaseArbitration,
  type LeaseRequest,
  type LeaseStatus,
} from './lease-request.ts';
