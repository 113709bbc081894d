/** `db.lease` and `db.leases`. */
import { hostname } from 'node:os';
import {
  type AcquireRequest,
  checkName,
  checkRequest,
  type HeldLeases,
  type Lease,
  type LeaseStatus,
  leaseNameOf,
  leaseRecordKeys,
  uniqueId,
} from '../../protocols/leases/index.ts';
import { durationMs, harmless, inParallel, type TimeLength } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { pagesOf } from '../../storage/state/index.ts';
import type { PublicStore } from '../../store/contract/index.ts';
import { abortable, callOptions, onAbort, type SignalOptions } from '../level/index.ts';
import { signalled } from './unfinished-work.ts';

export interface LeaseOptions extends SignalOptions {
  /** How long the lease outlasts its holder, in milliseconds: 100 to 3,600,000. Default 10,000. */
  readonly ttlMs?: TimeLength | undefined;
  /** How long to wait for it, in milliseconds; 0 tries once. Default: without a limit. */
  readonly waitMs?: number | undefined;
  /** Names the holder in listings. Default: host name and process id. */
  readonly holder?: string | undefined;
}

export interface LeaseList {
  /** Leases that have a holder or a waiter, by name; 10,000 at most. */
  list(options?: SignalOptions): Promise<LeaseStatus[]>;
  /** Undefined for a lease without holder and waiters. */
  get(name: string, options?: SignalOptions): Promise<LeaseStatus | undefined>;
}

const pageRecords = 256;
/** Concurrent calls for the status of leases. */
const concurrency = 32;

export async function takeLease(
  opened: () => Promise<HeldLeases>,
  name: string,
  options: LeaseOptions,
): Promise<Lease> {
  callOptions.lease.check(options);
  const { waitMs = Number.POSITIVE_INFINITY, signal } = options;
  const ttlMs = options.ttlMs === undefined ? limits.leaseTtlMs : durationMs(options.ttlMs);
  const { holder = `${hostname()}:${process.pid}` } = options;
  const request: AcquireRequest = { kind: 'acquire', name, id: uniqueId(), holder, ttlMs, waitMs };
  checkRequest(request);
  const wait = new AbortController();
  let taken: Promise<Lease> | undefined;
  try {
    return await abortable(signal, () => {
      const stop = signal ? onAbort(signal, () => wait.abort(signal.reason)) : undefined;
      taken = opened().then((leases) => leases.take(request, wait));
      return taken.finally(stop);
    });
  } catch (error) {
    // The signal may have fired just after the grant.
    void Promise.allSettled([taken]).then(([grant]) => {
      if (grant.status === 'fulfilled') grant.value?.release().catch(harmless('it expires'));
    });
    throw error;
  }
}

export function leaseList(opened: () => Promise<PublicStore>): LeaseList {
  return {
    list: (options) => signalled(options, async () => listLeases(await opened())),
    get: (name, options) =>
      signalled(options, async () => {
        checkName(name);
        return (await (await opened()).arbitration.statusOf(name)) ?? undefined;
      }),
  };
}

/** `LeaseList.list`. */
export async function listLeases(
  store: Pick<PublicStore, 'iterate' | 'arbitration'>,
): Promise<LeaseStatus[]> {
  const names: string[] = [];
  const pages = pagesOf(store.iterate(leaseRecordKeys), pageRecords, limits.leasesListedMax);
  for await (const entries of pages) names.push(...entries.map(([key]) => leaseNameOf(key)));
  names.sort();
  const statuses: (LeaseStatus | null)[] = [];
  await inParallel(names.length, concurrency, async (at) => {
    statuses[at] = await store.arbitration.statusOf(names[at] as string);
  });
  return statuses.filter((status) => status !== null);
}
