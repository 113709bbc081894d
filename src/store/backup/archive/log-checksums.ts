/**
 * The history of a shard: checksums chained over the commands of its log. Even an idle copy of a
 * store logs probes and expiries, so this upkeep and the user's writes have separate checksums.
 */
import { randomBytes } from 'node:crypto';
import { crc32 } from 'node:zlib';
import type { Kernel } from '../../../runtime/kernel/index.ts';
import {
  belongsToData,
  commandHeaderBytes,
  commandOperations,
  isExpiryCommand,
  nextOperation,
  operationHeaderBytes,
  operationKeyBytes,
} from '../../../storage/state/index.ts';
import type { ChangePage } from '../../watch/index.ts';

/** CRC32C and CRC32. Either alone is blind to a value that ends with its own CRC of that kind. */
type ChainedSums = readonly [number, number];

export interface ChecksumPoint {
  /** It covers the log up to this version. */
  readonly upTo: number;
  /** The version of the last write, or that at which the sums began. */
  readonly written: number;
  readonly writes: ChainedSums;
  readonly upkeep: ChainedSums;
}

/** The start of a shard that was split off. Its parent's history covers the entries that it got. */
export function originPoint(version: number): ChecksumPoint {
  return { upTo: version, written: version, writes: [0, 0], upkeep: [0, 0] };
}

/** A start for a log whose earlier commands are unknown. No other copy arrives at these sums. */
export function randomPoint(version: number): ChecksumPoint {
  const bytes = randomBytes(8);
  return { ...originPoint(version), writes: [bytes.readUInt32LE(0), bytes.readUInt32LE(4)] };
}

export function haveSameWrites(a: ChecksumPoint, b: ChecksumPoint): boolean {
  return a.written === b.written && areEqual(a.writes, b.writes);
}

export function haveSameCommands(a: ChecksumPoint, b: ChecksumPoint): boolean {
  return haveSameWrites(a, b) && areEqual(a.upkeep, b.upkeep);
}

function areEqual(a: ChainedSums, b: ChainedSums): boolean {
  return a[0] === b[0] && a[1] === b[1];
}

/** The sums do not depend on how the log is cut into pages. */
export class LogChecksums {
  point: ChecksumPoint;
  readonly #kernel: Kernel;

  constructor(kernel: Kernel, point: ChecksumPoint) {
    this.#kernel = kernel;
    this.point = point;
  }

  /** Adds the page's commands up to a version. Skips commands that the point already covers. */
  add({ memory, commands }: ChangePage, upTo: number): void {
    if (upTo <= this.point.upTo) return;
    let { written, writes, upkeep } = this.point;
    const count = commands.countUpTo(upTo);
    for (let first = commands.countUpTo(this.point.upTo), end = first; first < count; first = end) {
      const areWrites = isWrite(memory, commands.startAt(first));
      do end++;
      while (end < count && isWrite(memory, commands.startAt(end)) === areWrites);
      const run = memory.subarray(commands.startAt(first), commands.startAt(end));
      if (areWrites) [written, writes] = [commands.versionAt(end - 1), this.#chained(writes, run)];
      else upkeep = this.#chained(upkeep, run);
    }
    this.point = { upTo, written, writes, upkeep };
  }

  #chained(sums: ChainedSums, bytes: Uint8Array): ChainedSums {
    return [this.#kernel.crc32c(bytes, 0, bytes.length, sums[0]), crc32(bytes, sums[1])];
  }
}

/** False for the commands that a store logs by itself: expiries and probes. */
function isWrite(memory: Uint8Array, start: number): boolean {
  return !isExpiryCommand(memory, start) && changesData(memory, start);
}

/** False for a command that a restore ignores, such as a probe. */
export function changesData(memory: Uint8Array, start = 0): boolean {
  let at = start + commandHeaderBytes;
  for (let left = commandOperations(memory, start); left > 0; left--) {
    const keyAt = at + operationHeaderBytes;
    // Only keys that begin with 0xff can be internal; this test allocates no view.
    if (memory[keyAt] !== 0xff) return true;
    if (belongsToData(memory.subarray(keyAt, keyAt + operationKeyBytes(memory, at)))) return true;
    at = nextOperation(memory, at);
  }
  return false;
}
