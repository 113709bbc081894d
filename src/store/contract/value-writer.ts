/**
 * Routes values: a small one goes into the log; a large one goes to the devices first, and its
 * manifest into the log once the data is durable.
 *
 * The order of writes, whatever the size of their values:
 * - Writes that share a key are proposed in the order of their calls. A write that has to wait, for
 *   its own data or for an earlier write, holds back later writes of its keys and no others. A
 *   batch waits for all of its keys at once, so there is no deadlock.
 * - A clear is a write of all keys of its range.
 * - A write that fails has no effect on later ones.
 * - No write waits for a stream: see streamed-values.ts.
 * - Writes without a common key are in the log in the order in which they became ready.
 * - The bytes of a value are those at the call.
 *
 * A batch is atomic whatever its values. Fragments that the log certainly does not name are deleted
 * at once. While no write waits, small ones go straight to the committer.
 */

import { isInRange, nameOf, type WriteCheck } from '../../protocols/transaction/index.js';
import { type ErrorCode, errorCodes, isThemisError, must } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import type { Timers } from '../../runtime/io/index.js';
import type { BlobDraft, BlobWriteStream } from '../../storage/blob/index.js';
import type { KeyRange } from '../../storage/state/index.js';
import { type FencedStore, RestoreFences } from './restore-fences.js';
import type { StreamSource } from './stream-source.js';
import { type StreamedValue, StreamedValues } from './streamed-values.js';
import { WaitingWrites } from './waiting-writes.js';
import {
  checkKey,
  checkPieceBytes,
  copyOf,
  payloadBytes,
  type WriteOperation,
} from './write-operation.js';
import { WriteOrder } from './write-order.js';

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
  openWriteStream(key: Uint8Array, signal?: AbortSignal): Promise<ValueStream>;
  settle(draft: BlobDraft, outcome: 'committed' | 'abandoned'): void;
  /** Lets a write name a value that another node may have staged; throws if it is gone. */
  keep?(manifest: Uint8Array): Promise<void>;
}

/** The log, as writers need it. */
export interface WriteSink {
  put(key: Uint8Array, value: Uint8Array): Promise<void>;
  delete(key: Uint8Array): Promise<void>;
  write(operations: readonly WriteOperation[]): Promise<void>;
  /** Absent where transactions commit elsewhere. */
  writeChecked?(operations: readonly WriteOperation[], check: WriteCheck): Promise<void>;
  /** Writes without an answer yet. */
  readonly openWriters: number;
  /** Resolves when no write waits for room in the log. */
  allProposed(): Promise<void>;
}

export interface ValueWriterDeps {
  readonly committer: WriteSink;
  /** Writes a batch whose keys a split has parted while it waited; null if they are together. */
  readonly writeIfSplit?: (operations: readonly WriteOperation[]) => Promise<void> | null;
  readonly blobs: BlobSink;
  /** Absent where no value goes to devices: then no write waits for long. */
  readonly timers?: Timers;
  /** Longer values go to the devices. */
  readonly inlineBytesMax: number;
  /** Called with the errors that writers get after their call returned, except the committer's. */
  readonly rejected: (error: unknown) => void;
}

/** Operations of a write, and the large values that they refer to. */
interface ReadyWrite {
  readonly operations: readonly WriteOperation[];
  readonly drafts: readonly BlobDraft[];
  readonly check?: WriteCheck | undefined;
}

export class ValueWriter {
  readonly #deps: ValueWriterDeps;
  readonly #order = new WriteOrder();
  /** Clears until their end; they hold back conditional writes and limited clears only. */
  readonly #clears = new WriteOrder();
  readonly #waiting = new WaitingWrites();
  readonly #streamed = new StreamedValues();
  readonly #sources = new Set<StreamSource>();

  constructor(deps: ValueWriterDeps) {
    this.#deps = deps;
  }

