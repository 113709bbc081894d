/**
 * Leases on old versions, with their age and holder. LevelDB keeps everything that is written while
 * an iterator is open, so a lease expires at a maximum age: its version is released after the reads
 * in flight, and later reads fail.
 */
import { assert, ThemisError } from '../../runtime/base/index.js';
import { limits, type ValidatedOptions } from '../../runtime/config/index.js';
import type { Clock, TimerHandle, Timers } from '../../runtime/io/index.js';

/** Values of the label `kind`. A backup's lease does not expire. */
export const leaseKinds = ['snapshot', 'iterator', 'stream', 'transaction', 'backup'] as const;

export type LeaseKind = (typeof leaseKinds)[number];

export interface LeaseHolder {
  readonly kind: LeaseKind;
  /** The caller behind a connection; absent for this process. */
  readonly client?: string | undefined;
  /** When the snapshot that the holder reads was taken. Default: now. */
  readonly sinceMs?: number | undefined;
}

/** The snapshot, iterator or stream that is open for the longest time. */
export interface OldestSnapshot {
  readonly kind: LeaseKind;
  readonly client?: string | undefined;
  readonly ageMs: number;
}

export interface SnapshotLeasesDeps {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly timers: Pick<Timers, 'every' | 'defer'>;
  /** Age at which a lease expires; 0 for never. */
  readonly secondsMax: number;
  /** Called for each lease that expires. */
  readonly expired?: (error: ThemisError) => void;
}

/** Invariant: the set has exactly the leases that are neither closed nor expired. */
export class SnapshotLeases {
  readonly #deps: SnapshotLeasesDeps;
  readonly #held = new Set<SnapshotLease>();
  #checks: TimerHandle | null = null;

  constructor(deps: SnapshotLeasesDeps) {
    this.#deps = deps;
  }

