/** Large values that are read often, verified and decompressed. A blob never changes. */

/** Taking a value costs a copy, which values that are read once must not pay. */
export const offersPerLargeValue = 16;

export class LargeValueCache {
  /** The room that the values ask for; it doubles when they fill it. */
  wantedBytes = 0;
  readonly #askForRoom: () => void;
  /** By blob, least recently used first. */
  readonly #values = new Map<number, Uint8Array>();
  #bytes = 0;
  #bytesMax = 0;
  #offers = 0;

  /** `askForRoom` calls `resize`. */
  constructor(askForRoom: () => void) {
    this.#askForRoom = askForRoom;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Valid until the next call that changes the cache. */
  get(blob: number): Uint8Array | undefined {
    const value = this.#values.get(blob);
    if (value !== undefined && this.#values.delete(blob)) this.#values.set(blob, value);
    return value;
  }

  offer(blob: number, value: Uint8Array): void {
    if (this.#values.has(blob) || ++this.#offers % offersPerLargeValue !== 0) return;
    if (this.#bytes + value.length > this.wantedBytes) {
      this.wantedBytes = 2 * (this.#bytes + value.length);
      this.#askForRoom();
    }
    if (value.length > this.#bytesMax) return;
    this.#values.set(blob, new Uint8Array(value));
    this.#bytes += value.length;
    this.resize(this.#bytesMax);
  }

  /** Overwrites the bytes, which would otherwise stay in memory until a collection. */
  delete(blob: number): void {
    this.#bytes -= this.#values.get(blob)?.fill(0).length ?? 0;
    this.#values.delete(blob);
  }

  resize(bytesMax: number): void {
    this.#bytesMax = bytesMax;
    for (const oldest of this.#values.keys()) {
      if (this.#bytes <= bytesMax) return;
      this.delete(oldest);
    }
  }
}
