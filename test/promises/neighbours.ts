/** Other applications in the store of a form with a sublevel. They use the same short keys. */
import * as assert from 'uvu/assert';
import type { Themis } from '../../src/index.ts';
import { spreadKeys } from './keys.ts';

/** The sublevel of the promises. */
export const ownSublevel = 'shop';
/** The root, the sublevels on both sides of that one, and the first key after it. */
const prefixes = ['', '!sho!', '!shop#!', '!shop"'];
/** No form runs more trials. */
const trialsMax = 1_000;

/** Patterns of the promises that do not apply in a sublevel, by the reason. */
export const notInSublevel = {
  'they concern the whole store': /^(backup|erasure):|events tell of a clear/,
  'the prefix counts toward the limit': /the longest key/,
  'the API refuses them before any key is translated': /^mistakes:/,
};

function neighbourKeys(): string[] {
  const short = Array.from({ length: trialsMax }, (_, at) => spreadKeys(`t${at + 1}:`)).flat();
  return prefixes.flatMap((prefix) => ['', ...short].map((key) => prefix + key));
}

/** `whole` is a database of the whole store. */
export function settleNeighbours(whole: Themis): Promise<void> {
  return whole.batch(neighbourKeys().map((key) => ({ type: 'put', key, value: 'of a neighbour' })));
}

/** The store has no other entries outside the sublevel, and no lease there. */
export async function checkNeighbours(whole: Themis): Promise<void> {
  const sides = [{ lt: `!${ownSublevel}!` }, { gte: `!${ownSublevel}"` }];
  const entries = await Promise.all(sides.map((range) => whole.iterator(range).all()));
  const expected = neighbourKeys().sort();
  assert.equal(
    entries.flat(),
    expected.map((key) => [key, 'of a neighbour']),
  );
  for (const { name } of await whole.leases.list()) assert.ok(name.startsWith(`!${ownSublevel}!`));
}
