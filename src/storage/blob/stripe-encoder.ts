/** Encodes stripes in compute threads; waiting stripes share a task. */
import type { ThemisError } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import type { BlobCompute } from './blob-tasks.js';
import type { EncodeArgument, StripeToEncode } from './encode-stripes.js';
import { TaskBatcher } from './task-batcher.js';
import { asThemisError } from './task-error.js';

export class StripeEncoder {
  readonly #batcher: TaskBatcher<StripeToEncode, Uint32Array>;

  constructor(compute: BlobCompute, common: Omit<EncodeArgument, 'stripes'>) {
    this.#batcher = new TaskBatcher<StripeToEncode, Uint32Array>({
      run: async (stripes) => {
        const digests = await compute.run('encode-stripes', { ...common, stripes });
        let end = 0;
        return stripes.map(({ data, parity }) => {
          end += data + parity;
          return digests.slice(end - data - parity, end);
        });
      },
      tasksMax: compute.threads,
      bytesOf: ({ length }) => length,
      bytesMax: limits.blobEncodeBytes,
    });
  }

  /** `done` receives the digests of the stripe's fragments. */
  add(
    stripe: StripeToEncode,
    done: (digests: Uint32Array) => void,
    failed: (error: ThemisError) => void,
  ): void {
    this.#batcher
      .run(stripe)
      .then(done)
      .catch((error: unknown) => {
        failed(asThemisError(error, 'encoding a value'));
      });
  }
}
