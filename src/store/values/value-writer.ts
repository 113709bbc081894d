/**
 * Chooses where a value goes. A small value goes into the log. A large value goes to the devices
 * first, and its manifest into the log once the data is durable.
 *
 * Invariants: a batch is atomic whatever its values; fragments that the log certainly does not
 * name are deleted at once.
 */

import type { PartValues, WriteCheck } from '../../protocols/transaction/index.ts';
import {
  Deferred,
  type ErrorCode,
  errorCodes,
  harmless,
  isThemisError,
  must,
} from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import {
  type BlobDraft,
  type BlobWriteStream,
  namingWrittenKey,
  UploadBuffer,
  type UploadDeps,
} from '../../storage/blob/index.ts';
import { blobOf, isClearRecord, isVersionFloor } from '../../storage/state/index.ts';
import { type FencedStore, type RemoteClock, RestoreFences } from '../contract/index.ts';
import {
  checkKey,
  checkOperationCount,
  checkPieceBytes,
  copyOf,
  expiryOf,
  type GuardingStore,
  isGuarded,
  keysOf,
  type LatchedWrite,
  OrderedWrites,
  type OrderedWritesDeps,
  type StreamSource,
  type StreamTerms,
  throttledBytes,
  type WriteHooks,
  type WriteOperation,
  writeGuarded,
} from '../writes/index.ts';

/** Staged fragments, or the bytes of a value that has to go to the log after all. */
export type WrittenValue = BlobDraft | { readonly inline: Uint8Array };

/** A value that is written in chunks; see BlobWriteStream. */
export interface ValueStream extends Pick<BlobWriteStream, 'write' | 'abort'> {
  finish(): Promise<WrittenValue>;
}

/** The devices, as writers need them. */
export interface BlobSink {
  /** The value's bytes may change as soon as the call has returned, unless they are stable. */
  write(key: Uint8Array, value: Uint8Array, isStable: boolean): Promise<WrittenValue>;
  /** Absent in a replica: routers take the streams of a cluster. */
  openWriteStream?(key: Uint8Array): Promise<ValueStream>;
  settle(draft: BlobDraft, outcome: 'committed' | 'abandoned'): void;
  /** Lets a write name a value that another node may have staged; throws if it is gone. */
  keep?(manifest: Uint8Array): Promise<void>;
  /** Whether the record of a commit over several shards may name a value. */
  readonly takesParts?: boolean;
}

/** The log, as writers need it. */
export interface WriteSink {
  put(key: Uint8Array, value: Uint8Array): Promise<void>;
  write(operations: readonly WriteOperation[]): Promise<void>;
  /** Absent where transactions commit elsewhere. */
  writeChecked?(operations: readonly WriteOperation[], check: WriteCheck): Promise<void>;
  /** Resolves when transactions see the earlier writes of these keys; null if they do. */
  flush(keys: readonly Uint8Array[]): Promise<unknown> | null;
  /** Writes without an answer yet. */
  readonly openWriters: number;
  /** Resolves when no write waits for room in the log. */
  allProposed(): Promise<void>;
}

export interface ValueWriterDeps
  extends Pick<OrderedWritesDeps, 'timers' | 'writeIfSplit'>,
    UploadDeps {
  readonly committer: WriteSink;
  readonly blobs: BlobSink;
  readonly expiryClock: Pick<RemoteClock, 'wallMs'> & Partial<RemoteClock>;
  /** Longer values go to the devices. */
  readonly inlineBytesMax: number;
  /** Called with the errors that writers get after their call returned, except the committer's. */
  readonly rejected: (error: unknown) => void;
}

