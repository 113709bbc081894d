/**
 * Shared memory through which the log thread lends the end of the log to the event loop. One of the
 * two may write at a time:
 *
 *   kept --offer--> offered --borrow--> borrowed --giveBack--> offered --reclaim--> kept
 *                                       borrowed --reclaim--> wanted --giveBack--> kept
 *
 * The event loop never waits here. The log thread waits for one write at most.
 */
import {
  assert,
  codeOf,
  faultHints,
  isErrorCode,
  messageOf,
  ThemisError,
} from '../../runtime/base/index.ts';

const states = { kept: 0, offered: 1, borrowed: 2, wanted: 3 } as const;

const fields = [
  // The header of the next batch (BatchLinkage).
  'segmentTag',
  'chain',
  'number',
  'syncedPosition',
  // Its segment, its offset there, the end of the zeros after it, and an index in `syncModes`.
  'sequence',
  'offset',
  'endOffset',
  'mode',
  // The monotonic time at which the offer ends.
  'untilMs',
  // Number of times the log thread has checked that the folder was not moved or replaced.
  'placeChecks',
  // The last record that the event loop wrote since the offer, and the bytes of all its records.
  'stream',
  'index',
  'recordBytes',
] as const;

export type LentTail = Readonly<Record<(typeof fields)[number], number>>;

/** The fields that LogWriter keeps. */
export type WriterTail = Omit<LentTail, 'untilMs' | 'placeChecks' | keyof typeof nothingWritten>;

const nothingWritten = { stream: 0, index: 0, recordBytes: 0 } as const;

const failureOffset = 8 * (1 + fields.length);
const loanBytes = 512;

export class TailLoan {
  readonly buffer: SharedArrayBuffer;
  readonly #state: Int32Array;
  readonly #numbers: Float64Array;
  /** Code, errno and message of a failed write, as lines; all zeros if no write failed. */
  readonly #failure: Buffer;

  constructor(buffer = new SharedArrayBuffer(loanBytes)) {
    this.buffer = buffer;
    this.#state = new Int32Array(buffer, 0, 1);
    this.#numbers = new Float64Array(buffer, 8, fields.length);
    this.#failure = Buffer.from(buffer, failureOffset);
  }

  /** Only the thread that holds the tail may use this. */
  get tail(): LentTail {
    const tail: Partial<Record<keyof LentTail, number>> = {};
    for (const [at, name] of fields.entries()) tail[name] = this.#numbers[at] as number;
    return tail as LentTail;
  }

  set tail(tail: LentTail) {
    for (const [at, name] of fields.entries()) this.#numbers[at] = tail[name];
  }

  offer(tail: WriterTail, untilMs: number, placeChecks: number): void {
    this.tail = { ...tail, untilMs, placeChecks, ...nothingWritten };
    Atomics.store(this.#state, 0, states.offered);
  }

  /** True if the event loop has the tail now; `giveBack` must follow. */
  borrow(): boolean {
    return this.#change(states.offered, states.borrowed);
  }

  /** Reports the typed error of the borrower's write, and ends the offer. */
  fail(error: unknown): void {
    const { errno = '' } = faultHints(error);
    this.#failure.write(`${codeOf(error)}\n${errno}\n${messageOf(error)}`);
    this.tail = { ...this.tail, untilMs: Number.NEGATIVE_INFINITY };
  }

  giveBack(): void {
    if (this.#change(states.borrowed, states.offered)) return;
    const wasWanted = this.#change(states.wanted, states.kept);
    assert(wasWanted, 'only the borrower gives the tail back');
    Atomics.notify(this.#state, 0);
  }

  /** Ends the offer, waiting for a write in progress. False if the tail was not on offer. */
  reclaim(): boolean {
    if (Atomics.load(this.#state, 0) === states.kept) return false;
    while (!this.#change(states.offered, states.kept)) {
      if (!this.#change(states.borrowed, states.wanted)) continue;
      Atomics.wait(this.#state, 0, states.wanted);
      break;
    }
    return true;
  }

  /** After `reclaim`: returns the reported error once, or null. */
  takeFailure(): ThemisError | null {
    if (this.#failure[0] === 0) return null;
    const [code, errno, ...lines] = this.#failure.toString().replaceAll('\0', '').split('\n');
    this.#failure.fill(0);
    const hints = errno ? { errno } : {};
    return new ThemisError(
      isErrorCode(code) ? code : 'THEMIS_IO',
      lines.join('\n'),
      undefined,
      hints,
    );
  }

  #change(from: number, to: number): boolean {
    return Atomics.compareExchange(this.#state, 0, from, to) === from;
  }
}
