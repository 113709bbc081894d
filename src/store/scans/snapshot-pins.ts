/**
 * Pins on old versions, with their age and holder. LevelDB keeps everything that is written while
 * an iterator is open, so a pin expires at a maximum age: its version is released after the reads
 * in flight, and later reads fail.
 */
import { assert, harmless, ShortLivedSet, ThemisError } from '../../runtime/base/index.ts';
import { limits, type MemoryPlan, type ValidatedOptions } from '../../runtime/config/index.ts';
import type { Clock, TimerHandle, Timers } from '../../runtime/io/index.ts';
import { ScanMemory } from './scan-memory.ts';

/** Values of the label `kind`. A backup's pin does not expire. */
export const pinKinds = ['snapshot', 'iterator', 'stream', 'transaction', 'backup'] as const;

export type LeaseKind = (typeof pinKinds)[number];

export interface PinHolder {
  readonly kind: LeaseKind;
  /** The caller behind a connection; absent for this process. */
  readonly client?: string | undefined;
  /** When the snapshot that the holder reads was taken. Default: now. */
  readonly sinceMs?: number | undefined;
  /** The client's unit of a shared resource. The pin releases it, and expires if it is revoked. */
  readonly holding?: PinHolding;
}

interface PinHolding {
  revoke: ((error: ThemisError) => void) | null;
  release(): void;
}

/** The snapshot, iterator or stream that is open for the longest time. */
export interface OldestSnapshot {
  readonly kind: LeaseKind;
  readonly client?: string | undefined;
  readonly ageMs: number;
}

export interface SnapshotPinsDeps {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly timers: Pick<Timers, 'every' | 'defer'>;
  /** Age at which a pin expires; 0 for never. */
  readonly secondsMax: number;
  /** See MemoryPlan. Default: no limit. */
  readonly scansBytes?: number;
  /** Called for each pin that expires. */
  readonly expired?: (error: ThemisError) => void;
}

/** Invariant: the set has exactly the pins that are neither closed nor expired. */
export class SnapshotPins {
  /** The memory of the scans that hold these pins. */
  readonly memory: ScanMemory;
  readonly #deps: SnapshotPinsDeps;
  readonly #held = new ShortLivedSet<SnapshotPin>();
  #checks: TimerHandle | null = null;

  constructor(deps: SnapshotPinsDeps) {
    this.#deps = deps;
    this.memory = new ScanMemory(deps.scansBytes ?? Number.POSITIVE_INFINITY);
  }