export class ValueWriter {
  readonly order: OrderedWrites;
  readonly #deps: ValueWriterDeps;
  readonly #sources = new Set<StreamSource>();
  readonly parts: PartValues = {
    hasLarge: (all) => all.some((one) => this.#isLarge(one)) && !!this.#deps.blobs.takesParts,
    stage: async (all) => {
      const values = await this.#whenDurable(this.#stageEach(all, true));
      return all.map((one, at) => withValue(one, values[at] ?? null));
    },
    settle: (staged, isCommitted) => {
      for (const one of staged) {
        if (one.type !== 'blob') continue;
        const draft = { blob: blobOf(one.value), manifest: one.value };
        this.#deps.blobs.settle(draft, isCommitted ? 'committed' : 'abandoned');
      }
    },
  };

  constructor(deps: ValueWriterDeps) {
    this.#deps = deps;
    const flush: WriteSink['flush'] = (keys) =>
      this.order.reporting(() => deps.committer.flush(keys));
    this.order = new OrderedWrites({ ...deps, flush });
  }

  put(key: Uint8Array, value: Uint8Array, hooks?: WriteHooks): Promise<void> {
    const { committer, inlineBytesMax } = this.#deps;
    const isSmall = value.length <= inlineBytesMax;
    const isNext = isSmall && this.order.mayBypass(hooks);
    if (isNext && (this.order.throttle?.tryAdmit(key.length + value.length) ?? true)) {
      return committer.put(key, value);
    }
    return this.write([{ type: 'put', key, value }], hooks);
  }

  write(
    operations: readonly WriteOperation[],
    hooks?: WriteHooks,
    check?: WriteCheck,
  ): Promise<void> {
    for (const operation of operations) {
      if (this.#isLarge(operation)) return this.#writeLarge(operations, hooks, check);
    }
    if (this.order.mayBypass(hooks) && this.order.passesThrottle(operations, modeOf(check))) {
      return this.#toLog(operations, check);
    }
    return this.order.write({ operations, hooks }, modeOf(check), (own) => this.#toLog(own, check));
  }

  /** The commit of a transaction. The commit of a restore may name one staged value. */
  writeChecked(operations: readonly WriteOperation[], check: WriteCheck): Promise<void> {
    const [first] = operations;
    const kept = first?.type === 'blob' ? this.#deps.blobs.keep?.(first.value) : undefined;
    if (kept === undefined) return this.write(operations, undefined, check);
    return kept.then(() => this.write(operations, undefined, check));
  }

  /** A value that comes in chunks; it goes to the devices when it turns out to be large. */
  async putStream(
    key: Uint8Array,
    source: StreamSource,
    terms: StreamTerms = {},
    store?: FencedStore & GuardingStore,
  ): Promise<void> {
    const ownKey = Uint8Array.from(key);
    this.order.reporting(() => checkKey(ownKey));
    await this.order.stream(ownKey, async () => {
      const value = await this.#readStream(ownKey, source);
      const drafts = draftsOf([value]);
      const expiresMs = await this.#expiryNow(terms);
      const operation = withValue(
        { type: 'blob', key: ownKey, value: noManifest, expiresMs },
        value,
      );
      const operations = [operation];
      if (source.restoreOwner !== undefined) {
        const fences = new RestoreFences(
          must(store, 'a store takes restores'),
          source.restoreOwner,
        );
        await this.#settle(drafts, fences.write(operations));
        return null;
      }
      const admitted = this.order.throttle?.admit(throttledBytes(operations));
      if (admitted) await admitted;
      if (isGuarded(terms)) {
        const guarding = must(store, 'a store checks conditions');
        await this.#settle(drafts, writeGuarded(guarding, operation, terms));
        return null;
      }
      return {
        write: (queued) => this.#propose(queued, queued.ready(operations), drafts),
        drop: () => this.#abandon(drafts),
      };
    });
  }

  /** A copy passes on the `expiresMs` of its source unchecked. */
  async #expiryNow({ ttlMs, expiresMs }: StreamTerms): Promise<number | undefined> {
    if (ttlMs === undefined) return expiresMs;
    const { expiryClock } = this.#deps;
    await expiryClock.whenSet?.();
    return expiryOf({ ttlMs }, expiryClock);
  }

  /**
   * Resolves when every write that was called is proposed or has failed. Streams that stall
   * meanwhile fail with THEMIS_CLOSED, and a stalled log, on a full disk, is not awaited.
   */
  async close(): Promise<void> {
    const { committer, timers } = this.#deps;
    let unanswered = 0;
    const stalled = new Deferred();
    const ticker = timers.every(limits.closeStalledMs, () => {
      for (const source of this.#sources) source.failIfStalled();
      if (unanswered > 0 && committer.openWriters === unanswered) stalled.resolve();
      unanswered = committer.openWriters;
    });
    const allProposed = this.order.whenSent().then(() => committer.allProposed());
    await Promise.race([allProposed, stalled.promise]);
    ticker.cancel();
  }

  #isLarge(operation: WriteOperation): boolean {
    if (operation.type !== 'put' || operation.value.length <= this.#deps.inlineBytesMax)
      return false;
    // A shard reads its floors and clears without the devices.
    return !isVersionFloor(operation.key) && !isClearRecord(operation.key);
  }

  #writeLarge(
    operations: readonly WriteOperation[],
    hooks: WriteHooks | undefined,
    check: WriteCheck | undefined,
  ): Promise<void> {
    checkOperationCount(operations);
    for (const operation of operations) {
      checkKey(operation.key);
      if (operation.type === 'put') checkPieceBytes(operation.value.length);
    }
    return this.order.queue({ operations, hooks }, modeOf(check), async (queued) => {
      const staging = this.#stageEach(operations, false);
      const own = operations.map((one, at) => {
        return copyOf(staging[at] === null ? one : { ...one, type: 'blob', value: noManifest });
      });
      const ready = queued.ready(own);
      ready.catch(harmless('`#propose` gets it, unless the devices fail first'));
      const values = await this.#whenDurable(staging);
      const named = ready.then((all) => all.map((one, at) => withValue(one, values[at] ?? null)));
      await this.#propose(queued, named, draftsOf(values), check);
    });
  }

  #stageEach(operations: readonly WriteOperation[], isStable: boolean) {
    return operations.map((one) => {
      if (one.type !== 'put' || !this.#isLarge(one)) return null;
      return this.#deps.blobs.write(one.key, one.value, isStable).catch((error: unknown) => {
        throw namingWrittenKey(one.key, error);
      });
    });
  }

