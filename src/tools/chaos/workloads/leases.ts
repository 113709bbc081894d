/**
 * Clients compete for one lease and write under it, ignoring its abort signal. Checks that tokens
 * increase, that no two signals are live at once, and that no holder writes after the next holder.
 */
import type { Fence, Lease } from '../../../protocols/leases/index.ts';
import { commitProtocols, type ProtocolName } from '../../../protocols/transaction/index.ts';
import { Deferred } from '../../../runtime/base/index.ts';
import { machineMs } from '../../../runtime/io/index.ts';
import { rangeOf } from '../../checker/index.ts';
import { drawBetween, drawFillers, drawnBytesMax, drawValue } from './draws.ts';
import { firstShardOf, firstShards, keyInShard } from './first-shards.ts';
import { shuffled } from './reads.ts';
import {
  type AimedCalls,
  type TimedCall,
  timed,
  type Workload,
  type WorkloadWorker,
} from './workload.ts';

export type LeaseEntry = { readonly token: number } & (
  | { readonly kind: 'granted'; readonly askedMs: number; readonly atMs: number }
  /** The signal had not aborted at that time. */
  | { readonly kind: 'held'; readonly atMs: number }
  /** A transaction under the lease replaced the token `found` by its own. */
  | { readonly kind: 'wrote'; readonly found: number }
  /** A transaction under the lease was committed after that time. */
  | { readonly kind: 'committed'; readonly atMs: number }
  /** After the release, a call under the lease succeeded (`late`) or was refused (`fenced`). */
  | { readonly kind: 'late' | 'fenced'; readonly call: string }
);

/** Mostly shorter than stops and partitions, so that holders lose the lease. */
const ttlMsMin = 1_000;
const ttlMsMax = 4_000;
const waitMs = 5_000;
const writesOfHolder = 2;
const leasePauseMs = 100;
/** Longer than a fault on a slow host. */
const commitMsMax = 60_000;
const [lastHolder, key] = ['lease/last', 'lease/late'];
/** Only late transactions write these keys, so none may ever exist. */
const stalePrefix = 'lease/stale/';
const protocols = Object.values(commitProtocols).map(({ name }) => name);

const lateCalls: Record<string, (worker: WorkloadWorker<never>, lease: Fence) => Promise<unknown>> =
  {
    put: ({ keys, random }, lease) => keys.put(key, drawValue(random, drawnBytesMax), { lease }),
    del: ({ keys }, lease) => keys.del(key, { lease }),
    batch(worker, lease) {
      const fillers = drawFillers(worker, `lease/${lease.token}/`);
      return worker.keys.batch([...fillers, { type: 'put', key, value: 'late' }], { lease });
    },
    update: ({ keys }, lease) => keys.update(key, () => 'late', { lease }),
  };

export const leases: Workload<LeaseEntry> = {
  workers: 1,
  pauseMsMax: 100,
  needs: [
    { what: 'grants', needed: 10, counts: ({ kind }) => kind === 'granted' },
    { what: 'transactions under the lease', needed: 10, counts: ({ kind }) => kind === 'wrote' },
    ...[...Object.keys(lateCalls), ...protocols.map(lateTransactionBy)].map((call) => ({
      what: `fenced calls of ${call}`,
      needed: 2,
      counts: (entry: LeaseEntry) => entry.kind === 'fenced' && entry.call === call,
    })),
  ],
  open: (worker) => async () => {
    const lease = await take(worker, drawBetween(worker.random, ttlMsMin, ttlMsMax));
    if (lease === null) return;
    for (let count = 0; count < writesOfHolder; count++) await replaceHolder(worker, lease);
    await writeAfterRelease(worker, lease);
  },
  findEarly: findLeaseViolations,
  /** The stored keys also show the late transactions of unknown outcome. */
  async judge(entries, { keys }) {
    const stale = await keys.iterator(rangeOf(stalePrefix)).all();
    const late = stale.map(([key, call]): LeaseEntry => {
      return { kind: 'late', token: Number.parseInt(key.slice(stalePrefix.length), 10), call };
    });
    return [...new Set(findLeaseViolations([...entries, ...late]))];
  },
};

/**
 * Takes the lease, and keeps a transaction between the check of its token and its commit. Ready
 * when the transaction is there.
 */
export function leaseBeforeCommit(ttlMs: number): AimedCalls<LeaseEntry> {
  return async (worker, aim) => {
    const { keys, protocol } = worker;
    for (; !aim.isOver(); await worker.sleep(leasePauseMs)) {
      const lease = await take(worker, ttlMs);
      if (lease === null) continue;
      const call = await timed(worker, () =>
        keys.transaction(
          async (tx) => {
            aim.ready();
            do await pauseAndLook(worker, lease);
            while (!aim.isOver());
            await tx.put(key, `${lease.token}`);
            return machineMs();
          },
          { lease: fenceOf(lease), protocol, timeoutMs: commitMsMax },
        ),
      );
      const { token } = lease;
      if (call.kind === 'done') worker.record({ kind: 'committed', token, atMs: call.value });
      await timed(worker, () => lease.release());
    }
  };
}

