/**
 * The output of one end of a connection. Messages of one tick share frames. Long answers are sent
 * in parts, round-robin, each part after the waiting short messages: so no answer delays the others
 * for long. The other end holds the parts of an answer until its last one, so only a few answers
 * are under way together, and the rest wait in their order.
 */

import {
  assert,
  copyShared,
  Deferred,
  freeHandedOver,
  handOver,
} from '../../runtime/base/index.ts';
import { BodyWriter } from '../../runtime/codec/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { FramePort } from '../../runtime/io/index.ts';
import { headBytes, kinds } from './message.ts';

/** A frame is sent when it has this many bytes, or when the tick ends. */
const frameBytes = 64 * 1024;
/** Least free memory in which another frame begins. Frames share a buffer to save allocations. */
const roomBytesMin = 4 * 1024;
const noRoom = Buffer.alloc(0);

/** An answer that is sent in parts. */
interface LongAnswer {
  readonly number: number;
  readonly body: Uint8Array;
  at: number;
  readonly sent: Deferred;
}

/** Whether an answer is sent in parts. */
export function isLong(answer: Uint8Array): boolean {
  return answer.length > frameBytes;
}

function hasParts({ body }: LongAnswer): boolean {
  return body.length > limits.messagePartBytes;
}

/**
 * Invariants: a frame has whole messages. Only long answers change places with other messages.
 * `#waitingBytes` is the sum of `#full` and of the unsent bytes in `#long` and `#queued`.
 */
export class FrameOutbox {
  /** Bytes that the port has taken. */
  sentBytes = 0;
  /** Called when the port applies backpressure. */
  blocked: () => void = () => undefined;
  readonly #port: FramePort;
  readonly #defer: (task: () => void) => void;
  /** The frame being filled. Small at first: many connections carry one short call. */
  #open = new BodyWriter(2 * roomBytesMin);
  /** The next frame needs a new buffer, which its first message allocates. */
  #isUsedUp = false;
  #messageAt = 0;
  /** A message is being written. */
  #isOpen = false;
  /** Where the last message begins if it is a `done` and ends the frame; -1 otherwise. */
  #doneAt = -1;
  #full: Uint8Array[] = [];
  /** Under way. Beside the longest, those of several parts have `interleavedBytesMax` at most. */
  readonly #long: LongAnswer[] = [];
  readonly #queued: LongAnswer[] = [];
  #waitingBytes = 0;
  #hasRoom = true;
  #isDeferred = false;

  constructor(port: FramePort, defer: (task: () => void) => void) {
    this.#port = port;
    this.#defer = defer;
  }

  get hasRoom(): boolean {
    return this.#hasRoom;
  }

  /** Bytes that are not yet sent to the port. */
  get waitingBytes(): number {
    return this.#waitingBytes + this.#open.at;
  }

