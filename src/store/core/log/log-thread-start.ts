/**
 * The thread that makes logs durable. Each log has its own ring, and the logs take turns. When a
 * log fails or is stopped, its files are closed and its requests are refused; the others continue.
 */
import type { MessagePort } from 'node:worker_threads';
import { ThemisError } from '../../../runtime/base/index.ts';
import {
  alignedBytes,
  type FileSystem,
  nodeClock,
  withDescriptors,
} from '../../../runtime/io/index.ts';
import { loadFileSystem, loadKernel } from '../../../runtime/kernel/index.ts';
import {
  createThreadPort,
  type Outcome,
  onRequests,
  outcomeOf,
  failure as packed,
  type ThreadPort,
  type ThreadRequest,
} from '../../../runtime/pool/index.ts';
import { type ArenaLayout, attachRegion } from '../../../runtime/telemetry/index.ts';
import { LogThread, type LogWriter, serveLogs, TailLoan } from '../../../storage/wal/index.ts';
import { type LogReport, type LogStart, startLog } from './log-service.ts';
import { logMeter, stagingBytes } from './log-terms.ts';

/** A new segment is opened, and its folder synced, before the last one is closed. */
const descriptorsKept = 2;

/** The argument of the request `open`, sent once for each log. */
export interface LogThreadArgument {
  readonly start: LogStart;
  readonly kernel: string | undefined;
  readonly memory: Uint8Array;
  readonly control: Int32Array;
  readonly metrics: ArenaLayout;
  /** The memory of a TailLoan, with `inlineCommit`. */
  readonly loan: SharedArrayBuffer | undefined;
}

export interface LogThreadMessage {
  readonly port: MessagePort;
  /** The control block that wakes the thread, indexed by logWords. */
  readonly argument: Int32Array;
}

/** The entry of the thread; it then waits for logs. */
export function runLogThread({ port, argument }: LogThreadMessage): Promise<Outcome<null>> {
  return outcomeOf(() => {
    const logs = new ServedLogs(createThreadPort(port), argument);
    onRequests(port, (request) => logs.receive(request));
    return null;
  });
}

interface ServedLog {
  readonly log: LogThread;
  readonly writer: LogWriter;
  /** Received, and not yet taken by the log. */
  readonly requests: ThreadRequest[];
}

/** Invariants: `#served` and `#logs` have the same logs; every request is answered or refused. */
class ServedLogs {
  readonly #port: ThreadPort;
  readonly #words: Int32Array;
  readonly #clock = nodeClock();
  /** Shared by all logs, because each instance reserves descriptors. */
  #fileSystem: FileSystem | null = null;
  /** By the number of the thread's part (see SharedThread) that each log has. */
  readonly #served = new Map<number, ServedLog>();
  /** The logs that `serveLogs` runs in rotation. */
  readonly #logs = new Set<LogThread>();

  constructor(port: ThreadPort, words: Int32Array) {
    this.#port = port;
    this.#words = words;
  }

  /**
   * Handles a request while no log runs. If it opens a log, returns after the last log has ended.
   */
  receive(request: ThreadRequest): void {
    this.#take(request);
    const left = (log: LogThread, failure: { readonly error: unknown } | null) => {
      for (const [part, served] of this.#served) if (served.log === log) this.#end(part, failure);
    };
    serveLogs(this.#logs, { words: this.#words, clock: this.#clock, left });
  }

  /** Opens a log at once; any other request waits until its log takes it. */
  #take(request: ThreadRequest): void {
    const { part = 0, task, argument } = request;
    if (task !== 'open') {
      const served = this.#served.get(part);
      if (served === undefined) this.#port.refuse(request, endedError());
      else served.requests.push(request);
      return;
    }
    try {
      this.#port.answer(request, this.#open(part, argument as LogThreadArgument));
    } catch (error) {
      this.#port.refuse(request, error);
    }
  }

  #open(part: number, argument: LogThreadArgument): LogReport {
    const { start, kernel, control, memory, metrics, loan } = argument;
    this.#fileSystem ??= withDescriptors(loadFileSystem(kernel), descriptorsKept);
    const { report, loop, writer } = startLog(start, {
      fileSystem: this.#fileSystem,
      kernel: loadKernel({ force: kernel }).kernel,
      clock: this.#clock,
      staging: alignedBytes(stagingBytes),
      memory,
      control,
      meter: logMeter(attachRegion(metrics, 'log')),
      loan: loan && new TailLoan(loan),
      lendsChanges: true,
    });
    const log = new LogThread({
      loop,
      writer,
      control,
      words: this.#words,
      clock: this.#clock,
      port: this.#portOf(part),
      buffered: start.syncMode === 'buffered',
      prepares: true,
    });
    this.#served.set(part, { log, writer, requests: [] });
    this.#logs.add(log);
    return report;
  }

  #end(part: number, failure: { readonly error: unknown } | null): void {
    const served = this.#served.get(part);
    if (served === undefined) return;
    this.#served.delete(part);
    if (failure !== null) {
      this.#port.report({ ended: packed(failure.error) }, part);
      // The first failure is reported; a failing close frees the descriptors as well.
      void outcomeOf(() => served.writer.close());
    }
    for (const request of served.requests) this.#port.refuse(request, endedError());
  }

  /**
   * The log loop blocks the thread's event loop, so each log also dispatches the others' requests.
   */
  #portOf(part: number): ThreadPort {
    return {
      ...this.#port,
      receive: () => {
        for (let next = this.#port.receive(); next !== null; next = this.#port.receive()) {
          this.#take(next);
        }
        return this.#served.get(part)?.requests.shift() ?? null;
      },
      report: (event) => this.#port.report(event, part),
    };
  }
}

function endedError(): ThemisError {
  return new ThemisError('THEMIS_CLOSED', 'The log has ended; open the store again.');
}
