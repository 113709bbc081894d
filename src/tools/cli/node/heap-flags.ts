/**
 * V8's settings for a process that is only a node. A node has a small heap and much short-lived
 * garbage, so by default V8 collects all of it every few seconds, and wakes helper threads for each
 * scavenge. Flags apply to the whole process, so `startNode` in an application sets none.
 */
import { GiB } from '../../../runtime/base/index.ts';

/** A smaller container has no room for heaps of four times their live size. */
const growingMemoryBytesMin = 1 * GiB;

/** `given`: the arguments of Node.js itself, which take precedence. */
export function heapFlags(given: readonly string[], memoryBytes: number): string[] {
  const isGiven = (name: string) => given.some((flag) => flag.replaceAll('_', '-').includes(name));
  const flags = isGiven('parallel-scavenge') ? [] : ['--no-parallel-scavenge'];
  // Node.js 26.15 can abort with "Lazy deopt after a fast API call". NODE_OPTIONS refuses the flag.
  if (!isGiven('turbo-fast-api-calls')) flags.push('--no-turbo-fast-api-calls');
  if (isGiven('heap-growing-percent') || memoryBytes < growingMemoryBytesMin) return flags;
  return [...flags, '--heap-growing-percent=300'];
}
