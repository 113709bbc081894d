/**
 * The product of the tiers without the addon. Such a tier computes the targets of one block of the
 * shards; writing them, comparing them and their checksums are the same for all.
 */
import { compareBytes } from '../base/index.ts';
import type { PreparedProduct, ShardProduct } from './coding-kernel.ts';
import type { Kernel } from './kernel.ts';
import type { Slab } from './slab.ts';

/**
 * Computes `count` bytes of each target, where shard i begins at at + i x stride of `bytes`. Passes
 * them to `take`, and may overwrite them when that has returned.
 */
type ComputeBlock = (
  bytes: Uint8Array,
  at: number,
  stride: number,
  count: number,
  take: (target: number, computed: Uint8Array) => void,
) => void;

/** `compute` gets from 1 to `blockBytes` bytes of each shard at a time. */
export function blockProduct(
  kernel: Kernel,
  { sources, targets }: ShardProduct,
  blockBytes: number,
  compute: ComputeBlock,
): PreparedProduct {
  function multiply({ bytes }: Slab, offset: number, stride: number, length: number): void {
    for (let done = 0; done < length; done += blockBytes) {
      const at = offset + done;
      compute(bytes, at, stride, Math.min(blockBytes, length - done), (target, computed) => {
        bytes.set(computed, at + target * stride);
      });
    }
  }

  return {
    multiply,
    multiplyChecksums(slab, offset, stride, length, block, results) {
      multiply(slab, offset, stride, length);
      let next = 0;
      for (const shard of [...sources, ...targets]) {
        const start = offset + shard * stride;
        for (let at = 0; at < length; at += block) {
          results[next++] = kernel.crc32c(slab.bytes, start + at, Math.min(block, length - at), 0);
        }
      }
    },
    verify({ bytes }, offset, stride, length) {
      for (let done = 0; done < length; done += blockBytes) {
        const count = Math.min(blockBytes, length - done);
        const differences: number[] = [];
        compute(bytes, offset + done, stride, count, (target, computed) => {
          const start = offset + done + target * stride;
          const stored = bytes.subarray(start, start + count);
          if (compareBytes(stored, computed) === 0) return;
          differences.push(stored.findIndex((byte, i) => byte !== computed[i]));
        });
        if (differences.length > 0) return done + Math.min(...differences);
      }
      return -1;
    },
    close() {
      // The garbage collector frees the tables.
    },
  };
}