  /** Resolves when all values are durable. If one fails, the others are abandoned. */
  async #whenDurable(
    staging: readonly (Promise<WrittenValue> | null)[],
  ): Promise<(WrittenValue | null)[]> {
    const settled = await Promise.allSettled(staging);
    const values = settled.map((result) => (result.status === 'fulfilled' ? result.value : null));
    const failed = settled.find((result) => result.status === 'rejected');
    if (failed === undefined) return values;
    this.#abandon(draftsOf(values));
    this.#deps.rejected(failed.reason);
    throw failed.reason;
  }

  /** Reads a stream to its end: into a buffer as long as it may be small, then to the devices. */
  async #readStream(key: Uint8Array, source: StreamSource): Promise<WrittenValue> {
    const { blobs, inlineBytesMax, rejected } = this.#deps;
    const head = new UploadBuffer(this.#deps, inlineBytesMax);
    let stream = null as ValueStream | null;
    const { signal } = source;
    const abort = (): void => stream?.abort();
    signal?.addEventListener('abort', abort);
    this.#sources.add(source);
    // A function of its own, so that a stalled stream does not keep its last chunk alive.
    const take = async (chunk: Uint8Array | null): Promise<boolean> => {
      if (chunk === null) return false;
      if (stream === null && head.bytes + chunk.length > inlineBytesMax) {
        stream = await must(blobs.openWriteStream?.(key), 'this store takes streams');
        await head.moveTo(stream);
      }
      await (stream?.write(chunk) ?? head.append(chunk));
      return true;
    };
    try {
      while (await source.next().then(take));
      return stream === null ? { inline: Buffer.from(await head.read()) } : await stream.finish();
    } catch (error) {
      source.cancel();
      stream?.abort();
      rejected(error);
      throw signal?.aborted ? error : namingWrittenKey(key, error);
    } finally {
      head.close();
      signal?.removeEventListener('abort', abort);
      this.#sources.delete(source);
    }
  }

  /** Proposes the operations when they are ready; resolves when the log has answered. */
  async #propose(
    queued: LatchedWrite,
    ready: Promise<readonly WriteOperation[]>,
    drafts: readonly BlobDraft[],
    check?: WriteCheck,
  ): Promise<void> {
    let written: Promise<void>;
    try {
      const operations = await ready;
      // A split may have returned an earlier batch while the devices were at work.
      const moved = this.order.whenMovedSent(keysOf(operations));
      if (moved !== null) await moved;
      written = this.order.reporting(() => this.#toLog(operations, check));
    } catch (error) {
      this.#abandon(drafts);
      throw error;
    }
    queued.release();
    await this.#settle(drafts, written);
  }

  async #settle(drafts: readonly BlobDraft[], written: Promise<void>): Promise<void> {
    const { blobs } = this.#deps;
    try {
      await written;
    } catch (error) {
      // After a failure of the log the manifest may be logged or not; the next open finds out.
      const isUnknown = !isThemisError(error) || mayBeWritten(error.code);
      const outcome = isUnknown ? 'committed' : 'abandoned';
      for (const draft of drafts) blobs.settle(draft, outcome);
      throw error;
    }
    for (const draft of drafts) blobs.settle(draft, 'committed');
  }

  #toLog(operations: readonly WriteOperation[], check?: WriteCheck): Promise<void> {
    const { committer } = this.#deps;
    if (check === undefined) return committer.write(operations);
    return must(committer.writeChecked?.(operations, check), 'checked writes go to the log');
  }

  #abandon(drafts: readonly BlobDraft[]): void {
    for (const draft of drafts) this.#deps.blobs.settle(draft, 'abandoned');
  }
}

