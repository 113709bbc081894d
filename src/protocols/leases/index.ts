/** leases: locks with a TTL and a fencing token, their queues of waiters, and fenced writes. */
export { acquire } from './acquire.js';
export {
  brokenFence,
  checkHolders,
  checkUnexpired,
  fenceWrite,
  ownFence,
  readFence,
} from './fenced-write.js';
export { HeldLease, type Lease } from './held-lease.js';
export { HeldLeases } from './held-leases.js';
export { LeaseArbiter, uniqueId } from './lease-arbiter.js';
export { fenceKeyOf, isLeaseKey, leaseNameOf, leaseRecordKeys, recordKeyOf } from './lease-keys.js';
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
} from './lease-request.js';
