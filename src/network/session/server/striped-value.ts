/**
 * A large value of a cluster that a caller reads piece by piece. The node reads whole stripes, and
 * counts each against the caller's share until its pieces are sent:
 *
 *   the stripe of the next piece   waits for the client's turn
 *   stripes ahead of it            are read only while memory is plentiful
 *   a caller that pauses           loses its stripes once another read waits; they are read again
 *
 * Invariants: a value waits for memory only while it has no stripe, so values that a caller reads
 * in any order never wait for each other without end. Only `#stripes` refers to their bytes; a
 * suspended generator would keep them alive.
 */
import { freeHandedOver, harmless, must } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { TimerHandle, Timers } from '../../../runtime/io/index.ts';
import type { StripeRange } from '../../../storage/blob/index.ts';
import type { OpenValue } from '../../../store/contract/index.ts';
import type { Resource } from '../../frames/index.ts';
import type { ClientShare, ShareHolding } from '../../resilience/index.ts';

export interface ValueCaller {
  readonly share: ClientShare;
  readonly timers: Timers;
  /** See Answerer. */
  readonly whenSent: (answer: Uint8Array) => Promise<void> | null;
}

interface HeldStripe {
  readonly bytes: Promise<Buffer>;
  readonly holding: ShareHolding;
  /** The offset of the next piece in `bytes`. */
  at: number;
}

export class StripedValue implements Resource {
  readonly #reader: ValueCaller;
  readonly #open: () => OpenValue | Promise<OpenValue>;
  readonly #holding: ShareHolding;
  #value: OpenValue | null = null;
  /** The part that has the next piece, and its bytes that are answered. */
  #part = 0;
  #answeredBytes = 0;
  /** Of the parts from `#part` on. */
  readonly #stripes: HeldStripe[] = [];
  /** Settles after the newest request. */
  #requests: Promise<void> = Promise.resolve();
  #pause: TimerHandle | null = null;
  #isClosed = false;

  /** The first `next` calls `open`. Throws THEMIS_OVERLOADED. */
  constructor(reader: ValueCaller, open: () => OpenValue | Promise<OpenValue>) {
    this.#reader = reader;
    this.#open = open;
    this.#holding = reader.share.take('readStreams');
  }

  /** The next piece; undefined after the last, and after a failure. */
  next(): Promise<Uint8Array | undefined> {
    const piece = this.#requests.then(() => this.#nextPiece());
    this.#requests = piece.then(
      () => this.#watchPause(),
      () => this.close(),
    );
    return piece;
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    void this.#requests.then(() => {
      this.#holding.release();
      this.#pause?.cancel();
      this.#drop(this.#stripes.length);
      this.#value?.close();
    });
  }

  async #nextPiece(): Promise<Uint8Array | undefined> {
    this.#pause?.cancel();
    if (this.#isClosed) return undefined;
    this.#value ??= await this.#open();
    const value = this.#value;
    const part = value.parts[this.#part];
    if (part === undefined) return undefined;
    const { share } = this.#reader;
    if (this.#stripes.length === 0) {
      const rest = { ...part, from: part.from + this.#answeredBytes };
      this.#read(value, rest, await share.wait('readBuffers', rest.to - rest.from));
    }
    while (this.#stripes.length < limits.blobStreamStripes && !this.#isClosed) {
      const ahead = value.parts[this.#part + this.#stripes.length];
      const holding = ahead && share.takeSpare('readBuffers', ahead.to - ahead.from);
      if (!ahead || !holding) break;
      this.#read(value, ahead, holding);
    }
    const stripe = must(this.#stripes[0], 'the stripe of the next piece is being read');
    const bytes = await stripe.bytes;
    if (this.#isClosed) return undefined;
    const piece = bytes.subarray(stripe.at, stripe.at + limits.messagePartBytes);
    stripe.at += piece.length;
    this.#answeredBytes += piece.length;
    if (stripe.at === bytes.length) {
      this.#drop(1);
      this.#part += 1;
      this.#answeredBytes = 0;
    }
    return piece;
  }

  #read(value: OpenValue, part: StripeRange, holding: ShareHolding): void {
    const bytes = this.#reader.share.run('stripeReads', 0, async () => {
      return this.#isClosed ? Buffer.alloc(0) : value.read(part);
    });
    bytes.catch(harmless('it is awaited in order, unless the stripe is dropped'));
    this.#stripes.push({ bytes, holding, at: 0 });
  }

  #watchPause(): void {
    if (this.#stripes.length === 0) return;
    this.#pause = this.#reader.timers.after(limits.pausedReadMs, () => {
      if (this.#reader.share.mustYield('readBuffers')) this.#drop(this.#stripes.length);
      else this.#watchPause();
    });
  }

  /** A stripe stays in memory until its read has ended, and its pieces have left the process. */
  #drop(count: number): void {
    for (const { bytes, holding } of this.#stripes.splice(0, count)) {
      const sent = async (stripe: Buffer): Promise<void> => {
        await this.#reader.whenSent(stripe);
        freeHandedOver(stripe);
      };
      bytes.then(sent).then(holding.release, holding.release);
    }
  }
}
