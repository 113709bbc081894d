/** Uses a store in many ways, in turn; prints how many values were stored whole. */
import { argv } from 'node:process';
import type * as engine from '../../src/index.ts';
import type { Themis } from '../../src/index.ts';
import { codeOf } from '../../src/runtime/base/index.ts';

// The bundle, as users load it: the modules of src take more memory.
const bundle = '../../dist/bundle/index.js';
const { open }: typeof engine = await import(bundle);

const folder = argv[2] as string;
const hasLargeValues = argv[3] === 'large';
const options = { valueEncoding: 'buffer', snapshotLogBytes: 64 * 1024 ** 2 } as const;

/** Puts values of `bytes`, `together` at a time; what finds no memory to wait in is put again. */
async function fill(
  db: Themis<string, Buffer>,
  [bytes, count, together]: readonly [number, number, number],
): Promise<void> {
  const value = Buffer.alloc(bytes, `${bytes}`);
  const put = async (n: number): Promise<void> => {
    const code = await db.put(`${bytes} ${n}`, value).then(() => null, codeOf);
    if (code === null) return;
    if (code !== 'THEMIS_OVERLOADED') throw new Error(`${code}`);
    refused.push(n);
  };
  let refused: number[] = [];
  for (let from = 0; from < count; from += together) {
    refused = Array.from({ length: Math.min(together, count - from) }, (_, i) => from + i);
    while (refused.length > 0) await Promise.all(refused.splice(0).map(put));
  }
}

/** 150 MB of values, many at a time. */
const fills: (readonly [number, number, number])[] = [
  [200, 50_000, 5_000],
  [50_000, 2_600, 2_000],
];
if (hasLargeValues) fills.push([1_000_000, 50, 50]);
let db = await open<string, Buffer>(folder, options);
for (const one of fills) await fill(db, one);
await db.close();
db = await open<string, Buffer>(folder, options);
let whole = 0;
for await (const [key, value] of db.iterator()) {
  if (value.length === Number(key.split(' ')[0])) whole++;
}
await db.close();
console.log(whole);
