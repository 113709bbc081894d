/**
 * The part of `memoryBytes` for the open scans of a node. No scan is refused for it; beyond the
 * budget, scans get slower:
 *
 *   pages     count from their read until their answer is sent. A connection then reads one page
 *             at a time. It may always read one, so a caller that stops reading blocks no other
 *   buffers   hold the entries of each shard that a merging scan has not returned yet. The scan
 *             then drops them after each page, and reads them again
 */
import { assert } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';

/** Buffers stay for as long as their scans are open, so they must leave room for pages. */
const buffersShare = 1 / 2;

/** Invariant: both counts return to 0 when all scans and connections are closed. */
export class ScanMemory {
  readonly #bytesMax: number;
  #pageBytes = 0;
  #bufferBytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#pageBytes + this.#bufferBytes;
  }

  get isFull(): boolean {
    return this.bytes >= this.#bytesMax;
  }

  get hasTooManyBuffers(): boolean {
    return this.#bufferBytes > this.#bytesMax * buffersShare;
  }

  addPages(bytes: number): void {
    this.#pageBytes += bytes;
    assert(this.#pageBytes >= 0, 'a page is released once');
  }

  addBuffers(bytes: number): void {
    this.#bufferBytes += bytes;
    assert(this.#bufferBytes >= 0, 'a buffer is released once');
  }
}

type Page = Uint8Array | undefined;

/** A page is read, encoded and framed, each time into memory of its own. */
const copiesOfPage = 3;

/**
 * Admits the reads of pages for one connection, in the order of their calls.
 *
 * Invariant: reads wait only while a page of this connection is open, whose end admits them.
 */
export class PageQueue {
  readonly #whenSent: (page: Uint8Array) => Promise<void> | null;
  readonly #waiting: (() => boolean)[] = [];
  #open = 0;
  /** The memory that the next page will probably take: that of the last one. */
  #likelyBytes: number = copiesOfPage * limits.clusterInlineBytesMax;

  /** `whenSent` resolves when the page has left this process, or the connection has ended. */
  constructor(whenSent: (page: Uint8Array) => Promise<void> | null) {
    this.#whenSent = whenSent;
  }

  async read(memory: ScanMemory, read: () => Promise<Page>): Promise<Page> {
    let bytes = 0;
    const admit = (): boolean => {
      if (this.#open > 0 && memory.isFull) return false;
      this.#open++;
      bytes = this.#likelyBytes;
      memory.addPages(bytes);
      return true;
    };
    if (this.#waiting.length > 0 || !admit()) await this.#whenAdmitted(admit);
    const release = (): void => {
      this.#open--;
      memory.addPages(-bytes);
      while (this.#waiting[0]?.() === true) this.#waiting.shift();
    };
    let sent: Promise<void> | null = null;
    try {
      const page = await read();
      if (page === undefined) return page;
      this.#likelyBytes = Math.max(limits.messagePartBytes, copiesOfPage * page.length);
      memory.addPages(this.#likelyBytes - bytes);
      bytes = this.#likelyBytes;
      sent = this.#whenSent(page);
      return page;
    } finally {
      if (sent === null) release();
      else void sent.then(release);
    }
  }

  #whenAdmitted(admit: () => boolean): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.push(() => {
        const isAdmitted = admit();
        if (isAdmitted) resolve();
        return isAdmitted;
      });
    });
  }
}
