/** Collects a page from the answers of a store's `query`, and decodes its records in place. */
import type { EntryVisitor, QueryAnswer } from '../../storage/state/index.ts';
import { PageDecoder, unusual } from '../common/index.ts';
import { type Fields, hasStampAt, recordEndAt, recordIn, recordStart } from './layout.ts';
import type { EntryTest } from './listed-entries.ts';

/** All answers of a thread lie in one memory. */
let decoder: PageDecoder | undefined;

export class QueriedPage implements EntryVisitor {
  readonly records: Fields[] = [];
  /** The key of the page's last entry, if another entry follows. */
  last: Buffer | undefined;
  readonly #limit: number;
  readonly #isJoined: boolean;
  readonly #revision: number;
  readonly #isListed: EntryTest | null;
  #keyAtLimit: Buffer | undefined;
  #serial = -1;

  /** The query asks for one entry more than `limit`. */
  constructor(limit: number, isJoined: boolean, revision: number, isListed: EntryTest | null) {
    this.#isListed = isListed;
    this.#revision = revision;
    this.#limit = limit;
    this.#isJoined = isJoined;
  }

  /** Gives up at a value that is no record of this revision, or is of another commit, or is not listed. */
  visit(answer: QueryAnswer, entry: number, prefixBytes = 0): boolean {
    const isBeyond = this.records.length === this.#limit;
    if (isBeyond) this.last = this.#keyAtLimit;
    if (isBeyond && this.#isListed === null) return true;
    const { view } = answer;
    const stored = this.#isJoined ? entry + 1 : entry;
    const from = answer.valueAt(stored);
    const to = recordEndAt(view, from, answer.end(stored), this.#revision);
    if (to < 0) return false;
    if (this.#isJoined && !hasStampAt(view, answer.valueAt(entry), from)) return false;
    decoder ??= new PageDecoder(answer.bytes);
    if (this.#serial !== answer.serial) decoder.beginPage(answer.length);
    this.#serial = answer.serial;
    const decoded = decoder.decode(from + recordStart, to);
    const record =
      decoded === unusual
        ? recordIn(answer.value(stored), answer.key(stored).subarray(prefixBytes))
        : (decoded as Fields);
    if (
      this.#isListed?.(answer.key(entry).subarray(prefixBytes), answer.value(entry), record) ===
      false
    )
      return false;
    if (isBeyond) return true;
    this.records.push(record);
    if (this.records.length === this.#limit)
      this.#keyAtLimit = answer.key(entry).subarray(prefixBytes);
    return true;
  }
}
