/** Large values of a cluster at a node behind a connection. */
import type { ByteRange } from '../../storage/blob/index.js';
import { StreamSource, type ValueChunks, type ValueService } from '../../store/contract/index.js';
import type { Answered } from '../frames/index.js';
import { methods, writeKeys } from './calls.js';
import { readChunks, sendChunks } from './remote-streams.js';

export class RemoteValues implements ValueService {
  readonly #answered: Answered;

  /** A lost connection fails with THEMIS_UNAVAILABLE. */
  constructor(answered: Answered) {
    this.#answered = answered;
  }

  stage(chunks: ValueChunks, begun?: Uint8Array): Promise<Uint8Array> {
    return this.#answered(async (caller) => {
      const number = caller.newResource();
      const body = caller.begin(begun === undefined ? methods.stageValue : methods.continueValue);
      body.varint(number);
      if (begun !== undefined) body.rest(begun);
      const staged = caller.read((answer) => Buffer.from(answer?.rest() ?? []));
      const written = staged.then(() => undefined);
      await sendChunks(
        caller,
        number,
        new StreamSource(chunks),
        written,
        () => chunks.isCut === true,
      );
      return staged;
    });
  }

  keep(manifests: readonly Uint8Array[], areMoved: boolean): Promise<boolean[]> {
    return this.#answered((caller) => {
      const body = caller.begin(methods.keepValues);
      writeKeys(body, manifests);
      // The earlier release ignores this byte, and refuses unreadable values.
      if (areMoved) body.u8(1);
      return caller.read((answer) => Array.from(answer?.rest() ?? [], Boolean));
    });
  }

  abandon(manifest: Uint8Array): void {
    const abandoned = this.#answered((caller) => {
      caller.begin(methods.abandonValue).rest(manifest);
      return caller.read(() => undefined);
    });
    abandoned.catch(() => undefined); // The node deletes it later.
  }

  async *read(
    manifest: Uint8Array,
    { start = 0, end }: ByteRange,
  ): AsyncGenerator<Buffer, void, undefined> {
    const chunks = await this.#answered(async (caller) => {
      const number = caller.newResource();
      const body = caller.begin(methods.readValue);
      body.varint(number);
      body.varint(start);
      body.varint(end === undefined ? 0 : Math.min(end + 1, Number.MAX_SAFE_INTEGER));
      body.rest(manifest);
      return readChunks(
        caller,
        number,
        caller.read(() => undefined),
      );
    });
    yield* chunks;
  }
}
