/**
 * The pages of one shard's log, in order. A page from another node takes a round trip through two
 * busy event loops, so the next pages are read while the caller ships the current page.
 */
import { harmless, isLeaderLost, isThemisError, KiB, MiB } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { ChangeFeed, ChangePage, WatchedLogs } from '../../watch/index.ts';
import { dataRange } from '../restore-source.ts';

/** A shorter page has probably reached the end of the log. */
const longPageBytes = 128 * KiB;
/** Leaders that one read tries. Load makes the nodes move their leaders apart. */
const leadersMax = 3;

/** Invariant: each page of `#ahead` continues the page before it, up to the first null. */
export class LogPages {
  readonly #logs: WatchedLogs;
  readonly #group: number;
  #feed: ChangeFeed | null = null;
  #ahead: Promise<ChangePage | null>[] = [];

  constructor(logs: WatchedLogs, group: number) {
    this.#logs = logs;
    this.#group = group;
  }

  /** `spent` is the previous result, whose memory may be reused. */
  async after(spent: ChangePage): Promise<ChangePage> {
    const early = await this.#ahead.shift();
    if (!early) this.#ahead = [];
    const page = early ?? (await this.#read(spent));
    // A feed with `consume` has the pages in memory already.
    if (this.#feed !== null && !this.#feed.consume) this.#readAhead(this.#feed, page);
    return page;
  }

  /** The next read looks for the shard's leader again. */
  forgetLeader(): void {
    this.#feed = null;
  }

  async #read(spent: ChangePage): Promise<ChangePage> {
    const place = { after: spent.upTo, position: spent.position };
    for (let leaders = 1; ; leaders++) {
      this.#feed ??= await this.#logs.feedOf(this.#group);
      if (this.#feed.consume) return this.#feed.consume(place, dataRange, spent);
      try {
        return await this.#feed.read(place, dataRange);
      } catch (error) {
        this.forgetLeader();
        const isElsewhere = isLeaderLost(error) || isThemisError(error, 'THEMIS_SLOT_MOVED');
        if (!isElsewhere || leaders === leadersMax) throw error;
      }
    }
  }

  #readAhead(feed: ChangeFeed, page: ChangePage): void {
    const readNext = async (last: ChangePage | null): Promise<ChangePage | null> => {
      if (last === null || last.memory.length < longPageBytes) return null;
      const read = feed.read({ after: last.upTo, position: last.position }, dataRange);
      return (await read.catch(harmless('the page is read again when it is needed'))) ?? null;
    };
    const shareBytes = limits.archiveAheadBytes / this.#logs.shardsOf({}).length;
    const pages = Math.floor(shareBytes / Math.max(MiB, page.memory.length));
    while (this.#ahead.length < pages) {
      this.#ahead.push(Promise.resolve(this.#ahead.at(-1) ?? page).then(readNext));
    }
  }
}
