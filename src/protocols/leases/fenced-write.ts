/**
 * Writes under a lease. Such a write reads the lease's fence key, so it
 * commits only while that key holds the writer's token, whichever shards it writes.
 */
import type { Attempt } from '../transaction/index.ts';
import { HeldLease } from './held-lease.ts';
import { fenceKeyOf, fenceValueOf } from './lease-keys.ts';
import { type Fence, fenced, type LeaseArbitration } from './lease-request.ts';

/** Throws THEMIS_FENCED. */
export async function readFence(
  attempt: Attempt,
  arbitration: LeaseArbitration,
  fence: Fence,
): Promise<void> {
  checkUnexpired(fence);
  if (!isHeldHere(arbitration, fence)) await checkHolder(arbitration, fence);
  const stored = await attempt.get(fenceKeyOf(fence.name));
  if (stored?.equals(fenceValueOf(fence.token)) !== true) throw fenced(fence);
}

/**
 * Call it before a command with `brokenFence`. Null if no arbiter has to be asked. Rejects with
 * THEMIS_FENCED.
 */
export function checkHolders(
  arbitration: LeaseArbitration,
  fences: readonly Fence[],
): Promise<unknown> | null {
  const others = fences.filter((fence) => !isHeldHere(arbitration, fence));
  if (others.length === 0) return null;
  return Promise.all(others.map((fence) => checkHolder(arbitration, fence)));
}

/** For the plan of a command: the step that refuses it, unless each fence key has its token. */
export function brokenFence(
  fences: readonly Fence[],
  get: (key: Uint8Array, usual: Buffer) => Buffer | undefined,
) {
  for (const fence of fences) {
    checkUnexpired(fence);
    const [key, value] = [fenceKeyOf(fence.name), fenceValueOf(fence.token)];
    if (get(key, value)?.equals(value) !== true) {
      return { type: 'refuse', key, error: fenced(fence) } as const;
    }
  }
  return null;
}

function isHeldHere(arbitration: LeaseArbitration, fence: Fence): boolean {
  return fence instanceof HeldLease && fence.isOf(arbitration);
}

/** An expired lease keeps its fence key until the arbiter's next step. */
async function checkHolder(arbitration: LeaseArbitration, fence: Fence): Promise<void> {
  checkUnexpired(fence);
  if ((await arbitration.statusOf(fence.name))?.token !== fence.token) throw fenced(fence);
}

/** Throws THEMIS_FENCED for a lease of this process whose signal has aborted. */
export function checkUnexpired(fence: Fence): void {
  if (fence instanceof HeldLease) fence.signal.throwIfAborted();
}

/** Copies a plain `{ name, token }`, which its owner may modify. Other values pass through. */
export function ownFence<T>(fence: T): T | Fence {
  if (fence instanceof HeldLease) return fence;
  const { name, token } = Object(fence) as Fence;
  return name === undefined ? fence : { name, token };
}

/** Snapshot isolation validates only written keys, so such a transaction writes the fence back. */
export function fenceWrite({ name, token }: Fence) {
  return { type: 'put', key: fenceKeyOf(name), value: fenceValueOf(token) } as const;
}
