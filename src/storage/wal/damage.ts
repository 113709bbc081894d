/**
 * Describes damage to the log, and which records of each stream may be lost.
 *
 * A damaged record with a valid header is identified by that header. Otherwise the lost range lies
 * between the stream's last index before the damage and its first index after it; it is empty when
 * the two are consecutive.
 */

export interface RecordName {
  readonly stream: number;
  readonly index: number;
  readonly ballot: number;
}

/** A range that may be lost; lastIndex is null when nothing later of the stream was found. */
export interface LostRange {
  readonly stream: number;
  readonly firstIndex: number;
  readonly lastIndex: number | null;
}

export interface Damage {
  /** `corrupt`: synced data is damaged. `unknown`: acknowledged records may be among it. */
  readonly kind: 'corrupt' | 'unknown';
  readonly file: string;
  readonly offset: number;
  readonly bytes: number;
  /** Human-readable description. */
  readonly what: string;
  /** Damaged records with a good header. */
  readonly known: readonly RecordName[];
  /** Every record that this damage may have destroyed, including `known`. */
  readonly lost: readonly LostRange[];
  /** True if streams that `lost` does not list may have lost records too. */
  readonly blind: boolean;
}

/** A stream's records in the log: contiguous, except for the ranges listed in damages. */
export interface StreamRange {
  readonly firstIndex: number;
  readonly lastIndex: number;
}

interface OpenRange {
  firstIndex: number;
  lastIndex: number;
  /** Number of `blind` damages that had been found when the stream was last seen. */
  blindSeen: number;
}

type OpenDamage = Omit<Damage, 'lost'> & { readonly lost: LostRange[] };

export class DamageLedger {
  readonly #streams = new Map<number, OpenRange>();
  readonly #damages: OpenDamage[] = [];
  readonly #blind: OpenDamage[] = [];
  #stream = -1;
  #range: OpenRange = { firstIndex: 0, lastIndex: 0, blindSeen: 0 };

  get count(): number {
    return this.#damages.length;
  }

  /** Whether no record was seen since the last blind damage. */
  get isEndHidden(): boolean {
    return this.#range.blindSeen < this.#blind.length;
  }

  get last(): Damage | undefined {
    return this.#damages.at(-1);
  }

  /** Registers a record with a valid header, whether or not its payload is intact. */
  see(stream: number, index: number): void {
    if (stream !== this.#stream) this.#switchTo(stream, index);
    const range = this.#range;
    if (range.blindSeen < this.#blind.length) this.#closeGap(stream, range, index);
    // The chain is intact, so the writer skipped indexes on purpose (restartStream).
    else if (index !== range.lastIndex + 1) range.firstIndex = index;
    range.lastIndex = index;
  }

  /** The damage since the stream's last record hides those up to `index`, and no more. */
  bound(stream: number, index: number): void {
    this.see(stream, index + 1);
    this.#range.firstIndex = Math.min(this.#range.firstIndex, index);
    this.#range.lastIndex = index;
  }

  /** Registers records that the scan skips. Must precede all other calls. */
  assume(stream: number, { firstIndex, lastIndex }: StreamRange): void {
    this.#switchTo(stream, firstIndex);
    this.#range.lastIndex = lastIndex;
  }

  add(damage: Omit<Damage, 'lost'>): void {
    const lost = damage.known.map(({ stream, index }) => ({
      stream,
      firstIndex: index,
      lastIndex: index,
    }));
    const open = { ...damage, lost };
    this.#damages.push(open);
    if (damage.blind) this.#blind.push(open);
  }

  streams(): Map<number, StreamRange> {
    return new Map(
      [...this.#streams].map(([stream, { firstIndex, lastIndex }]) => [
        stream,
        { firstIndex, lastIndex },
      ]),
    );
  }

  /** All damages. A stream that did not reappear may have lost everything after its last index. */
  finish(): Damage[] {
    for (const [stream, range] of this.#streams) {
      for (const damage of this.#blind.slice(range.blindSeen)) {
        damage.lost.push({ stream, firstIndex: range.lastIndex + 1, lastIndex: null });
      }
    }
    return this.#damages;
  }

  #switchTo(stream: number, index: number): void {
    let range = this.#streams.get(stream);
    if (range === undefined) {
      range = { firstIndex: index, lastIndex: index - 1, blindSeen: 0 };
      this.#streams.set(stream, range);
      // Damage may have hidden the start of the stream: assume index 1.
      if (this.#blind.length > 0) range.lastIndex = 0;
    }
    this.#stream = stream;
    this.#range = range;
  }

  #closeGap(stream: number, range: OpenRange, index: number): void {
    const damages = this.#blind.slice(range.blindSeen);
    range.blindSeen = this.#blind.length;
    if (index <= range.lastIndex + 1) return;
    const lost = { stream, firstIndex: range.lastIndex + 1, lastIndex: index - 1 };
    for (const damage of damages) damage.lost.push(lost);
  }
}
