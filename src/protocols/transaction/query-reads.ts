/** Records the keys and the span that a query reads, while it passes the entries on. */
import type { EntryVisitor, QueryAnswer, StateQuery } from '../../storage/state/index.js';
import { type KeySpan, nameOf, spanOf } from './common/key-span.js';
import type { Reads } from './common/recent-writes.js';

export class QueryReads implements EntryVisitor, Reads {
  /** The key of the condition, and those of the joined records. */
  readonly keys: string[];
  /** Up to the entry at the limit, or else the whole range. */
  readonly spans: readonly [KeySpan];
  readonly whole: KeySpan;
  readonly #query: StateQuery;
  readonly #visitor: EntryVisitor;
  #entries = 0;

  constructor(query: StateQuery, visitor: EntryVisitor) {
    this.keys = query.condition === undefined ? [] : [nameOf(query.condition.key)];
    this.whole = spanOf(query);
    this.spans = [{ ...this.whole }];
    this.#query = query;
    this.#visitor = visitor;
  }

  get isAtLimit(): boolean {
    return this.#entries === this.#query.limit;
  }

  visit(answer: QueryAnswer, entry: number): boolean {
    if (this.#query.join !== undefined) this.keys.push(nameIn(answer, entry + 1));
    this.#entries++;
    if (this.isAtLimit) this.spans[0][this.#query.reverse ? 'low' : 'high'] = nameIn(answer, entry);
    return this.#visitor.visit(answer, entry);
  }
}

function nameIn(answer: QueryAnswer, entry: number): string {
  return answer.bytes.toString('latin1', answer.keyAt(entry), answer.keyEnd(entry));
}
