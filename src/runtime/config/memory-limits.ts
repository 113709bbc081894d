/** The memory of a node, and how it is divided. */
import { KiB, MiB } from '../base/index.ts';
import { shareOfMemory } from './memory.ts';

/** Memory of a process without its buffers: code, thread heaps and uncollected garbage. */
export const runtimeBytes = 256 * MiB;
/** The buffers of a process get this much in the smallest container, too. */
export const buffersBytesMin = 32 * MiB;
/** Default of `memoryBytes`. */
export const nodeMemoryBytes = shareOfMemory(3 / 4, {
  least: runtimeBytes + buffersBytesMin,
  most: 512 * MiB,
});
/** The commits that the watches of a store, client or node have yet to take, all together. */
export const watchBuffersBytesMax = shareOfMemory(1 / 32, { least: 8 * MiB, most: 64 * MiB });
/** The commits that one watch has yet to take from one shard. One page may exceed it. */
export const watchBufferBytesMax = 1 * MiB;
/** A group's ring, or its cache, is never cut below this. */
export const memoryShareBytesMin = 16 * KiB;
/** V8's objects for one block of entries. */
export const blockObjectBytes = 320;
/** Entries that a busy group keeps in memory although every member has them. */
export const settledEntriesBytes = 16 * KiB;
/** Cache misses of a node after which its cache memory is divided again among its groups. */
export const cacheMissesPerDivision = 256;
/** The young generation of a thread's heap. V8's default is 48 MiB, which each would fill. */
export const threadYoungMiB = 6;
