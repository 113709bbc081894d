/** Encoding and decoding of the bytes that records, keys and index entries consist of. */
import { compareBytes, readU64, viewOf, writeU64 } from '../../src/runtime/base/index.ts';
import { keyOf } from '../kv/index.ts';
import { consume, type MicroSuite } from './micro-suite.ts';

export const layoutSuite: MicroSuite = {
  name: 'layout',
  add(suite) {
    const bytes = new Uint8Array(4096);
    const view = viewOf(bytes);
    const key = keyOf(1_234_567);
    const other = keyOf(1_234_568);
    const value = new Uint8Array(100);
    let i = 0;
    suite
      .add('writeU64', () => writeU64(view, (i++ % 500) * 8, i))
      .add('readU64', () => consume(readU64(view, (i++ % 500) * 8)))
      .add('compareBytes 16', () => consume(compareBytes(key, other)))
      .add('copy 100 bytes', () => bytes.set(value, (i++ % 32) * 112));
  },
};