  /** `release` is called once, unless the lease was closed before it expired. */
  grant(holder: LeaseHolder, release: () => Promise<unknown>): SnapshotLease {
    const { clock, timers, secondsMax } = this.#deps;
    const sinceMs = holder.sinceMs ?? clock.monotonicMs();
    const lease = new SnapshotLease(this.#held, holder, sinceMs, release);
    this.#held.add(lease);
    if (secondsMax > 0) this.#checks ??= timers.every(limits.leasePollMs, () => this.expireOld());
    return lease;
  }

  /**
   * Resolves in the next turn of the event loop. A version is released only after its shards have
   * confirmed it, so a loop that opens and closes snapshots must yield, or it hits their limit.
   */
  nextTurn(): Promise<void> {
    return new Promise((resolve) => this.#deps.timers.defer(resolve));
  }

  get oldest(): OldestSnapshot | null {
    let oldest: SnapshotLease | null = null;
    for (const lease of this.#held) {
      if (oldest === null || lease.sinceMs < oldest.sinceMs) oldest = lease;
    }
    if (oldest === null) return null;
    const { sinceMs, holder } = oldest;
    const { kind, client } = holder;
    const ageMs = Math.floor(this.#deps.clock.monotonicMs() - sinceMs);
    return { kind, ...(client === undefined ? {} : { client }), ageMs };
  }

  /** The age of the oldest lease of each kind, in milliseconds; 0 for none. */
  get agesMs(): Readonly<Record<LeaseKind, number>> {
    const ages = { snapshot: 0, iterator: 0, stream: 0, transaction: 0, backup: 0 };
    const nowMs = this.#deps.clock.monotonicMs();
    for (const { holder, sinceMs } of this.#held) {
      ages[holder.kind] = Math.max(ages[holder.kind], nowMs - sinceMs);
    }
    return ages;
  }

  /** Expires the leases that are too old; a timer calls it. */
  expireOld(): void {
    const { clock, secondsMax, expired } = this.#deps;
    const nowMs = clock.monotonicMs();
    for (const lease of this.#held) {
      const ageMs = nowMs - lease.sinceMs;
      if (ageMs < secondsMax * 1_000 || lease.holder.kind === 'backup') continue;
      const error = expiredError(lease.holder.kind, ageMs, secondsMax);
      lease.expire(error);
      expired?.(error);
    }
    if (this.#held.size > 0) return;
    this.#checks?.cancel();
    this.#checks = null;
  }
}

/** The leases for the callers of a store or of a node. */
export function createLeases(
  { clock, timers }: Pick<SnapshotLeasesDeps, 'clock' | 'timers'>,
  { snapshotSecondsMax: secondsMax }: Pick<ValidatedOptions, 'snapshotSecondsMax'>,
  { countFailure: expired }: { readonly countFailure: (error: unknown) => void },
): SnapshotLeases {
  return new SnapshotLeases({ clock, timers, secondsMax, expired });
}

/**
 * Invariant: the version is released once, by the holder or after the last read of an expired
 * lease.
 */
export class SnapshotLease {
  readonly holder: LeaseHolder;
  readonly sinceMs: number;
  /** The set of open leases, which this lease leaves when it ends. */
  readonly #held: Set<SnapshotLease>;
  readonly #release: () => Promise<unknown>;
  #reads = 0;
  #error: ThemisError | null = null;
  #isReleased = false;

  constructor(
    held: Set<SnapshotLease>,
    holder: LeaseHolder,
    sinceMs: number,
    release: () => Promise<unknown>,
  ) {
    this.#held = held;
    this.holder = holder;
    this.sinceMs = sinceMs;
    this.#release = release;
  }

  get hasExpired(): boolean {
    return this.#error !== null;
  }

  /** Throws THEMIS_SNAPSHOT_EXPIRED. */
  check(): void {
    if (this.#error !== null) throw this.#error;
  }

  /** Runs a read; the version stays held until the read ends. */
  async use<T>(read: () => Promise<T>): Promise<T> {
    this.check();
    this.#reads++;
    try {
      return await read();
    } finally {
      this.#reads--;
      this.#releaseExpired();
    }
  }

  expire(error: ThemisError): void {
    assert(this.#error === null, 'a lease expires once');
    this.#error = error;
    this.#held.delete(this);
    this.#releaseExpired();
  }

  /** True when the holder must release the version; false when that has happened already. */
  close(): boolean {
    this.#held.delete(this);
    const isOwed = !this.#isReleased;
    this.#isReleased = true;
    return isOwed;
  }

  #releaseExpired(): void {
    if (this.#error === null || this.#reads > 0 || this.#isReleased) return;
    this.#isReleased = true;
    this.#release().catch(() => undefined); // Its reads fail anyway.
  }
}

const names: Readonly<Record<LeaseKind, string>> = {
  snapshot: 'snapshot',
  iterator: 'iterator',
  stream: 'stream',
  transaction: 'iterator of a transaction',
  backup: 'backup',
};

function expiredError(kind: LeaseKind, ageMs: number, secondsMax: number): ThemisError {
  const seconds = Math.floor(ageMs / 1_000);
  const limit = `snapshotSecondsMax is ${secondsMax}`;
  const advice = 'Start again, read in shorter parts and close what you open, or raise the limit.';
  const message = `This ${names[kind]} was open for ${seconds} seconds, and ${limit}. ${advice}`;
  return new ThemisError('THEMIS_SNAPSHOT_EXPIRED', message);
}

/** Yields chunks that are read from an old version, until the lease expires. */
export async function* leasedChunks<T>(
  leases: SnapshotLeases,
  holder: LeaseHolder,
  chunks: AsyncGenerator<T, void, undefined>,
): AsyncGenerator<T, void, undefined> {
  const lease = leases.grant(holder, () => chunks.return());
  try {
    for (;;) {
      const next = await lease.use(() => chunks.next());
      if (next.done === true) return;
      yield next.value;
    }
  } finally {
    if (lease.close()) await chunks.return();
  }
}
