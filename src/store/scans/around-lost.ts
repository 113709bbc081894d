/**
 * A cursor that continues past lost ranges. It learns of them from the errors of its reads, and
 * splits the rest of its range into sound and lost parts.
 *
 * A store that has found the damage while it runs still reads the damaged tables. A seek or a
 * look-ahead beside a lost range can then fail, too. The cursor answers that with shorter reads,
 * and then counts a growing margin as lost, until a read succeeds.
 */
import {
  compareKeys,
  harmless,
  intervalBetween,
  intervalFrom,
  intervalOf,
  type KeyInterval,
  type KeyRange,
  keyAbovePrefix,
  keyAfter,
} from '../../runtime/base/index.ts';
import {
  lostRangesOf,
  reservedKeysStart,
  type StoreCursor,
  type StoreEntry,
} from '../../storage/state/index.ts';

export interface AroundLostDeps {
  readonly range: KeyRange;
  /** All cursors must read the same version. */
  readonly open: (part: KeyRange) => StoreCursor;
  /** Called for each lost part, before any later entry is returned. Null skips the part. */
  readonly openLost: (part: KeyRange, lost: KeyInterval) => StoreCursor | null;
}

interface ScanPart {
  readonly interval: KeyInterval;
  readonly isLost: boolean;
  readonly cursor: StoreCursor | null;
}

/** Invariant: a key is returned, or passed to `openLost`, or certainly absent. */
export class AroundLost implements StoreCursor {
  readonly #deps: AroundLostDeps;
  readonly #isReverse: boolean;
  readonly #lost: KeyInterval[] = [];
  /** The keys that are still to be read; null at the end. */
  #rest: KeyInterval | null;
  #part: ScanPart | null = null;
  /** 1 after a failure beside a lost range; each read doubles it. */
  #countMax = Number.POSITIVE_INFINITY;
  /** While reads of one entry fail: where they began to fail, and how often. */
  #margin: { readonly start: Uint8Array; failures: number } | null = null;

  constructor(deps: AroundLostDeps) {
    this.#deps = deps;
    this.#isReverse = deps.range.reverse === true;
    this.#rest = intervalOf(deps.range);
  }

  async nextv(count: number): Promise<StoreEntry[]> {
    for (let rest = this.#rest; rest !== null; rest = this.#rest) {
      const part = this.#part ?? this.#openFirstPart(rest);
      this.#part = part;
      const read = part.cursor?.nextv(Math.min(count, this.#countMax));
      const page = await read?.catch((error) => this.#learn(error, part, rest));
      // A seek or a close has come meanwhile.
      if (this.#part !== part) continue;
      const last = page?.at(-1)?.[0];
      if (page && last) {
        this.#countMax *= 2;
        this.#margin = null;
        this.#passed(rest, { from: Uint8Array.from(last), to: keyAfter(last) });
        return page;
      }
      if (page !== null) this.#passed(rest, part.interval);
      if (page && !part.isLost) this.#margin = null;
      await this.#closePart();
    }
    return [];
  }

  seek(target: Uint8Array): void {
    const whole = intervalOf(this.#deps.range);
    this.#rest = whole && intervalFrom(whole, target, this.#isReverse);
    this.#margin = null;
    this.#closePart().catch(harmless('the cursor has no reader left'));
  }

  close(): Promise<void> {
    this.#rest = null;
    return this.#closePart();
  }

  async #closePart(): Promise<void> {
    const cursor = this.#part?.cursor;
    this.#part = null;
    await cursor?.close();
  }

  #passed(rest: KeyInterval, { from, to }: KeyInterval): void {
    if (this.#isReverse) this.#rest = intervalBetween(rest.from, from);
    else this.#rest = to && intervalBetween(to, rest.to);
  }

  /** Throws the error unless it is about a lost range. */
  #learn(error: unknown, { interval, isLost }: ScanPart, rest: KeyInterval): null {
    const unread = isLost ? null : overlap(interval, rest);
    const named = lostRangesOf(error);
    if (unread === null || named.length === 0) throw error;
    const found = named.filter((lost) => overlap(lost, unread));
    if (found.length > 0) {
      this.#lost.push(...found);
      this.#margin = null;
    } else if (this.#countMax > 1) this.#countMax = 1;
    else this.#lost.push(this.#nextMargin(unread));
    return null;
  }

  /** The keys that share a prefix with the start of the margin; each failure shortens the prefix. */
  #nextMargin(unread: KeyInterval): KeyInterval {
    const start = this.#isReverse ? unread.to : unread.from;
    this.#margin ??= { start: start ?? reservedKeysStart, failures: 0 };
    for (const margin = this.#margin; ;) {
      const prefix = margin.start.subarray(0, Math.max(0, margin.start.length - margin.failures++));
      const keys = this.#isReverse
        ? { from: prefix, to: null }
        : { from: unread.from, to: keyAbovePrefix(prefix) };
      const lost = overlap(keys, unread);
      if (lost !== null) return lost;
    }
  }

  #openFirstPart(rest: KeyInterval): ScanPart {
    const { range, open, openLost } = this.#deps;
    const ahead = this.#lost.flatMap((lost) => overlap(lost, rest) ?? []);
    const [lost] = ahead.sort((a, b) => {
      return this.#isReverse ? compareEnds(b.to, a.to) : compareKeys(a.from, b.from);
    });
    const sound = lost === undefined ? rest : this.#before(lost, rest);
    const interval = sound ?? lost ?? rest;
    const { gt: _gt, lt: _lt, lte: _lte, ...flags } = range;
    const part = { ...flags, gte: interval.from, ...(interval.to && { lt: interval.to }) };
    const cursor = sound === null ? openLost(part, interval) : open(part);
    return { interval, isLost: sound === null, cursor };
  }

  #before(lost: KeyInterval, rest: KeyInterval): KeyInterval | null {
    if (this.#isReverse) return lost.to && intervalBetween(lost.to, rest.to);
    return intervalBetween(rest.from, lost.from);
  }
}

function overlap(a: KeyInterval, b: KeyInterval): KeyInterval | null {
  const from = compareKeys(a.from, b.from) > 0 ? a.from : b.from;
  return intervalBetween(from, compareEnds(a.to, b.to) < 0 ? a.to : b.to);
}

function compareEnds(a: Uint8Array | null, b: Uint8Array | null): number {
  return a === null || b === null ? Number(a === null) - Number(b === null) : compareKeys(a, b);
}
