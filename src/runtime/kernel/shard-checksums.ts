/** CRC32C of the blocks of shards that lie in a slab, where a tier has no pass that includes it. */
import type { PreparedProduct, ShardProduct } from './coding-kernel.js';
import type { Kernel } from './kernel.js';

/** Completes a product with a `multiplyChecksums` that multiplies first, and then reads again. */
export function withChecksums(
  kernel: Kernel,
  { sources, targets }: ShardProduct,
  prepared: Omit<PreparedProduct, 'multiplyChecksums'>,
): PreparedProduct {
  return {
    ...prepared,
    multiplyChecksums(slab, offset, stride, length, streaming, block, results) {
      prepared.multiply(slab, offset, stride, length, streaming);
      let next = 0;
      for (const shard of [...sources, ...targets]) {
        const start = offset + shard * stride;
        for (let at = 0; at < length; at += block) {
          results[next++] = kernel.crc32c(slab.bytes, start + at, Math.min(block, length - at), 0);
        }
      }
    },
  };
}
