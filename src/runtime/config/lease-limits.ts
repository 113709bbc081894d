/** Bounds of leases. */
import { assert } from '../base/index.ts';

/** How long a lease lasts without a renewal, unless its holder says otherwise. */
export const leaseTtlMs = 10_000;
export const leaseTtlMsMin = 100;
/** Longest TTL, and so the longest time for which a crashed holder blocks its lease. */
export const leaseTtlMsMax = 3_600_000;
/** Longest name of a lease, and of its holder, in bytes of UTF-8. */
export const leaseNameBytesMax = 256;
/** Longest id of a request for a lease, in bytes of UTF-8. */
export const leaseIdBytesMax = 64;
/** Renewals that a holder sends within the time to live. */
export const leaseRenewals = 4;
/**
 * Percent of the TTL by which a holder expires its lease early: timers are late, and clocks drift.
 */
export const leaseMarginPercent = 10;
/** Grants that may expire before they reach their waiter, until the wait fails. */
export const leaseLateGrantsMax = 10;
/** How long one request waits at the leader, before its caller sends the next. */
export const leaseRequestMs = 1_000;
/** How long a waiter keeps its place between two requests, at least. */
export const leasePlaceMs = 3_000;
/** Waiters of one lease. */
export const leaseWaitersMax = 1_024;
/** Leases that one process watches over at once, and unanswered requests for one of them. */
export const leasesActiveMax = 65_536;
/** Leases in a listing. */
export const leasesListedMax = 10_000;
/** How long `close` waits until its leases are released. */
export const leaseReleaseMs = 2_000;

assert(leaseRequestMs < leasePlaceMs, 'a place outlasts the request that waits in it');
