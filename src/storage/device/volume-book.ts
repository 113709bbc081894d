/**
 * In-memory accounting of a device's volumes: their ends, their live bytes, and the current one.
 * Chooses the volume to compact.
 *
 * Invariant: the live bytes of a volume are those of its fragments in the index.
 */
import { assert, must } from '../../runtime/base/index.ts';
import { fragmentFootprint } from './fragment.ts';
import { volumeDataOffset } from './volume.ts';

/** The garbage fraction that justifies a new file: 4 MiB of 256. */
const someDead = 1 / 64;
/** The garbage fraction that justifies compacting a smaller volume on a full device. */
const someDeadOfSmall = 1 / 8;
/** The garbage fraction that justifies compacting the current volume: 16 MiB. */
const muchDead = 1 / 16;
/** An open volume without fragments is freed sooner, since that copies nothing. */
const deadOfEmpty = 1 / 256;

export interface Volume {
  readonly number: number;
  /** The size up to which it may be filled. */
  fileBytes: number;
  /** Where the next fragment would go. */
  end: number;
  /** Bytes that its indexed fragments occupy. */
  liveBytes: number;
  fragments: number;
  isSealed: boolean;
  /**
   * `busy`: being compacted. `blocked`: compaction waits for one of its fragments to be removed.
   */
  compaction: 'none' | 'busy' | 'blocked';
}

export class VolumeBook {
  /** Size of a new volume. */
  readonly volumeBytes: number;
  readonly #volumes = new Map<number, Volume>();
  /** Volumes that are compacted however little garbage they have. */
  readonly #condemned = new Set<Volume>();
  #current: Volume | null = null;
  #nextNumber = 1;
  #liveBytes = 0;
  #fragments = 0;

  constructor(volumeBytes: number) {
    this.volumeBytes = volumeBytes;
  }

  /** The volume that is appended to. */
  get current(): Volume | null {
    return this.#current;
  }

  get liveBytes(): number {
    return this.#liveBytes;
  }

  /** Bytes of deleted fragments that compaction has not freed yet. */
  get deadBytes(): number {
    return [...this.#volumes.values()].reduce((sum, volume) => sum + deadBytesOf(volume), 0);
  }

  get fragments(): number {
    return this.#fragments;
  }

  volume(number: number): Volume | undefined {
    return this.#volumes.get(number);
  }

  add(number: number, fileBytes: number, end: number, isSealed: boolean): Volume {
    const volume: Volume = {
      number,
      fileBytes,
      end,
      liveBytes: 0,
      fragments: 0,
      isSealed,
      compaction: 'none',
    };
    this.#volumes.set(number, volume);
    this.#nextNumber = Math.max(this.#nextNumber, number + 1);
    return volume;
  }

  /** The number of the next volume; never reused while the device is open. */
  takeNumber(): number {
    const number = this.#nextNumber;
    this.#nextNumber++;
    return number;
  }

  /** Directs appends to this volume, and seals the previous one. */
  use(volume: Volume): void {
    this.seal();
    volume.isSealed = false;
    this.#current = volume;
  }

  seal(): Volume | null {
    const sealed = this.#current;
    if (sealed !== null) sealed.isSealed = true;
    this.#current = null;
    return sealed;
  }

  /** Moves the volume's end after a write. */
  advance(volume: Volume, end: number): void {
    assert(end >= volume.end && end <= volume.fileBytes, 'a volume grows up to its size');
    volume.end = end;
  }

  /** Counts a fragment that was added to the index. */
  added(number: number, bytes: number): void {
    this.#count(must(this.#volumes.get(number), 'the volume of a fragment'), bytes, 1);
  }

  /** Counts a fragment that was removed from the index. */
  removed(number: number, bytes: number): void {
    const volume = this.#volumes.get(number);
    if (volume === undefined) return;
    this.#count(volume, bytes, -1);
    if (volume.compaction === 'blocked') volume.compaction = 'none';
  }

  /** Records that the space after `end` was freed. */
  cut(volume: Volume, end: number): void {
    assert(volume.isSealed && end <= volume.end, 'only a sealed volume is cut');
    volume.end = end;
    volume.fileBytes = end;
  }

  /** Records that the volume's file was deleted. */
  drop(volume: Volume): void {
    assert(volume.fragments === 0, 'a volume that is freed holds no fragment');
    this.#volumes.delete(volume.number);
    this.#condemned.delete(volume);
  }

  /** Makes a candidate of every volume that has garbage. Returns the other sealed volumes. */
  condemnGarbage(): Volume[] {
    const all = [...this.#volumes.values()];
    for (const volume of all) if (deadBytesOf(volume) > 0) this.#condemned.add(volume);
    this.release();
    return all.filter((volume) => volume.isSealed && !this.#condemned.has(volume));
  }

  get hasCondemned(): boolean {
    return this.#condemned.size > 0;
  }

  /**
   * The volume to compact next: the one that frees most per byte copied; null if none is worth it.
   * On a full device, any volume with some garbage qualifies.
   */
  candidate(copies: 'none' | 'some' | 'all'): Volume | null {
    let best: Volume | null = null;
    for (const volume of this.#volumes.values()) {
      if (volume.compaction !== 'none' || !this.#isWorthIt(volume, copies)) continue;
      if (best === null || gain(volume) > gain(best)) best = volume;
    }
    return best;
  }

  /** Makes blocked volumes candidates again, once there is room. */
  release(): void {
    for (const volume of this.#volumes.values()) {
      if (volume.compaction === 'blocked') volume.compaction = 'none';
    }
  }

  #isWorthIt(volume: Volume, copies: 'none' | 'some' | 'all'): boolean {
    const { isSealed, fragments, liveBytes, end } = volume;
    if (this.#condemned.has(volume)) return fragments === 0 || copies !== 'none';
    const dead = deadBytesOf(volume);
    const some = this.volumeBytes * someDead;
    const hasSomeDead = dead >= (copies === 'all' ? Math.min(some, end * someDeadOfSmall) : some);
    if (fragments === 0) return isSealed || hasSomeDead || dead >= this.volumeBytes * deadOfEmpty;
    if (copies === 'none') return false;
    if (copies === 'all') return hasSomeDead;
    // Small sealed volumes, which crashes leave, are merged as well.
    if (isSealed) return liveBytes <= (this.volumeBytes - volumeDataOffset) / 2;
    return dead >= Math.max(liveBytes, this.volumeBytes * muchDead);
  }

  #count(volume: Volume, bytes: number, sign: 1 | -1): void {
    const footprint = sign * fragmentFootprint(bytes);
    volume.liveBytes += footprint;
    volume.fragments += sign;
    assert(volume.fragments >= 0 && volume.liveBytes >= 0, 'a removed fragment was counted');
    this.#liveBytes += footprint;
    this.#fragments += sign;
  }
}

function deadBytesOf({ end, liveBytes }: Volume): number {
  return end - volumeDataOffset - liveBytes;
}

/** Bytes freed for each byte that is copied. */
function gain(volume: Volume): number {
  return volume.fragments === 0 ? Number.POSITIVE_INFINITY : deadBytesOf(volume) / volume.liveBytes;
}
