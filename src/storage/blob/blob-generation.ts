/**
 * Numbers for new blobs: generation x 2^32 + counter. A generation is one writable open of the
 * folder. It starts with the first blob, so a store without large values has none.
 */
import { assert } from '../../runtime/base/index.ts';
import type { BlobDevices } from './blob-ports.ts';

export interface BlobNames {
  readonly nonce: Uint8Array;
  /** Never returns the same number twice. */
  next(): number;
}

const countersPerGeneration = 2 ** 32;

/**
 * Durable on return. `knownBlobMax`: the highest blob that the state or the log names; 0 for none.
 * Blobs below `first` are of earlier generations.
 */
export async function startGeneration(
  devices: Pick<BlobDevices, 'startGeneration'>,
  knownBlobMax: number,
): Promise<BlobNames & { readonly first: number }> {
  const { generation, nonce } = await devices.startGeneration(knownBlobMax);
  const first = generation * countersPerGeneration;
  assert(Number.isSafeInteger(first + countersPerGeneration), 'generations last for a lifetime');
  assert(first >= knownBlobMax, 'a new generation names no blob that exists');
  let counter = 0;
  const next = (): number => {
    counter += 1;
    assert(counter < countersPerGeneration, 'a generation has names enough');
    return first + counter;
  };
  return { nonce, first, next };
}
