/** Encodes stripes in compute threads; waiting stripes share a task. */
import type { ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { BlobCompute } from './blob-tasks.ts';
import { type EncodeArgument, resultWords, type StripeToEncode } from './encode-stripes.ts';
import { TaskBatcher } from './task-batcher.ts';
import { asThemisError } from './task-error.ts';

export class StripeEncoder {
  readonly #batcher: TaskBatcher<StripeToEncode, Uint32Array>;

  constructor(compute: BlobCompute, common: Omit<EncodeArgument, 'stripes'>) {
    this.#batcher = new TaskBatcher<StripeToEncode, Uint32Array>({
      run: async (stripes) => {
        const words = await compute.run('encode-stripes', { ...common, stripes });
        let end = 0;
        return stripes.map(resultWords).map((count) => {
          end += count;
          return words.slice(end - count, end);
        });
      },
      tasksMax: compute.threads,
      bytesOf: ({ length }) => length,
      bytesMax: limits.blobEncodeBytes,
    });
  }

  /** `done` receives the digests of the stripe's fragments, and its frames if it `compresses`. */
  add(
    stripe: StripeToEncode,
    done: (digests: Uint32Array, frames: Uint32Array) => void,
    failed: (error: ThemisError) => void,
  ): void {
    const width = stripe.data + stripe.parity;
    this.#batcher
      .run(stripe)
      .then((words) => done(words.subarray(0, width), words.subarray(width)))
      .catch((error: unknown) => {
        failed(asThemisError(error, 'encoding a value'));
      });
  }
}
