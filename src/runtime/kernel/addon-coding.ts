/** The addon's coders as coding kernels. */
import { type Addon, type AddonCoder, guarded } from './addon.ts';
import type { CodingKernel, PreparedProduct, ShardProduct } from './coding-kernel.ts';
import type { Slab } from './slab.ts';

function prepare(
  coder: AddonCoder,
  numberOf: (slab: Slab) => number,
  { coefficients, sources, targets }: ShardProduct,
): PreparedProduct {
  const plan = guarded(coder.planOpen)(coefficients, sources, targets);
  // Guarded once: a closure for each call would cost a tenth of a short one.
  const multiply = guarded(coder.multiply);
  const multiplyChecksums = guarded(coder.multiplyChecksums);
  const verify = guarded(coder.verify);
  return {
    multiply(slab, offset, stride, length) {
      multiply(plan, numberOf(slab), offset, stride, length);
    },
    multiplyChecksums(slab, offset, stride, length, block, results) {
      multiplyChecksums(plan, numberOf(slab), offset, stride, length, block, results);
    },
    verify: (slab, offset, stride, length) => verify(plan, numberOf(slab), offset, stride, length),
    close: () => coder.planClose(plan),
  };
}

/** All coders of an addon, best first. They share the registrations of slabs. */
export function addonCoding(
  addon: Pick<Addon, 'coders' | 'slabOpen' | 'slabClose'>,
): readonly CodingKernel[] {
  const numbers = new WeakMap<Slab, number>();
  const register = (slab: Slab): number => {
    const number = guarded(addon.slabOpen)(slab.bytes);
    numbers.set(slab, number);
    slab.onClose(() => addon.slabClose(number));
    return number;
  };
  const numberOf = (slab: Slab): number => numbers.get(slab) ?? register(slab);
  return addon.coders.map((coder) =>
    Object.freeze({
      name: `addon/${coder.name}`,
      prepare: (product: ShardProduct) => prepare(coder, numberOf, product),
    }),
  );
}
