/** LeaseService over the store of a cluster. */

import type { NodeHandlers } from '../../cluster/member/index.ts';
import { type LeaseHandlers, type Peer, peerText } from '../../network/rpc/index.ts';
import {
  acquire,
  checkFence,
  checkRequest,
  type Fence,
  fenced,
  uniqueId,
} from '../../protocols/leases/index.ts';
import { malformed } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Clock, Timers } from '../../runtime/io/index.ts';
import { listLeases } from '../database/index.ts';
import { commitRequested } from './requested-commits.ts';
import { writeRequested } from './transaction-handlers.ts';

/** Calls `store` for each request. Throws the store's errors, and THEMIS_MESSAGE_INVALID. */
export function leaseHandlers(
  { store, leases: counted }: Pick<NodeHandlers, 'store' | 'leases'>,
  clock: Clock,
  timers: Timers,
): LeaseHandlers {
  const arbitrationOf = ({ share }: Peer) => counted.limited(store().arbitration, share);
  return {
    acquire: async (given, { signal, peer }) => {
      const arrivedMs = clock.monotonicMs();
      const { name, waitMs } = given;
      const ttlMs = given.ttlMs || limits.leaseTtlMs;
      const holder = given.holder || peerText(peer);
      const id = given.requestId || uniqueId();
      const request = { kind: 'acquire', name, id, holder, ttlMs, waitMs } as const;
      checkRequest(request);
      const deps = {
        arbitration: arbitrationOf(peer),
        clock,
        timers,
        keepsPlace: given.requestId !== '',
      };
      const { token, sinceMs } = await acquire(deps, request, signal);
      return { lease: { name, token }, ttlMs, waitedMs: Math.floor(sinceMs - arrivedMs) };
    },
    renew: async ({ lease }, { peer }) => {
      const fence = fenceOf(lease);
      const answer = await arbitrationOf(peer).ask({ kind: 'renew', ...fence });
      if (answer.kind !== 'held') throw fenced(fence);
    },
    release: async ({ lease }, { peer }) => {
      await arbitrationOf(peer).ask({ kind: 'release', ...fenceOf(lease) });
    },
    write: async ({ lease, ...request }) => writeRequested(store(), request, clock, fenceOf(lease)),
    commit: async ({ lease, ...request }) => {
      return commitRequested(store(), request, clock, [fenceOf(lease)]);
    },
    list: async (_, { peer: { confinement } }) => {
      const all = await listLeases(store());
      const shown = all.filter(({ name }) => confinement?.allows(['read'], name) ?? true);
      const leases = shown.map((lease) => ({
        ...lease,
        token: lease.token ?? 0,
        holder: lease.holder ?? '',
        ttlMs: Math.ceil(lease.ttlMs ?? 0),
        remainingMs: lease.remainingMs ?? 0,
      }));
      return { leases };
    },
  };
}

function fenceOf(lease: Fence | undefined): Fence {
  if (lease === undefined || lease.token === 0) {
    throw malformed('The lease is missing; give the name and token that Acquire returned.');
  }
  checkFence(lease);
  return lease;
}
