/** Filters calls out of frames on their way to another end, and makes their failure messages. */
import type { ThemisError } from '../../runtime/base/index.ts';
import { type BodyReader, BodyWriter, bodyOf, bodyReader } from '../../runtime/codec/index.ts';
import { checkForm } from './connection.ts';
import { headBytes, kinds, writeError } from './message.ts';
import { messageFrame } from './outbox.ts';

/** Invariant: all parts of a call pass, or none of them; the first part decides. */
export class RefusedCalls {
  readonly #refusalOf: (body: BodyReader) => ThemisError | null;
  readonly #body = bodyReader();
  /** By call number, the refusal or null, from the first part of a call until its last. */
  readonly #inParts = new Map<number, ThemisError | null>();

  /** `refusalOf` gets the method and the first arguments of each call; its errors propagate. */
  constructor(refusalOf: (body: BodyReader) => ThemisError | null) {
    this.#refusalOf = refusalOf;
  }

  /** Returns two frames, either of which may be empty. Throws THEMIS_MESSAGE_INVALID. */
  split(frame: Buffer): { readonly passed: Uint8Array; readonly failures: Uint8Array } {
    checkForm(frame);
    const [passed, failures] = [new BodyWriter(frame.length), new BodyWriter(headBytes)];
    for (let at = 0, end = 0; at < frame.length; at = end) {
      end = at + headBytes + frame.readUInt32LE(at);
      const [kind, number] = [frame[at + 4], frame.readUInt32LE(at + 5)];
      const isCall = kind === kinds.call || kind === kinds.part;
      const known = isCall ? this.#inParts.get(number) : null;
      const refusal =
        known === undefined ? this.#refusalOf(this.#body.reset(frame, at + headBytes, end)) : known;
      if (kind === kinds.part) this.#inParts.set(number, refusal);
      else if (kind === kinds.call) this.#inParts.delete(number);
      if (refusal === null) passed.rest(frame.subarray(at, end));
      else if (kind === kinds.call) {
        const failure = bodyOf((body) => writeError(body, refusal));
        failures.rest(messageFrame(kinds.failure, number, failure));
      }
    }
    return { passed: passed.view(), failures: failures.view() };
  }
}