/** Stands for the manifest of a value that is not durable yet. */
const noManifest = new Uint8Array(0);

/** Codes of a write that may have happened all the same. */
const unknownOutcomes: ReadonlySet<string> = new Set([
  'THEMIS_LOG_FAILED',
  'THEMIS_IO',
  'THEMIS_TASK_FAILED',
  'THEMIS_STATE_CORRUPT',
]);

function modeOf(check: WriteCheck | undefined): 'write' | 'checked' {
  return check === undefined ? 'write' : 'checked';
}

/** Puts the manifest of a staged value, or its bytes, in place of `noManifest`. */
function withValue(operation: WriteOperation, staged: WrittenValue | null): WriteOperation {
  if (staged === null) return operation;
  if ('inline' in staged) return { ...operation, type: 'put', value: staged.inline };
  return { ...operation, type: 'blob', value: staged.manifest };
}

function draftsOf(values: readonly (WrittenValue | null)[]): BlobDraft[] {
  return values.flatMap((value) => (value === null || 'inline' in value ? [] : [value]));
}

function mayBeWritten(code: ErrorCode): boolean {
  return unknownOutcomes.has(code) || errorCodes[code].outcome === 'unknown';
}

/**
 * A value that fits the log goes there while too few nodes can take its fragments. `inline` returns
 * its bytes, or null if it is too long for the log.
 */
export async function orInline(
  staged: Promise<BlobDraft>,
  inline: () => Promise<Uint8Array> | Uint8Array | null,
): Promise<WrittenValue> {
  try {
    return await staged;
  } catch (error) {
    const bytes = isThemisError(error, 'THEMIS_DEVICES_TOO_FEW') ? await inline() : null;
    if (bytes === null) throw error;
    return { inline: bytes };
  }
}