  put(key: Uint8Array, value: Uint8Array): Promise<void> {
    const { committer, inlineBytesMax } = this.#deps;
    if (value.length > inlineBytesMax) return this.#writeLarge([{ type: 'put', key, value }]);
    if (this.#isIdle) return committer.put(key, value);
    return this.#writeSmall([{ type: 'put', key, value }]);
  }

  delete(key: Uint8Array): Promise<void> {
    if (this.#isIdle) return this.#deps.committer.delete(key);
    return this.#writeSmall([{ type: 'del', key }]);
  }

  write(operations: readonly WriteOperation[], check?: WriteCheck): Promise<void> {
    for (const operation of operations) {
      if (this.#isLarge(operation)) return this.#writeLarge(operations, check);
    }
    if (this.#isIdle) return this.#toLog(operations, check);
    return this.#writeSmall(operations, check);
  }

  /** The commit of a transaction. That of a restore may name a staged value, and nothing else. */
  writeChecked(operations: readonly WriteOperation[], check: WriteCheck): Promise<void> {
    const [first] = operations;
    const kept = first?.type === 'blob' ? this.#deps.blobs.keep?.(first.value) : undefined;
    return kept?.then(() => this.write(operations, check)) ?? this.write(operations, check);
  }

  /** A value that comes in chunks; it goes to the devices when it turns out to be large. */
  async putStream(
    key: Uint8Array,
    source: StreamSource,
    expiresMs?: number,
    store?: FencedStore,
  ): Promise<void> {
    const ownKey = Uint8Array.from(key);
    const leave = this.#reporting(() => {
      checkKey(ownKey);
      return this.#waiting.enter(ownKey.length);
    });
    const streamed = this.#streamed.begin(ownKey);
    try {
      const { operations, drafts } = await this.#readStream(ownKey, source);
      const ready = { operations: operations.map((one) => ({ ...one, expiresMs })), drafts };
      const { restoreOwner } = source;
      if (restoreOwner === undefined)
        return await this.#writeStreamed(ownKey, ready, streamed, leave);
      const fences = new RestoreFences(must(store, 'a store takes restores'), restoreOwner);
      await this.#settle(drafts, fences.write(ready.operations));
    } finally {
      this.#streamed.end(ownKey, streamed);
      leave();
    }
  }

  /**
   * Runs a custom write after the earlier writes of its keys; later ones wait until it has ended.
   */
  writeInTurn(
    operations: readonly WriteOperation[],
    write: (own: readonly WriteOperation[]) => Promise<void>,
  ): Promise<void> {
    const leave = this.#waiting.enter(payloadBytes(operations));
    const own = operations.map(copyOf);
    const keys = own.map(({ key }) => key);
    const written = this.#inOrder(keys, leave, async (before) => {
      await before;
      await write(own);
      return { operations: [], drafts: [] };
    });
    this.#streamed.written(keys, written);
    return written;
  }

