/** A log with inline commits over files in memory. Its thread takes turns with the test. */
import { assert, KiB, ThemisError } from '../../../src/runtime/base/index.ts';
import type { ThreadPort, ThreadRequest } from '../../../src/runtime/pool/index.ts';
import {
  InlineCommit,
  Log,
  type LogDriver,
  LogLoop,
  LogThread,
  type LogWriter,
  logControlWords,
  type SyncMode,
  TailLoan,
} from '../../../src/storage/wal/index.ts';
import { FaultyFileSystem, type FileCall } from '../../doubles/index.ts';
import { dir, folder, kernel, openLog, payloadOf } from './log-fixture.ts';

export class LentLog {
  static readonly segmentBytes = 256 * KiB;
  readonly disk = folder();
  readonly threadFiles = new FaultyFileSystem(this.disk, { keepsCalls: true });
  readonly inlineFiles = new FaultyFileSystem(this.disk, {
    keepsCalls: true,
    onCall: (call, phase) => this.onInlineCall(call, phase),
  });
  readonly writer: LogWriter;
  readonly thread: LogThread;
  readonly log: Log;
  /** Records of each batch, as the meter received them. */
  readonly batches: number[] = [];
  onInlineCall: (call: FileCall, phase: 'before' | 'after') => void = () => undefined;
  nowMs = 0;
  acknowledged = 0;
  /** The error that the log reported to its listener. */
  failure: unknown = null;
  readonly #requests: ThreadRequest[] = [];
  #threadError: unknown = new ThemisError('THEMIS_LOG_FAILED', 'The test ended the thread.');
  #index = 0;

  constructor(syncMode: SyncMode, { isLending = true } = {}) {
    const { segmentBytes } = LentLog;
    const staging = new Uint8Array(segmentBytes);
    const { writer } = openLog(this.threadFiles, { syncMode, segmentBytes, staging });
    const memory = new Uint8Array(new SharedArrayBuffer(256 * KiB));
    const control = new Int32Array(new SharedArrayBuffer(logControlWords * 4));
    const clock = { monotonicMs: () => this.nowMs, wallMs: () => this.nowMs };
    const meter = { batch: (records: number) => void this.batches.push(records) };
    const loan = new TailLoan();
    const shared = { memory, control, clock, meter, writer };
    const loop = new LogLoop({ ...shared, ...clock, loan: isLending ? loan : undefined });
    const buffered = syncMode === 'buffered';
    const files = { fileSystem: this.inlineFiles, directory: dir, kernel };
    this.writer = writer;
    const served = { ...shared, loop, words: control, port: this.#port() };
    this.thread = new LogThread({ ...served, buffered, prepares: false });
    const inline = new InlineCommit({ ...shared, ...files, loan });
    this.log = new Log(memory, control, this.#driver(), inline);
    this.log.listener = {
      durable: (_stream, index, position) => {
        this.acknowledged = index;
        this.log.release(position);
      },
      failed: (error) => {
        this.failure = error;
      },
    };
  }

  get inlineCalls(): string[] {
    return this.inlineFiles.calls().map(({ operation }) => operation);
  }

  get inlineWrites(): number {
    return this.inlineCalls.filter((operation) => operation === 'write').length;
  }

  /** Appends records in one tick; resolves when they are acknowledged or the log has failed. */
  async write(...lengths: number[]): Promise<void> {
    for (const length of lengths) {
      const index = ++this.#index;
      this.log.memory.set(payloadOf(1, index, length), this.log.reserve(length));
      this.log.append(1, index, 9, length);
    }
    while (this.acknowledged < this.#index && this.failure === null) {
      await new Promise(setImmediate);
    }
  }

  /** Writes lone records until the last one was inline, and the next one can be. */
  async warmUp(): Promise<void> {
    for (let round = 0; round < 10; round++) {
      this.nowMs += 10;
      await this.write(10);
      const before = this.inlineWrites;
      await this.write(10);
      const { offset, endOffset } = this.writer.tail;
      if (this.inlineWrites > before && offset + 16 * KiB <= endOffset) return;
    }
    assert(false, 'a lone writer commits inline');
  }

  /** As when the thread's sleep times out. */
  fallIdle(): void {
    this.nowMs += 20;
    this.thread.fallIdle();
  }

  #serve(): void {
    try {
      while (this.thread.step() || this.thread.rest());
    } catch (error) {
      this.#threadError = error;
      this.thread.fail();
    }
  }

  #driver(): LogDriver {
    return {
      wake: () => undefined,
      watch: (_seen, changed) =>
        setImmediate(() => {
          this.#serve();
          changed();
        }),
      request: async <T>(task: string, argument: unknown) => {
        this.#requests.push({ id: 0, task, argument });
        this.#serve();
        return null as T;
      },
      failure: async () => this.#threadError,
      close: async () => undefined,
    };
  }

  #port(): ThreadPort {
    const ignore = () => undefined;
    const receive = () => this.#requests.shift() ?? null;
    return { receive, answer: ignore, refuse: ignore, report: ignore };
  }
}