async function take(worker: WorkloadWorker<LeaseEntry>, ttlMs: number): Promise<Lease | null> {
  const askedMs = machineMs();
  const call = await timed(worker, () => worker.db.lease(worker.name, { ttlMs, waitMs }));
  if (call.kind !== 'done') return null;
  worker.record({ kind: 'granted', token: call.value.token, askedMs, atMs: machineMs() });
  return call.value;
}

/** A write with name and token is checked by the nodes only, not by the lease's signal. */
function fenceOf({ name, token }: Lease): Fence {
  return { name, token };
}

async function pauseAndLook(worker: WorkloadWorker<LeaseEntry>, lease: Lease): Promise<void> {
  await worker.sleep(worker.random.below(leasePauseMs));
  const atMs = machineMs();
  if (!lease.signal.aborted) worker.record({ kind: 'held', token: lease.token, atMs });
}

async function replaceHolder(worker: WorkloadWorker<LeaseEntry>, lease: Lease): Promise<void> {
  const { keys, protocol, record } = worker;
  const { token } = lease;
  await pauseAndLook(worker, lease);
  const call = await timed(worker, () =>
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

async function writeAfterRelease(worker: WorkloadWorker<LeaseEntry>, lease: Lease): Promise<void> {
  const released = new Deferred<boolean>();
  const open = protocols.map((protocol) => {
    return openLateTransaction({ ...worker, protocol }, lease, released.promise);
  });
  await Promise.all(open.map(({ checked }) => checked));
  // Releasing a lease that is already lost does not wait for the storage.
  const isLost = lease.signal.aborted;
  const release = await timed(worker, () => lease.release());
  const isReleased = !isLost && release.kind === 'done';
  released.resolve(isReleased);
  const writes = Object.entries(isReleased ? lateCalls : {}).map(async ([call, write]) => {
    recordLate(worker, lease, call, await timed(worker, () => write(worker, fenceOf(lease))));
  });
  await Promise.all([...writes, ...open.map(({ ended }) => ended)]);
}

/**
 * Begins a transaction whose token is checked before the release, and which writes after it. None
 * of its keys lies in the shard of the lease, so only its commit protocol can bring that shard to
 * refuse it. It writes nothing if `released` resolves with false.
 */
function openLateTransaction(
  worker: WorkloadWorker<LeaseEntry>,
  lease: Lease,
  released: Promise<boolean>,
) {
  const { keys, name, protocol, random } = worker;
  const call = lateTransactionBy(protocol);
  const others = firstShards.filter((shard) => shard !== firstShardOf(name));
  // With fewer than three shards, three-phase commit falls back to two phases.
  const shardsMin = protocol === 'three-phase' ? 2 : 1;
  const written = shuffled(others, random)
    .slice(0, drawBetween(random, shardsMin, others.length))
    .map((shard) => keyInShard(name, `${stalePrefix}${lease.token}/${protocol}/`, shard));
  const checked = new Deferred<void>();
  let hasWritten = false;
  const ended = timed(worker, () =>
    keys.transaction(
      async (tx) => {
        // Under snapshot isolation, a first call to a shard at the commit would validate the fence.
        await tx.getMany(written);
        checked.resolve();
        if (!(await released)) return;
        for (const key of written) await tx.put(key, call);
        hasWritten = true;
      },
      { lease: fenceOf(lease), protocol },
    ),
  ).then((late) => {
    if (hasWritten) recordLate(worker, lease, call, late);
  });
  return { checked: Promise.race([checked.promise, ended]), ended };
}

function lateTransactionBy(protocol: ProtocolName): string {
  return `a ${protocol} transaction`;
}

function recordLate(
  { record }: WorkloadWorker<LeaseEntry>,
  { token }: Lease,
  call: string,
  late: TimedCall<unknown>,
): void {
  if (late.kind === 'done') record({ kind: 'late', token, call });
  else if (late.code === 'THEMIS_FENCED') record({ kind: 'fenced', token, call });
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
  const ofHolders = entries.flatMap((one) => findOfHolder(one, succeededMs.get(one.token) ?? 0));
  return [...violations, ...ofHolders];
}

function findOfHolder(entry: LeaseEntry, succeededMs: number): string[] {
  const { token } = entry;
  if (entry.kind === 'late') return [`token ${token} wrote after its release, by ${entry.call}`];
  if (entry.kind === 'wrote' && entry.found > token) {
    return [`token ${token} wrote after token ${entry.found}`];
  }
  if ((entry.kind !== 'held' && entry.kind !== 'committed') || entry.atMs <= succeededMs) return [];
  const act = entry.kind === 'held' ? `the signal of token ${token} stood` : `token ${token} wrote`;
  return [`${act} ${(entry.atMs - succeededMs).toFixed(0)} ms after the next grant`];
}
