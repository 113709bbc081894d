/**
 * Writes and reads large values for a router. Their bytes go to a node, which distributes the
 * fragments; only the manifest is written to the shard.
 */
import { freeBytes, isThemisError, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { BlobDraft, ByteRange, UploadDeps } from '../../../storage/blob/index.ts';
import { namingWrittenKey } from '../../../storage/blob/index.ts';
import { blobOf } from '../../../storage/state/index.ts';
import type { ShardService, ValueChunks } from '../../../store/contract/index.ts';
import {
  type BlobSink,
  orInline,
  type ValueStream,
  type WrittenValue,
} from '../../../store/values/index.ts';
import type { ShardLeader } from '../routes/shard-leader.ts';
import { SentStream } from './sent-stream.ts';

/** Nodes that are asked for the next bytes of a value before a read fails. */
const attemptsMax = 10;

/** See CutMover. */
type CopyOf = (manifest: Uint8Array) => Buffer | undefined;

export class RoutedValues implements BlobSink {
  readonly #leaderOf: (key: Uint8Array) => ShardLeader;
  readonly #copyOf: CopyOf;
  readonly #spool: UploadDeps['spool'];
  /** By value: the node that has staged it, until its write is settled. */
  readonly #staged = new Map<number, ShardService>();

  constructor(
    leaderOf: (key: Uint8Array) => ShardLeader,
    copyOf: CopyOf,
    { spool }: UploadDeps = {},
  ) {
    this.#spool = spool;
    this.#copyOf = copyOf;
    this.#leaderOf = leaderOf;
  }

  async write(key: Uint8Array, value: Uint8Array, isStable: boolean): Promise<WrittenValue> {
    const leader = this.#leaderOf(key);
    const own = isStable ? value : Uint8Array.from(value);
    const staged = leader.callToEnd((service) => this.#stage(service, key, [own]));
    const written = await orInline(staged, () => (own.length <= limits.valueBytesMax ? own : null));
    if (!isStable && !('inline' in written)) freeBytes(own);
    return written;
  }

  async openWriteStream(key: Uint8Array): Promise<ValueStream> {
    const leader = this.#leaderOf(key);
    return new SentStream({
      spool: this.#spool,
      stage: (chunks, begun) => {
        const work = (service: ShardService) => this.#stage(service, key, chunks, begun);
        return leader.callToEnd(work, () => chunks.bytes);
      },
      abandon: (draft) => this.settle(draft, 'abandoned'),
    });
  }

  settle({ blob, manifest }: BlobDraft, outcome: 'committed' | 'abandoned'): void {
    if (outcome === 'abandoned') this.#staged.get(blob)?.values.abandon(manifest);
    this.#staged.delete(blob);
  }

  /** Continues at another node when one is lost or cut off meanwhile. */
  async *read(
    leader: ShardLeader,
    manifest: Uint8Array,
    { start = 0, end }: ByteRange,
  ): AsyncGenerator<Buffer, void, undefined> {
    let at = start;
    for (let attempt = 1; ; attempt++) {
      const copy = this.#copyOf(manifest);
      if (copy !== undefined) {
        yield Buffer.from(copy.subarray(at, end));
        return;
      }
      const service = await reached(leader);
      try {
        for await (const chunk of service.values.read(manifest, { start: at, end })) {
          at += chunk.length;
          attempt = 0;
          yield chunk;
        }
        return;
      } catch (error) {
        // The reader has moved meanwhile, so the nodes may have deleted the value.
        if (this.#copyOf(manifest) !== undefined) continue;
        if (attempt >= attemptsMax) throw error;
        // Only a node that still leads can tell a loss: another may be cut off from the fragments.
        const lacksFragments = isThemisError(error, 'THEMIS_BLOB_LOST');
        if (lacksFragments && (await reached(leader)) !== service) continue;
        if (!isLost(error)) throw error;
        await leader.backOff(attempt, error);
      }
    }
  }

  async #stage(
    service: ShardService,
    key: Uint8Array,
    chunks: ValueChunks,
    begun?: Uint8Array,
  ): Promise<BlobDraft> {
    const manifest = await service.values.stage(chunks, begun, key).catch((error: unknown) => {
      throw isThemisError(error, 'THEMIS_CLOSED') ? stopped(error) : namingWrittenKey(key, error);
    });
    const blob = blobOf(manifest);
    this.#staged.set(blob, service);
    return { blob, manifest };
  }
}

function reached(leader: ShardLeader): Promise<ShardService> {
  return leader.call(async (service) => {
    await service.confirm();
    return service;
  });
}

/** Whether another node may succeed where this one failed. */
function isLost(error: unknown): boolean {
  return isThemisError(error, 'THEMIS_UNAVAILABLE') || isThemisError(error, 'THEMIS_CLOSED');
}

/** Makes the error of a closed local node retryable: the next leader takes the value. */
function stopped(cause: ThemisError): ThemisError {
  return new ThemisError('THEMIS_UNAVAILABLE', cause.message, cause);
}

/** A value in one piece. Throws THEMIS_VALUE_TOO_LARGE for one that must be streamed. */
export async function wholeOf(chunks: AsyncIterable<Buffer>): Promise<Buffer> {
  const read: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of chunks) {
    read.push(chunk);
    bytes += chunk.length;
    if (bytes <= limits.blobReadBytesMax) continue;
    const message = `The value has more than ${limits.blobReadBytesMax} bytes; read a range or a stream.`;
    throw new ThemisError('THEMIS_VALUE_TOO_LARGE', message);
  }
  return Buffer.concat(read);
}

/** The values that no shard references. */
export async function unnamedAt(
  leaders: readonly ShardLeader[],
  values: readonly number[],
): Promise<readonly number[]> {
  let unnamed = values;
  for (const leader of leaders) {
    if (unnamed.length === 0) break;
    const asked = unnamed;
    unnamed = await leader.call((service) => service.unnamedValues(asked));
  }
  return unnamed;
}
