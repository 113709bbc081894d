/**
 * A *sorted run*: operations in the order of their keys, one for each key. It is read in pages, and
 * stored in parts that hold one command each. Bases are runs, and so is a log that a restore has
 * sorted.
 */
import { createHash } from 'node:crypto';
import {
  type CommandOperation,
  commandOperationBytes,
  keyOf,
  nameOf,
  readCommand,
  writeCommand,
} from '../../../protocols/transaction/index.ts';
import { compareBytes, harmless, type KeyRange } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import {
  commandHeaderBytes,
  commandOperations,
  nextOperation,
} from '../../../storage/state/index.ts';
import { type ArchiveObjects, archiveCorrupt } from './archive-objects.ts';
import { isReference, manifestIn } from './large-values.ts';

/** No page is empty. The value of a `blob` is a reference: see large-values.ts. */
export type SortedRun = AsyncIterable<readonly CommandOperation[]>;

export interface StoredSortedRun {
  /** The parts are named `<name>-<index>`. */
  readonly name: string;
  /** The first key of each part, as a Latin-1 string. */
  readonly firstKeys: readonly string[];
  readonly entries: number;
  readonly bytes: number;
}

export function commandOf(operations: readonly CommandOperation[]): Buffer {
  let bytes = commandHeaderBytes;
  for (const operation of operations) bytes += commandOperationBytes(operation);
  const memory = Buffer.allocUnsafe(bytes);
  writeCommand(memory, 0, operations);
  return memory;
}

/** The commands of a segment. */
export function* commandsIn(memory: Uint8Array): Generator<Uint8Array> {
  for (let start = 0, end = 0; start < memory.length; start = end) {
    end = start + commandHeaderBytes;
    for (let left = commandOperations(memory, start); left > 0; left--) {
      end = nextOperation(memory, end);
    }
    yield memory.subarray(start, end);
  }
}

export async function writeRun(
  to: ArchiveObjects,
  name: string,
  run: SortedRun,
  partBytesMax = limits.archiveObjectBytes,
): Promise<StoredSortedRun> {
  const stored = { name, firstKeys: [] as string[], entries: 0, bytes: 0 };
  let part: CommandOperation[] = [];
  let partBytes = 0;
  const flush = async (): Promise<void> => {
    const partName = `${name}-${stored.firstKeys.length - 1}`;
    const written = await to.write(partName, [commandOf(part)]);
    if (written === null) throw archiveCorrupt(to.location, `${partName} is in the way`);
    stored.entries += part.length;
    stored.bytes += partBytes;
    [part, partBytes] = [[], 0];
  };
  for await (const page of run) {
    for (const operation of page) {
      if (part.length === 0) stored.firstKeys.push(nameOf(operation.key));
      part.push(operation);
      partBytes += commandOperationBytes(operation);
      if (partBytes >= partBytesMax) await flush();
    }
  }
  if (part.length > 0) await flush();
  return stored;
}

/** Reads the parts that may have keys of the range. Throws THEMIS_ARCHIVE_CORRUPT. */
export async function* readRun(
  from: ArchiveObjects,
  run: StoredSortedRun,
  range: KeyRange = {},
): SortedRun {
  const [low, high] = [range.gte ?? range.gt, range.lte ?? range.lt];
  const partOf = (key: Uint8Array): number => {
    return run.firstKeys.findLastIndex((first) => compareBytes(keyOf(first), key) <= 0);
  };
  const first = low === undefined ? 0 : Math.max(0, partOf(low));
  const last = high === undefined ? run.firstKeys.length - 1 : partOf(high);
  const read = (index: number) => from.read(`${run.name}-${index}`);
  for await (const { contents } of readAhead(first, last, 2, read)) yield readCommand(contents, 0);
}

/** The results for `first` to `last` in their order, with up to `ahead` reads in flight. */
export async function* readAhead<T>(
  first: number,
  last: number,
  ahead: number,
  read: (index: number) => Promise<T>,
): AsyncGenerator<T> {
  const reads: Promise<T>[] = [];
  for (let next = first; ;) {
    while (next <= last && reads.length < ahead) {
      const begun = read(next++);
      begun.catch(harmless('it is awaited below'));
      reads.push(begun);
    }
    const oldest = reads.shift();
    if (oldest === undefined) return;
    yield await oldest;
  }
}

/** Merges runs, given oldest first. The newest operation of each key wins. */
export function mergedRuns(runs: readonly [SortedRun, ...SortedRun[]]): SortedRun {
  if (runs.length === 1) return runs[0];
  const half = (from: number, to?: number) =>
    mergedRuns(runs.slice(from, to) as [SortedRun, ...SortedRun[]]);
  return mergedPair(half(0, runs.length >> 1), half(runs.length >> 1));
}

async function* mergedPair(olderRun: SortedRun, newerRun: SortedRun): SortedRun {
  const [older, newer] = [olderRun[Symbol.asyncIterator](), newerRun[Symbol.asyncIterator]()];
  let a: readonly CommandOperation[] = [];
  let b: readonly CommandOperation[] = [];
  for (let [i, j] = [0, 0]; ;) {
    if (i === a.length) [a, i] = [(await older.next()).value ?? [], 0];
    if (j === b.length) [b, j] = [(await newer.next()).value ?? [], 0];
    if (a.length === 0 && b.length === 0) return;
    const page: CommandOperation[] = [];
    do {
      const [x, y] = [a[i], b[j]];
      const order = x === undefined ? 1 : y === undefined ? -1 : compareBytes(x.key, y.key);
      page.push((order < 0 ? x : y) as CommandOperation);
      if (order <= 0) i++;
      if (order >= 0) j++;
    } while ((i < a.length || a.length === 0) && (j < b.length || b.length === 0));
    yield page;
  }
}

/** A scan skips values that expire while it runs, so the hash omits all that expire this soon. */
const hashedAfterMs = 24 * 3_600_000;

/**
 * The SHA-256 of the state at a moment. It hashes the entries in their command encoding, and a
 * large value by its manifest. Entries that expire within a day are left out.
 */
export class MomentHash {
  readonly #hash = createHash('sha256');
  readonly #horizonMs: number;

  constructor(timeMs: number) {
    this.#horizonMs = timeMs + hashedAfterMs;
  }

  add(page: readonly CommandOperation[]): void {
    const hashed = page
      .filter(({ expiresMs }) => expiresMs === undefined || expiresMs > this.#horizonMs)
      .map((one) => {
        const isArchived = one.type === 'blob' && isReference(one.value);
        return isArchived ? { ...one, value: manifestIn(one.value) } : one;
      });
    this.#hash.update(commandOf(hashed).subarray(commandHeaderBytes));
  }

  end(): string {
    return this.#hash.digest('hex');
  }
}