  /** Begins a message. The caller writes the body and calls `end`, both in this tick. */
  begin(kind: number, number: number): BodyWriter {
    // The writer of the previous message threw: discard that message.
    if (this.#isOpen) this.#open.at = this.#messageAt;
    this.#isOpen = true;
    if (this.#open.at >= frameBytes) this.#seal();
    if (this.#isUsedUp) this.#open = new BodyWriter(frameBytes);
    this.#isUsedUp = false;
    const out = this.#open;
    this.#messageAt = out.at;
    this.#doneAt = -1;
    out.u32(0);
    out.u8(kind);
    out.u32(number);
    return out;
  }

  /** `tail` ends the body. It is copied straight into the frames of its parts. */
  end(tail?: Uint8Array): void {
    this.#isOpen = false;
    const out = this.#open;
    const bodyBytes = out.at - this.#messageAt - headBytes;
    if (tail !== undefined || bodyBytes > limits.messagePartBytes) this.#split(tail);
    else out.setU32(this.#messageAt, bodyBytes);
    if (this.#isDeferred) return;
    this.#isDeferred = true;
    this.#defer(this.#flushLater);
  }

  /** Reports success without a result. Calls with consecutive numbers share one message. */
  done(number: number): void {
    const out = this.#open;
    if (this.#doneAt >= 0) {
      const countAt = this.#doneAt + headBytes;
      const count = out.getU32(countAt);
      if ((out.getU32(this.#doneAt + 5) + count) >>> 0 === number) {
        out.setU32(countAt, count + 1);
        return;
      }
    }
    this.begin(kinds.done, number).u32(1);
    this.end();
    this.#doneAt = this.#messageAt;
  }

  answer(number: number, body: Uint8Array): void {
    if (!isLong(body)) {
      this.begin(kinds.answer, number).rest(body);
      this.end();
      return;
    }
    const long = { number, body, at: 0, sent: new Deferred() };
    (hasParts(long) ? this.#queued : this.#long).push(long);
    this.#waitingBytes += body.length;
    this.#beginQueued();
    this.flush();
  }

  /** Resolves when the long answers that wait now are sent or dropped. */
  async whenLongSent(): Promise<void> {
    await Promise.all([...this.#long, ...this.#queued].map(({ sent }) => sent.promise));
  }

  /** Drops the long answers; for a connection that has ended. */
  dropLong(): void {
    for (const { body, at, sent } of [...this.#long.splice(0), ...this.#queued.splice(0)]) {
      this.#waitingBytes -= body.length - at;
      sent.resolve();
    }
  }

  /** Resumes sending after backpressure. */
  drained(): void {
    this.#hasRoom = true;
    this.flush();
  }

  /** Sends queued frames until the connection applies backpressure. */
  flush(): void {
    while (this.#hasRoom) {
      if (this.#full.length === 0 && this.#open.at > 0) this.#sealOpen();
      const frame = this.#full.shift() ?? this.#nextPart();
      if (frame === null) return;
      this.#waitingBytes -= frame.length;
      assert(this.#waitingBytes >= 0, 'a frame is counted until it is sent');
      this.sentBytes += frame.length;
      this.#hasRoom = this.#port.send(frame);
      if (!this.#hasRoom) this.blocked();
    }
  }

  readonly #flushLater = (): void => {
    this.#isDeferred = false;
    this.flush();
  };

  #seal(): void {
    this.#sealOpen();
    this.flush();
  }

  #sealOpen(): void {
    const frame = this.#open.view();
    const { left } = this.#open;
    // The next frame is about as long as this one.
    this.#isUsedUp = left.length < Math.max(roomBytesMin, 2 * frame.length);
    this.#open = new BodyWriter(this.#isUsedUp ? noRoom : left);
    this.#doneAt = -1;
    this.#waitingBytes += frame.length;
    this.#full.push(this.#isUsedUp && frame.byteOffset === 0 ? handOver(frame) : frame);
  }

  /** Splits the long message that ends the frame into parts, which keep its place in the order. */
  #split(tail: Uint8Array = noRoom): void {
    const out = this.#open;
    const [kind, number] = [
      out.view()[this.#messageAt + 4] as number,
      out.getU32(this.#messageAt + 5),
    ];
    const body = out.view(this.#messageAt + headBytes);
    const parts = [body, tail].flatMap((bytes) => [...partsOf(bytes)]);
    const frames = parts.map((part, at) => {
      return messageFrame(at === parts.length - 1 ? kind : kinds.part, number, part);
    });
    out.at = this.#messageAt;
    if (out.at > 0) this.#sealOpen();
    for (const frame of frames) {
      this.#waitingBytes += frame.length;
      this.#full.push(frame);
    }
    this.#open = new BodyWriter(noRoom);
    this.#isUsedUp = true;
    this.#messageAt = 0;
  }

  #beginQueued(): void {
    for (let next = this.#queued[0]; next !== undefined; next = this.#queued[0]) {
      const lengths = [...this.#long, next].filter(hasParts).map(({ body }) => body.length);
      const bytes = lengths.reduce((sum, length) => sum + length);
      if (bytes - Math.max(...lengths) > limits.interleavedBytesMax) return;
      this.#long.push(next);
      this.#queued.shift();
    }
  }

  #nextPart(): Uint8Array | null {
    const long = this.#long.shift();
    if (long === undefined) return null;
    const { number, body, at } = long;
    const part = body.subarray(at, at + limits.messagePartBytes);
    long.at += part.length;
    const isLast = long.at === body.length;
    const frame = messageFrame(isLast ? kinds.answer : kinds.part, number, part);
    if (isLast) {
      freeHandedOver(body);
      long.sent.resolve();
      this.#beginQueued();
    } else this.#long.push(long);
    this.#waitingBytes += headBytes;
    return frame;
  }
}

export function* partsOf(bytes: Uint8Array): Generator<Uint8Array, undefined> {
  for (let at = 0; at < bytes.length; at += limits.messagePartBytes) {
    yield bytes.subarray(at, at + limits.messagePartBytes);
  }
}

export function messageFrame(kind: number, number: number, body: Uint8Array): Uint8Array {
  const frame = new BodyWriter(headBytes + body.length);
  frame.u32(body.length);
  frame.u8(kind);
  frame.u32(number);
  copyShared(frame.room(body.length), 0, body);
  return handOver(frame.view());
}