  /** See PublicStore.afterWrites: calls `write` when the earlier ones are proposed. */
  afterWrites(keys: readonly Uint8Array[], write: () => Promise<void>): Promise<void> {
    const written = Promise.all([this.#order.before(keys), this.#clears.before(keys)]).then(write);
    this.#streamed.written(keys, written);
    return written;
  }

  /** Holds back later writes of these keys until the returned function is called. */
  holdWrites(keys: KeyRange | readonly Uint8Array[]): () => void {
    const leave = this.#waiting.enter(0);
    const order = this.#order;
    const end = 'length' in keys ? order.enter(keys, order.before(keys)) : order.enterRange(keys);
    return () => {
      end();
      leave();
    };
  }

  /**
   * Clears a range. `clearLogged` is called when the earlier writes in the range are proposed, and
   * later ones wait until it calls `marked`. Earlier streams are replaced by deletes, unless a
   * limit or a snapshot selects the keys.
   */
  async clear(
    range: KeyRange,
    { limit, snapshot }: { readonly limit: number; readonly snapshot: number | undefined },
    clearLogged: (marked: () => void) => Promise<void>,
  ): Promise<void> {
    const isLimited = limit !== Number.POSITIVE_INFINITY;
    const leave = this.#waiting.enter(0);
    const writes = this.#order.beforeRange(range);
    // A limit must not count keys that an earlier clear deletes.
    const clears = isLimited ? this.#clears.beforeRange(range) : null;
    const streamed = isLimited || snapshot !== undefined ? [] : this.#streamed.keys();
    const replaced = streamed
      .filter((key) => isInRange(nameOf(key), range))
      .map(async (key) => this.delete(key));
    const marked = this.#order.enterRange(range);
    const ended = this.#clears.enterRange(range);
    const clear = async (): Promise<void> => {
      try {
        if (writes !== null || clears !== null) await Promise.all([writes, clears]);
        await clearLogged(marked);
      } finally {
        marked();
        ended();
        leave();
      }
    };
    await Promise.all([...replaced, clear()]);
  }

  /**
   * Resolves when every write that was called is proposed or has failed. Streams that stall
   * meanwhile fail with THEMIS_CLOSED, and a stalled log, on a full disk, is not awaited.
   */
  async close(): Promise<void> {
    const { committer, timers } = this.#deps;
    let unanswered = 0;
    let giveUp: () => void = () => undefined;
    const isStuck = new Promise<void>((resolve) => {
      giveUp = resolve;
    });
    const ticker = timers?.every(limits.closeStalledMs, () => {
      for (const source of this.#sources) source.failIfStalled();
      if (unanswered > 0 && committer.openWriters === unanswered) giveUp();
      unanswered = committer.openWriters;
    });
    const allProposed = this.#waiting.none().then(() => committer.allProposed());
    await Promise.race([allProposed, isStuck]);
    ticker?.cancel();
  }

  get #isIdle(): boolean {
    return this.#waiting.count === 0 && this.#streamed.isEmpty;
  }

  #isLarge(operation: WriteOperation): boolean {
    return operation.type === 'put' && operation.value.length > this.#deps.inlineBytesMax;
  }

  /** A small write while others wait: it is ordered after those of its own keys. */
  #writeSmall(operations: readonly WriteOperation[], check?: WriteCheck): Promise<void> {
    const keys = operations.map(({ key }) => key);
    const written =
      this.#order.before(keys) === null
        ? this.#toLog(operations, check)
        : this.#writeSmallInOrder(operations, check);
    this.#streamed.written(keys, written);
    return written;
  }

