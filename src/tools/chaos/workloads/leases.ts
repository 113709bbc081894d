/**
 * Clients compete for one lease and write under it, ignoring its abort signal. Checks that tokens
 * increase, that no two signals are live at once, and that no holder writes after the next holder.
 */
import type { Lease } from '../../../protocols/leases/index.js';
import { machineMs } from '../../../runtime/io/index.js';
import { timed, type Workload, type WorkloadLane } from './workload.js';

type LeaseEntry = { readonly token: number } & (
  | { readonly kind: 'granted'; readonly askedMs: number; readonly atMs: number }
  /** The signal had not aborted at that time. */
  | { readonly kind: 'held'; readonly atMs: number }
  /** A transaction under the lease replaced the token `found` by its own. */
  | { readonly kind: 'wrote'; readonly found: number }
  /** A put under the lease succeeded after its release. */
  | { readonly kind: 'late' }
);

/** Shorter than most stops and partitions, so that holders lose the lease. */
const ttlMs = 1_000;
const waitMs = 5_000;
const writesOfHolder = 2;
const holdPauseMs = 100;
const lastHolder = 'lease/last';

export const leases: Workload<LeaseEntry> = {
  lanes: 1,
  pauseMsMax: 100,
  open: (lane) => async () => {
    const askedMs = machineMs();
    const call = await timed(lane, () => lane.db.lease(lane.name, { ttlMs, waitMs }));
    if (call.kind !== 'done') return;
    lane.record({ kind: 'granted', token: call.value.token, askedMs, atMs: machineMs() });
    await lane.holding();
    await hold(lane, call.value);
  },
  judge: async (entries) => findLeaseViolations(entries),
};

async function hold(lane: WorkloadLane<LeaseEntry>, lease: Lease): Promise<void> {
  const { keys, protocol, record } = lane;
  const { token } = lease;
  for (let count = 0; count < writesOfHolder; count++) {
    await lane.sleep(lane.random.below(holdPauseMs));
    const atMs = machineMs();
    if (!lease.signal.aborted) record({ kind: 'held', token, atMs });
    const call = await timed(lane, () =>
      keys.transaction(
        async (tx) => {
          const found = Number((await tx.get(lastHolder)) ?? 0);
          await tx.put(lastHolder, `${token}`);
          return found;
        },
        { lease, protocol },
      ),
    );
    if (call.kind === 'done') record({ kind: 'wrote', token, found: call.value });
  }
  // Releasing a lease that is already lost does not wait for the storage.
  const isLost = lease.signal.aborted;
  const release = await timed(lane, () => lease.release());
  if (isLost || release.kind !== 'done') return;
  // Pass name and token instead of the lease object, so that the storage does the check.
  const late = { lease: { name: lease.name, token } };
  const put = await timed(lane, () => keys.put('lease/late', `${token}`, late));
  if (put.kind === 'done') record({ kind: 'late', token });
}

export function findLeaseViolations(entries: readonly LeaseEntry[]): string[] {
  const grants = entries.filter((entry) => entry.kind === 'granted');
  grants.sort((a, b) => b.token - a.token);
  const violations: string[] = [];
  /** For each token, when a higher token was first granted. */
  const succeededMs = new Map<number, number>();
  let firstMs = Number.POSITIVE_INFINITY;
  for (const { token, askedMs, atMs } of grants) {
    if (succeededMs.has(token)) violations.push(`token ${token} was granted twice`);
    else if (firstMs < askedMs) violations.push(`token ${token} was granted after a higher one`);
    succeededMs.set(token, firstMs);
    firstMs = Math.min(firstMs, atMs);
  }
  for (const entry of entries) {
    const { token } = entry;
    const overlapMs = entry.kind === 'held' ? entry.atMs - (succeededMs.get(token) ?? 0) : 0;
    if (overlapMs > 0) {
      violations.push(
        `the signal of token ${token} stood ${overlapMs.toFixed(0)} ms after the next grant`,
      );
    } else if (entry.kind === 'wrote' && entry.found > token) {
      violations.push(`token ${token} wrote after token ${entry.found}`);
    } else if (entry.kind === 'late') violations.push(`token ${token} wrote after its release`);
  }
  return violations;
}
