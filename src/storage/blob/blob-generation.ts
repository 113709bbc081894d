/**
 * Numbers for new blobs: generation x 2^32 + counter. A generation is one writable open of the
 * folder. It starts with the first blob, so a store without large values has none.
 */
import { assert } from '../../runtime/base/index.js';
import type { BlobDevices } from './blob-ports.js';

export interface BlobNames {
  readonly nonce: Uint8Array;
  /** Never returns the same number twice. */
  next(): number;
}

const countersPerGeneration = 2 ** 32;

export class BlobGeneration {
  readonly #devices: Pick<BlobDevices, 'startGeneration'>;
  readonly #knownBlobMax: () => Promise<number>;
  #names: Promise<BlobNames> | null = null;
  #first: number | null = null;

  constructor(
    devices: Pick<BlobDevices, 'startGeneration'>,
    /** The highest blob that the state or the log names; 0 for none. */
    knownBlobMax: () => Promise<number>,
  ) {
    this.#devices = devices;
    this.#knownBlobMax = knownBlobMax;
  }

  /** True for blobs of earlier generations. */
  isOlder(blob: number): boolean {
    return this.#first === null || blob < this.#first;
  }

  /**
   * Starts the generation on the first call; it is durable on return. The next call retries a
   * failure.
   */
  names(): Promise<BlobNames> {
    this.#names ??= this.#start().catch((error: unknown) => {
      this.#names = null;
      throw error;
    });
    return this.#names;
  }

  async #start(): Promise<BlobNames> {
    const { generation, nonce } = await this.#devices.startGeneration(await this.#knownBlobMax());
    const first = generation * countersPerGeneration;
    assert(Number.isSafeInteger(first + countersPerGeneration), 'generations last for a lifetime');
    this.#first = first;
    let counter = 0;
    const next = (): number => {
      counter += 1;
      assert(counter < countersPerGeneration, 'a generation has names enough');
      return first + counter;
    };
    return { nonce, next };
  }
}
