/** Asks the other replicas of a group for ranges of their states, and answers their queries. */
import type { RangeMessage } from '../../../protocols/consensus/index.ts';
import { assert, bufferOf, harmless } from '../../../runtime/base/index.ts';
import { bodyOf, bodyReader } from '../../../runtime/codec/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { within } from '../../../runtime/io/index.ts';
import { overlap, summarized } from '../../../storage/state/index.ts';
import { isStateBroken } from '../../../storage/tables/index.ts';
import type { OpenReplica } from '../shard/open-replica.ts';
import {
  type RangeAnswer,
  type RangeQuery,
  rangeAnswerCodec,
  rangeQueryCodec,
} from './range-messages.ts';
import type { SentTablesDeps } from './sent-tables.ts';

export interface RangeExchangeDeps
  extends Omit<SentTablesDeps, 'lagging' | 'copyRate' | 'hasWrongRecord'> {
  readonly awaitsCopy: () => boolean;
}

const busy: RangeAnswer = { kind: 'busy' };

/** Invariants: no page has a key in doubt; one page is read for each peer at a time. */
export class RangeExchange {
  /** When a peer last got a page (monotonic). */
  gaveAtMs = Number.NEGATIVE_INFINITY;
  readonly #deps: RangeExchangeDeps;
  readonly #asked = new Map<number, (answer: RangeAnswer | null) => void>();
  readonly #reading = new Set<number>();
  #queries = 0;
  /** A page that comes late is dropped and read again, so the wait must grow to fit a slow disk. */
  #pageWaitMs: number = limits.rangePageWaitMs;

  constructor(deps: RangeExchangeDeps) {
    this.#deps = deps;
  }

  /** Null if the peer does not answer in time. */
  async ask(to: number, query: RangeQuery): Promise<RangeAnswer | null> {
    const { backend, driver } = this.#deps;
    if (!driver().isRunning || !driver().hears(to)) return null;
    // A page fits only its own summary, so the answer to an earlier process must match no query.
    const id = driver().boot * 2 ** 32 + ++this.#queries;
    const answer = new Promise<RangeAnswer | null>((resolve) => this.#asked.set(id, resolve));
    const body = bodyOf((writer) => rangeQueryCodec.write(writer, query));
    this.#send(to, { type: 'rangeQuery', id, body });
    const waitMs = query.kind === 'page' ? this.#pageWaitMs : limits.rangeSurveyMsMax;
    const late = (): null => {
      const isSlow = query.kind === 'page' && driver().isRunning && driver().hears(to);
      if (isSlow) this.#pageWaitMs = Math.min(2 * waitMs, limits.copyKeptMs);
      return null;
    };
    return within(backend.timers, waitMs, answer, late).finally(() => this.#asked.delete(id));
  }

  /** Whether a peer has an open state without ranges in doubt. */
  async isWhole(peer: number): Promise<boolean> {
    const answer = await this.ask(peer, { kind: 'doubts' });
    return answer?.kind === 'doubts' && answer.ranges.length === 0;
  }

  /** Never rejects. */
  async received(from: number, { type, id, body }: RangeMessage): Promise<void> {
    const reader = bodyReader(bufferOf(body));
    try {
      if (type === 'rangeAnswer') return this.#asked.get(id)?.(rangeAnswerCodec.read(reader));
      const answer = await this.#answer(from, rangeQueryCodec.read(reader));
      const encoded = bodyOf((writer) => rangeAnswerCodec.write(writer, answer));
      this.#send(from, { type: 'rangeAnswer', id, body: encoded });
    } catch (error) {
      this.#deps.backend.events.workFailed(`The repair of ranges with node ${from}`, error);
    }
  }

  close(): void {
    for (const resolve of this.#asked.values()) resolve(null);
  }

  #send(to: number, message: RangeMessage): void {
    const { group, driver } = this.#deps;
    if (driver().isRunning) driver().send(to, { ...message, group, ballot: 0 });
  }

  async #answer(from: number, query: RangeQuery): Promise<RangeAnswer> {
    const replica = this.#deps.replica();
    if (replica === null) return this.#deps.awaitsCopy() ? { kind: 'stateless' } : busy;
    const { ranges } = replica.doubts;
    const index = replica.isExact ? replica.log.committedIndex : 0;
    if (query.kind === 'doubts') return { kind: 'doubts', index, ranges };
    const isInDoubt = ranges.some((range) => overlap(range, summarized(query.summary)));
    if (isInDoubt || index < Math.max(1, query.index) || this.#reading.has(from)) return busy;
    this.#reading.add(from);
    const answer = await this.#readPage(replica, query).catch(harmless('the peer asks again'));
    const wasReading = this.#reading.delete(from);
    assert(wasReading, 'one page is read for each peer at a time');
    return answer ?? busy;
  }

  async #readPage(
    replica: OpenReplica,
    { index, summary }: RangeQuery & { kind: 'page' },
  ): Promise<RangeAnswer> {
    const { backend, setting } = this.#deps;
    this.gaveAtMs = backend.clock.monotonicMs();
    await replica.whenApplied(index);
    try {
      // The close of the state waits for such a task.
      const read = () =>
        replica.checkpoint.alone(() => backend.compute('read-range-page', { ...setting, summary }));
      const pass = backend.background.begin('copy');
      const page = await pass.step(() => (replica.isReadable ? read() : null));
      return page === null ? busy : { kind: 'page', page };
    } catch (error) {
      if (isStateBroken(error)) replica.stateFailed(error);
      throw error;
    }
  }
}
