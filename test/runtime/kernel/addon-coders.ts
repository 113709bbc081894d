/** This checkout's addon as it comes out of the file, for tests of the binding. */
import { createRequire } from 'node:module';
import type { Addon } from '../../../src/runtime/kernel/addon.ts';
import { addonFile } from './addon-file.ts';

/** Null where no addon was built. */
export const nativeAddon: Addon | null =
  addonFile === null ? null : createRequire(import.meta.url)(addonFile);

/** The product in GF(2^8) modulo 0x11d, from its definition. */
export function gfProduct(a: number, b: number): number {
  let product = 0;
  for (let bit = 0; bit < 8; bit++) if ((b >> bit) & 1) product ^= a << bit;
  for (let bit = 14; bit >= 8; bit--) if ((product >> bit) & 1) product ^= 0x11d << (bit - 8);
  return product;
}
