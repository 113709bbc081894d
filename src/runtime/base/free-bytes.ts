/**
 * Frees long buffers at once. V8 collects its whole heap after every 64 MiB of buffers that it
 * has not freed yet, which costs many times more than the copies that pass through them.
 */
import { KiB } from './bytes.ts';

/** Shorter buffers are freed by the scavenges that their calls cause. */
export const freedBytesMin = 128 * KiB;

const handedOver = new WeakSet<Uint8Array>();

/** Empties all views of the same memory, so the caller must own all of it. */
export function freeBytes({ buffer }: Uint8Array): void {
  (buffer as ArrayBuffer).transfer(0);
}

/** Lets the only consumer of these bytes free all their memory, if they are long. */
export function handOver<Bytes extends Uint8Array>(bytes: Bytes): Bytes {
  if (bytes.length >= freedBytesMin) handedOver.add(bytes);
  return bytes;
}

/** Call it after the last use of the bytes. Does nothing unless they were handed over. */
export function freeHandedOver(bytes: Uint8Array): void {
  if (bytes.length >= freedBytesMin && handedOver.delete(bytes)) freeBytes(bytes);
}
