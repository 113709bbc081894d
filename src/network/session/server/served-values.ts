/** Answers the calls about values that travel in chunks, and about the fragments of large values. */

import { harmless, malformed, ThemisError, Waiters } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { ServedFragments, ServedValues } from '../../../store/contract/index.ts';
import type { SnapshotPin } from '../../../store/scans/index.ts';
import {
  freeReceived,
  type Handlers,
  partsOf,
  type Resource,
  type Resources,
} from '../../frames/index.ts';
import { handlersOf } from '../calls/binding.ts';
import { StripedValue, type ValueCaller } from './striped-value.ts';

/** Chunks of values that are open under a number. */
export function chunkHandlers(resources: Resources): Handlers {
  return handlersOf({
    nextChunk: (number) => {
      return (resources.find(number, StripedValue) ?? resources.get(number, ServedValue)).next();
    },
    // Chunks of a failed value may still arrive.
    addChunk: (number, chunk) => resources.find(number, ArrivingValue)?.add(chunk),
  });
}

export function clusterValueHandlers(
  values: () => ServedValues,
  resources: Resources,
  reader: () => ValueCaller,
): Handlers {
  const stage = async (number: number, begun?: Uint8Array): Promise<Uint8Array> => {
    const chunks = resources.add(number, new ArrivingValue());
    try {
      return await reader().share.run('writtenStreams', 0, () => values().stage(chunks, begun));
    } finally {
      resources.close(number);
    }
  };
  return handlersOf({
    stageValue: stage,
    continueValue: stage,
    cutValue: (number) => resources.find(number, ArrivingValue)?.cut(),
    keepValues: (manifests, areMoved) => values().keep(manifests, areMoved),
    abandonValue: (manifest) => values().abandon(manifest),
    readValue: (number, range, manifest) => {
      const service = values();
      resources.add(number, new StripedValue(reader(), () => service.open(manifest, range)));
    },
  });
}

export function fragmentHandlers(fragments: () => ServedFragments): Handlers {
  return handlersOf({
    appendFragment: (name, sealed) =>
      fragments()
        .arrived(name, sealed)
        .finally(() => freeReceived(sealed)),
    readFragment: (expected, bytes) => fragments().copied(expected, bytes),
    findFragments: (manifests, fence) => fragments().find(manifests, fence),
    verifyFragments: (first, end, manifest) => fragments().verify(first, end, manifest),
    removeFragments: (blobs) => fragments().remove(blobs),
    dropFragment: (name, fence) => fragments().drop(name, fence),
    fragmentSpace: () => fragments().space(),
    hasSnapshot: (group) => fragments().hasSnapshot(group),
  });
}

/** A value of a whole store. The caller requests each chunk. */
export class ServedValue implements Resource {
  readonly #pieces: AsyncGenerator<Uint8Array, undefined, undefined>;
  readonly #pin: SnapshotPin | undefined;

  /** The pin lasts until the caller closes the value, so that a leaving owner waits for that. */
  constructor(chunks: AsyncIterable<Uint8Array>, pin?: SnapshotPin) {
    this.#pieces = piecesOf(chunks);
    this.#pin = pin;
  }

  /** The next chunk; undefined after the last. */
  async next(): Promise<Uint8Array | undefined> {
    const next = () => this.#pieces.next();
    return (await (this.#pin?.use(next) ?? next())).value;
  }

  close(): void {
    this.#pin?.close();
    this.#pieces.return(undefined).catch(harmless('the reader is gone'));
  }
}

async function* piecesOf(
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array, undefined, undefined> {
  for await (const chunk of chunks) yield* partsOf(chunk);
  return undefined;
}

interface ArrivedChunk {
  readonly bytes: Uint8Array;
  /** Answers `addChunk`, which lets the caller send another chunk. */
  readonly taken: () => void;
}

/**
 * The chunks of a value as they arrive.
 *
 * Invariants: the queue is bounded by the caller's window. The iterator ends without an error only
 * after the caller's end mark, so a lost connection never stores a truncated value.
 */
export class ArrivingValue implements Resource, AsyncIterable<Uint8Array> {
  #chunks: ArrivedChunk[] = [];
  #isWhole = false;
  /** See ValueChunks. */
  isCut = false;
  #isClosed = false;
  readonly #changes = new Waiters();

  /** Resolves when the store has taken the chunk. An empty chunk marks the end. */
  add(bytes: Uint8Array): Promise<void> {
    if (this.#isClosed) return Promise.resolve();
    if (bytes.length === 0) {
      this.#isWhole = true;
      this.#changes.wake();
      return Promise.resolve();
    }
    if (this.#chunks.length > limits.streamWindowChunks) {
      throw malformed('Chunks of a value came before the ones before them were taken.');
    }
    return new Promise((taken) => {
      this.#chunks.push({ bytes, taken });
      this.#changes.wake();
    });
  }

  cut(): void {
    this.isCut = true;
    this.#isWhole = true;
    this.#changes.wake();
  }

  /** Aborts the write, unless the store has read the whole value. */
  close(): void {
    this.#isClosed = true;
    for (const { taken } of this.#chunks) taken();
    this.#chunks = [];
    this.#changes.wake();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array, void, undefined> {
    for (;;) {
      const chunk = this.#chunks.shift();
      if (chunk !== undefined) {
        chunk.taken();
        yield chunk.bytes;
        freeReceived(chunk.bytes);
      } else if (this.#isClosed) {
        throw new ThemisError('THEMIS_ABORTED', 'The value was cut off; nothing was replaced.');
      } else if (this.#isWhole) return;
      else await this.#changes.wait();
    }
  }
}
