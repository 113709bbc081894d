/** Takes calls out of frames, and answers them with a failure in place of the other end. */
import type { ThemisError } from '../base/index.js';
import { BodyWriter } from './body-writer.js';
import { headBytes, kinds, type MethodNumber, writeError } from './message.js';

export class RefusedCalls {
  readonly #refusalOf: (method: MethodNumber) => ThemisError | null;
  /** The refusal, or null, of each call whose first part has passed. */
  readonly #inParts = new Map<number, ThemisError | null>();

  constructor(refusalOf: (method: MethodNumber) => ThemisError | null) {
    this.#refusalOf = refusalOf;
  }

  /** The rest of a frame of this process, and a frame of failures. Either may be empty. */
  split(frame: Buffer): { readonly passed: Uint8Array; readonly failures: Uint8Array } {
    const [passed, failures] = [new BodyWriter(frame.length), new BodyWriter(headBytes)];
    for (let at = 0, end = 0; at < frame.length; at = end) {
      end = at + headBytes + frame.readUInt32LE(at);
      const [kind, number] = [frame[at + 4], frame.readUInt32LE(at + 5)];
      const isCall = kind === kinds.call || kind === kinds.part;
      const known = isCall ? this.#inParts.get(number) : null;
      const refusal = known === undefined ? this.#refusalOf(frame[at + headBytes] ?? 0) : known;
      if (kind === kinds.part) this.#inParts.set(number, refusal);
      else if (kind === kinds.call) this.#inParts.delete(number);
      if (refusal === null) passed.rest(frame.subarray(at, end));
      else if (kind === kinds.call) writeFailure(failures, number, refusal);
    }
    return { passed: passed.view(), failures: failures.view() };
  }
}

function writeFailure(out: BodyWriter, number: number, error: ThemisError): void {
  const start = out.at;
  out.u32(0);
  out.u8(kinds.failure);
  out.u32(number);
  writeError(out, error);
  out.setU32(start, out.at - start - headBytes);
}
