/** Inspects the calls in frames that are relayed to another end. */
import { type BodyReader, bodyReader } from './body-reader.js';
import { checkForm } from './connection.js';
import { headBytes, kinds } from './message.js';

export class RelayedCalls {
  readonly #begun: (body: BodyReader) => void;
  readonly #body = bodyReader();
  /** Calls of which a part was passed on, and more follows. */
  readonly #inParts = new Set<number>();

  /** `begun` gets the method and the first arguments of each call; its errors propagate. */
  constructor(begun: (body: BodyReader) => void) {
    this.#begun = begun;
  }

  /** Throws THEMIS_MESSAGE_INVALID, too. */
  check(frame: Buffer): void {
    checkForm(frame);
    for (let at = 0; at < frame.length; ) {
      const start = at + headBytes;
      const end = start + frame.readUInt32LE(at);
      const [kind, number] = [frame[at + 4], frame.readUInt32LE(at + 5)];
      at = end;
      if (kind !== kinds.call && kind !== kinds.part) continue;
      const isFirst = !this.#inParts.delete(number);
      if (kind === kinds.part) this.#inParts.add(number);
      if (isFirst) this.#begun(this.#body.reset(frame, start, end));
    }
  }
}
