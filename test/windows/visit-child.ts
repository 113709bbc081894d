/**
 * One visit to a store, on either system: `visit-child.ts <job as JSON>`. It compares the store
 * with the writes of all earlier visits, adds its own, and is killed.
 */
import { deepStrictEqual } from 'node:assert';
import { createHash } from 'node:crypto';
import { writeSync } from 'node:fs';
import type { ThemisOptions } from '../../src/index.ts';
import { connect, open } from '../fixtures/shipped.ts';

export interface Visit {
  /** A folder, or the addresses of nodes. */
  readonly store: string | string[];
  /** From 0. */
  readonly number: number;
  readonly options?: ThemisOptions;
}

/** Small values and a large one. Half of the keys are those of the previous visit. */
function entriesOf(visit: number): [string, Buffer][] {
  return Array.from({ length: 200 }, (_, at) => {
    const hash = createHash('shake256', { outputLength: at === 0 ? 1_500_000 : 10 * at });
    const key = at === 0 ? `large ${visit}` : `small ${100 * visit + at}`;
    return [key, hash.update(`${visit} ${at}`).digest()];
  });
}

const { store, number, options } = JSON.parse(process.argv[2] ?? '') as Visit;
const bytes = { valueEncoding: 'buffer' } as const;
const db = await (typeof store === 'string'
  ? open<string, Buffer>(store, { ...options, ...bytes })
  : connect<string, Buffer>(store, { insecure: true, ...bytes }));
const earlier = Array.from({ length: number }, (_, visit) => entriesOf(visit));
deepStrictEqual(new Map(await db.iterator().all()), new Map(earlier.flat()));
const write = (entries: [string, Buffer][]) =>
  Promise.all(entries.map(([key, value]) => db.put(key, value)));
await write(entriesOf(number).slice(0, 150));
if (typeof store === 'string') {
  deepStrictEqual((await db.info()).recovery.rebuilt, null);
  await db.takeSnapshot();
  await db.compactRange('a', 'z');
}
await write(entriesOf(number).slice(150));
writeSync(1, 'written\n');
process.kill(process.pid, 'SIGKILL');
