/** A shard whose changes a caller watches. */
import type { Resource } from '../frames/index.js';
import type { ChangeFeed } from '../shard/index.js';

/** Waits for a commit, or until the caller cancels. */
export class Followed implements Resource {
  #isClosed = false;
  #wake: () => void = () => undefined;

  async until(feed: ChangeFeed, version: number): Promise<void> {
    let unfollow: () => void = () => undefined;
    await new Promise<void>((resolve) => {
      this.#wake = resolve;
      unfollow = feed.follow(resolve);
      if (this.#isClosed || feed.version > version) resolve();
    });
    unfollow();
  }

  close(): void {
    this.#isClosed = true;
    this.#wake();
  }
}
