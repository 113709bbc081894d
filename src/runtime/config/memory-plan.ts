/** Divides `memoryBytes` between the buffers of a node. */
import { MiB } from '../base/index.ts';
import * as limits from './limits.ts';

/** All in bytes, and for all groups of one node together unless noted. */
export interface MemoryPlan {
  readonly cacheBytes: number;
  /** LevelDB's blocks; for all nodes of the process. */
  readonly blockCacheBytes: number;
  readonly memtablesBytes: number;
  /** Of one group. */
  readonly memtableBytes: number;
  readonly ringsBytes: number;
  readonly logRingBytes: number;
  /** Entries for members that lag. */
  readonly entriesBytes: number;
  /** Pages and buffers of open scans; for all nodes of the process. */
  readonly scansBytes: number;
}

interface MemorySizes {
  readonly memoryBytes?: number | undefined;
  readonly cacheBytes?: number | undefined;
  readonly ringBytes: number;
}

/** The default `cacheBytes` when `memoryBytes` is set. An explicit one may be three times this. */
export function cacheBytesWithin(memoryBytes: number): number {
  return Math.floor((memoryBytes - limits.runtimeBytes) / 4);
}

/** `nodes` share the process. Without `memoryBytes` the cache takes nothing from the others. */
export function planMemory(options: MemorySizes, nodes = 1): MemoryPlan {
  const { memoryBytes, cacheBytes = limits.stateCacheBytes, ringBytes } = options;
  const rest =
    memoryBytes === undefined
      ? 3 * cacheBytesWithin(limits.nodeMemoryBytes)
      : memoryBytes - limits.runtimeBytes - cacheBytes;
  // The parts leave a twelfth to malloc, whose arenas do not share their free memory.
  const part = (divisor: number): number => Math.floor(rest / divisor / nodes);
  const isRingRaised = ringBytes > limits.ringBytes;
  return {
    cacheBytes: Math.floor(cacheBytes / nodes),
    blockCacheBytes: Math.floor(rest / 4),
    memtablesBytes: part(6),
    // A fifth of `memtablesBytes`: four shards and the metadata never force each other to flush.
    memtableBytes: Math.max(MiB, Math.min(limits.stateWriteBufferBytes, part(30))),
    ringsBytes: isRingRaised ? ringBytes : Math.min(ringBytes, part(32)),
    logRingBytes: Math.min(ringBytes, part(96)),
    entriesBytes: part(3),
    scansBytes: Math.floor(rest / 8),
  };
}
