/**
 * Encodes stripes in compute threads, where waiting stripes share a task. A short stripe that needs
 * no compression is encoded on the event loop: that takes less time there than a trip to a thread.
 */
import { limits } from '../../runtime/config/index.ts';
import type { BlobCompute } from './blob-tasks.ts';
import { type EncodeArgument, encodeStripe, type StripeToEncode } from './encode-stripes.ts';
import { compressibleFrames } from './frames.ts';
import { TaskBatcher } from './task-batcher.ts';
import { TaskContext } from './task-context.ts';

export class StripeEncoder {
  readonly #common: Omit<EncodeArgument, 'stripes'>;
  readonly #loop: TaskContext | null;
  readonly #batcher: TaskBatcher<StripeToEncode, Uint32Array>;

  constructor(compute: BlobCompute, common: Omit<EncodeArgument, 'stripes'>) {
    this.#common = common;
    const loopDeps = compute.loopDeps?.();
    this.#loop = loopDeps ? new TaskContext(loopDeps) : null;
    this.#batcher = new TaskBatcher<StripeToEncode, Uint32Array>({
      run: (stripes) => compute.run('encode-stripes', { ...common, stripes }),
      tasksMax: compute.threads,
      bytesOf: ({ length }) => length,
      bytesMax: limits.blobEncodeBytes,
    });
  }

  /** See `encodeStripe`. The frames may be missing if none is compressed. */
  async encode(stripe: StripeToEncode): Promise<Uint32Array> {
    const loop = this.#loop;
    if (loop === null || stripe.length > limits.blobEncodeBytes) return this.#batcher.run(stripe);
    const { memory } = this.#common.slab;
    const shrinks =
      stripe.compresses && compressibleFrames(loop.kernel, memory, stripe).includes(true);
    if (shrinks) return this.#batcher.run(stripe);
    return encodeStripe({ ...stripe, compresses: false }, this.#common, loop);
  }

  close(): void {
    this.#loop?.close();
  }
}