  /** `release` is called once, unless the pin was closed before it expired. */
  grant(holder: PinHolder, release: () => Promise<unknown>): SnapshotPin {
    const { clock, timers, secondsMax } = this.#deps;
    const sinceMs = holder.sinceMs ?? clock.monotonicMs();
    const pin = new SnapshotPin(this.#held, holder, sinceMs, release);
    this.#held.add(pin);
    if (holder.holding !== undefined) holder.holding.revoke = (error) => pin.expire(error);
    if (secondsMax > 0) this.#checks ??= timers.every(limits.pinPollMs, () => this.expireOld());
    return pin;
  }

  /**
   * Resolves in the next turn of the event loop. A version is released only after its shards have
   * confirmed it, so a loop that opens and closes snapshots must yield, or it hits their limit.
   */
  nextTurn(): Promise<void> {
    return new Promise((resolve) => this.#deps.timers.defer(resolve));
  }

  /** Whether a connection has a pin from before this time. A transaction can run again. */
  hasCallerBefore(monotonicMs: number): boolean {
    return [...this.#held].some(({ holder: { client, kind }, sinceMs }) => {
      return client !== undefined && kind !== 'transaction' && sinceMs <= monotonicMs;
    });
  }

  get oldest(): OldestSnapshot | null {
    let oldest: SnapshotPin | null = null;
    for (const pin of this.#held) {
      if (oldest === null || pin.sinceMs < oldest.sinceMs) oldest = pin;
    }
    if (oldest === null) return null;
    const { sinceMs, holder } = oldest;
    const { kind, client } = holder;
    const ageMs = Math.floor(this.#deps.clock.monotonicMs() - sinceMs);
    return { kind, ...(client === undefined ? {} : { client }), ageMs };
  }

  /** The age of the oldest pin of each kind, in milliseconds; 0 for none. */
  get agesMs(): Readonly<Record<LeaseKind, number>> {
    const ages = { snapshot: 0, iterator: 0, stream: 0, transaction: 0, backup: 0 };
    const nowMs = this.#deps.clock.monotonicMs();
    for (const { holder, sinceMs } of this.#held) {
      ages[holder.kind] = Math.max(ages[holder.kind], nowMs - sinceMs);
    }
    return ages;
  }

  /** Expires the pins that are too old; a timer calls it. */
  expireOld(): void {
    const { clock, secondsMax, expired } = this.#deps;
    const nowMs = clock.monotonicMs();
    for (const pin of this.#held) {
      const ageMs = nowMs - pin.sinceMs;
      if (ageMs < secondsMax * 1_000 || pin.holder.kind === 'backup') continue;
      const error = expiredError(pin.holder.kind, ageMs, secondsMax);
      pin.expire(error);
      expired?.(error);
    }
    if (this.#held.size > 0) return;
    this.#checks?.cancel();
    this.#checks = null;
  }
}

/** The pins for the callers of a store or of a node. */
export function createPins(
  backend: Pick<SnapshotPinsDeps, 'clock' | 'timers'> & { readonly memory: MemoryPlan },
  { snapshotSecondsMax: secondsMax }: Pick<ValidatedOptions, 'snapshotSecondsMax'>,
  { countFailure: expired }: { readonly countFailure: (error: unknown) => void },
): SnapshotPins {
  const { clock, timers, memory } = backend;
  return new SnapshotPins({ clock, timers, secondsMax, scansBytes: memory.scansBytes, expired });
}

/**
 * Invariant: the version is released once, by the holder or after the last read of an expired
 * pin.
 */
export class SnapshotPin {
  readonly holder: PinHolder;
  readonly sinceMs: number;
  /** The set of open pins, which this pin leaves when it ends. */
  readonly #held: ShortLivedSet<SnapshotPin>;
  readonly #release: () => Promise<unknown>;
  #reads = 0;
  #error: ThemisError | null = null;
  #isReleased = false;

  constructor(
    held: ShortLivedSet<SnapshotPin>,
    holder: PinHolder,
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
    this.#leave();
    this.#releaseExpired();
  }

  /** True when the holder must release the version; false when that has happened already. */
  close(): boolean {
    this.#leave();
    const isOwed = !this.#isReleased;
    this.#isReleased = true;
    return isOwed;
  }

  /** Like `close`, but calls the pin's `release` itself, after the reads in flight. */
  closeAfterReads(): void {
    if (this.#error !== null) return;
    this.#error = closedError;
    this.#leave();
    this.#releaseExpired();
  }

  #leave(): void {
    this.#held.delete(this);
    this.holder.holding?.release();
  }

  #releaseExpired(): void {
    if (this.#error === null || this.#reads > 0 || this.#isReleased) return;
    this.#isReleased = true;
    this.#release().catch(harmless('its reads fail anyway'));
  }
}

const closedError = new ThemisError('THEMIS_SNAPSHOT_EXPIRED', 'The snapshot is closed.');

function expiredError(kind: LeaseKind, ageMs: number, secondsMax: number): ThemisError {
  const name = kind === 'transaction' ? 'iterator of a transaction' : kind;
  const seconds = Math.floor(ageMs / 1_000);
  const limit = `snapshotSecondsMax is ${secondsMax}`;
  const advice = 'Start again, read in shorter parts and close what you open, or raise the limit.';
  const message = `This ${name} was open for ${seconds} seconds, and ${limit}. ${advice}`;
  return new ThemisError('THEMIS_SNAPSHOT_EXPIRED', message);
}

/** Yields chunks that are read from an old version, until the pin expires. */
export async function* pinnedChunks<T>(
  pins: SnapshotPins,
  holder: PinHolder,
  chunks: AsyncGenerator<T, void, undefined>,
): AsyncGenerator<T, void, undefined> {
  const pin = pins.grant(holder, () => chunks.return());
  try {
    for (;;) {
      const next = await pin.use(() => chunks.next());
      if (next.done === true) return;
      yield next.value;
    }
  } finally {
    if (pin.close()) await chunks.return();
  }
}