  #writeSmallInOrder(operations: readonly WriteOperation[], check?: WriteCheck): Promise<void> {
    const leave = this.#waiting.enter(payloadBytes(operations));
    const own = operations.map(copyOf);
    const keys = own.map(({ key }) => key);
    return this.#inOrder(keys, leave, async (before) => {
      await before;
      const across = this.#deps.writeIfSplit?.(own) ?? null;
      if (across !== null) await across;
      return { operations: across === null ? own : [], drafts: [], check };
    });
  }

  #writeLarge(operations: readonly WriteOperation[], check?: WriteCheck): Promise<void> {
    const { committer, blobs } = this.#deps;
    if (operations.length > limits.batchOperationsMax) return committer.write(operations);
    for (const operation of operations) {
      checkKey(operation.key);
      if (operation.type === 'put') checkPieceBytes(operation.value.length);
    }
    const leave = this.#waiting.enter(payloadBytes(operations));
    const drafts: (Promise<WrittenValue> | null)[] = [];
    const own = operations.map((operation): WriteOperation => {
      if (operation.type === 'del' || !this.#isLarge(operation)) {
        drafts.push(null);
        return copyOf(operation);
      }
      drafts.push(blobs.write(operation.key, operation.value, false));
      return copyOf({ ...operation, type: 'blob', value: noManifest });
    });
    const keys = own.map(({ key }) => key);
    const written = this.#inOrder(keys, leave, async (before) => {
      const ready = await this.#whenDurable(own, drafts);
      await before;
      return { ...ready, check };
    });
    this.#streamed.written(keys, written);
    return written;
  }

  /** Replaces the values with their manifests when all are durable, or abandons all. */
  async #whenDurable(
    operations: readonly WriteOperation[],
    writing: readonly (Promise<WrittenValue> | null)[],
  ): Promise<ReadyWrite> {
    const settled = await Promise.allSettled(writing);
    const drafts: BlobDraft[] = [];
    const ready = operations.map((operation, at): WriteOperation => {
      const result = settled[at];
      if (result?.status !== 'fulfilled' || result.value === null) return operation;
      return { ...operation, ...named(result.value, drafts) };
    });
    const failed = settled.find((result) => result.status === 'rejected');
    if (failed === undefined) return { operations: ready, drafts };
    this.#abandon(drafts);
    this.#deps.rejected(failed.reason);
    throw failed.reason;
  }

  /** Reads a stream to its end: into memory as long as it may be small, then to the devices. */
  async #readStream(key: Uint8Array, source: StreamSource): Promise<ReadyWrite> {
    const { blobs, inlineBytesMax, rejected } = this.#deps;
    const head: Uint8Array[] = [];
    let headBytes = 0;
    let stream: ValueStream | null = null;
    const { signal } = source;
    const abort = (): void => stream?.abort();
    signal?.addEventListener('abort', abort);
    this.#sources.add(source);
    try {
      for (let chunk = await source.next(); chunk !== null; chunk = await source.next()) {
        if (stream !== null) {
          await stream.write(chunk);
          continue;
        }
        head.push(Uint8Array.from(chunk));
        headBytes += chunk.length;
        if (headBytes <= inlineBytesMax) continue;
        stream = await blobs.openWriteStream(key, signal);
        for (const early of head.splice(0)) await stream.write(early);
      }
      if (stream === null) {
        return { operations: [{ type: 'put', key, value: Buffer.concat(head) }], drafts: [] };
      }
      const drafts: BlobDraft[] = [];
      return { operations: [{ key, ...named(await stream.finish(), drafts) }], drafts };
    } catch (error) {
      source.cancel();
      stream?.abort();
      rejected(error);
      throw error;
    } finally {
      signal?.removeEventListener('abort', abort);
      this.#sources.delete(source);
    }
  }

  /** Proposes a streamed value, unless a later write has replaced it already. */
  async #writeStreamed(
    key: Uint8Array,
    ready: ReadyWrite,
    streamed: StreamedValue,
    leave: () => void,
  ): Promise<void> {
    for (let later = streamed.decided(); later !== null; later = streamed.decided()) await later;
    if (streamed.isReplaced) {
      this.#abandon(ready.drafts);
      return;
    }
    const written = this.#inOrder([key], leave, async (before) => {
      await before;
      return ready;
    });
    this.#streamed.written([key], written, streamed);
    await written;
  }

  /** Proposes a write after the earlier ones of its keys, which `prepare` has to await. */
  async #inOrder(
    keys: readonly Uint8Array[],
    leave: () => void,
    prepare: (before: Promise<unknown> | null) => Promise<ReadyWrite>,
  ): Promise<void> {
    const before = this.#order.before(keys);
    const end = this.#order.enter(keys, before);
    let answered: Promise<void>;
    try {
      const ready = await prepare(before);
      answered = this.#propose(ready);
    } finally {
      end();
      leave();
    }
    await answered;
  }

  /** Proposes before it returns; resolves when the log has answered. */
  async #propose({ operations, drafts, check }: ReadyWrite): Promise<void> {
    if (operations.length === 0) return;
    const { rejected } = this.#deps;
    let written: Promise<void>;
    try {
      written = this.#toLog(operations, check);
    } catch (error) {
      this.#abandon(drafts);
      rejected(error);
      throw error;
    }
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
    return must(committer.writeChecked, 'checked writes go to the log').call(
      committer,
      operations,
      check,
    );
  }

  #abandon(drafts: readonly BlobDraft[]): void {
    for (const draft of drafts) this.#deps.blobs.settle(draft, 'abandoned');
  }

  #reporting<T>(work: () => T): T {
    try {
      return work();
    } catch (error) {
      this.#deps.rejected(error);
      throw error;
    }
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

/** The type and value of the operation; adds the value's draft, if any, to `drafts`. */
function named(written: WrittenValue, drafts: BlobDraft[]) {
  if ('inline' in written) return { type: 'put', value: written.inline } as const;
  drafts.push(written);
  return { type: 'blob', value: written.manifest } as const;
}

function mayBeWritten(code: ErrorCode): boolean {
  return unknownOutcomes.has(code) || errorCodes[code].outcome === 'unknown';
}
