/** JSON records of 1,000 bytes. Number and version decide the rest, so every read can be checked. */
import { ThemisError } from '../../src/runtime/base/index.ts';
import { randomText } from '../harness/index.ts';
import { keyBytes } from '../kv/index.ts';

const valueBytes = 1_000;
/** The data of one record, with its key. */
export const recordBytes = keyBytes + valueBytes;

export interface JsonRecord {
  readonly id: number;
  readonly version: number;
  readonly random: string;
  readonly text: string;
}

/** The contents of a store. */
export interface RecordSet {
  readonly records: number;
  readonly isSequential: boolean;
  readonly isIncompressible: boolean;
}

const syntaxBytes = '{"id":,"version":,"random":"","text":""}'.length;
const sentences = 'The order was packed, and left the warehouse on time. '.repeat(10);

/** Above every version of a load, an overwrite or an earlier run on the same store. */
export function freshVersion(): number {
  return Date.now() * 1000;
}

export function makeRecord(set: RecordSet, id: number, version: number): JsonRecord {
  const room = valueBytes - syntaxBytes - `${id}${version}`.length;
  const random = randomText(id, version, set.isIncompressible ? room : valueBytes / 2);
  return { id, version, random, text: sentences.slice(0, room - random.length) };
}

/** Throws THEMIS_ASSERTION unless `found` is record `id`, whole, of `versionMin` or later. */
export function checkRecord(
  set: RecordSet,
  found: JsonRecord | undefined,
  id: number,
  versionMin: number,
): void {
  if (found?.id === id && found.version >= versionMin) {
    const { random, text } = makeRecord(set, id, found.version);
    if (found.random === random && found.text === text) return;
  }
  const wanted = `record ${id} of version ${versionMin} or later`;
  throw new ThemisError('THEMIS_ASSERTION', `Expected ${wanted}, got ${JSON.stringify(found)}`);
}
