/**
 * Live objects, like those of an application. V8 derives its limits from the size of the heap: with
 * a few MiB it runs a full collection for every 30 MiB of short-lived buffers, or, below 8 MiB,
 * never. Which case a contestant meets is chance, and costs as much as the reads themselves.
 */
export function liveHeap(bytes: number): readonly object[] {
  return Array.from({ length: bytes / objectBytes }, (_, number) => ({
    number,
    name: `object ${number}`,
    next: null,
  }));
}

/** Approximate size of one object. */
const objectBytes = 96;
