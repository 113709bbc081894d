/**
 * Serializes the writes of one device. Fragments that arrive while a group is written and synced
 * form the next group, so groups grow with the load.
 *
 *   waiting:  f f f C f f     f fragment, C step of a compaction
 *   written:  [ f f f ] [ C ] [ f f ]
 *
 * Invariants:
 * - One write is in flight; it alone moves the end of the current volume.
 * - A fragment is reported durable when its group's task has returned, and is in the index by then.
 * - A volume is sealed after a failed write, because the content of its pages is unknown.
 */
import { assert, type ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { DeviceCall } from './device-call.ts';
import type { DeviceFault } from './device-fault.ts';
import type { FragmentName } from './fragment.ts';
import { volumeDataOffset } from './volume.ts';
import type { Volume, VolumeBook } from './volume-book.ts';
import type { CopiedFragments } from './volume-writer.ts';

/** A sealed fragment in memory. */
export interface AppendJob {
  readonly kind: 'append';
  readonly name: FragmentName;
  readonly memory: Uint8Array;
  readonly offset: number;
  /** Header, data and zeros: whole blocks. */
  readonly bytes: number;
  readonly done: (error: ThemisError | null) => void;
  /** May become false while the job is queued. It then ends in its turn, without a write. */
  readonly isWanted?: (() => boolean) | undefined;
}

/** A step of a compaction. */
export interface CopyJob {
  readonly kind: 'copy';
  readonly from: number;
  readonly rows: Uint32Array;
  /** Total size of the copies. */
  readonly bytes: number;
  /** Null if the step was refused or has failed. */
  readonly done: (result: CopyResult | null) => void;
}

/** The copies, and the volume that has them. */
export type CopyResult = CopiedFragments & { readonly volume: number };

/** Seals the current volume, if it is this one. */
export interface SealJob {
  readonly kind: 'seal';
  readonly volume: Volume;
  readonly bytes: 0;
  readonly done: () => void;
}

type Job = AppendJob | CopyJob | SealJob;

export interface AppendQueueDeps {
  readonly call: DeviceCall;
  readonly book: VolumeBook;
  /** The device is in the data folder, so its appends may share a task with other such devices. */
  readonly isInside?: boolean;
  /** Why a job of this kind cannot be written now; null if it can. */
  readonly refusal: (kind: 'append' | 'copy') => ThemisError | null;
  /** Indexes durable fragments, before their callers are notified. */
  readonly appended: (group: readonly AppendJob[], volume: number, position: number) => void;
  /** Called when a volume is full, so that its index can be written. */
  readonly sealed: (volume: Volume) => void;
  /** Returns the error for the callers. */
  readonly faulted: (fault: DeviceFault) => ThemisError;
}

export class AppendQueue {
  readonly #deps: AppendQueueDeps;
  readonly #jobs: Job[] = [];
  #pump: Promise<void> | null = null;
  /** An existing index file must be removed before the current volume is written. */
  #isIndexed = false;
  /** The drive of the current volume, if other devices may share it. */
  #drive: string | undefined;

  constructor(deps: AppendQueueDeps) {
    this.#deps = deps;
  }

  push(job: Job): void {
    assert(job.bytes <= this.#deps.book.volumeBytes - volumeDataOffset, 'a fragment fits a volume');
    this.#jobs.push(job);
    this.#pump ??= this.#run();
  }

  /** Whether a fragment of that stripe waits, so that no thread has its memory yet. */
  isQueued({ blob, stripe }: FragmentName): boolean {
    return this.#jobs.some((job) => {
      return job.kind === 'append' && job.name.blob === blob && job.name.stripe === stripe;
    });
  }

  /** Resumes a volume that has an index file; the index stays valid until the next write. */
  resume(): void {
    this.#isIndexed = true;
  }

  /** True when the current volume matches its index file. */
  get isIndexed(): boolean {
    return this.#isIndexed;
  }

  /** Resolves when nothing is in flight. */
  async idle(): Promise<void> {
    while (this.#pump !== null) await this.#pump;
  }

  /** Fails all queued jobs; the write in flight completes. */
  refuse(error: ThemisError): void {
    for (const job of this.#jobs.splice(0)) fail(job, error);
  }

  async #run(): Promise<void> {
    // Jobs pushed in the same tick share the first group.
    await Promise.resolve();
    while (this.#jobs.length > 0) await this.#next();
    this.#pump = null;
  }

  async #next(): Promise<void> {
    const first = this.#jobs[0];
    if (first === undefined) return;
    if (first.kind === 'seal') {
      this.#jobs.shift();
      if (this.#deps.book.current === first.volume) {
        this.#deps.book.seal();
        this.#isIndexed = false;
      }
      first.done();
      return;
    }
    const refusal = this.#deps.refusal(first.kind);
    if (refusal !== null) {
      this.#jobs.shift();
      fail(first, refusal);
      return;
    }
    const volume = await this.#volumeFor(first);
    // The queued jobs may have been refused meanwhile.
    if (this.#jobs[0] !== first) return;
    if (volume.kind === 'fault') {
      this.#jobs.shift();
      this.#refused(volume.fault, [first]);
      return;
    }
    assert(!volume.value.isSealed, 'a sealed volume is never written');
    if (first.kind === 'copy') await this.#copy(first, volume.value);
    else if (first.isWanted?.() !== false) await this.#append(volume.value);
    else {
      this.#jobs.shift();
      first.done(null);
    }
  }

  /** The current volume when it has room, or else a new one. */
  async #volumeFor({ bytes }: Job) {
    const { book, call } = this.#deps;
    const current = book.current;
    if (current !== null && current.end + bytes <= current.fileBytes) {
      if (!this.#isIndexed) return { kind: 'done', value: current } as const;
      const reopened = await call.run('reopen-volume', {
        volume: current.number,
        volumeBytes: current.fileBytes,
      });
      if (reopened.kind === 'fault') return reopened;
      if (this.#deps.isInside) this.#drive = reopened.value;
      this.#isIndexed = false;
      return { kind: 'done', value: current } as const;
    }
    this.#roll();
    const volume = book.takeNumber();
    const { volumeBytes } = book;
    const created = await call.run('create-volume', { volume, volumeBytes });
    if (created.kind === 'fault') return created;
    if (this.#deps.isInside) this.#drive = created.value;
    const added = book.add(volume, volumeBytes, volumeDataOffset, false);
    book.use(added);
    return { kind: 'done', value: added } as const;
  }

  async #append(volume: Volume): Promise<void> {
    const group = this.#takeGroup(volume);
    const memory = (group[0] as AppendJob).memory;
    const pieces = new Uint32Array(2 * group.length);
    let end = volume.end;
    for (const [i, { offset, bytes }] of group.entries()) {
      pieces[2 * i] = offset;
      pieces[2 * i + 1] = bytes;
      end += bytes;
    }
    const position = volume.end;
    const written = await this.#deps.call.run('append', {
      group: { volume: volume.number, position, memory, pieces },
      drive: this.#drive,
    });
    if (written.kind === 'fault') {
      await this.#failed(written.fault, group);
      return;
    }
    if (written.value === 'full') {
      this.#refused(fullFault, group);
      return;
    }
    assert(volume.end === position, 'only the write in flight moves the end of a volume');
    this.#deps.book.advance(volume, end);
    this.#deps.appended(group, volume.number, position);
    for (const { done } of group) done(null);
  }

  /** The fragments at the head of the queue that one call writes. */
  #takeGroup(volume: Volume): AppendJob[] {
    const group: AppendJob[] = [];
    let [bytes, low, high] = [0, Number.POSITIVE_INFINITY, 0];
    const bytesMax = this.#drive ? limits.sharedGroupBytesMax : limits.groupBytesMax;
    for (const job of this.#jobs) {
      if (job.kind !== 'append' || group.length === limits.groupFragmentsMax) break;
      [low, high] = [Math.min(low, job.offset), Math.max(high, job.offset)];
      const isFirst = group.length === 0;
      const fits = volume.end + bytes + job.bytes <= volume.fileBytes;
      // At a hung device, the group keeps the slots of its stripes. Other writes need the rest.
      const isSmall = bytes + job.bytes <= bytesMax && 3 * (high - low) <= job.memory.length;
      const isSameMemory = group[0] === undefined || group[0].memory === job.memory;
      if (!isFirst && !(fits && isSmall && isSameMemory && job.isWanted?.() !== false)) break;
      group.push(job);
      bytes += job.bytes;
    }
    this.#jobs.splice(0, group.length);
    return group;
  }

  async #copy(job: CopyJob, volume: Volume): Promise<void> {
    this.#jobs.shift();
    const step = { from: job.from, to: volume.number, position: volume.end, rows: job.rows };
    const copied = await this.#deps.call.run('copy', { step });
    if (copied.kind === 'fault') {
      await this.#failed(copied.fault, [job]);
      return;
    }
    this.#deps.book.advance(volume, copied.value.end);
    job.done({ ...copied.value, volume: volume.number });
  }

  /** Handles a failed write; on a full disk, frees the bytes that it left past the volume's end. */
  async #failed(fault: DeviceFault, jobs: readonly Job[]): Promise<void> {
    const { book, call } = this.#deps;
    // Writes no index, so that the next open scans for remains of the failed write.
    const volume = book.seal();
    if (volume !== null && fault.kind === 'full') {
      const { number, end } = volume;
      const cut = await call.run('cut-volume', { volume: number, end });
      if (cut.kind === 'done') book.cut(volume, end);
    }
    this.#refused(fault, jobs);
  }

  #refused(fault: DeviceFault, jobs: readonly Job[]): void {
    const error = this.#deps.faulted(fault);
    for (const job of jobs) fail(job, error);
  }

  #roll(): void {
    const full = this.#deps.book.seal();
    if (full !== null && !this.#isIndexed) this.#deps.sealed(full);
    this.#isIndexed = false;
  }
}

const fullFault: DeviceFault = {
  kind: 'full',
  why: 'no more is free than compaction needs',
  cause: undefined,
};

function fail(job: Job, error: ThemisError): void {
  if (job.kind === 'copy') job.done(null);
  else if (job.kind === 'append') job.done(error);
  else job.done();
}
